/**
 * A double-ended queue in a ring buffer. Access by index and operations at both ends take constant time;
 * changes in the middle take linear time. Lists use it for their nodes and for the elements of a node.
 */

export class Deque<T> {
  private ring: (T | undefined)[] = [];
  private head = 0;
  private count = 0;

  get length(): number {
    return this.count;
  }

  /** Element at an index below `length`. */
  at(index: number): T {
    return this.ring[(this.head + index) & (this.ring.length - 1)] as T;
  }

  set(index: number, item: T): void {
    this.ring[(this.head + index) & (this.ring.length - 1)] = item;
  }

  pushBack(item: T): void {
    if (this.count === this.ring.length) this.resize(Math.max(4, this.count * 2));
    this.ring[(this.head + this.count) & (this.ring.length - 1)] = item;
    this.count++;
  }

  pushFront(item: T): void {
    if (this.count === this.ring.length) this.resize(Math.max(4, this.count * 2));
    this.head = (this.head - 1) & (this.ring.length - 1);
    this.ring[this.head] = item;
    this.count++;
  }

  popBack(): T | undefined {
    if (this.count === 0) return undefined;
    const place = (this.head + this.count - 1) & (this.ring.length - 1);
    const item = this.ring[place];
    this.ring[place] = undefined;
    this.count--;
    this.shrink();
    return item;
  }

  popFront(): T | undefined {
    if (this.count === 0) return undefined;
    const item = this.ring[this.head];
    this.ring[this.head] = undefined;
    this.head = (this.head + 1) & (this.ring.length - 1);
    this.count--;
    this.shrink();
    return item;
  }

  /** Inserts before the element at `index`; `length` appends. */
  insert(index: number, item: T): void {
    if (index < this.count / 2) {
      this.pushFront(item);
      for (let i = 0; i < index; i++) this.set(i, this.at(i + 1));
    } else {
      this.pushBack(item);
      for (let i = this.count - 1; i > index; i--) this.set(i, this.at(i - 1));
    }
    this.set(index, item);
  }

  /** Removes and returns the element at `index`. */
  remove(index: number): T {
    const item = this.at(index);
    if (index < this.count / 2) {
      for (let i = index; i > 0; i--) this.set(i, this.at(i - 1));
      this.popFront();
    } else {
      for (let i = index; i < this.count - 1; i++) this.set(i, this.at(i + 1));
      this.popBack();
    }
    return item;
  }

  toArray(): T[] {
    const items: T[] = [];
    for (let i = 0; i < this.count; i++) items.push(this.at(i));
    return items;
  }

  private shrink(): void {
    if (this.ring.length > 16 && this.count * 4 < this.ring.length) this.resize(this.ring.length / 2);
  }

  private resize(size: number): void {
    const ring: (T | undefined)[] = [];
    for (let i = 0; i < this.count; i++) ring.push(this.at(i));
    while (ring.length < size) ring.push(undefined);
    this.ring = ring;
    this.head = 0;
  }
}
