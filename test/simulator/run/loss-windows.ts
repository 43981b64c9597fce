/**
 * Tells which operations an excused loss of writes can have affected. All others must be exact, also in a run with such a loss.
 *
 * A group loses only the end of its history. So a numbered write (write-ledger.ts) that has survived proves that everything which
 * was answered before it has survived too. The window of a loss reaches from the last such write before it to the first one after it.
 */
import { maxOf, minOf } from '../../../src/base/platform/arrays.js';
import type { Write } from '../workload/write-ledger.js';
import { finalMasters } from './final-masters.js';
import type { Scene } from './scene.js';

export type Excuse =
  | 'asynchronous replication'
  | 'durable mode was off'
  | 'more failures than tolerated'
  | 'power failure with everysec'
  | 'accept-loss';

/** When a client has sent an operation, and when it got the reply. */
export interface Span {
  readonly sentMs: number;
  readonly repliedAtMs: number;
}

interface Window {
  readonly excuse: Excuse;
  readonly fromMs: number;
  readonly untilMs: number;
}

export class LossWindows {
  private readonly causes: Window[] = [];

  constructor(private readonly scene: Scene) {}

  get isEmpty(): boolean {
    return this.causes.length === 0;
  }

  /** Writes may have been lost from that time until now. */
  add(excuse: Excuse, fromMs = this.scene.nowMs): void {
    this.causes.push({ excuse, fromMs, untilMs: this.scene.nowMs });
  }

  /** Returns a function that gives the excuse of an operation, or null. It is based on the data that the masters have now. */
  judge(): (span: Span) => Excuse | null {
    const { plan, mode } = this.scene;
    if ((plan.durability?.acknowledgements ?? 0) === 0) return () => 'asynchronous replication';
    const causes = [...this.causes];
    if (mode.areGuaranteesSuspended)
      causes.push({ excuse: 'durable mode was off', fromMs: mode.offSinceMs, untilMs: Infinity });
    if (causes.length === 0) return () => null;
    const windows = this.survivorsByTag().flatMap((survivors) =>
      causes.map((cause) => this.widen(cause, survivors)),
    );
    return ({ sentMs, repliedAtMs }) =>
      windows.find(({ fromMs, untilMs }) => repliedAtMs >= fromMs && sentMs <= untilMs)?.excuse ?? null;
  }

  /** As {@link judge}, for a checker at the end of a run. The coverage counts the excused operations. */
  excusePredicate(what: string): (span: Span) => boolean {
    const excuseOf = this.judge();
    return (span) => {
      const excuse = excuseOf(span);
      this.scene.emit('counted', excuse === null ? `${what} checked` : `${what} excused: ${excuse}`);
      return excuse !== null;
    };
  }

  private widen({ excuse, fromMs, untilMs }: Window, survivors: readonly Write[]): Window {
    // A key that has moved is lost with the move, however old its writes are.
    const keysMove = this.scene.plan.faults.some(({ kind }) => kind === 'slot-move');
    const before = keysMove ? [] : survivors.filter(({ acknowledgedMs }) => acknowledgedMs! < fromMs);
    const after = survivors.filter(({ sentMs }) => sentMs > untilMs);
    return {
      excuse,
      fromMs: maxOf(
        before.map(({ sentMs }) => sentMs),
        0,
      ),
      untilMs: minOf(after.map(({ acknowledgedMs }) => acknowledgedMs!)),
    };
  }

  /** In a cluster a write proves something only for its own shard. */
  private survivorsByTag(): Write[][] {
    const databases = finalMasters(this.scene).map(({ service }) => service.server.keyspace.databases[0]);
    const byTag = new Map<string | undefined, Write[]>();
    for (const write of this.scene.writes.acknowledged) {
      const tag = write.key.split('{').at(1);
      const survivors = byTag.get(tag) ?? [];
      byTag.set(tag, survivors);
      if (databases.some((database) => database.exists(write.key))) survivors.push(write);
    }
    return [...byTag.values()];
  }
}
