/**
 * A campaign that nobody requested: a server without a working master polls the others by itself, and the best-ranked one stands for
 * election if the group needs a master.
 */
import { answersFor, type GroupAnswer } from '../answer.js';
import { defeat, type Defeat, type Outcome } from '../candidacy.js';
import { compareHistories } from '../history.js';
import type { Core, Objection, Tally } from '../policy.js';
import type { Moment, Step } from '../steps.js';
import { decideSuccession, type SuccessionRefusal } from '../succession.js';
import { compareTerms, termAfter } from '../term.js';
import { RETRY_MS } from '../times.js';
import { MASTER_IN_CONTACT, YieldingCampaign } from './campaigns.js';

export type Answers = Pick<Tally, 'record' | 'own' | 'peers' | 'wiped'>;

export abstract class UnorderedCampaign extends YieldingCampaign {
  constructor(core: Core) {
    super(core, true);
  }

  /** Whether this server knows of no working master and of no candidate. */
  protected abstract isWithoutMaster(moment: Moment): boolean;

  /** Whether the group has no master, and gets none unless its servers elect one by themselves. */
  protected abstract needsMaster(step: Step, answers: Answers): boolean;

  /** The group does not need this replica as its master now. */
  protected abstract stayReplica(step: Step, lost: Defeat): void;

  override yieldsTo(own: GroupAnswer, master: GroupAnswer): boolean {
    return master.hasLostMaster !== true && compareTerms(master.promised, own.promised) >= 0;
  }

  override objection(step: Step, tally: Tally): Objection {
    if (this.awaitsAnswers(step, tally)) return 'wait';
    const why = this.isNeeded(step, tally) ? this.#reasonToStandBack(step, tally) : MASTER_IN_CONTACT;
    return why === null ? super.objection(step, tally) : defeat(why, tally.poll);
  }

  override conclude(step: Step, outcome: Outcome): void {
    const { nowMs, facts, policy, actions } = step;
    if (facts.master === null) return super.conclude(step, outcome);
    if (outcome.kind === 'won') {
      actions.push({ do: 'promote' });
      return super.conclude(step, outcome);
    }
    const { timer } = this.core;
    if (hasFoundMaster(outcome)) timer.noteMaster(nowMs);
    timer.pollAtMs = nowMs + (hasFoundMaster(outcome) ? RETRY_MS : policy.pollIntervalMs);
    this.stayReplica(step, outcome);
  }

  protected awaitsAnswers(_step: Step, { poll }: Tally): boolean {
    return !poll.isComplete;
  }

  /** As {@link needsMaster}, with this server's local view of the master. */
  isNeeded(step: Step, answers: Answers): boolean {
    const own = { ...answers.own, hasLostMaster: this.isWithoutMaster(step) };
    return this.needsMaster(step, { ...answers, own });
  }

  /**
   * For a master that has stepped down: a server that can win without it. Such a master has the longest history, and may reach voters that
   * cannot reach it, so it would otherwise win again and again.
   */
  successorAfterStepDown(step: Step, peers: readonly GroupAnswer[]): GroupAnswer | undefined {
    if (this.core.answer(step).isUnable !== true) return undefined;
    const promises = peers.map(({ promised }) => promised);
    const circumstances = { isComplete: true, wiped: [], haveRivalsFailed: false };
    return peers
      .filter(isEligible)
      .find(
        ({ id }) => decideSuccession(id, termAfter(id, promises), peers, circumstances).kind === 'succeed',
      );
  }

  #reasonToStandBack(step: Step, { own, peers }: Tally): SuccessionRefusal | null {
    const { nowMs, facts } = step;
    const { timer } = this.core;
    // The responses are outdated if this server has got a link to a master while it waited for the last of them.
    const isFollowing = facts.isLinkUp && !this.isWithoutMaster(step);
    if (isFollowing || facts.priority === 0 || timer.awaitsCandidate(nowMs)) return MASTER_IN_CONTACT;
    const better =
      peers.find((peer) => isEligible(peer) && comparePlaces(peer, own) > 0) ??
      this.successorAfterStepDown(step, peers);
    if (better === undefined) return null;
    const behind = { kind: 'behind', best: better.id } as const;
    timer.noteRefusal(nowMs, behind);
    return timer.haveRivalsFailed(nowMs) ? null : behind;
  }
}

export function hasFoundMaster({ why }: Defeat): boolean {
  return why.kind === 'outbid' && why.isMaster;
}

/** The recorded master says itself that it does not lead, or a new server has its address. */
export function isMasterGone({ record, own, peers, wiped }: Answers): boolean {
  return (
    wiped.includes(record.master) ||
    [own, ...peers].some((each) => answersFor(each, record.master) && each.hasLostMaster === true)
  );
}

function isEligible({ record, isWitness, priority, cannotSave, isUnable }: GroupAnswer): boolean {
  return record !== null && isWitness !== true && priority !== 0 && cannotSave !== true && isUnable !== true;
}

/**
 * A replica that has failed a consistency check is not preferred even with a longer history, because a rival can fetch the last writes from
 * it (catch-up.ts).
 */
function isOnlySource({ isOutvoted, isIncumbent }: GroupAnswer): boolean {
  return isOutvoted === true && isIncumbent !== true;
}

/** Positive if `a` is the better candidate. Clients look for the master where it was, so that server comes first among equals. */
function comparePlaces(a: GroupAnswer, b: GroupAnswer): number {
  return (
    Number(isOnlySource(b)) - Number(isOnlySource(a)) ||
    compareHistories(a.history, b.history) ||
    Number(b.isOutvoted === true) - Number(a.isOutvoted === true) ||
    Number(a.isIncumbent === true) - Number(b.isIncumbent === true) ||
    (b.priority ?? Number.MAX_SAFE_INTEGER) - (a.priority ?? Number.MAX_SAFE_INTEGER) ||
    Number(a.isInPreferredZone === true) - Number(b.isInPreferredZone === true) ||
    (b.handicap ?? 0) - (a.handicap ?? 0) ||
    (a.id < b.id ? 1 : -1)
  );
}
