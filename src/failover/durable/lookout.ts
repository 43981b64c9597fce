/**
 * When a server of a durable group without a working master asks the others, and when it may campaign without an order.
 *
 * With `durable-election-timeout` this timer alone is responsible for finding a master. Without it a replica takes over only
 * where sentinels and operators have chosen a server that cannot win, or would do so after restarts.
 */
import { nextQuestionMs } from '../early-suspicion.js';
import { answersFor, type GroupAnswer } from './answer.js';
import { membershipsOf, type GroupRecord } from './group-record.js';
import { compareHistories } from './history.js';
import { withOlderFacts } from './older-releases/answers.js';
import { membersNeeded } from './quorum.js';
import type { ServerFacts, Step } from './steps.js';
import type { SuccessionRefusal } from './succession.js';
import { compareTerms, NO_TERM, type MemberId, type Term } from './term.js';

/** A master with `durable-election-timeout` sends something at least this often. */
export const HEARTBEAT_MS = 300;
/** The time between two polls. It is longer in a group that others direct, and while a master is known to lead. */
const QUICK_LOOK_MS = 200;
const SLOW_LOOK_MS = 1000;
/** Two replicas hear a heartbeat at slightly different times. The later one must agree when the earlier one asks. */
const AGREEMENT_MS = 100;
/** A candidate has this time to win before its voters campaign themselves. */
const CANDIDATE_MS = 700;
/** A better placed server has this time to win. It may not reach the voters that this one reaches. */
export const DEFERRAL_MS = 2500;

export class Lookout {
  lookAtMs = Infinity;
  /** When this server last gave its promise to another candidate. */
  promisedAtMs = -Infinity;
  /** The last sign of a master. A server that has just started has had none. */
  #contactAtMs = -Infinity;
  #deferredSinceMs = Infinity;
  #refusedSinceMs: number | null = null;

  awaitsCandidate(nowMs: number, savingDelayMs = 0): boolean {
    return nowMs - this.promisedAtMs < CANDIDATE_MS + savingDelayMs;
  }

  /** Whether this replica, or master that does not lead, knows of no working master and of no candidate. */
  hasLostMaster(step: Pick<Step, 'nowMs' | 'facts'>): boolean {
    if (this.awaitsCandidate(step.nowMs)) return false;
    return (step.facts.electionTimeoutMs > 0 && step.facts.isMasterRefusing) || this.#hasTimedOut(step);
  }

  /** The master's port has just begun to refuse connections. The other voters are about to notice that. */
  isUrgent(nowMs: number): boolean {
    return nowMs - (this.#refusedSinceMs ?? -Infinity) < QUICK_LOOK_MS;
  }

  #hasTimedOut({ nowMs, facts }: Pick<Step, 'nowMs' | 'facts'>): boolean {
    if (facts.master === null || this.#contactAtMs === -Infinity) return true;
    const silentMs = Math.min(facts.masterSilentMs, nowMs - this.#contactAtMs);
    return facts.electionTimeoutMs > 0 && silentMs >= facts.electionTimeoutMs - AGREEMENT_MS;
  }

  /** Sets the time of a replica's next poll. Cluster nodes need the votes of other masters, and have the cluster's timers. */
  watch({ nowMs, facts }: Step): void {
    const { electionTimeoutMs, masterSilentMs, isLinkUp, isClusterNode } = facts;
    this.#contactAtMs = Math.max(this.#contactAtMs, nowMs - masterSilentMs);
    if (isClusterNode || (isLinkUp && electionTimeoutMs === 0)) this.lookAtMs = Infinity;
    else if (isLinkUp) this.lookAtMs = this.#contactAtMs + electionTimeoutMs;
    else this.lookAtMs = Math.min(this.lookAtMs, nowMs + intervalMs(facts));
    if (!facts.isMasterRefusing || electionTimeoutMs === 0) this.#refusedSinceMs = null;
    else if (this.#refusedSinceMs === null) this.lookAtMs = this.#refusedSinceMs = nowMs;
    if (masterSilentMs < HEARTBEAT_MS) this.#deferredSinceMs = Infinity;
  }

  /** This server has found a leading master, or was told to follow one. */
  noteMaster(nowMs: number): void {
    this.#contactAtMs = nowMs;
    this.#deferredSinceMs = Infinity;
  }

  /** A poll has ended without a victory. */
  noteLook({ nowMs, facts }: Step, hasFoundMaster: boolean, why: SuccessionRefusal): void {
    if (hasFoundMaster) this.noteMaster(nowMs);
    this.lookAtMs = nowMs + (hasFoundMaster ? SLOW_LOOK_MS : intervalMs(facts));
    // A voter may have answered just before it lost the master too.
    if (why.kind === 'master-in-contact' && this.isUrgent(nowMs) && !this.awaitsCandidate(nowMs))
      this.lookAtMs = nextQuestionMs(this.#refusedSinceMs ?? nowMs, nowMs);
    // A link that is up and silent is looked at again after the same pause.
    if (facts.isLinkUp)
      this.#contactAtMs = Math.max(this.#contactAtMs, nowMs + QUICK_LOOK_MS / 2 - facts.electionTimeoutMs);
  }

  /**
   * Whether the group has no master, and gets none unless its servers elect one without an order.
   * @param wiped the members at whose addresses a new server has answered
   */
  needsMaster(
    step: Step,
    record: GroupRecord,
    description: GroupAnswer,
    answers: readonly GroupAnswer[],
    wiped: readonly MemberId[],
  ): boolean {
    const own = { ...description, hasLostMaster: this.hasLostMaster(step) };
    const peers = answers.map(withOlderFacts);
    const isMasterGone =
      wiped.includes(record.master) ||
      [own, ...peers].some((each) => answersFor(each, record.master) && each.hasLostMaster === true);
    // A firewall can refuse one replica. Before the timeout a witness agrees only if its own connection has ended.
    const agreeing = peers.filter(
      ({ isMasterConnected }) => isMasterConnected !== true || this.#hasTimedOut(step),
    );
    if (step.facts.electionTimeoutMs > 0) return isMasterGone || haveLostMaster(record, [own, ...agreeing]);
    // Sentinels that have sent all others here take this server for the master, so they never order it to become one.
    const isTakenForMaster =
      wiped.includes(record.master) && peers.length > 0 && peers.every(({ masterId }) => masterId === own.id);
    return (
      isTakenForMaster ||
      isPassedOver(own, peers, isMasterGone || (answersFor(own, record.master) && peers.length > 0))
    );
  }

  /** Why a server that would win an election does not campaign in a group that needs a master; null if it does. */
  objection(step: Step, own: GroupAnswer, peers: readonly GroupAnswer[]): SuccessionRefusal | null {
    const { nowMs, facts } = step;
    // The answers are outdated if this server has got a link to a master while it waited for the last of them.
    const isFollowing = facts.isLinkUp && !this.hasLostMaster(step);
    if (isFollowing || facts.priority === 0 || this.awaitsCandidate(nowMs))
      return { kind: 'master-in-contact' };
    const better = peers.find((peer) => mayLead(peer) && comparePlaces(peer, own) > 0);
    if (better === undefined) return null;
    this.#deferredSinceMs = Math.min(this.#deferredSinceMs, nowMs);
    return this.haveRivalsFailed(nowMs) ? null : { kind: 'behind', best: better.id };
  }

  /** A poll has shown that this server would not win. Only the refusal `behind` counts as waiting for a rival; any other ends the wait. */
  noteRefusal(nowMs: number, { kind }: SuccessionRefusal): void {
    this.#deferredSinceMs = kind === 'behind' ? Math.min(this.#deferredSinceMs, nowMs) : Infinity;
  }

  haveRivalsFailed(nowMs: number): boolean {
    return nowMs - this.#deferredSinceMs >= DEFERRAL_MS;
  }
}

export function intervalMs({ electionTimeoutMs }: ServerFacts): number {
  return electionTimeoutMs > 0 ? QUICK_LOOK_MS : SLOW_LOOK_MS;
}

/** Whether so many members have lost the master that it cannot acknowledge writes, and that they can go on without it. */
export function haveLostMaster(record: GroupRecord, answers: readonly GroupAnswer[]): boolean {
  return membershipsOf(record).every((membership) => {
    const lost = membership.members.filter(({ id }) =>
      answers.some((answer) => answersFor(answer, id) && answer.hasLostMaster === true),
    );
    return lost.length >= membersNeeded(membership);
  });
}

/**
 * Whether a group that sentinels or people direct would stay without a master: they have chosen a server that cannot win, or have
 * none to choose. They may not know this server, or take it for the old master. Stock sentinels cannot learn that, so the servers must.
 * @param isMasterGone also if this replica is the recorded master itself
 */
function isPassedOver(own: GroupAnswer, peers: readonly GroupAnswer[], isMasterGone: boolean): boolean {
  const isEarlier = (term: Term): boolean => compareTerms(term, own.record?.term ?? NO_TERM) < 0;
  const isServed = peers.some((peer) => !isEarlier(peer.promised) && (peer.isMaster || peer.isFollowing));
  if (isServed && peers.some(({ isMaster }) => isMaster)) return false;
  // A master of an earlier term can never serve again, whether it has noticed that or not.
  const isReplaced = ({ isMaster, isIncumbent, record }: GroupAnswer): boolean =>
    isMaster || (isIncumbent === true && record !== null && isEarlier(record.term));
  const isChosenInVain = (peer: GroupAnswer): boolean =>
    (!isServed && isReplaced(peer)) ||
    (peer.wasBehind === true && compareHistories(peer.history, own.history) < 0);
  return peers.some(isChosenInVain) || (isMasterGone && lacksChoice(own, peers));
}

/** Sentinels choose no server that has just restarted, and none that has come in the place of a lost master. */
function lacksChoice(own: GroupAnswer, peers: readonly GroupAnswer[]): boolean {
  const isBack = ({ isRestored }: GroupAnswer): boolean => isRestored === true;
  return isBack(own) || (peers.some(isBack) && peers.every((peer) => isBack(peer) || peer.record === null));
}

function mayLead({ record, isWitness, priority, cannotSave, isUnable }: GroupAnswer): boolean {
  return record !== null && isWitness !== true && priority !== 0 && cannotSave !== true && isUnable !== true;
}

/** Positive if `a` is better placed. Clients look for the master where it was, so that server comes first among equals. */
function comparePlaces(a: GroupAnswer, b: GroupAnswer): number {
  return (
    compareHistories(a.history, b.history) ||
    Number(a.isIncumbent === true) - Number(b.isIncumbent === true) ||
    (b.priority ?? Number.MAX_SAFE_INTEGER) - (a.priority ?? Number.MAX_SAFE_INTEGER) ||
    (a.id < b.id ? 1 : -1)
  );
}
