/** Holds checkpoints back until they are restorable, and divides them into periods. Pure. */
import type { DatasetIdentity } from '../../../replication/dataset/identity.js';
import type { Checkpoint, ShardState } from '../format/types.js';
import type { SilentShards } from './unresponsive-shards.js';

/** The maximum gap between two checkpoints of one period. After a longer one the times of the writes are too uncertain. */
export const MAX_STEP_MS = 3000;
const MAX_WAITING = 2400;

export interface Coverage {
  readonly firstOffset: number | null;
  readonly scanner: { readonly offset: number } | null;
  /** Whether a stored snapshot precedes the stream, so that it can be restored. */
  readonly hasBase: boolean;
}

interface Observation {
  readonly atMs: number;
  readonly shards: readonly ShardState[];
  readonly identity?: DatasetIdentity;
  readonly silent?: SilentShards;
}

export class CheckpointLog {
  private readonly waiting: Observation[] = [];
  private settled: Checkpoint[] = [];
  private last: { readonly checkpoint: Checkpoint; readonly streams: readonly Coverage[] } | null = null;
  /** The last checkpoint of the previous segment. */
  private lastSealed: Checkpoint | null = null;
  private observed: readonly ShardState[] = [];
  private periods = 0;

  constructor(private readonly writer: string) {}

  get count(): number {
    return this.settled.length;
  }

  get isWaiting(): boolean {
    return this.waiting.length > 0;
  }

  /** Records the masters' states. Returns false for a replica that stands in for its master, and is behind the master's last report. */
  observe(
    atMs: number,
    shards: readonly ShardState[],
    identity?: DatasetIdentity,
    silent?: SilentShards,
  ): boolean {
    const isBehind = ({ replid, offset }: ShardState): boolean =>
      this.observed.some((earlier) => earlier.replid === replid && offset < earlier.offset);
    if (shards.some(isBehind)) return false;
    this.observed = shards;
    if (this.waiting.push({ atMs, shards, identity, silent }) > MAX_WAITING) this.waiting.shift();
    return true;
  }

  /** Settles the checkpoints whose bytes have arrived, and drops those whose bytes will not. */
  settle(streams: ReadonlyMap<string, Coverage>): void {
    for (; this.waiting.length > 0; this.waiting.shift()) {
      const [observation] = this.waiting;
      const { shards } = observation;
      const trimmed = shards.flatMap(({ replid }) => streams.get(replid) ?? []);
      if (
        trimmed.length < shards.length ||
        shards.some(({ offset }, at) => offset < (trimmed[at].firstOffset ?? 0))
      )
        continue;
      if (
        shards.some(
          ({ offset, arriving }, at) => (trimmed[at].scanner?.offset ?? -1) < (arriving?.offset ?? offset),
        )
      )
        return;
      if (trimmed.some(({ hasBase }) => !hasBase)) return;
      this.add(observation, trimmed, new Set(streams.values()));
    }
  }

  /** The checkpoints of the next segment. */
  take(): Checkpoint[] {
    const { lastSealed, settled } = this;
    this.settled = [];
    this.lastSealed = settled.at(-1) ?? lastSealed;
    // Identities are large, so drop those between the two ends of a period, which add nothing.
    const trimmed = settled.map((checkpoint, at) => {
      const isInner = [settled[at - 1] ?? lastSealed, settled[at + 1]].every(
        (other) => other?.period === checkpoint.period,
      );
      return isInner ? { ...checkpoint, identity: undefined } : checkpoint;
    });
    return lastSealed !== null && lastSealed.period === settled.at(0)?.period
      ? [{ ...lastSealed, identity: undefined }, ...trimmed]
      : trimmed;
  }

  private add(
    { atMs, shards, identity, silent }: Observation,
    streams: readonly Coverage[],
    live: ReadonlySet<Coverage>,
  ): void {
    const { last } = this;
    const stepMs = atMs - (last?.checkpoint.atMs ?? -Infinity);
    const isClose = last !== null && stepMs >= 0 && stepMs <= MAX_STEP_MS;
    const goesOn =
      isClose &&
      identity?.label?.branch.id === last.checkpoint.identity?.label?.branch.id &&
      String(silent?.slots) === String(last.checkpoint.silent?.slots) &&
      streams.length === last.streams.length &&
      streams.every((stream, at) => stream === last.streams[at]);
    // A shard has gained its first slots or lost its last ones, or a dataset branch has started. As in any move, a checkpoint stays valid
    // until the next one.
    if (isClose && !goesOn && last.streams.every((stream) => live.has(stream)))
      this.settled.push({ ...last.checkpoint, atMs, shards: reached(last.checkpoint, shards) });
    const period = goesOn ? last.checkpoint.period : `${this.writer}-${++this.periods}`;
    const checkpoint = {
      atMs,
      period,
      shards: [...shards, ...(silent?.shards ?? [])],
      identity: identity && { ...identity, shards: [...identity.shards, ...(silent?.positions ?? [])] },
      silent: silent && { slots: silent.slots, sinceMs: silent.sinceMs },
    };
    this.last = { checkpoint, streams };
    this.settled.push(this.last.checkpoint);
  }
}

/** The states at the end of a period. If only the branch has changed, the writes since its last checkpoint belong to it too. */
function reached({ shards }: Checkpoint, next: readonly ShardState[]): readonly ShardState[] {
  const layoutOf = (states: readonly ShardState[]): string =>
    JSON.stringify(states.map(({ replid, slots, arriving }) => [replid, slots, arriving]));
  return layoutOf(shards) === layoutOf(next) ? next : shards;
}
