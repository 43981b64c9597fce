/** The groups of a stream, the consumers of a group or the producers of a stream, by their names. */
import { BytesMap } from '../../../base/resp/bytes-map.js';
import type { Request } from '../../../base/resp/request.js';

/** The size of a consumer's or producer's object with its map entry, on V8's heap. */
export const NAMED_ITEM_BYTES = 192;
/** Up to this number a sorted list is faster than a map, and much smaller. */
const MAX_LISTED = 8;
const NO_ITEMS: readonly never[] = [];

export class NameIndex<Item extends { readonly name: string }> {
  /** Sorted by name, and built on demand if there is a map. A change replaces the list, so a loop over it may remove items. */
  private sorted: readonly Item[] | null = NO_ITEMS;
  private map: BytesMap<Item> | null = null;

  get size(): number {
    return this.map?.size ?? this.inOrder().length;
  }

  get(name: string): Item | undefined {
    if (this.map !== null) return this.map.get(name);
    const items = this.inOrder();
    for (let i = 0; i < items.length; i++) if (items[i].name === name) return items[i];
    return undefined;
  }

  at(request: Request, index: number): Item | undefined {
    if (this.map !== null) return this.map.get(request.text(index));
    const items = this.inOrder();
    for (let i = 0; i < items.length; i++) if (request.is(index, items[i].name)) return items[i];
    return undefined;
  }

  /** Adds an item whose name is new. */
  add(item: Item): Item {
    if (this.map === null && this.size < MAX_LISTED) {
      const items = this.inOrder();
      const sorted = new Array<Item>(items.length + 1);
      let at = items.length;
      for (; at > 0 && items[at - 1].name > item.name; at--) sorted[at] = items[at - 1];
      sorted[at] = item;
      while (--at >= 0) sorted[at] = items[at];
      this.sorted = sorted;
      return item;
    }
    this.map ??= new BytesMap(this.inOrder().map((each) => [each.name, each]));
    this.map.set(item.name, item);
    this.sorted = null;
    return item;
  }

  remove(item: Item): void {
    this.sorted = this.map === null ? this.inOrder().filter((each) => each !== item) : null;
    this.map?.delete(item.name);
  }

  /** The items in any order. */
  values(): Iterable<Item> {
    return this.map?.values() ?? this.inOrder();
  }

  /** The items in the order of their names, as Redis lists them. */
  inOrder(): readonly Item[] {
    return (this.sorted ??= Array.from(this.values()).sort((a, b) => (a.name < b.name ? -1 : 1)));
  }
}
