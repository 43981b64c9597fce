/** Holds checkpoints back until they are restorable, and divides them into periods. Pure. */
import type { Checkpoint, ShardState } from '../format/types.js';

/** After a longer time without a checkpoint the times of the writes are not known well enough. */
const LONGEST_STEP_MS = 3000;
const MOST_WAITING = 2400;

export interface Coverage {
  readonly firstOffset: number | null;
  readonly scanner: { readonly offset: number } | null;
  /** A stored snapshot leads to the stream. */
  readonly hasBase: boolean;
}

interface Observation {
  readonly atMs: number;
  readonly shards: readonly ShardState[];
}

export class CheckpointLog {
  private readonly waiting: Observation[] = [];
  private settled: Checkpoint[] = [];
  private last: { readonly checkpoint: Checkpoint; readonly streams: readonly Coverage[] } | null = null;
  /** The last checkpoint of the previous segment. */
  private taken: Checkpoint | null = null;
  private observed: readonly ShardState[] = [];
  private periods = 0;

  constructor(private readonly writer: string) {}

  get count(): number {
    return this.settled.length;
  }

  get isWaiting(): boolean {
    return this.waiting.length > 0;
  }

  /** Returns false for the state of a replica that stands in for its master, and is behind what the master has told. */
  observe(atMs: number, shards: readonly ShardState[]): boolean {
    const isBehind = ({ replid, offset }: ShardState): boolean =>
      this.observed.some((earlier) => earlier.replid === replid && offset < earlier.offset);
    if (shards.some(isBehind)) return false;
    this.observed = shards;
    if (this.waiting.push({ atMs, shards }) > MOST_WAITING) this.waiting.shift();
    return true;
  }

  /** Settles the checkpoints whose bytes have arrived, and drops those whose bytes will not. */
  settle(streams: ReadonlyMap<string, Coverage>): void {
    for (; this.waiting.length > 0; this.waiting.shift()) {
      const [observation] = this.waiting;
      const { shards } = observation;
      const own = shards.flatMap(({ replid }) => streams.get(replid) ?? []);
      if (own.length < shards.length || shards.some(({ offset }, at) => offset < (own[at].firstOffset ?? 0)))
        continue;
      if (
        shards.some(
          ({ offset, arriving }, at) => (own[at].scanner?.offset ?? -1) < (arriving?.offset ?? offset),
        )
      )
        return;
      if (own.some(({ hasBase }) => !hasBase)) return;
      this.add(observation, own, new Set(streams.values()));
    }
  }

  /** The checkpoints of the next segment. */
  take(): Checkpoint[] {
    const { taken, settled } = this;
    this.settled = [];
    this.taken = settled.at(-1) ?? taken;
    return taken !== null && taken.period === settled.at(0)?.period ? [taken, ...settled] : settled;
  }

  private add(
    { atMs, shards }: Observation,
    streams: readonly Coverage[],
    live: ReadonlySet<Coverage>,
  ): void {
    const { last } = this;
    const stepMs = atMs - (last?.checkpoint.atMs ?? -Infinity);
    const isClose = last !== null && stepMs >= 0 && stepMs <= LONGEST_STEP_MS;
    const goesOn =
      isClose &&
      streams.length === last.streams.length &&
      streams.every((stream, at) => stream === last.streams[at]);
    // A shard has got its first slots or has lost its last ones. As in any move, a checkpoint counts until the next one.
    if (isClose && !goesOn && last.streams.every((stream) => live.has(stream)))
      this.settled.push({ ...last.checkpoint, atMs });
    const period = goesOn ? last.checkpoint.period : `${this.writer}-${++this.periods}`;
    this.last = { checkpoint: { atMs, period, shards }, streams };
    this.settled.push(this.last.checkpoint);
  }
}
