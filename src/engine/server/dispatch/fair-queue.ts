/**
 * Waiting clients, in one list for each command. Lists get equal shares of time, and the clients of a list take turns. So a GET does
 * not wait for a thousand clients that have sent KEYS, and no cost has to be predicted.
 */

export class WaitList<Key, Item> {
  /** The waiting clients in the order of their arrival. */
  readonly waiting = new Set<Item>();
  /** The time that this list has been served. The list with the least is served next. The caller adds the time of each slice. */
  servedMs = 0;

  constructor(readonly key: Key) {}
}

export class FairQueue<Key, Item> {
  /** An empty list stays until {@link reset}, because a pipeline leaves its list for each slice. */
  private readonly lists = new Map<Key, WaitList<Key, Item>>();
  /** The `servedMs` of the list that was chosen last. A list saves up no time while it is empty. */
  private floorMs = 0;

  get size(): number {
    let size = 0;
    for (const { waiting } of this.lists.values()) size += waiting.size;
    return size;
  }

  add(key: Key, item: Item): WaitList<Key, Item> {
    let list = this.lists.get(key);
    if (list === undefined) this.lists.set(key, (list = new WaitList(key)));
    list.servedMs = Math.max(list.servedMs, this.floorMs);
    list.waiting.add(item);
    return list;
  }

  /** The list to serve now; null if all are empty. */
  next(): WaitList<Key, Item> | null {
    let next: WaitList<Key, Item> | null = null;
    for (const list of this.lists.values())
      if (list.waiting.size > 0 && (next === null || list.servedMs < next.servedMs)) next = list;
    if (next !== null) this.floorMs = next.servedMs;
    return next;
  }

  reset(): void {
    this.lists.clear();
    this.floorMs = 0;
  }
}
