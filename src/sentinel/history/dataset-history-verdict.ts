/**
 * Decides whose data a server has. Every promotion and every REPLICAOF of a sentinel depends on this verdict. Pure.
 *
 * Replication ids and run ids are proof. But a stock server has neither after a restart from its AOF, and then looks like an unrelated
 * server that has got its address. So such a server counts as the group's only if nothing ties it to another group, and it has the
 * configuration file and about the keys of its predecessor. Otherwise the sentinel leaves it alone.
 */
import type { KeyCounts } from '../../client/info.js';
import type { DatasetReport } from './dataset-report.js';
import type { ReplicationIdLineage, Position } from './replication-id-lineage.js';
import type { ReplicationProgress } from './replication-progress.js';

/** What a sentinel remembers of the last server at an address that was proved to be the group's. */
export interface ServerRecord {
  readonly runId: string;
  readonly configFile: string;
  readonly keys: KeyCounts;
  readonly position: Position | null;
  /** The server's past role. `replaced`: it was the master until a failover, and has not synchronized since. `rejoined`: it has. */
  readonly past: 'replica' | 'replaced' | 'rejoined';
}

export interface ServerFacts {
  readonly dataset: DatasetReport;
  readonly record: ServerRecord | null;
  /** Whom the server replicates. `foreign`: a foreign server at an address of the group. */
  readonly follows: 'nobody' | 'group' | 'foreign' | 'outsider';
  /** The server's link to its master. `none`: it is a master, or has had no link. */
  readonly link: 'up' | 'lost' | 'none';
  /** The server's report is older than the group's latest position. */
  readonly isOutdated: boolean;
  /** The server is the master's process, under another address. */
  readonly isMasterItself: boolean;
  /** Another master name under which sentinels monitor the server or its master; null without one. */
  readonly otherName: string | null;
  /** The server has a replica or a sentinel that the group does not know. */
  readonly hasOutsiders: boolean;
  readonly isInDurableGroup: boolean;
  /** How long the sentinel has been connected to the server. */
  readonly watchedMs: number;
}

export interface GroupRecord {
  readonly lineage: ReplicationIdLineage;
  readonly progress: ReplicationProgress;
  readonly downAfterMs: number;
  readonly masterConfigFile: string | null;
  /** The servers themselves refuse a promotion that would lose writes. */
  readonly isDurable: boolean;
}

export type HistoryVerdict =
  /** The server has the group's history. */
  | { readonly kind: 'current' }
  /** The server is the group's, but lacks so much that only an operator may promote it. */
  | { readonly kind: 'stale'; readonly reason: string }
  /** The server has data of the group that the master has lost, and a resynchronization would destroy them. */
  | { readonly kind: 'ahead'; readonly reason: string }
  /** The server belongs to another group, or is the master itself under another address. */
  | { readonly kind: 'foreign'; readonly reason: string }
  /** The server has data, and nothing shows whose they are. */
  | { readonly kind: 'unknown'; readonly reason: string }
  /** A later report will decide. */
  | { readonly kind: 'pending' };

export const CURRENT: HistoryVerdict = { kind: 'current' };
export const PENDING: HistoryVerdict = { kind: 'pending' };

/** Redis does not promote a replica whose link was down for more than this many down-after periods. */
export const MAX_LAG_FACTOR = 10;
/** A running replica may lack this many keys, however few the group has, because replication is asynchronous. */
const MAX_MISSING_KEYS = 100;
/** The tolerance when two key counts of one dataset are compared. They differ by the writes between them. */
const KEY_TOLERANCE = 0.1;
const KEY_TOLERANCE_COUNT = 10;
/** Within this time the replicas and sentinels of another group show up. */
const OUTSIDERS_MS = 2500;

export function judgeHistory(server: ServerFacts, group: GroupRecord): HistoryVerdict {
  if (server.isMasterItself) return foreign('it is the master itself under another address');
  if (server.otherName !== null) return foreign(`it belongs to the master name ${server.otherName}`);
  if (group.lineage.latestId === null || server.dataset.ids.length === 0) return CURRENT;
  return doubtAboutOwner(server, group) ?? (group.isDurable ? CURRENT : judgeData(server, group));
}

/** Whether ids prove that the server is the group's. */
export function isProven(
  { dataset, record, isInDurableGroup }: ServerFacts,
  { lineage }: GroupRecord,
): boolean {
  return isInDurableGroup || record?.runId === dataset.runId || lineage.positionOf(dataset) !== null;
}

/** How much of the group's history a server has. A restart that has lost the ids is presumed to have kept the data. */
export function presumedPosition(server: ServerFacts, group: GroupRecord): Position | null {
  const { dataset, record } = server;
  const { lineage, progress } = group;
  const position = lineage.positionOf(dataset);
  if (position !== null) return position;
  // The same process has a replication id that this sentinel has not seen: its master's, or a new one after its backlog was freed.
  if (record?.runId === dataset.runId)
    return server.follows === 'group' && server.link !== 'none' ? progress.latest : record.position;
  const hasLoaded = server.link === 'none' && !dataset.hasStartedEmpty && dataset.keys.total > 0;
  const isConfigured =
    server.follows === 'group' && dataset.hasAof && record?.configFile === dataset.configFile;
  if (!hasLoaded || !(isConfigured || resemblesGroup(server, group))) return null;
  return record?.position ?? (dataset.hasAof ? progress.latest : null);
}

export function mayPromote({ kind }: HistoryVerdict, acceptsLoss: boolean): boolean {
  return kind === 'current' || (acceptsLoss && (kind === 'stale' || kind === 'ahead'));
}

export function mayReconfigure({ kind }: HistoryVerdict): boolean {
  return kind === 'current' || kind === 'stale';
}

/** The verdict on a server that may not belong to the group; null if it does. */
function doubtAboutOwner(server: ServerFacts, group: GroupRecord): HistoryVerdict | null {
  const { dataset, record, follows } = server;
  const isSameProcess = record?.runId === dataset.runId;
  const isLinked = group.lineage.positionOf(dataset) !== null;
  const wasMaster = record !== null && record.past !== 'replica';
  if (server.isInDurableGroup || follows === 'group') return null;
  if (follows === 'nobody' || follows === 'foreign' ? isSameProcess : isLinked) return null;
  if (dataset.isLoading) return PENDING;
  // New replicas that are configured from a template can attach to a former master, but not to a former replica.
  if (server.hasOutsiders && !(wasMaster && (isLinked || dataset.keys.total === 0)))
    return foreign('it has replicas or sentinels of its own');
  if (isLinked) return null;
  if (server.link !== 'none') return foreign('it replicates the master of another group');
  if (dataset.keys.total === 0) return null;
  return doubtAboutRestart(server, group, wasMaster);
}

/** The verdict on a new process that has keys, but no replication id of the group; null if it is the group's. */
function doubtAboutRestart(
  server: ServerFacts,
  group: GroupRecord,
  wasMaster: boolean,
): HistoryVerdict | null {
  const { dataset, record } = server;
  const unknown: HistoryVerdict = {
    kind: 'unknown',
    reason: `it has ${dataset.keys.total} keys, and nothing shows that they are this group's`,
  };
  if (record !== null && record.configFile !== dataset.configFile) return unknown;
  if (dataset.ids.length === 1 && !dataset.hasStartedEmpty && resemblesGroup(server, group)) return null;
  // A configuration template may list a former master, which this sentinel has never seen.
  const isFromTemplate =
    record === null && !dataset.hasStartedEmpty && dataset.configFile === group.masterConfigFile;
  if (!wasMaster && !isFromTemplate) return unknown;
  // Clients write to a former master as soon as it is back.
  if (dataset.hasStartedEmpty && dataset.uptimeMs < OUTSIDERS_MS) return null;
  const isOlderCopy = knownCounts(server, group).some(
    ({ total }) => dataset.keys.total <= total * (1 + KEY_TOLERANCE) + KEY_TOLERANCE_COUNT,
  );
  if (!isOlderCopy && !dataset.isGuarded) return unknown;
  return server.watchedMs < OUTSIDERS_MS ? PENDING : null;
}

function judgeData(server: ServerFacts, group: GroupRecord): HistoryVerdict {
  const { dataset, record, link } = server;
  const { lineage, progress, downAfterMs } = group;
  const { latest } = progress;
  const position = presumedPosition(server, group);
  if (position === null) return stale("it has none of the group's history");
  if (latest === null) return CURRENT;
  const [serverKeys, groupKeys] = [dataset.keys.persistent, latest.keys.persistent];
  if (!dataset.isGuarded && !lineage.isContinued(position.id) && serverKeys > 2 * groupKeys)
    return {
      kind: 'ahead',
      reason: `it has ${serverKeys} keys of the group, and the restarted master has ${groupKeys}`,
    };
  if (link === 'up' && server.isOutdated) return CURRENT;
  if (record?.past === 'replaced' && position.id !== lineage.latestId)
    return stale('it has not replicated since it was replaced as master');
  const lagMs = progress.lagMs(position);
  if (lagMs === null && lineage.positionOf(dataset) !== null) return CURRENT;
  // Redis's tolerance is for a replica that has lost its link, not for one that has loaded an old file.
  const isRunning = link !== 'none';
  if (groupKeys - serverKeys > Math.max(serverKeys, isRunning ? MAX_MISSING_KEYS : 0))
    return stale(`it has ${serverKeys} of the group's ${groupKeys} keys`);
  if (lagMs !== null && lagMs > (isRunning ? MAX_LAG_FACTOR : 1) * downAfterMs)
    return stale(`it lacks at least the last ${Math.ceil(lagMs / 1000)} s of the group's history`);
  return CURRENT;
}

function resemblesGroup(server: ServerFacts, group: GroupRecord): boolean {
  const { total, persistent } = server.dataset.keys;
  return knownCounts(server, group).some(
    (groupKeys) =>
      total <= groupKeys.total * (1 + KEY_TOLERANCE) &&
      Math.abs(persistent - groupKeys.persistent) <= groupKeys.persistent * KEY_TOLERANCE,
  );
}

function knownCounts({ record }: ServerFacts, { progress }: GroupRecord): KeyCounts[] {
  return [record, progress.latest].flatMap((each) => each?.keys ?? []);
}

function stale(reason: string): HistoryVerdict {
  return { kind: 'stale', reason };
}

function foreign(reason: string): HistoryVerdict {
  return { kind: 'foreign', reason };
}
