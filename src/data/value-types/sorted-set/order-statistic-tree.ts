/**
 * The order of a large sorted set: a counted B-tree of scores with the addresses of their members. It finds the member at a
 * rank and the rank of a boundary in logarithmic time, and reads a member only to compare equal scores.
 *
 * Redis uses a skip list. With millions of members, both structures mostly wait for memory. A skip list accesses several
 * places in each of its many steps, while a tree of four levels searches a few contiguous blocks.
 *
 * A frozen tree shares the nodes. A node is copied before its first change after that. Only the root may be empty.
 */
import {
  allocateBlock,
  BLOCK_OVERHEAD_BYTES,
  blockCounts,
  freeBlock,
  freeSharedBlock,
  relocateBlock,
} from '../../keyspace/store/block-allocator.js';
import { copyBytes, viewOf } from '../../../base/resp/buffer-operations.js';
import { segmentOf, type EntrySegments } from '../dictionary/entry-segments.js';
import type { Boundary } from './range-boundary.js';

/** A node with this many slots is split. */
export const SLOTS = 128;
/** Two neighbors are joined when one has at most SPARSE slots in use and both together at most ROOMY. */
const SPARSE = SLOTS / 4;
const ROOMY = (SLOTS * 3) / 4;
/** A split at either end gives the new outer leaf this many slots. With one, alternating adds and pops would split each time. */
const END_SLOTS = 8;
/** The number of members in a leaf that is bulk-loaded. */
export const LOADED_SLOTS = SLOTS - END_SLOTS;
/** A slot has a score and an address. */
const SLOT_BYTES = 12;
const ADDRESS_OFFSET = 8;
/** Up to this many slots, a loop moves them faster than a call into C++. */
const MAX_SLOTS_IN_LOOP = 12;
/** The memory of a node: its block, its object and its slots in the parent. */
const NODE_BYTES = SLOTS * SLOT_BYTES + BLOCK_OVERHEAD_BYTES + 160;
/** A visit of a node takes about as long as copying this many bytes. */
const VISIT_COST_BYTES = 1024;
/** The generation of a frozen tree, which no node has. */
const FROZEN = -1;

/** The slots of a leaf are members. The slots of a branch are the first members below its children. */
class Node {
  block = allocateBlock(SLOTS * SLOT_BYTES);
  view = viewOf(this.block);
  count = 0;
  /** The unused slots at the beginning of the block. With them, a change near the first member moves few others. */
  private first = 0;
  children: Node[] = [];
  /** For each child: the number of members below it and below the children before it. */
  ends: number[] = [];
  /** The last round of compaction that has visited all nodes below this branch. */
  relocatedInRound = -1;

  constructor(
    readonly isLeaf: boolean,
    readonly generation: number,
  ) {}

  get size(): number {
    return this.isLeaf ? this.count : this.rankOf(this.count);
  }

  scoreAt(slot: number): number {
    return this.view.getFloat64((this.first + slot) * SLOT_BYTES, true);
  }

  addressAt(slot: number): number {
    return this.view.getInt32((this.first + slot) * SLOT_BYTES + ADDRESS_OFFSET, true);
  }

  put(slot: number, score: number, address: number): void {
    const at = (this.first + slot) * SLOT_BYTES;
    this.view.setFloat64(at, score, true);
    this.view.setInt32(at + ADDRESS_OFFSET, address, true);
  }

  /** Makes room for a slot. */
  open(slot: number): void {
    const { first, count } = this;
    if (first > 0 && (slot < count - slot || first + count === SLOTS)) this.move(first, --this.first, slot);
    else this.move(first + slot, first + slot + 1, count - slot);
    this.count++;
  }

  /** Removes some slots. */
  close(slot: number, removed: number): void {
    const { first } = this;
    const following = this.count - slot - removed;
    if (slot < following) this.move(first, (this.first += removed), slot);
    else this.move(first + slot + removed, first + slot, following);
    this.count -= removed;
  }

  /** @param from counts from the beginning of the block, as `to` does */
  private move(from: number, to: number, slots: number): void {
    if (slots > MAX_SLOTS_IN_LOOP) {
      this.block.copyWithin(to * SLOT_BYTES, from * SLOT_BYTES, (from + slots) * SLOT_BYTES);
      return;
    }
    const { view } = this;
    const distance = (to - from) * SLOT_BYTES;
    for (let i = 0; i < slots; i++) {
      const at = (from + (to < from ? i : slots - 1 - i)) * SLOT_BYTES;
      view.setFloat64(at + distance, view.getFloat64(at, true), true);
      view.setInt32(at + distance + ADDRESS_OFFSET, view.getInt32(at + ADDRESS_OFFSET, true), true);
    }
  }

  /** Appends the slots of another node from one on, with their children. */
  append(source: Node, from: number): void {
    const count = source.count - from;
    if (this.first > 0) this.move(this.first, 0, this.count);
    this.first = 0;
    copyBytes(
      source.block,
      (source.first + from) * SLOT_BYTES,
      this.block,
      this.count * SLOT_BYTES,
      count * SLOT_BYTES,
    );
    if (!this.isLeaf) {
      this.relocatedInRound = -1;
      const difference = this.size - source.rankOf(from);
      this.children = this.children.concat(source.children.slice(from));
      this.ends = this.ends.concat(source.ends.slice(from).map((end) => end + difference));
    }
    this.count += count;
  }

  /** The number of members before a child. */
  rankOf(child: number): number {
    return child === 0 ? 0 : this.ends[child - 1];
  }

  /** The child that has a rank; the last child for the rank after all members. */
  childAt(rank: number): number {
    if (rank < this.ends[0]) return 0;
    let low = rank >= this.rankOf(this.count - 1) ? this.count - 1 : 0;
    for (let high = this.count - 1; low < high;) {
      const middle = (low + high) >> 1;
      if (this.ends[middle] <= rank) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Updates the counts after a child has gained or lost members at a rank of this node. */
  update(child: number, rank: number, addedMembers: number): void {
    const { ends, count } = this;
    for (let i = child; i < count; i++) ends[i] += addedMembers;
    if (rank === this.rankOf(child)) this.copyFirstOf(child);
  }

  copyFirstOf(child: number): void {
    this.put(child, this.children[child].scoreAt(0), this.children[child].addressAt(0));
  }

  addChild(index: number, child: Node, end: number): void {
    this.open(index);
    this.children.splice(index, 0, child);
    this.ends.splice(index, 0, end);
    this.copyFirstOf(index);
  }
}

export class OrderStatisticTree {
  sizeBytes = NODE_BYTES;
  /** The leaf that {@link addressAt} found last, and the rank of its first member. Any change clears this cache. */
  private leaf: Node | null = null;
  private leafRank = 0;
  /** The number of times in a row that the wanted rank was just beyond that leaf. */
  private walkedLeaves = 0;

  /** @param generation the number of frozen trees so far; older nodes are shared */
  constructor(
    private readonly entries: EntrySegments,
    private root = new Node(true, 0),
    private generation = 0,
  ) {}

  /** The address of the member at a rank. Neighboring ranks take constant time. */
  addressAt(rank: number): number {
    return this.leafAt(rank).addressAt(rank - this.leafRank);
  }

  scoreAt(rank: number): number {
    return this.leafAt(rank).scoreAt(rank - this.leafRank);
  }

  /** Copies the slots from a rank to the end of its leaf, and returns their number. The arrays have room for {@link SLOTS}. */
  readLeaf(rank: number, addresses: Int32Array, scores: Float64Array): number {
    const leaf = this.leafAt(rank);
    const first = rank - this.leafRank;
    const count = leaf.count - first;
    for (let i = 0; i < count; i++) {
      addresses[i] = leaf.addressAt(first + i);
      scores[i] = leaf.scoreAt(first + i);
    }
    return count;
  }

  countBefore(boundary: Boundary): number {
    let node = this.root;
    let rank = 0;
    while (!node.isLeaf) {
      const child = this.slotsBefore(node, 1, boundary) - 1;
      rank += node.rankOf(child);
      node = node.children[child];
    }
    rank += this.slotsBefore(node, 0, boundary);
    boundary.clear();
    return rank;
  }

  insert(rank: number, score: number, address: number): void {
    const root = this.writableRoot();
    const { size } = root;
    // An insertion at either end of the set is often followed by others beyond it, so the split leaves a leaf almost full.
    const splitSlot = rank === size ? SLOTS - END_SLOTS : rank === 0 ? END_SLOTS : SLOTS / 2;
    const right = this.insertBelow(root, rank, score, address, splitSlot);
    if (right !== null) this.addLevel(root, right);
  }

  /** Adds {@link LOADED_SLOTS} members that sort before all others. */
  prependLeaf(addressAt: (slot: number) => number, scoreOf: (address: number) => number): void {
    const root = this.writableRoot();
    const leaf = root.count === 0 ? root : this.newNode(true);
    for (; leaf.count < LOADED_SLOTS; leaf.count++) {
      const address = addressAt(leaf.count);
      leaf.put(leaf.count, scoreOf(address), address);
    }
    if (leaf === root) return;
    if (root.isLeaf) return this.addLevel(leaf, root);
    const right = this.prependBelow(root, leaf);
    if (right !== null) this.addLevel(root, right);
  }

  /** Gives the member at a rank another score or address, which must keep the order. */
  replace(rank: number, score: number, address: number): void {
    let node = this.writableRoot();
    while (!node.isLeaf) {
      const child = node.childAt(rank);
      rank -= node.rankOf(child);
      if (rank === 0) node.put(child, score, address);
      node = this.writableChild(node, child);
    }
    node.put(rank, score, address);
  }

  /** Visits all members after the entries of some segments have moved. */
  followMoves(entries: EntrySegments, segments: ReadonlySet<number>, node = this.writableRoot()): void {
    for (let slot = 0; slot < node.count; slot++) {
      const address = node.addressAt(slot);
      if (segments.has(segmentOf(address)))
        node.put(slot, node.scoreAt(slot), entries.addressOfCopy(address));
      if (!node.isLeaf) this.followMoves(entries, segments, this.writableChild(node, slot));
    }
  }

  /**
   * Removes members from a rank on, at most up to the end of their leaf. Returns their number.
   * @param removed receives their addresses, and has room for a whole leaf
   */
  remove(rank: number, maxMembers: number, removed: Int32Array): number {
    const count = this.removeBelow(this.writableRoot(), rank, maxMembers, removed);
    while (!this.root.isLeaf && this.root.count === 1) {
      this.release(this.root);
      this.root = this.root.children[0];
    }
    return count;
  }

  /** The current order, for reading. @param entries the frozen members */
  freeze(entries: EntrySegments): OrderStatisticTree {
    this.generation++;
    return new OrderStatisticTree(entries, this.root, FROZEN);
  }

  /** A large tree takes many time slices, so each slice resumes after the branches that are done. */
  relocate(node = this.root): void {
    if (node.relocatedInRound === blockCounts.round) return;
    const block = relocateBlock(node.block);
    if (block !== node.block) node.view = viewOf((node.block = block));
    if (node.isLeaf) return;
    for (let i = 0; i < node.count && blockCounts.movableBytes >= 0; i++) this.relocate(node.children[i]);
    if (blockCounts.movableBytes < 0) return;
    node.relocatedInRound = blockCounts.round;
    blockCounts.movableBytes -= node.count * VISIT_COST_BYTES;
  }

  free(node = this.root): void {
    for (const child of node.children) this.free(child);
    this.release(node);
  }

  private leafAt(rank: number): Node {
    const { leaf, leafRank } = this;
    if (leaf !== null && rank >= leafRank && rank < leafRank + leaf.count) return leaf;
    let node = this.root;
    for (this.leafRank = 0; !node.isLeaf;) {
      const child = node.childAt(rank - this.leafRank);
      this.leafRank += node.rankOf(child);
      node = node.children[child];
    }
    const isNeighbor = leaf !== null && (rank === leafRank - 1 || rank === leafRank + leaf.count);
    this.walkedLeaves = isNeighbor ? this.walkedLeaves + 1 : 0;
    // In a long range all members of a leaf are prefetched, so that their cache misses overlap.
    if (this.walkedLeaves > 1)
      for (let slot = 0; slot < node.count; slot++) this.entries.touch(node.addressAt(slot));
    return (this.leaf = node);
  }

  /** The number of slots before a boundary; at least `low`. */
  private slotsBefore(node: Node, low: number, boundary: Boundary): number {
    const { score } = boundary;
    for (let high = node.count; low < high;) {
      const middle = (low + high) >> 1;
      const other = node.scoreAt(middle);
      if (other < score || (!(other > score) && this.isBefore(node.addressAt(middle), boundary)))
        low = middle + 1;
      else high = middle;
    }
    return low;
  }

  private isBefore(address: number, boundary: Boundary): boolean {
    if (boundary.bytes === null) return boundary.followsEqual;
    const { entries } = this;
    return boundary.follows(entries.bytesOf(address), entries.keyStart(address), entries.valueStart(address));
  }

  /** Returns the new right neighbor of a node that was split. */
  private insertBelow(
    node: Node,
    rank: number,
    score: number,
    address: number,
    splitSlot: number,
  ): Node | null {
    if (node.isLeaf) {
      node.open(rank);
      node.put(rank, score, address);
      return node.count < SLOTS ? null : this.split(node, splitSlot);
    }
    const child = node.childAt(rank);
    const right = this.insertBelow(
      this.writableChild(node, child),
      rank - node.rankOf(child),
      score,
      address,
      splitSlot,
    );
    node.update(child, rank, 1);
    return this.adopt(node, child, right);
  }

  /** As {@link insertBelow}, for a new first leaf. */
  private prependBelow(branch: Node, leaf: Node): Node | null {
    let right: Node | null = null;
    if (branch.children[0].isLeaf) branch.addChild(0, leaf, 0);
    else right = this.prependBelow(this.writableChild(branch, 0), leaf);
    branch.update(0, 0, leaf.count);
    return this.adopt(branch, 0, right);
  }

  /** Adds the new right neighbor of a child, if there is one. Returns the branch's own new right neighbor, if the branch had to split. */
  private adopt(branch: Node, child: number, right: Node | null): Node | null {
    if (right !== null) {
      branch.addChild(child + 1, right, branch.ends[child]);
      branch.ends[child] -= right.size;
    }
    return branch.count < SLOTS ? null : this.split(branch, SLOTS / 2);
  }

  private addLevel(left: Node, right: Node): void {
    this.root = this.newNode(false);
    this.root.addChild(0, left, left.size);
    this.root.addChild(1, right, left.size + right.size);
  }

  private split(node: Node, slot: number): Node {
    const right = this.newNode(node.isLeaf);
    right.append(node, slot);
    node.count = slot;
    if (!node.isLeaf) node.children.length = node.ends.length = slot;
    return right;
  }

  private removeBelow(node: Node, rank: number, maxMembers: number, removed: Int32Array): number {
    if (node.isLeaf) {
      const count = Math.min(maxMembers, node.count - rank);
      for (let i = 0; i < count; i++) removed[i] = node.addressAt(rank + i);
      node.close(rank, count);
      return count;
    }
    const index = node.childAt(rank);
    const child = this.writableChild(node, index);
    const count = this.removeBelow(child, rank - node.rankOf(index), maxMembers, removed);
    node.update(index, rank, -count);
    if (child.count === 0) this.removeChild(node, index, index);
    else if (child.count <= SPARSE && !this.join(node, index)) this.join(node, index - 1);
    return count;
  }

  /** Joins a child with the next one, if both exist and fit into one node. */
  private join(branch: Node, index: number): boolean {
    if (index < 0 || index + 1 >= branch.count) return false;
    const right = branch.children[index + 1];
    if (branch.children[index].count + right.count > ROOMY) return false;
    this.writableChild(branch, index).append(right, 0);
    this.removeChild(branch, index + 1, index);
    return true;
  }

  /** @param endIndex the element of `ends` that goes with the child */
  private removeChild(branch: Node, index: number, endIndex: number): void {
    this.release(branch.children[index]);
    branch.close(index, 1);
    branch.children.splice(index, 1);
    branch.ends.splice(endIndex, 1);
  }

  private writableRoot(): Node {
    this.leaf = null;
    return this.root.generation === this.generation ? this.root : (this.root = this.unshared(this.root));
  }

  private writableChild({ children }: Node, index: number): Node {
    const child = children[index];
    return child.generation === this.generation ? child : (children[index] = this.unshared(child));
  }

  private unshared(shared: Node): Node {
    const copy = this.newNode(shared.isLeaf);
    copy.append(shared, 0);
    this.release(shared);
    return copy;
  }

  private newNode(isLeaf: boolean): Node {
    this.sizeBytes += NODE_BYTES;
    return new Node(isLeaf, this.generation);
  }

  private release(node: Node): void {
    this.sizeBytes -= NODE_BYTES;
    if (node.generation === this.generation) freeBlock(node.block);
    else freeSharedBlock(node.block);
  }
}
