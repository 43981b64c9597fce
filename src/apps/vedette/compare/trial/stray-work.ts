/**
 * The work that a program still sends to the former master. It may do so for `holdMs` from the first time. All connections that it opens
 * there after the failover for one activity share that time, because each new one would otherwise begin it again. Pure.
 */
import { maxOf, minOf } from '../../../../base/platform/arrays.js';
import { stuckInPart, type Lag, type Link } from './operations.js';

export interface Span {
  readonly firstMs: number;
  lastMs: number;
}

export class StrayWork {
  /** By the `id` of a connection from before the failover, or by the first activity of later ones. */
  private readonly strays = new Map<number | string, Span & { readonly activities: ReadonlySet<string> }>();

  constructor(
    private readonly failoverMs: number,
    private readonly holdMs: number,
  ) {}

  /** @param activities those of the connection */
  add({ id, openedMs }: Link, activities: ReadonlySet<string>, sentMs: number): void {
    const [first] = activities;
    const key = openedMs < this.failoverMs ? id : first;
    const stray = this.strays.getOrInsert(key, { activities, firstMs: sentMs, lastMs: sentMs });
    stray.lastMs = Math.max(stray.lastMs, sentMs);
  }

  /** @param successes the times at which each activity has succeeded elsewhere */
  lags(links: ReadonlyMap<number, Link>, successes: ReadonlyMap<string, Span>): Lag[] {
    return [...this.strays].flatMap(([key, { activities, firstMs, lastMs }]): Lag[] => {
      if (typeof key === 'number' && links.get(key)!.closedMs !== null) return [];
      const [detail] = activities;
      const spans = [...activities].flatMap((activity) => successes.get(activity) ?? []);
      const hasMoved = maxOf(spans.map((span) => span.lastMs)) > lastMs;
      if (!hasMoved || lastMs - firstMs >= this.holdMs)
        return [stuckInPart(firstMs, 'former-master', detail)];
      // Work that has gone to both masters may come from two parts of the program, so only time shows that it has ended.
      return minOf(spans.map((span) => span.firstMs)) < lastMs ? [{ sinceMs: lastMs }] : [];
    });
  }
}
