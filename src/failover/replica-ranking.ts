/**
 * Ranks the replicas for promotion: the eligible ones in order, and for each other one the reason why it is ineligible.
 *
 * In a durable group the replica with the longest history comes first, because only that one has every acknowledged write. The servers
 * reject any other one.
 *
 * Pure: facts and limits in, ranking and refusals out. A failover and `SENTINEL RANKING` use the same function.
 */
import { compareHistories, type HistoryPosition } from './durable/history-position.js';
import type { Term } from './durable/term.js';

/** The data of a server in durable mode, as INFO describes them. */
export interface DurableReplicaInfo {
  /** The server is a member of the durable group, and has the writes that it has acknowledged. */
  readonly isMember: boolean;
  /** The server cannot write its group file or its AOF, so it would refuse a promotion. */
  readonly hasDiskProblem?: boolean;
  /** The term of the last master whose data the server has; null if it was never a member. */
  readonly historyTerm: Term | null;
  /** Its offset in that history, if it reports one. */
  readonly historyOffset?: number;
}

/** The caller measures all ages at the same moment. */
export interface ReplicaFacts {
  /** The name for events and replies. */
  readonly name: string;
  /** Breaks ties, in lower case. An unknown run id is empty and sorts last. */
  readonly runId: string;
  /** `replica-priority`: lower is better, 0 means never. */
  readonly priority: number;
  /** The replica reports that it has never had its master's dataset, and reports priority 0 for that reason. */
  readonly isUnsynchronized?: boolean;
  /** Why the replica's data make it ineligible; null if they do not. */
  readonly historyProblem?: string | null;
  readonly isInPreferredZone: boolean;
  /** The election penalty (`durable-handicap`): lower is better. Sentinels do not know it. */
  readonly electionPenalty?: number;
  /** How many bytes of the replication stream the replica has processed. */
  readonly offset: bigint;
  readonly suspected: boolean;
  readonly connected: boolean;
  /** Time since the last acceptable reply to PING. */
  readonly silentMs: number;
  /** Age of the INFO reply that these facts come from; null without one. */
  readonly infoAgeMs: number | null;
  /** How long the replica's link to the master has been down: 0 while it is up, negative if it never was up. */
  readonly masterLinkDownMs: number;
  /**
   * The generation of the replica's data within the group's history; later ones are greater. Offsets are comparable only within one
   * generation. 0: the data come from no master of this group.
   */
  readonly dataGeneration: number;
  /** The error with which the replica recently refused a promotion; null if it has not. */
  readonly promotionRefused: string | null;
  /** Null if the server is not in durable mode. */
  readonly durable: DurableReplicaInfo | null;
}

export interface EligibilityLimits {
  readonly maxSilentMs: number;
  /** A replica whose last INFO is older than this is ineligible. */
  readonly maxInfoAgeMs: number;
  readonly maxMasterLinkDownMs: number;
  /** Only members of the durable group are eligible. False for non-durable groups, and if acknowledged writes may be lost. */
  readonly membersOnly: boolean;
  /** The live master waits until the chosen replica has all data (a switchover), so the current offsets do not matter. */
  readonly isDataAwaited?: boolean;
}

export type ReplicaRefusal =
  | { readonly kind: 'down' }
  | { readonly kind: 'disconnected' }
  | { readonly kind: 'silent'; readonly forMs: number; readonly limitMs: number }
  | { readonly kind: 'priority-zero' }
  | { readonly kind: 'stale-info'; readonly ageMs: number | null; readonly limitMs: number }
  | { readonly kind: 'master-link-down'; readonly forMs: number; readonly limitMs: number }
  /** The replica has not synchronized since its process started. */
  | { readonly kind: 'never-synchronised' }
  /** The replica is far behind, or its data are not the group's. */
  | { readonly kind: 'history'; readonly reason: string }
  /** The replica has none of the master's data, while another replica has. */
  | { readonly kind: 'without-data' }
  /** The replica may lack acknowledged writes. `isDurable` is false for a server that is not in durable mode. */
  | { readonly kind: 'no-member'; readonly isDurable: boolean }
  /** Too few members respond to be sure that one of them has every acknowledged write. */
  | { readonly kind: 'too-few-members'; readonly answers: number; readonly needed: number }
  | { readonly kind: 'disk-problem' }
  | { readonly kind: 'promotion-refused'; readonly text: string };

export interface RefusedReplica<Facts extends ReplicaFacts = ReplicaFacts> {
  readonly replica: Facts;
  readonly refusal: ReplicaRefusal;
}

export interface Ranking<Facts extends ReplicaFacts = ReplicaFacts> {
  /** The best first. */
  readonly ranked: readonly Facts[];
  readonly refused: readonly RefusedReplica<Facts>[];
}

export function rankReplicas<Facts extends ReplicaFacts>(
  replicas: Iterable<Facts>,
  limits: EligibilityLimits,
): Ranking<Facts> {
  const ranked: Facts[] = [];
  const refused: RefusedReplica<Facts>[] = [];
  for (const replica of replicas) {
    const refusal = refusalOf(replica, limits);
    if (refusal === null) ranked.push(replica);
    else refused.push({ replica, refusal });
  }
  ranked.sort((a, b) => compareReplicas(a, b, limits.isDataAwaited));
  // Replicas without the group's data sort last, so the first one lacks the data only if all ranked ones do.
  const isDataElsewhere = refused.some(({ replica }) => hasGroupData(replica) && !replica.suspected);
  if (ranked.length === 0 || hasGroupData(ranked[0]) || !isDataElsewhere) return { ranked, refused };
  for (const replica of ranked) refused.push({ replica, refusal: { kind: 'without-data' } });
  return { ranked: [], refused };
}

/**
 * The rank of a Redis Cluster replica among those of its master: the number of replicas with more data. Equal offsets
 * give equal ranks; the random delay decides between them.
 */
export function rankByOffset(localOffset: number, others: Iterable<number>): number {
  return [...others].filter((offset) => offset > localOffset).length;
}

function hasGroupData(replica: ReplicaFacts): boolean {
  return replica.dataGeneration > 0 || historyTermOf(replica) !== null;
}

function historyOf({ durable, offset }: ReplicaFacts, term: Term): HistoryPosition {
  return { term, offset: durable?.historyOffset ?? Number(offset) };
}

function historyTermOf({ durable }: ReplicaFacts): Term | null {
  return durable === null ? null : durable.historyTerm;
}

export function refusalOf(replica: ReplicaFacts, limits: EligibilityLimits): ReplicaRefusal | null {
  const { historyProblem = null } = replica;
  if (historyProblem !== null && replica.connected) return { kind: 'history', reason: historyProblem };
  if (replica.suspected) return { kind: 'down' };
  if (!replica.connected) return { kind: 'disconnected' };
  if (replica.silentMs > limits.maxSilentMs) {
    return { kind: 'silent', forMs: replica.silentMs, limitMs: limits.maxSilentMs };
  }
  if (replica.isUnsynchronized === true) return { kind: 'never-synchronised' };
  if (replica.priority === 0) return { kind: 'priority-zero' };
  if (replica.infoAgeMs === null || replica.infoAgeMs > limits.maxInfoAgeMs) {
    return { kind: 'stale-info', ageMs: replica.infoAgeMs, limitMs: limits.maxInfoAgeMs };
  }
  if (limits.membersOnly && replica.durable?.isMember !== true) {
    return { kind: 'no-member', isDurable: replica.durable !== null };
  }
  if (replica.durable?.hasDiskProblem === true) return { kind: 'disk-problem' };
  // The history of a durable replica shows exactly what it has, so the age of its link is no reason against it.
  if (historyTermOf(replica) === null && replica.masterLinkDownMs > limits.maxMasterLinkDownMs) {
    return {
      kind: 'master-link-down',
      forMs: replica.masterLinkDownMs,
      limitMs: limits.maxMasterLinkDownMs,
    };
  }
  if (replica.promotionRefused !== null) return { kind: 'promotion-refused', text: replica.promotionRefused };
  return null;
}

/**
 * Sorts better replicas first: by lower priority, later generation, greater offset, preferred zone, smaller run id (known
 * ones first). The zone comes after the offset, because a difference of a single byte can be an acknowledged write.
 * A replica that never reached its master comes after all replicas that did, even if its priority is better, because
 * its promotion may lose the whole dataset. A replica with the data of another group comes last, because its promotion
 * does lose the dataset.
 *
 * Replicas with a durable history come before all others, the longest history first. Priority decides only among equal
 * histories.
 *
 * @param isDataAwaited as in {@link EligibilityLimits}
 */
export function compareReplicas(a: ReplicaFacts, b: ReplicaFacts, isDataAwaited = false): number {
  const [aTerm, bTerm] = [historyTermOf(a), historyTermOf(b)];
  if (aTerm !== null && bTerm !== null) {
    return (
      compareHistories(historyOf(b, bTerm), historyOf(a, aTerm)) ||
      a.priority - b.priority ||
      compareZones(a, b) ||
      (a.electionPenalty ?? 0) - (b.electionPenalty ?? 0) ||
      compareIdentities(a, b)
    );
  }
  if (aTerm !== bTerm) return aTerm === null ? 1 : -1;
  if (hasGroupData(a) !== hasGroupData(b)) return hasGroupData(a) ? -1 : 1;
  const neverSynced = Number(a.masterLinkDownMs < 0) - Number(b.masterLinkDownMs < 0);
  if (neverSynced !== 0) return neverSynced;
  if (a.priority !== b.priority) return a.priority - b.priority;
  if (a.dataGeneration !== b.dataGeneration) return b.dataGeneration - a.dataGeneration;
  const byZone = compareZones(a, b);
  if (isDataAwaited && byZone !== 0) return byZone;
  return compareOffsets(a, b) || byZone || compareIdentities(a, b);
}

function compareZones(a: ReplicaFacts, b: ReplicaFacts): number {
  return Number(b.isInPreferredZone) - Number(a.isInPreferredZone);
}

function compareOffsets(a: ReplicaFacts, b: ReplicaFacts): number {
  if (a.offset === b.offset) return 0;
  return a.offset > b.offset ? -1 : 1;
}

function compareIdentities(a: ReplicaFacts, b: ReplicaFacts): number {
  if (a.runId === '' || b.runId === '') {
    return a.runId === b.runId ? compareText(a.name, b.name) : a.runId === '' ? 1 : -1;
  }
  return compareText(a.runId, b.runId) || compareText(a.name, b.name);
}

export function describeRefusal(refusal: ReplicaRefusal): string {
  switch (refusal.kind) {
    case 'down':
      return 'down';
    case 'disconnected':
      return 'disconnected';
    case 'silent':
      return `silent for ${seconds(refusal.forMs)} s of ${seconds(refusal.limitMs)} s allowed`;
    case 'priority-zero':
      return 'priority 0';
    case 'stale-info':
      return refusal.ageMs === null
        ? 'stale INFO (none received)'
        : `stale INFO (${seconds(refusal.ageMs)} s old, ${seconds(refusal.limitMs)} s allowed)`;
    case 'master-link-down':
      return `link down ${seconds(refusal.forMs)} s of ${seconds(refusal.limitMs)} s allowed`;
    case 'never-synchronised':
      return 'never synchronized with its master since its start';
    case 'history':
      return refusal.reason;
    case 'without-data':
      return 'has none of the data, and another replica has';
    case 'no-member':
      return refusal.isDurable
        ? 'is not a member of the durable group yet'
        : 'does not run in durable mode (min-replicas-to-acknowledge is 0)';
    case 'too-few-members':
      return `lacks votes: ${refusal.needed} members must answer, and only ${refusal.answers} ${refusal.answers === 1 ? 'does' : 'do'}`;
    case 'disk-problem':
      return 'cannot write to its disk';
    case 'promotion-refused':
      return `refused promotion: ${refusal.text}`;
  }
}

/** Seconds with two decimals; from 10 s on whole seconds. */
function seconds(ms: number): string {
  return ms >= 10_000 ? String(Math.round(ms / 1000)) : String(Math.round(ms / 10) / 100);
}

function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
