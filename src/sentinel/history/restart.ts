/**
 * Whether a master has restarted with less than another server of its group has. Such a master has failed, although it
 * answers, because its replicas are about to copy the loss. Pure.
 */
import type { DatasetReport } from './dataset-report.js';
import type { Position } from './group-lineage.js';
import type { Sample } from './progress.js';
import { presumedPosition, type GroupRecord, type ServerFacts } from './verdict.js';

/** After this time the writes to a restarted master are worth more than the data of a server that was away. */
const MAX_UPTIME_MS = 60_000;

/** A new process at the master's address. */
export interface Restart {
  /** Its first report after loading. Later ones include the writes of clients. */
  readonly loaded: DatasetReport;
  /** What it has loaded of the group's history; null if its ids do not show that. */
  readonly position: Position | null;
  /** It has replicas, a master or a configuration file that its predecessor did not have. */
  readonly isOtherServer: boolean;
  /** The group's state before the restart. */
  readonly before: Sample;
}

export function isRecent(master: DatasetReport): boolean {
  return master.uptimeMs < MAX_UPTIME_MS || master.keys.total === 0 || master.isUnchanged;
}

/** @param server a server of the group, by a report from after the restart */
export function hasMoreThan(restart: Restart, server: ServerFacts, group: GroupRecord): boolean {
  const { loaded, before } = restart;
  const { dataset } = server;
  const { lineage } = group;
  const position = presumedPosition(server, group);
  if (position === null || dataset.isLoading || dataset.ids.includes(loaded.ids[0])) return false;
  const hasCopied = lineage.generationOf(position.id) > lineage.generationOf(before.id);
  if (hasCopied || (server.link !== 'none' && lineage.positionOf(dataset) === null)) return false;
  const isUpToDate = !lineage.isBefore(position, before);
  if (loaded.keys.total === 0) return dataset.keys.total > 0 && (isUpToDate || before.keys.total > 0);
  // A server that was promoted meanwhile has gone on from its position under an id of its own.
  const reached = lineage.has(dataset.ids[1]) ? { id: position.id, offset: dataset.offset } : position;
  if (restart.position !== null && !loaded.hasAof) return lineage.isBefore(restart.position, reached);
  if (restart.position === null && restart.isOtherServer) return dataset.keys.total > 0;
  if (!isUpToDate) return false;
  // A snapshot without an id can have any age. After a cold start that holds for the replicas' files too.
  if (!loaded.hasAof && server.link !== 'none') return true;
  // An AOF is complete unless the machine has failed. Commands since the start may have deleted keys.
  const missing = dataset.keys.persistent - loaded.keys.persistent;
  return missing > Math.min(loaded.commandCount, loaded.keys.persistent);
}
