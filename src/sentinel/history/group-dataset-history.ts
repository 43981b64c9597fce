/** What a sentinel knows about the data of one group. dataset-history-checks.ts keeps it up to date. */
import type { Replica } from '../instances/replica.js';
import { ReplicationIdLineage } from './replication-id-lineage.js';
import { ReplicationProgress } from './replication-progress.js';
import type { Restart } from './restart-data-loss.js';
import type { SavedHistory } from './saved-history.js';

interface ObservedRestart extends Restart {
  /** When the former process was last seen, and the new one first. */
  readonly endedMs: number;
  readonly seenMs: number;
  /** Whether a replica had the stream until the end, by its first report after the restart. */
  readonly wasConnected: Map<Replica, boolean>;
}

export class GroupDatasetHistory {
  readonly lineage: ReplicationIdLineage;
  readonly progress: ReplicationProgress;
  /** The master's last restart, while it can still turn out to have lost data. */
  restart: ObservedRestart | null = null;
  /** When the master had last responded before the current connection to it. */
  lastSeenMs = -Infinity;
  /** The servers that have data which the master has lost. Only these may be promoted. */
  holders: ReadonlySet<Replica> = new Set();
  /** The master has lost data, or has restarted and a replica has not reported since. Its reports are not the group's history. */
  isMasterInDoubt = false;
  /** The line for the configuration file; null before the first one. */
  line: string | null = null;
  /** A summary of the facts in that line whose change is worth a write of the file. */
  signature = '';

  constructor(saved: SavedHistory | null = null, nowMs = 0) {
    this.lineage = new ReplicationIdLineage(saved?.lineage);
    const samples = saved?.samples.map((sample) => ({ ...sample, atMs: nowMs + sample.atMs }));
    this.progress = new ReplicationProgress(this.lineage, samples);
  }

  /** The master has been replaced. Its loss must not count against its successor, which would be replaced without ODOWN. */
  forgetRestart(): void {
    this.restart = null;
    this.holders = new Set();
    this.isMasterInDoubt = false;
  }
}
