/** Decides whose data a server has. Every promotion and every REPLICAOF of a sentinel depends on this verdict. Pure. */
import { lossByRestart } from '../../replication/dataset/restart-window.js';
import type { ServerFacts } from '../../replication/dataset/server-facts.js';
import type { GroupDatasetHistory, ServerRecord } from './group-dataset-history.js';

/** Whether a server shares key names with the group. `unavailable`: the sentinel may not ask, or has no server to ask. */
export type KeySample = 'pending' | 'shared' | 'unshared' | 'unavailable';

export interface ObservedServer {
  readonly dataset: ServerFacts;
  readonly record: ServerRecord | undefined;
  /** Whom the server replicates. `foreign`: a foreign server at an address of the group. */
  readonly follows: 'nobody' | 'group' | 'foreign' | 'outsider';
  /** The server's link to its master. `none`: it is a master, or has had no link. */
  readonly link: 'up' | 'lost' | 'none';
  /** The server is the master's process, under another address. */
  readonly isMasterItself: boolean;
  /** The server has a replica that the group does not know. */
  readonly hasOwnReplicas: boolean;
  readonly isInDurableGroup: boolean;
  /** Called only if the ids prove nothing, because it queries the servers. */
  readonly keySample: () => KeySample;
}

export type HistoryVerdict =
  /** The server has the group's history. */
  | { readonly kind: 'current' }
  /** The server is the group's, but lacks so much that only an operator may promote it. */
  | { readonly kind: 'stale'; readonly reason: string }
  /** The server has data of the group that the master has lost, and cannot save them before a resynchronization. */
  | { readonly kind: 'ahead'; readonly reason: string }
  /** The server belongs to another group, or is the master itself under another address. */
  | { readonly kind: 'foreign'; readonly reason: string }
  /** The server has loaded keys, and shares none of their names with the group. */
  | { readonly kind: 'unknown'; readonly reason: string }
  /** A later report will decide. */
  | { readonly kind: 'pending' };

export const CURRENT: HistoryVerdict = { kind: 'current' };
export const PENDING: HistoryVerdict = { kind: 'pending' };

/** Redis does not promote a replica whose link was down for more than this many down-after periods. */
export const MAX_LAG_FACTOR = 10;

/** @param isDurable the servers themselves refuse a promotion that would lose writes */
export function verdictOn(
  server: ObservedServer,
  history: GroupDatasetHistory,
  isDurable: boolean,
): HistoryVerdict {
  if (server.isMasterItself) return foreign('it is the master itself under another address');
  if (history.latestId === null || server.dataset.histories.length === 0) return CURRENT;
  const reason = isDurable ? null : stalenessOf(server, history);
  return doubtAboutOwner(server, history) ?? (reason === null ? CURRENT : { kind: 'stale', reason });
}

/** Whether ids or its master prove that the server is the group's. */
export function isProven(server: ObservedServer, history: GroupDatasetHistory): boolean {
  const { dataset, record, follows } = server;
  if (server.isInDurableGroup || follows === 'group' || history.generationOf(dataset.histories) > 0)
    return true;
  return record?.runId === dataset.runId && (follows !== 'outsider' || server.link === 'none');
}

/** What the master has lost by a restart, if this server of its group has that. Otherwise null. */
export function lossOf(
  master: ServerFacts,
  server: ObservedServer,
  history: GroupDatasetHistory,
): string | null {
  const { dataset, record, link, follows } = server;
  // A server that has begun with other data, or none, has only writes that the master has never had.
  if (follows !== 'group' && history.generationOf(dataset.histories) === 0) return null;
  if (isLeftover(server, history)) return null;
  const runId = history.writerOf(dataset.histories[0]?.replid) ?? record?.source?.runId;
  const wasStreaming = link !== 'none' && record?.past === 'replica';
  // Another restarted master has only hellos after the position that it has loaded.
  const writesEnd =
    (dataset.isMaster && !dataset.hasWritten ? dataset.histories.at(1) : undefined) ?? dataset.writesEnd;
  return lossByRestart(master, { ...dataset, runId, wasStreaming, writesEnd });
}

/** Data of later masters have greater generations. 0: the data come from no master of this group. */
export function generationOf(server: ObservedServer, history: GroupDatasetHistory): number {
  const { dataset, record, link, follows } = server;
  if (history.latestId === null || dataset.histories.length === 0) return 1;
  const generation = history.generationOf(dataset.histories);
  if (generation > 0 || hasNoData(server)) return generation;
  // A stock AOF has no id, and a replica can have one of its master that this sentinel has not seen.
  if (link === 'none') return 1;
  return follows === 'group' && record?.source !== undefined
    ? history.generationOf(history.latest?.histories ?? [])
    : 0;
}

export function mayPromote({ kind }: HistoryVerdict, acceptsLoss: boolean): boolean {
  return kind === 'current' || (acceptsLoss && (kind === 'stale' || kind === 'ahead'));
}

export function mayReconfigure({ kind }: HistoryVerdict): boolean {
  return kind === 'current' || kind === 'stale';
}

/** The verdict on a server that may not belong to the group; null if it is treated as the group's. */
function doubtAboutOwner(server: ObservedServer, history: GroupDatasetHistory): HistoryVerdict | null {
  const { dataset, record } = server;
  if (isProven(server, history)) return null;
  if (dataset.isLoading) return PENDING;
  if (server.link !== 'none') return foreign('it replicates the master of another group');
  // New replicas that are configured from a template can attach to a former master.
  if (server.hasOwnReplicas && !(record?.past === 'replaced' && dataset.keyCount === 0))
    return foreign('it has replicas of its own, and another replication history');
  if (hasNoData(server)) return null;
  const sample = server.keySample();
  if (sample === 'pending') return PENDING;
  const reason = `it has loaded keys without the group's replication ids, and the group has none of those sampled`;
  return sample === 'unshared' ? { kind: 'unknown', reason } : null;
}

/** Why the server must not be promoted; null if it may. */
function stalenessOf(server: ObservedServer, history: GroupDatasetHistory): string | null {
  const { dataset, record, link } = server;
  if (!history.hasKeys || link === 'up') return null;
  if (record?.past === 'replaced') return 'it has not replicated since it was replaced as master';
  const lacksAll = generationOf(server, history) === 0 || (link === 'none' && dataset.keyCount === 0);
  if (lacksAll && !history.isUpToDate(dataset)) return "it has none of the group's data";
  if (record?.past !== 'away' || !history.lacksWrites(dataset)) return null;
  return `it lacks writes, and was away for more than ${MAX_LAG_FACTOR} times down-after-milliseconds`;
}

/** Whether the server has neither loaded keys nor received any from a master. */
function hasNoData({ dataset, link }: ObservedServer): boolean {
  return dataset.keyCount === 0 || (link === 'none' && dataset.loaded === 'nothing');
}

/**
 * Whether a server has restarted with an older snapshot than it had as a replica. One without persistence loads the file of its last full
 * resynchronization, which may be months old.
 */
function isLeftover({ dataset, record, link }: ObservedServer, history: GroupDatasetHistory): boolean {
  const source = record?.source;
  if (source === undefined || link !== 'none' || dataset.loaded !== 'snapshot') return false;
  const hasOwnPosition = dataset.histories.some(
    ({ replid, end }) => replid === source.replid && end >= source.end,
  );
  return !hasOwnPosition && history.lacksWrites(dataset);
}

function foreign(reason: string): HistoryVerdict {
  return { kind: 'foreign', reason };
}
