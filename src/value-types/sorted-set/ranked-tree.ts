/**
 * A counted B-tree of scored members, ordered by score and member. It provides the order of a large sorted set. Every
 * branch stores the number of members below each child, so finding a member by rank and finding its rank take logarithmic
 * time.
 *
 * Redis uses a skip list. With millions of members, both structures mostly wait for memory. A skip list accesses several
 * places in each of its many steps, while a tree of four levels searches a few contiguous arrays.
 *
 * The tree holds scores and the addresses of the members' entries, and reads a member only to compare equal scores. In a
 * branch, the bound of child i is its first member. The bound of the first child is never read. Only the root may be empty.
 */
import { compareRanges } from '../../resp/byte-ranges.js';
import type { EntryBytes } from '../store/entry-segments.js';

/** The greatest number of entries in a leaf, or of children in a branch. One more is there before the node is split. */
const CAPACITY = 64;
const PLACES = CAPACITY + 1;
/** Two neighbours are joined when one has at most SPARSE elements and both together at most ROOMY. */
const SPARSE = CAPACITY / 4;
const ROOMY = (CAPACITY * 3) / 4;
const PLACE_BYTES = 12;
/** The objects of a leaf. */
const LEAF_OBJECT_BYTES = 400;

/** Scores with the addresses of members, in order. */
class Places {
  readonly scores: Float64Array;
  readonly addresses: Int32Array;
  count = 0;

  constructor() {
    const buffer = new ArrayBuffer(PLACES * PLACE_BYTES);
    this.scores = new Float64Array(buffer, 0, PLACES);
    this.addresses = new Int32Array(buffer, PLACES * 8, PLACES);
  }

  insert(position: number, score: number, address: number): void {
    const { scores, addresses } = this;
    for (let i = this.count++; i > position; i--) {
      scores[i] = scores[i - 1];
      addresses[i] = addresses[i - 1];
    }
    scores[position] = score;
    addresses[position] = address;
  }

  remove(position: number): void {
    const { scores, addresses } = this;
    const last = --this.count;
    for (let i = position; i < last; i++) {
      scores[i] = scores[i + 1];
      addresses[i] = addresses[i + 1];
    }
  }

  /** Moves the places from a position on to the end of another node. */
  moveTail(from: number, target: Places): void {
    for (let i = from; i < this.count; i++) {
      target.scores[target.count] = this.scores[i];
      target.addresses[target.count++] = this.addresses[i];
    }
    this.count = from;
  }
}

class Leaf extends Places {
  previous: Leaf | null = null;
  next: Leaf | null = null;
}

/** The places of a branch are the bounds of its children. */
class Branch extends Places {
  readonly children: Node[] = [];
  /** The number of members below each child. */
  readonly sizes: number[] = [];
}

type Node = Leaf | Branch;

export class RankedTree {
  private root: Node = new Leaf();
  private memberCount = 0;
  private leaves = 1;

  /** @param entries where the members are */
  constructor(private readonly entries: EntryBytes) {}

  get length(): number {
    return this.memberCount;
  }

  /** The estimated memory of the tree. */
  get sizeBytes(): number {
    return this.leaves * (LEAF_OBJECT_BYTES + PLACES * PLACE_BYTES);
  }

  /** Inserts a member, which must not be in the tree. */
  insert(score: number, address: number): void {
    this.memberCount++;
    const split = this.insertInto(this.root, score, address);
    if (split === null) return;
    const root = new Branch();
    addChild(root, 0, this.root, this.memberCount - sizeOf(split));
    addChild(root, 1, split, sizeOf(split));
    this.root = root;
  }

  /** Removes a member, which must be in the tree with this score. */
  remove(score: number, address: number): void {
    this.memberCount--;
    this.removeFrom(this.root, score, address);
    while (this.root instanceof Branch && this.root.count === 1) this.root = this.root.children[0];
  }

  /** The entry of a member has moved to another address. The old one can still be read. */
  moved(score: number, from: number, to: number): void {
    let node = this.root;
    while (node instanceof Branch) {
      const index = this.firstAbove(node, 1, score, from) - 1;
      if (node.addresses[index] === from) node.addresses[index] = to;
      node = node.children[index];
    }
    node.addresses[this.firstAbove(node, 0, score, from) - 1] = to;
  }

  /** The address of the member at a rank, which must be from 0 to below the length. */
  at(rank: number): number {
    const { leaf, position } = this.find(rank);
    return leaf.addresses[position];
  }

  /**
   * Visits members from a rank on, upwards (1) or downwards (-1), while `visit` returns true. `visit` must not change the
   * tree.
   */
  walk(fromRank: number, step: 1 | -1, visit: (address: number, score: number) => boolean): void {
    if (fromRank < 0 || fromRank >= this.memberCount) return;
    const place = this.find(fromRank);
    let leaf: Leaf | null = place.leaf;
    let position = place.position;
    while (leaf !== null) {
      for (; position >= 0 && position < leaf.count; position += step) {
        if (!visit(leaf.addresses[position], leaf.scores[position])) return;
      }
      leaf = step === 1 ? leaf.next : leaf.previous;
      position = step === 1 || leaf === null ? 0 : leaf.count - 1;
    }
  }

  /** The number of members for which `isBefore` is true. They must precede all others. */
  countBefore(isBefore: (score: number, address: number) => boolean): number {
    let node = this.root;
    let rank = 0;
    while (node instanceof Branch) {
      const index = firstNotBefore(node, 1, isBefore) - 1;
      rank += sizeBefore(node, index);
      node = node.children[index];
    }
    return rank + firstNotBefore(node, 0, isBefore);
  }

  /** The rank of a member, which must be in the tree with this score. */
  rankOf(score: number, address: number): number {
    let node = this.root;
    let rank = 0;
    while (node instanceof Branch) {
      const index = this.firstAbove(node, 1, score, address) - 1;
      rank += sizeBefore(node, index);
      node = node.children[index];
    }
    return rank + this.firstAbove(node, 0, score, address) - 1;
  }

  private find(rank: number): { readonly leaf: Leaf; readonly position: number } {
    let node = this.root;
    let left = rank;
    while (node instanceof Branch) {
      let index = 0;
      while (left >= node.sizes[index]) left -= node.sizes[index++];
      node = node.children[index];
    }
    return { leaf: node, position: left };
  }

  /**
   * Inserts a member below a node. When a full node is split, its new right neighbour is returned, and the parent must add
   * it.
   */
  private insertInto(node: Node, score: number, address: number): Node | null {
    if (node instanceof Leaf) return this.insertIntoLeaf(node, score, address);
    const index = this.firstAbove(node, 1, score, address) - 1;
    const split = this.insertInto(node.children[index], score, address);
    node.sizes[index]++;
    if (split === null) return null;
    const splitSize = sizeOf(split);
    node.sizes[index] -= splitSize;
    addChild(node, index + 1, split, splitSize);
    return node.count > CAPACITY ? splitBranch(node) : null;
  }

  private insertIntoLeaf(leaf: Leaf, score: number, address: number): Leaf | null {
    const position = this.firstAbove(leaf, 0, score, address);
    leaf.insert(position, score, address);
    const { count } = leaf;
    if (count <= CAPACITY) return null;
    this.leaves++;
    // An insertion at either end of the set is often followed by others beyond it, so the split leaves a full leaf behind.
    if (leaf.next === null && position === count - 1) return splitLeaf(leaf, count - 1);
    if (leaf.previous === null && position === 0) return splitLeaf(leaf, 1);
    return splitLeaf(leaf, count >>> 1);
  }

  private removeFrom(node: Node, score: number, address: number): void {
    if (node instanceof Leaf) {
      node.remove(this.firstAbove(node, 0, score, address) - 1);
      return;
    }
    const index = this.firstAbove(node, 1, score, address) - 1;
    const child = node.children[index];
    this.removeFrom(child, score, address);
    node.sizes[index]--;
    if (node.addresses[index] === address && node.sizes[index] > 0) setBound(node, index);
    if (child.count > SPARSE) return;
    if (index > 0) this.joinIfSparse(node, index - 1);
    if (index < node.count - 1 && node.children[index] === child) this.joinIfSparse(node, index);
  }

  /** Joins the child at `index` with the next one if both fit into one node. A child without members is removed. */
  private joinIfSparse(branch: Branch, index: number): void {
    const left = branch.children[index];
    const right = branch.children[index + 1];
    if (branch.sizes[index] === 0) {
      this.removeChild(branch, index);
    } else if (branch.sizes[index + 1] === 0) {
      this.removeChild(branch, index + 1);
    } else if (left.count + right.count <= ROOMY) {
      const joint = left.count;
      right.moveTail(0, left);
      if (left instanceof Branch && right instanceof Branch) {
        left.children.push(...right.children);
        left.sizes.push(...right.sizes);
        // In `right` this was the first bound, which is not kept up to date.
        setBound(left, joint);
      }
      branch.sizes[index] += branch.sizes[index + 1];
      this.removeChild(branch, index + 1);
    }
  }

  /** Removes a child without members. It has one leaf, or its leaves belong to its neighbour now. */
  private removeChild(branch: Branch, index: number): void {
    const child = branch.children[index];
    branch.remove(index);
    branch.children.splice(index, 1);
    branch.sizes.splice(index, 1);
    let leaf = child;
    while (leaf instanceof Branch) leaf = leaf.children[0];
    if (leaf.count > 0) return;
    this.leaves--;
    if (leaf.previous !== null) leaf.previous.next = leaf.next;
    if (leaf.next !== null) leaf.next.previous = leaf.previous;
  }

  /** The first position from `low` on whose member sorts after the given one. */
  private firstAbove(
    { scores, addresses, count }: Places,
    low: number,
    score: number,
    address: number,
  ): number {
    let high = count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = scores[middle];
      if (other < score || (other === score && !this.isAbove(addresses[middle], address))) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Whether one member sorts after another. */
  private isAbove(address: number, other: number): boolean {
    if (address === other) return false;
    const { entries } = this;
    const bytes = entries.bytesOf(address);
    const otherBytes = entries.bytesOf(other);
    const start = entries.keyStart(address);
    const otherStart = entries.keyStart(other);
    const length = entries.keyLength(address);
    const otherLength = entries.keyLength(other);
    const difference = compareRanges(
      bytes,
      start,
      start + length,
      otherBytes,
      otherStart,
      otherStart + otherLength,
    );
    return difference === 0 ? length > otherLength : difference > 0;
  }
}

function splitLeaf(leaf: Leaf, from: number): Leaf {
  const right = new Leaf();
  leaf.moveTail(from, right);
  right.previous = leaf;
  right.next = leaf.next;
  if (leaf.next !== null) leaf.next.previous = right;
  leaf.next = right;
  return right;
}

function splitBranch(branch: Branch): Branch {
  const right = new Branch();
  const from = branch.count >>> 1;
  branch.moveTail(from, right);
  right.children.push(...branch.children.splice(from));
  right.sizes.push(...branch.sizes.splice(from));
  return right;
}

function addChild(branch: Branch, index: number, child: Node, size: number): void {
  branch.insert(index, 0, 0);
  branch.children.splice(index, 0, child);
  branch.sizes.splice(index, 0, size);
  setBound(branch, index);
}

/** Makes the first member below a child its bound. */
function setBound(branch: Branch, index: number): void {
  let node = branch.children[index];
  while (node instanceof Branch) node = node.children[0];
  branch.scores[index] = node.scores[0];
  branch.addresses[index] = node.addresses[0];
}

function sizeOf(node: Node): number {
  return node instanceof Leaf ? node.count : sizeBefore(node, node.sizes.length);
}

function sizeBefore(branch: Branch, index: number): number {
  let size = 0;
  for (let i = 0; i < index; i++) size += branch.sizes[i];
  return size;
}

function firstNotBefore(
  { scores, addresses, count }: Places,
  low: number,
  isBefore: (score: number, address: number) => boolean,
): number {
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(scores[middle], addresses[middle])) low = middle + 1;
    else high = middle;
  }
  return low;
}
