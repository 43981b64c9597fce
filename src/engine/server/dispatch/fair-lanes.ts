/**
 * Waiting clients, in one lane for each command. Lanes get equal shares of time, and the clients of a lane take turns. So a GET does
 * not wait for a thousand clients that have sent KEYS, and no cost has to be predicted.
 */

export class Lane<Key, Item> {
  /** In the order of their arrival. */
  readonly waiting = new Set<Item>();
  /** The lane with the least is served next. The caller adds the time of each slice. */
  servedMs = 0;

  constructor(readonly key: Key) {}
}

export class FairLanes<Key, Item> {
  /** An empty lane stays until {@link reset}, because a pipeline leaves its lane for each slice. */
  private readonly lanes = new Map<Key, Lane<Key, Item>>();
  /** The `servedMs` of the lane that was chosen last. A lane saves up no time while it is empty. */
  private floorMs = 0;

  get size(): number {
    let size = 0;
    for (const { waiting } of this.lanes.values()) size += waiting.size;
    return size;
  }

  add(key: Key, item: Item): Lane<Key, Item> {
    let lane = this.lanes.get(key);
    if (lane === undefined) this.lanes.set(key, (lane = new Lane(key)));
    lane.servedMs = Math.max(lane.servedMs, this.floorMs);
    lane.waiting.add(item);
    return lane;
  }

  /** The lane to serve now; null if all are empty. */
  next(): Lane<Key, Item> | null {
    let next: Lane<Key, Item> | null = null;
    for (const lane of this.lanes.values())
      if (lane.waiting.size > 0 && (next === null || lane.servedMs < next.servedMs)) next = lane;
    if (next !== null) this.floorMs = next.servedMs;
    return next;
  }

  reset(): void {
    this.lanes.clear();
    this.floorMs = 0;
  }
}
