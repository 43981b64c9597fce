/**
 * Whether a master has restarted with less data than another server of its group has. Such a master has failed, although it responds,
 * because its replicas are about to replicate the loss. The failover discards the master's data, so it needs evidence too. Pure.
 */
import type { DatasetReport } from './dataset-report.js';
import type { Position } from './replication-id-lineage.js';
import type { ReplicationProgress } from './replication-progress.js';
import { presumedPosition, type GroupRecord, type ServerFacts } from './dataset-history-verdict.js';

/** After this uptime the writes to a restarted master are worth more than the data of a server that was down. */
const MAX_UPTIME_MS = 60_000;
/** A server that starts this much later than the master has left the master time to accept writes. */
const LATE_START_MS = 3000;

/** A new process at the master's address. */
export interface Restart {
  /** The new process's first report after loading. Later ones include the writes of clients. */
  readonly loaded: DatasetReport;
  /** How much of the group's history the new process has loaded; null if its ids do not show that. */
  readonly position: Position | null;
  /** The new process has replicas, a master or a configuration file that its predecessor did not have. */
  readonly isOtherServer: boolean;
  /** The group's progress before the restart. */
  readonly before: ReplicationProgress;
}

export function isRecent(master: DatasetReport): boolean {
  return master.uptimeMs < MAX_UPTIME_MS || master.keys.total === 0 || master.isUnchanged;
}

/** A server of the group, by a report from after the restart. */
export interface Candidate extends ServerFacts {
  /** The server had the master's stream until the master's process exited. */
  readonly wasConnected: boolean;
}

/**
 * Whether a server has data that the restarted master has lost.
 * @param master the master's latest report
 */
export function hasMoreThan(
  restart: Restart,
  master: DatasetReport,
  server: Candidate,
  group: GroupRecord,
): boolean {
  const { loaded } = restart;
  const before = restart.before.latest;
  const { dataset } = server;
  const { lineage } = group;
  const position = presumedPosition(server, group);
  if (position === null || before === null || dataset.isLoading || dataset.ids.includes(loaded.ids[0]))
    return false;
  const hasCopied = lineage.generationOf(position.id) > lineage.generationOf(before.id);
  const isRunning = server.link !== 'none';
  if (hasCopied || (isRunning && lineage.positionOf(dataset) === null)) return false;
  const lagMs = restart.before.lagMs(position);
  // A replica without persistence loads the snapshot of its first synchronization, which may be months old.
  if (!isRunning && !dataset.isMaster && !dataset.hasAof && (lagMs ?? 0) > group.downAfterMs) return false;
  // Each server has writes that the other lacks, so only a master that lacks most keys is replaced.
  const isLate = dataset.uptimeMs + LATE_START_MS < master.uptimeMs && !master.isUnchanged;
  if (isLate && 2 * master.keys.total >= dataset.keys.total) return false;
  // A guarded replica knows where its file came from, and refuses the master itself.
  if (isLate && dataset.isGuarded && !dataset.isMaster) return false;

  if (loaded.keys.total === 0) return dataset.keys.total > 0 && (lagMs === null || before.keys.total > 0);
  // A server that was promoted meanwhile has gone on from its position under an id of its own.
  const reached = lineage.has(dataset.ids[1]) ? { id: position.id, offset: dataset.offset } : position;
  if (restart.position !== null && !loaded.hasAof) return lineage.isBefore(restart.position, reached);
  if (lagMs !== null || !isRunning) return false;
  // A snapshot without an id can have any age.
  if (restart.position === null && (restart.isOtherServer || !loaded.hasAof)) return dataset.keys.total > 0;
  // For an AOF only the key count is evidence. A replica that was disconnected may have missed deletions, and the commands since the
  // master's start may be deletions too.
  const missing = dataset.keys.persistent - loaded.keys.persistent;
  return server.wasConnected && missing > loaded.commandCount;
}
