/** When the group's history reached which position, as far as a sentinel has seen it. Pure. */
import type { KeyCounts } from '../../client/info.js';
import type { ReplicationIdLineage, Position } from './replication-id-lineage.js';

export interface Sample extends Position {
  readonly atMs: number;
  readonly keys: KeyCounts;
}

/** The samples that are kept for one window. */
const SAMPLES_PER_WINDOW = 20;

export class ReplicationProgress {
  /** @param samples the initial samples, the oldest first */
  constructor(
    private readonly lineage: ReplicationIdLineage,
    readonly samples: Sample[] = [],
  ) {}

  get latest(): Sample | null {
    return this.samples.at(-1) ?? null;
  }

  copy(): ReplicationProgress {
    return new ReplicationProgress(this.lineage, [...this.samples]);
  }

  /** @param windowMs the greatest lag that must be recognized */
  add(sample: Sample, windowMs: number): void {
    const { samples, latest } = this;
    if (latest !== null && this.lineage.isBefore(sample, latest)) return;
    const previous = samples.at(-2);
    if (previous !== undefined && sample.atMs - previous.atMs < windowMs / SAMPLES_PER_WINDOW) samples.pop();
    samples.push(sample);
    while (samples.length > 1 && samples[1].atMs < sample.atMs - windowMs) samples.shift();
  }

  /** For at least how long the group went on beyond a position; null if it is not known to have passed it. */
  lagMs(position: Position): number | null {
    const first = this.samples.find((sample) => this.lineage.isBefore(position, sample));
    return first === undefined ? null : this.samples[this.samples.length - 1].atMs - first.atMs;
  }
}
