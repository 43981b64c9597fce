/**
 * A campaign that nobody requested: a server without a working master polls the others by itself, and the best-ranked one stands for
 * election if the group needs a master.
 */
import { hasOrHadId, type VoterStatus } from '../voter-status.js';
import { defeat } from '../candidacy.js';
import type { ElectionLoss, Outcome } from '../election-outcome.js';
import { compareHistories } from '../history-position.js';
import type { CampaignBlocker, PreVoteTally, Step } from '../election-policy.js';
import type { MachineView } from '../machine-view.js';
import type { TimedFacts } from '../server-facts.js';
import { decideElection, type ElectionRefusal } from '../election-rule.js';
import { compareTerms, termAfter } from '../term.js';
import { RETRY_MS } from '../timeouts.js';
import { MASTER_IN_CONTACT, YieldingCampaign } from './campaigns.js';

export type PollOutcome = Pick<PreVoteTally, 'record' | 'self' | 'peers' | 'wiped'>;

export abstract class AutonomousCampaign extends YieldingCampaign {
  constructor(machine: MachineView) {
    super(machine, true);
  }

  /** Whether this server knows of no working master and of no candidate. */
  protected abstract isWithoutMaster(context: TimedFacts): boolean;

  /** Whether the group has no master, and gets none unless its servers elect one by themselves. */
  protected abstract needsMaster(step: Step, responses: PollOutcome): boolean;

  /** The group does not need this replica as its master now. */
  protected abstract stayReplica(step: Step, lost: ElectionLoss): void;

  override yieldsTo(self: VoterStatus, master: VoterStatus): boolean {
    return master.hasLostMaster !== true && compareTerms(master.promised, self.promised) >= 0;
  }

  override blocker(step: Step, tally: PreVoteTally): CampaignBlocker {
    if (this.awaitsResponses(step, tally)) return 'wait';
    const why = this.isNeeded(step, tally) ? this.#reasonToStandBack(step, tally) : MASTER_IN_CONTACT;
    return why === null ? super.blocker(step, tally) : defeat(why, tally.poll);
  }

  override conclude(step: Step, outcome: Outcome): void {
    const { nowMs, facts, policy, actions } = step;
    if (facts.master === null) return super.conclude(step, outcome);
    if (outcome.kind === 'won') {
      actions.push({ do: 'promote' });
      return super.conclude(step, outcome);
    }
    const { timer } = this.machine;
    if (hasFoundMaster(outcome)) timer.onMasterFound(nowMs);
    timer.pollAtMs = nowMs + (hasFoundMaster(outcome) ? RETRY_MS : policy.pollIntervalMs);
    this.stayReplica(step, outcome);
  }

  protected awaitsResponses(_step: Step, { poll }: PreVoteTally): boolean {
    return !poll.isComplete;
  }

  /** As {@link needsMaster}, with this server's local view of the master. */
  isNeeded(step: Step, responses: PollOutcome): boolean {
    const self = { ...responses.self, hasLostMaster: this.isWithoutMaster(step) };
    return this.needsMaster(step, { ...responses, self });
  }

  /**
   * For a master that has stepped down: a server that can win without it. Such a master has the longest history, and may reach voters that
   * cannot reach it, so it would otherwise win again and again.
   */
  successorAfterStepDown(step: Step, peers: readonly VoterStatus[]): VoterStatus | undefined {
    if (this.machine.status(step).isUnable !== true) return undefined;
    const promises = peers.map(({ promised }) => promised);
    const circumstances = { isComplete: true, wiped: [], haveRivalsFailed: false };
    return peers
      .filter(isEligible)
      .find(({ id }) => decideElection(id, termAfter(id, promises), peers, circumstances).kind === 'succeed');
  }

  #reasonToStandBack(step: Step, { self, peers }: PreVoteTally): ElectionRefusal | null {
    const { nowMs, facts } = step;
    const { timer } = this.machine;
    // The responses are outdated if this server has got a link to a master while it waited for the last of them.
    const isFollowing = facts.isLinkUp && !this.isWithoutMaster(step);
    if (isFollowing || facts.priority === 0 || timer.awaitsCandidate(nowMs)) return MASTER_IN_CONTACT;
    const better =
      peers.find((peer) => isEligible(peer) && compareCandidates(peer, self) > 0) ??
      this.successorAfterStepDown(step, peers);
    if (better === undefined) return null;
    const behind = { kind: 'behind', best: better.id } as const;
    timer.onRefusal(nowMs, behind);
    return timer.haveRivalsFailed(nowMs) ? null : behind;
  }
}

export function hasFoundMaster({ why }: ElectionLoss): boolean {
  return why.kind === 'outbid' && why.isMaster;
}

/** The recorded master says itself that it does not lead, or a new server has its address. */
export function isMasterGone({ record, self, peers, wiped }: PollOutcome): boolean {
  return (
    wiped.includes(record.master) ||
    [self, ...peers].some((each) => hasOrHadId(each, record.master) && each.hasLostMaster === true)
  );
}

function isEligible({ record, isWitness, priority, cannotSave, isUnable }: VoterStatus): boolean {
  return record !== null && isWitness !== true && priority !== 0 && cannotSave !== true && isUnable !== true;
}

/**
 * A replica that has failed a consistency check is not preferred even with a longer history, because a rival can fetch the last writes from
 * it (candidate-catch-up.ts).
 */
function isOnlyCatchUpSource({ isOutvoted, isIncumbent }: VoterStatus): boolean {
  return isOutvoted === true && isIncumbent !== true;
}

/** Positive if `a` is the better candidate. Clients look for the master where it was, so that server comes first among equals. */
function compareCandidates(a: VoterStatus, b: VoterStatus): number {
  return (
    Number(isOnlyCatchUpSource(b)) - Number(isOnlyCatchUpSource(a)) ||
    compareHistories(a.history, b.history) ||
    Number(b.isOutvoted === true) - Number(a.isOutvoted === true) ||
    Number(a.isIncumbent === true) - Number(b.isIncumbent === true) ||
    (b.priority ?? Number.MAX_SAFE_INTEGER) - (a.priority ?? Number.MAX_SAFE_INTEGER) ||
    Number(a.isInPreferredZone === true) - Number(b.isInPreferredZone === true) ||
    (b.handicap ?? 0) - (a.handicap ?? 0) ||
    (a.id < b.id ? 1 : -1)
  );
}
