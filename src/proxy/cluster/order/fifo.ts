const MIN_COMPACTED = 1024;

/** A queue whose `shift` takes constant time. */
export class Fifo<Item> {
  private items: (Item | undefined)[] = [];
  private start = 0;
  private end = 0;

  get length(): number {
    return this.end - this.start;
  }

  /** The caller must know that the index is valid. */
  at(index: number): Item {
    return this.items[this.start + index] as Item;
  }

  push(item: Item): void {
    this.items[this.end++] = item;
  }

  shift(): Item {
    const item = this.items[this.start] as Item;
    this.items[this.start++] = undefined;
    if (this.start >= MIN_COMPACTED && this.start >= this.length) {
      this.items = this.items.slice(this.start, this.end);
      this.end -= this.start;
      this.start = 0;
    } else if (this.start === this.end) {
      this.start = this.end = 0;
    }
    return item;
  }

  takeAll(): Item[] {
    const items = this.items.slice(this.start, this.end) as Item[];
    this.items = [];
    this.start = this.end = 0;
    return items;
  }
}
