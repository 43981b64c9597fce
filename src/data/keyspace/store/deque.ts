/** A double-ended queue in a ring buffer. Access by index and operations at both ends take constant time. */

export class Deque<T> {
  private ring: (T | undefined)[] = [];
  private head = 0;
  private count = 0;

  get length(): number {
    return this.count;
  }

  /** The index must be below `length`. */
  at(index: number): T {
    return this.ring[(this.head + index) & (this.ring.length - 1)] as T;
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
