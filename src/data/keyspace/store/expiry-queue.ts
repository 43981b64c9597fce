/**
 * Expire times for some of the items of a dense list, such as the fields of a hash. It returns the time of a position, and the position
 * with the earliest time, in constant time. A change takes logarithmic time: it is a heap with four children for each node.
 */
import { AddressList } from './address-list.js';

/** The time of an item that has none. */
export const NEVER = Infinity;

/** A node is a position, and a time in two parts. */
const NODE_WORDS = 3;
const LOW_PART = 2 ** 24;
const CHILDREN = 4;
/** The size of a queue's objects on V8's heap. */
const HEAP_OVERHEAD_BYTES = 1400;

export class ExpiryQueue {
  /** A copy of the first node's time, because nearly every command on a hash with expire times needs it. */
  earliestMs = NEVER;

  constructor(
    private readonly heap = new AddressList(),
    /** For each position its node plus one, or 0. */
    private readonly nodes = new AddressList(),
  ) {}

  /** The number of items that have a time. */
  get size(): number {
    return this.heap.length / NODE_WORDS;
  }

  get sizeBytes(): number {
    return HEAP_OVERHEAD_BYTES + this.heap.sizeBytes + this.nodes.sizeBytes;
  }

  /** The queue must not be empty. */
  get earliestPosition(): number {
    return this.heap.at(0);
  }

  timeOf(position: number): number {
    const node = this.nodeOf(position);
    return node === -1 ? NEVER : this.timeAt(node);
  }

  set(position: number, atMs: number): void {
    const { heap, nodes } = this;
    const node = this.nodeOf(position);
    if (atMs !== NEVER) {
      if (node !== -1) return this.settle(node, position, atMs);
      nodes.extendTo(position + 1);
      for (let i = 0; i < NODE_WORDS; i++) heap.push(0);
      return this.settle(this.size - 1, position, atMs);
    }
    if (node === -1) return;
    nodes.set(position, 0);
    const lastMs = heap.pop() + heap.pop() * LOW_PART;
    const lastPosition = heap.pop();
    if (lastPosition !== position) this.settle(node, lastPosition, lastMs);
    else if (node === 0) this.earliestMs = NEVER;
  }

  /** Updates the queue after the removal of an item, whose position the last item takes. */
  remove(position: number, lastPosition: number): void {
    const { nodes } = this;
    this.set(position, NEVER);
    if (lastPosition >= nodes.length) return;
    const node = this.nodeOf(lastPosition);
    nodes.pop();
    if (node !== -1) this.put(node, position, this.timeAt(node));
  }

  copy(): ExpiryQueue {
    const copy = new ExpiryQueue();
    for (let node = 0; node < this.size; node++) copy.set(this.heap.at(node * NODE_WORDS), this.timeAt(node));
    return copy;
  }

  /** A read-only view of the current times. */
  freeze(): ExpiryQueue {
    const frozen = new ExpiryQueue(this.heap.freeze(), this.nodes.freeze());
    frozen.earliestMs = this.earliestMs;
    return frozen;
  }

  relocate(): void {
    this.heap.relocate();
    this.nodes.relocate();
  }

  free(): void {
    this.heap.free();
    this.nodes.free();
  }

  private nodeOf(position: number): number {
    return position < this.nodes.length ? this.nodes.at(position) - 1 : -1;
  }

  private timeAt(node: number): number {
    return this.heap.at(node * NODE_WORDS + 1) * LOW_PART + this.heap.at(node * NODE_WORDS + 2);
  }

  private put(node: number, position: number, atMs: number): void {
    const high = Math.floor(atMs / LOW_PART);
    this.heap.set(node * NODE_WORDS, position);
    this.heap.set(node * NODE_WORDS + 1, high);
    this.heap.set(node * NODE_WORDS + 2, atMs - high * LOW_PART);
    this.nodes.set(position, node + 1);
    if (node === 0) this.earliestMs = atMs;
  }

  /** Moves a free node up or down to where the time belongs, and puts the item there. */
  private settle(free: number, position: number, atMs: number): void {
    const { heap, size } = this;
    let node = free;
    for (;;) {
      let next = ((node - 1) / CHILDREN) | 0;
      if (node === 0 || this.timeAt(next) <= atMs) {
        next = -1;
        let minMs = atMs;
        const end = Math.min(size, (node + 1) * CHILDREN + 1);
        for (let child = node * CHILDREN + 1; child < end; child++) {
          const childMs = this.timeAt(child);
          if (childMs >= minMs) continue;
          minMs = childMs;
          next = child;
        }
      }
      if (next === -1) return this.put(node, position, atMs);
      this.put(node, heap.at(next * NODE_WORDS), this.timeAt(next));
      node = next;
    }
  }
}
