/**
 * What a full resynchronization would do to the dataset of a server outside a durable group. Pure.
 *
 * Replication ids and offsets show which writes the master lacks. They do not show why. After a failover the group has
 * chosen the master, and the replica must follow it. After a restart nobody has chosen the shorter history, and a failover
 * can still keep the longer one. A refusal causes that failover, so a replica that is merely stale must not refuse.
 */
import type { KeyCounts } from '../../client/info.js';
import { sharedPoint, type SharedPoint } from '../dataset/histories.js';
import type { PreviousHistory } from '../ids-and-offsets.js';
import type { MasterProcess, MasterReport } from './master-dataset-report.js';

/** Replicas reconnect within this time. A master that has served for longer without one has the data that clients expect. */
export const REPLICA_RETURN_MS = 60_000;
/** The servers of a cold start find each other within this time. */
const LATE_START_MS = 3000;
/** INFO gives the uptime in whole seconds. */
const UPTIME_ERROR_MS = 1000;
/** The PINGs and hello messages by which the files of an idle master and its replica can differ. */
const HEARTBEATS_BYTES = 8192;

/** Who assigned the master to this replica. `same`: the dataset came from the master's address, or the configuration names it. */
export type Assignment = 'same' | 'failover' | 'operator';

/** Whether the dataset has changed after a position. */
export type Tail = 'none' | 'writes' | 'unknown';

export interface LocalDataset {
  /** As {@link MasterReport.histories}. */
  readonly histories: readonly PreviousHistory[];
  readonly tailAfter: (point: SharedPoint) => Tail;
  readonly keys: KeyCounts;
  readonly assignment: Assignment;
  /** The dataset was received from a master, and this server has been a replica since. */
  readonly isCopy: boolean;
  /** A server without persistence has loaded the dataset from the file of an earlier synchronization, which may be months old. */
  readonly isLeftover: boolean;
  /** The dataset has changed since it was received or loaded. */
  readonly hasChanges: boolean;
  /** The run id of the master with which the dataset was last synchronized. */
  readonly sourceRunId: string | null;
  /** The time since the last bytes from that master; Infinity if this process has had none. */
  readonly awayMs: number;
  /** This server has refused a master since its last synchronization. Neither time nor a further restart brings the lost writes back. */
  readonly hasRefused: boolean;
  /** A restart of the master is trusted: only a master that has started from nothing is considered to have lost the history. */
  readonly trustsRestarts: boolean;
}

export type ResyncVerdict =
  /** The master has all writes. */
  | { readonly kind: 'covered' }
  /** A failover discards writes: those after `shared`, or any if that is null. */
  | { readonly kind: 'diverged'; readonly shared: SharedPoint | null }
  /** Nothing shows how the datasets are related. */
  | { readonly kind: 'unknown' }
  /** The master has lost the history, and must be replaced. */
  | { readonly kind: 'lost'; readonly reason: string };

export function judgeResync(local: LocalDataset, master: MasterReport): ResyncVerdict {
  const shared = sharedPoint(local.histories, master.histories);
  const tail = shared === null ? 'unknown' : local.tailAfter(shared);
  if (tail === 'none') return { kind: 'covered' };
  const reason = lossOf(local, master, shared, tail);
  if (reason !== null) return { kind: 'lost', reason };
  return shared !== null || local.assignment === 'failover'
    ? { kind: 'diverged', shared }
    : { kind: 'unknown' };
}

function lossOf(
  local: LocalDataset,
  master: MasterReport,
  shared: SharedPoint | null,
  tail: Tail,
): string | null {
  const { histories, process } = master;
  if (local.assignment === 'operator' || local.isLeftover) return null;
  if (process === null) {
    // Offsets go on across failovers, so a lower one under a new id shows a restart.
    const isBehind = isRecent(local) && histories[0].end < local.histories[0].end;
    const isLost = shared === null && local.assignment === 'same' && (isBehind || local.hasRefused);
    return isLost ? 'it has a new replication id, and began at a lower offset than this replica has' : null;
  }
  if (!process.isMaster || process.runId === local.sourceRunId) return null;
  return shared === null
    ? unrelatedLoss(local, histories, process)
    : rollbackLoss(local, process, shared, tail);
}

function rollbackLoss(
  local: LocalDataset,
  master: MasterProcess,
  shared: SharedPoint,
  tail: Tail,
): string | null {
  // A replica got its later histories from this master too, whose file may date from the time of its promotion.
  const isFromMaster = local.assignment === 'same' && local.isCopy;
  const missingBytes = local.histories[isFromMaster ? 0 : shared.localIndex].end - 1 - shared.offset;
  if (local.trustsRestarts || missingBytes === 0) return null;
  if (tail === 'unknown' && missingBytes <= HEARTBEATS_BYTES && !hasFewerKeys(master, local)) return null;
  const hasRestarted =
    master.isPromoted === null
      ? local.assignment === 'same' && !isOlderThanLink(master, local)
      : !master.isPromoted;
  if (!hasRestarted || isEstablished(local, master, shared.otherIndex > 1)) return null;
  return `it has restarted without the last ${missingBytes} bytes of the replication stream`;
}

function unrelatedLoss(
  local: LocalDataset,
  histories: readonly PreviousHistory[],
  master: MasterProcess,
): string | null {
  const hasPast = histories.length > 1;
  // INFO shows only one earlier history. The offsets fit a master that is two failovers or restarts ahead.
  if (master.isPromoted === null && hasPast && local.isCopy && histories[1].end >= local.histories[0].end)
    return null;
  const reason = `it has ${master.keys.total} keys, and does not know this server's replication history`;
  if (local.hasRefused) return reason;
  const wasSource = local.assignment === 'same' && local.isCopy && !local.trustsRestarts;
  if (wasSource && isOlderThanLink(master, local)) return reason;
  if (isEstablished(local, master, hasPast)) return null;
  // For a stock AOF only the key count is evidence, and the master may have deleted keys since this server's last write.
  if (master.isPromoted === null && master.hasLoadedLog) return null;
  const hasFewer = hasFewerKeys(master, local);
  // A snapshot from the time of this replica's writes would have named their history.
  const hasOldSnapshot = local.hasChanges && !master.hasLoadedLog;
  if (wasSource) return hasFewer || master.hasStartedEmpty || hasOldSnapshot ? reason : null;
  const isNew = !hasPast && master.isPromoted !== true;
  const isLost =
    master.keys.total === 0
      ? isNew || (local.isCopy && !local.trustsRestarts)
      : isNew && !master.hasLoadedLog;
  return isLost && hasFewer ? reason : null;
}

/** Whether the master's process was already running while this replica still had another master's stream. */
function isOlderThanLink(master: MasterProcess, local: LocalDataset): boolean {
  return master.uptimeMs > local.awayMs + UPTIME_ERROR_MS;
}

function isRecent(local: LocalDataset): boolean {
  return local.assignment === 'same' && local.awayMs <= REPLICA_RETURN_MS;
}

/**
 * Whether the group has gone on without this server.
 * @param hasGoneOn the master has restarted or taken over since the loss
 */
function isEstablished(local: LocalDataset, master: MasterProcess, hasGoneOn: boolean): boolean {
  if (local.hasRefused || isRecent(local)) return false;
  // A stock master cannot save the writes that a failover would discard, so it is replaced only if it lacks most keys.
  const mayLoseMore = master.isPromoted === null && 2 * master.keys.total >= local.keys.total;
  return (
    hasGoneOn || (master.hasChanges && master.uptimeMs > (mayLoseMore ? LATE_START_MS : REPLICA_RETURN_MS))
  );
}

/**
 * Whether the master has clearly fewer keys. Keys with a time to live may have expired there, so only a large difference counts for those.
 */
function hasFewerKeys({ keys }: MasterProcess, local: LocalDataset): boolean {
  return keys.persistent < local.keys.persistent || 2 * keys.total < local.keys.total;
}
