/** The groups of a stream, the consumers of a group or the producers of a stream, by their names. */
import { BytesMap } from '../../resp/bytes-map.js';
import type { Request } from '../../resp/request.js';

/** The object of a consumer or producer with its place in the map, on V8's heap. */
export const NAMED_ITEM_BYTES = 192;

export class ByName<Item extends { readonly name: string }> {
  /** The item that was added or found last. Most collections have no other one, and then need no map. */
  private recent: Item | undefined = undefined;
  private map: BytesMap<Item> | null = null;
  private sorted: readonly Item[] | null = null;

  get size(): number {
    return this.map?.size ?? (this.recent === undefined ? 0 : 1);
  }

  get(name: string): Item | undefined {
    return this.recent?.name === name ? this.recent : this.map?.get(name);
  }

  /** The item that an argument names. */
  at(request: Request, index: number): Item | undefined {
    const { recent } = this;
    if (recent !== undefined && request.is(index, recent.name)) return recent;
    const item = this.map?.get(request.text(index));
    if (item !== undefined) this.recent = item;
    return item;
  }

  /** Adds an item whose name is new. */
  add(item: Item): Item {
    if (this.map === null && this.recent !== undefined)
      this.map = new BytesMap([[this.recent.name, this.recent]]);
    this.map?.set(item.name, item);
    this.sorted = null;
    return (this.recent = item);
  }

  remove(item: Item): void {
    this.map?.delete(item.name);
    if (this.recent === item) this.recent = undefined;
    this.sorted = null;
  }

  /** The items in the order in which they were added. */
  values(): Iterable<Item> {
    return this.map?.values() ?? this.inOrder();
  }

  /** The items in the order of their names, as Redis lists them. */
  inOrder(): readonly Item[] {
    if (this.map === null) return this.recent === undefined ? [] : [this.recent];
    return (this.sorted ??= Array.from(this.map.values()).sort((a, b) => (a.name < b.name ? -1 : 1)));
  }
}
