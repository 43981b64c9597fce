/**
 * The work of an elected leader: choose a replica, promote it, record the new configuration, and reconfigure the other replicas.
 *
 * The selection waits briefly for INFO replies newer than the failure, because older ones do not show which replica has the most data now.
 * The new address is advertised only when the promoted server reports the role master and the configuration epoch is on disk. Each step
 * follows as soon as its facts are known. The failover timeout limits each stage.
 *
 * In a durable group the chosen replica polls the other members before it becomes master, and refuses if it may lack an acknowledged write.
 * INFO from after the refusal shows who has more, so the leader chooses again immediately. The new master acknowledges nothing until
 * replicas follow it, so they are redirected while the configuration is written, and the servers save their roles only afterwards. If a
 * replica has become master without this sentinel, only the configuration is missing.
 *
 * A switchover loses no write: the master runs FAILOVER. If it rejects that, it is fenced by REPLICAOF, which sentinels may always send,
 * and the replica is promoted when it has the master's last byte. A planned switchover becomes a promotion only if the master is down,
 * because a slow master goes on to acknowledge writes that the promoted replica never gets. A switchover ends as soon as the master has
 * given up FAILOVER or is ODOWN, because the voters start no failover while it lasts.
 *
 * Pure: facts and the time go in, actions come out.
 */
import type { Epoch } from '../epoch.js';
import { describeChoice } from '../failover-history.js';
import type { AbortReason, LeaderStage } from '../events.js';
import {
  ALREADY_MASTER_REASON,
  type LeadershipAction,
  type LeadershipFacts,
  type LeadershipInput,
  type ObservedReplica,
  type PromotionMethod,
} from './sentinel-leadership-types.js';
import { Reconfigurations } from './replica-reconfiguration.js';
import { compareReplicas, rankReplicas, type EligibilityLimits } from '../replica-ranking.js';
import { catchUpMs, drainTimeoutMs, silenceLimitMs } from './switchover-timeouts.js';

/** How long replica selection waits for missing INFO replies once one eligible replica has replied. */
export const FRESH_REPORT_TIMEOUT_MS = 50;
/** How long replica selection waits when no eligible replica has replied, and before a switchover. */
const ANY_REPORT_TIMEOUT_MS = 1000;
const RECORD_RETRY_MS = 100;
/** How many times the leader may select a replica in one failover of a durable group. Offsets change only until the master is dead. */
const MAX_CHOICES = 3;
/**
 * How long a replica of a durable group may poll the other members before its promotion. It responds to nothing else on that connection
 * meanwhile, so its silence is no reason to give up.
 */
const DURABLE_PROMOTION_TIMEOUT_MS = 5000;

const NOT_CAUGHT_UP = 'the replica has not caught up with the master in time';
const NOT_HANDED_OVER = 'the master has not completed FAILOVER in time; see its log';
const GIVEN_UP = 'the master has given up FAILOVER; see its log';
const MASTER_LOST: AbortReason = { cause: 'promotion-failed', why: 'down', text: 'the master is down' };
const NOT_DOWN = 'the master does not answer, but does not count as down yet';

interface RefusedChoice {
  readonly replica: string;
  readonly text: string;
}

type Stage =
  | {
      readonly name: 'selecting';
      readonly sinceMs: number;
      /** The previously chosen replica, which lacked acknowledged writes. */
      readonly refused: RefusedChoice | null;
    }
  | {
      readonly name: 'draining';
      readonly sinceMs: number;
      readonly replica: string;
      /** The end of the fenced master's stream; null before its reply. */
      readonly offset: bigint | null;
    }
  | { readonly name: 'sending-promotion'; readonly sinceMs: number; readonly replica: string }
  | {
      readonly name: 'awaiting-promotion';
      readonly sinceMs: number;
      readonly replica: string;
      readonly sentAtReport: number;
    }
  | {
      readonly name: 'recording';
      readonly sinceMs: number;
      readonly replica: string;
      /** When to retry a failed write of the configuration; null during the write. */
      readonly retryAtMs: number | null;
    }
  | { readonly name: 'reconfiguring'; readonly sinceMs: number; readonly replica: string }
  | { readonly name: 'over' };

export class SentinelLeadership {
  readonly epoch: Epoch;
  #method: Exclude<PromotionMethod, 'planned-switchover'>;
  readonly #isPlanned: boolean;
  #isFenced = false;
  /** Replica selection only considers INFO replies from this time on. */
  #freshSinceMs: number;
  #choices = 0;
  /** Durable groups: whether the replicas have been redirected to the new master, and whether that master has saved its role. */
  #hasRedirectedReplicas = false;
  #isRoleSaved = false;
  /** The servers of a non-durable group have swapped roles without this sentinel. */
  #isAdopted = false;
  #stage: Stage;
  readonly #reconfigurations = new Reconfigurations();

  /** @param freshSinceMs when the failure was agreed upon or the failover requested; older INFO is ignored */
  constructor(epoch: Epoch, nowMs: number, freshSinceMs: number, method: PromotionMethod) {
    this.epoch = epoch;
    this.#isPlanned = method === 'planned-switchover';
    this.#method = method === 'planned-switchover' ? 'switchover' : method;
    this.#freshSinceMs = freshSinceMs;
    this.#stage = { name: 'selecting', sinceMs: nowMs, refused: null };
  }

  /** Returns the first actions; {@link step} returns the others. */
  begin(): LeadershipAction[] {
    return [entered('selecting', null), { do: 'ask-all', sinceMs: this.#freshSinceMs }];
  }

  get stage(): Stage['name'] {
    return this.#stage.name;
  }

  get acceptsLoss(): boolean {
    return this.#method === 'lossy-promotion';
  }

  /** The master has been sent FAILOVER, which has not ended yet. */
  get isMasterPaused(): boolean {
    return this.#method === 'switchover' && this.#stage.name === 'awaiting-promotion';
  }

  /** The chosen replica; null before the choice. */
  get promoted(): string | null {
    return this.#stage.name === 'selecting' || this.#stage.name === 'over' ? null : this.#stage.replica;
  }

  /** The replica to announce as master, once the configuration is on disk. */
  get advertised(): string | null {
    return this.#stage.name === 'reconfiguring' ? this.#stage.replica : null;
  }

  /** The replica that the configuration file must name as master, from the first write on. */
  get recorded(): string | null {
    return this.#stage.name === 'recording' || this.#stage.name === 'reconfiguring'
      ? this.#stage.replica
      : null;
  }

  reconfigurationOf(replica: string): ReturnType<Reconfigurations['stageOf']> {
    return this.#reconfigurations.stageOf(replica);
  }

  /** Whether the failover waits for the next INFO of this replica. */
  watches(replica: string): boolean {
    switch (this.#stage.name) {
      case 'draining':
      case 'sending-promotion':
      case 'awaiting-promotion':
        return this.#stage.replica === replica;
      case 'reconfiguring': {
        const stage = this.reconfigurationOf(replica);
        return stage === 'sent' || stage === 'in-progress';
      }
      default:
        return false;
    }
  }

  /** When to call {@link step} again without an event; null for never. */
  wakeAtMs(nowMs: number, facts: LeadershipFacts): number | null {
    const stage = this.#stage;
    switch (stage.name) {
      case 'selecting': {
        const freshDeadlineMs = stage.sinceMs + FRESH_REPORT_TIMEOUT_MS;
        const anyDeadlineMs = stage.sinceMs + ANY_REPORT_TIMEOUT_MS;
        if (nowMs >= anyDeadlineMs && this.#isPlanned) return nowMs + FRESH_REPORT_TIMEOUT_MS;
        return nowMs < freshDeadlineMs ? freshDeadlineMs : anyDeadlineMs;
      }
      case 'sending-promotion':
      case 'awaiting-promotion':
        return stage.sinceMs + this.#promotionTimeoutMs(facts);
      case 'draining':
        return stage.sinceMs + drainTimeoutMs(facts, this.#isPlanned, stage.offset !== null);
      case 'recording':
        return stage.retryAtMs;
      case 'reconfiguring':
        return Math.min(stage.sinceMs + facts.failoverTimeoutMs, this.#reconfigurations.deadlineMs(facts));
      case 'over':
        return null;
    }
  }

  step(input: LeadershipInput, nowMs: number, facts: LeadershipFacts): LeadershipAction[] {
    const actions: LeadershipAction[] = [];
    this.#handleInput(input, nowMs, facts, actions);
    if (!facts.acting) return actions;
    let before: Stage;
    do {
      before = this.#stage;
      this.#advance(nowMs, facts, actions);
    } while (before !== this.#stage);
    return actions;
  }

  #handleInput(
    input: LeadershipInput,
    nowMs: number,
    facts: LeadershipFacts,
    actions: LeadershipAction[],
  ): void {
    const stage = this.#stage;
    switch (input.kind) {
      case 'look':
        return;
      case 'master-refused':
        this.#onMasterRefusal(input.text, nowMs, facts, actions);
        return;
      case 'master-fenced':
        if (stage.name === 'draining') this.#stage = { ...stage, offset: input.offset };
        return;
      case 'promotion-accepted':
        if (stage.name === 'awaiting-promotion') this.#record(stage.replica, nowMs, actions);
        return;
      case 'promotion-refused':
        if (stage.name !== 'awaiting-promotion') return;
        if (input.isUnsafe && this.#choices < MAX_CHOICES) {
          this.#chooseAgain({ replica: stage.replica, text: input.text }, nowMs, actions);
        } else {
          this.#abortRefused(input.text, actions);
        }
        return;
      case 'configuration-recorded':
        if (stage.name !== 'recording') return;
        this.#stage = { name: 'reconfiguring', sinceMs: nowMs, replica: stage.replica };
        actions.push(
          { do: 'report', occurrence: { kind: 'promoted', replica: stage.replica } },
          entered('reconfiguring', stage.replica),
          { do: 'advertise', replica: stage.replica },
        );
        if (this.#method === 'switchover' || this.#isAdopted)
          actions.push({ do: 'complete-switchover', replica: stage.replica });
        else if (!facts.limits.membersOnly)
          actions.push({ do: 'demote-master', to: stage.replica, isFenced: this.#isFenced });
        return;
      case 'configuration-not-recorded':
        if (stage.name === 'recording') this.#stage = { ...stage, retryAtMs: nowMs + RECORD_RETRY_MS };
        return;
    }
  }

  #onMasterRefusal(text: string, nowMs: number, facts: LeadershipFacts, actions: LeadershipAction[]): void {
    const stage = this.#stage;
    if (this.#method !== 'switchover' || (stage.name !== 'awaiting-promotion' && stage.name !== 'draining'))
      return;
    this.#isFenced = false;
    // In a durable group a direct promotion loses no write either, so it can replace the switchover.
    if (facts.limits.membersOnly && isForbidden(text)) {
      this.#promoteInstead(nowMs, actions);
    } else if (stage.name === 'draining' || facts.limits.membersOnly) {
      this.#abortRefused(text, actions);
    } else {
      this.#isFenced = true;
      this.#stage = { name: 'draining', sinceMs: nowMs, replica: stage.replica, offset: null };
      actions.push({ do: 'fence', replica: stage.replica });
    }
  }

  #promoteInstead(nowMs: number, actions: LeadershipAction[]): void {
    this.#method = 'promotion';
    this.#chooseAgain(null, nowMs, actions);
  }

  #advance(nowMs: number, facts: LeadershipFacts, actions: LeadershipAction[]): void {
    const stage = this.#stage;
    if (this.#awaitsMaster && facts.masterSilentMs >= silenceLimitMs(facts)) {
      if (facts.limits.membersOnly || (this.#isPlanned && facts.isMasterDown)) {
        if (this.isMasterPaused) actions.push({ do: 'cancel-switchover' });
        this.#promoteInstead(nowMs, actions);
        return;
      }
      // After a longer silence the suspicion follows as soon as this sentinel has read its input.
      if (this.#isPlanned && facts.masterSilentMs < facts.downAfterMs) {
        this.#abort({ cause: 'promotion-failed', why: 'timeout', text: NOT_DOWN }, actions);
        return;
      }
    }
    if (this.#method === 'switchover' && stage.name === 'awaiting-promotion' && facts.isMasterClosed) {
      // The master died just before or after the switchover command. The group's election preserves its writes.
      this.#promoteInstead(nowMs, actions);
      return;
    }
    switch (stage.name) {
      case 'draining':
        this.#drain(stage, nowMs, facts, actions);
        return;
      case 'selecting':
        this.#select(stage, nowMs, facts, actions);
        return;
      case 'sending-promotion':
        this.#sendPromotion(stage, nowMs, facts, actions);
        return;
      case 'awaiting-promotion':
        this.#awaitPromotion(stage, nowMs, facts, actions);
        return;
      case 'recording':
        if (facts.limits.membersOnly) this.#redirectFirstReplicas(stage.replica, facts, actions);
        if (stage.retryAtMs !== null && nowMs >= stage.retryAtMs)
          this.#record(stage.replica, stage.sinceMs, actions);
        return;
      case 'reconfiguring':
        this.#reconfigure(stage.replica, stage.sinceMs, nowMs, facts, actions);
        return;
      case 'over':
        return;
    }
  }

  get #awaitsMaster(): boolean {
    return (
      this.#method === 'switchover' && !['recording', 'reconfiguring', 'over'].includes(this.#stage.name)
    );
  }

  #drain(
    stage: Extract<Stage, { name: 'draining' }>,
    nowMs: number,
    facts: LeadershipFacts,
    actions: LeadershipAction[],
  ): void {
    const replica = facts.replicas.find(({ name }) => name === stage.replica);
    if (replica !== undefined && stage.offset !== null && replica.offset >= stage.offset) {
      this.#method = 'promotion';
      this.#stage = { name: 'sending-promotion', sinceMs: nowMs, replica: stage.replica };
    } else if (facts.isMasterLost) {
      this.#abort(MASTER_LOST, actions);
    } else if (nowMs >= stage.sinceMs + drainTimeoutMs(facts, this.#isPlanned, stage.offset !== null)) {
      this.#abort({ cause: 'promotion-failed', why: 'timeout', text: NOT_CAUGHT_UP }, actions);
    }
  }

  #limits(nowMs: number, facts: LeadershipFacts): EligibilityLimits {
    return {
      ...facts.limits,
      membersOnly: facts.limits.membersOnly && !this.acceptsLoss,
      maxMasterLinkDownMs: this.acceptsLoss ? Infinity : facts.limits.maxMasterLinkDownMs,
      isDataAwaited: facts.limits.isDataAwaited ?? this.#method === 'switchover',
      maxInfoAgeMs: Math.min(facts.limits.maxInfoAgeMs, Math.max(0, nowMs - this.#freshSinceMs)),
    };
  }

  #chooseAgain(refused: RefusedChoice | null, nowMs: number, actions: LeadershipAction[]): void {
    this.#freshSinceMs = nowMs;
    this.#stage = { name: 'selecting', sinceMs: nowMs, refused };
    if (refused !== null) actions.push({ do: 'report', occurrence: { kind: 'choice-refused', ...refused } });
    for (const action of this.begin()) actions.push(action);
  }

  #select(
    stage: Extract<Stage, { name: 'selecting' }>,
    nowMs: number,
    facts: LeadershipFacts,
    actions: LeadershipAction[],
  ): void {
    const successor = facts.replicas.find(({ name }) => name === facts.successor);
    const limits = this.#limits(nowMs, facts);
    if (successor !== undefined && (successor.infoAgeMs ?? Infinity) <= limits.maxInfoAgeMs) {
      this.#isAdopted = !facts.limits.membersOnly;
      const reasons = this.#isAdopted ? { reasons: ALREADY_MASTER_REASON } : {};
      actions.push({
        do: 'report',
        occurrence: { kind: 'replica-chosen', replica: successor.name, ...reasons },
      });
      this.#record(successor.name, nowMs, actions);
      return;
    }
    if (this.#method === 'adoption') {
      if (successor !== undefined && nowMs < stage.sinceMs + ANY_REPORT_TIMEOUT_MS) return;
      this.#abortRefused('no replica leads the group any more', actions);
      return;
    }
    const { ranked, refused } = rankReplicas(facts.replicas, limits);
    // In a switchover, only a replica with a link to the master can catch up. Another one may also get a late REPLICAOF of the last failover.
    const best =
      this.#method === 'switchover' && !limits.membersOnly
        ? ranked.find(({ masterLinkUp, followsReplica }) => masterLinkUp && followsReplica !== true)
        : ranked.at(0);
    // A replica also looks silent if this sentinel was too busy to query it. Waiting for its reply is cheaper than another election.
    const awaited = refused.some(
      ({ refusal }) => refusal.kind === 'stale-info' || (refusal.kind === 'silent' && best === undefined),
    );
    // Before a switchover the master still serves, and the late replica may be the one that the operator wants.
    const isUrgent = best !== undefined && this.#method !== 'switchover';
    const waitMs = isUrgent ? FRESH_REPORT_TIMEOUT_MS : ANY_REPORT_TIMEOUT_MS;
    if (awaited && nowMs < stage.sinceMs + waitMs) return;
    if (best === undefined && ranked.length > 0) {
      // A replica may just be connecting, and a silent master may turn out to have failed.
      if (
        nowMs < stage.sinceMs + ANY_REPORT_TIMEOUT_MS ||
        (this.#isPlanned && facts.masterSilentMs > ANY_REPORT_TIMEOUT_MS / 2)
      )
        return;
      this.#abortRefused('no eligible replica is connected to the master', actions);
      return;
    }
    if (best === undefined) {
      const refusals = refused.map(({ replica, refusal }) => ({ replica: replica.name, refusal }));
      this.#abort({ cause: 'no-good-replica', refusals }, actions);
      return;
    }
    if (stage.refused?.replica === best.name) {
      this.#abortRefused(stage.refused.text, actions);
      return;
    }
    this.#choices++;
    this.#stage = { name: 'sending-promotion', sinceMs: nowMs, replica: best.name };
    actions.push(
      {
        do: 'report',
        occurrence: {
          kind: 'replica-chosen',
          replica: best.name,
          reasons: describeChoice({ ranked, refused }),
        },
      },
      entered('sending-promotion', best.name),
    );
  }

  #sendPromotion(
    stage: Extract<Stage, { name: 'sending-promotion' }>,
    nowMs: number,
    facts: LeadershipFacts,
    actions: LeadershipAction[],
  ): void {
    const replica = facts.replicas.find(({ name }) => name === stage.replica);
    if (this.#abortIfPromotionFailed(replica, stage.sinceMs, nowMs, facts, actions)) return;
    if (replica === undefined || !replica.connected || replica.isAwaited === true) return;
    this.#stage = {
      name: 'awaiting-promotion',
      sinceMs: nowMs,
      replica: stage.replica,
      sentAtReport: replica.reportNumber,
    };
    actions.push(
      this.#method === 'switchover'
        ? {
            do: 'switchover',
            replica: stage.replica,
            timeoutMs: Math.ceil(catchUpMs(facts, this.#isPlanned)),
          }
        : {
            do: 'promote',
            replica: stage.replica,
            acceptsLoss: this.acceptsLoss,
          },
      entered('awaiting-promotion', stage.replica),
    );
  }

  #awaitPromotion(
    stage: Extract<Stage, { name: 'awaiting-promotion' }>,
    nowMs: number,
    facts: LeadershipFacts,
    actions: LeadershipAction[],
  ): void {
    const replica = facts.replicas.find(({ name }) => name === stage.replica);
    const { masterService: service } = facts;
    if (replica !== undefined && replica.reportsMaster && replica.reportNumber > stage.sentAtReport)
      this.#record(stage.replica, nowMs, actions);
    else if (this.isMasterPaused && service.kind === 'serving' && service.requestedAtMs > stage.sinceMs)
      this.#abortRefused(GIVEN_UP, actions);
    else this.#abortIfPromotionFailed(replica, stage.sinceMs, nowMs, facts, actions);
  }

  #abortIfPromotionFailed(
    replica: ObservedReplica | undefined,
    sinceMs: number,
    nowMs: number,
    facts: LeadershipFacts,
    actions: LeadershipAction[],
  ): boolean {
    if (replica === undefined || (replica.suspected && !this.#isPollingMembers(replica))) {
      this.#abort({ cause: 'promotion-failed', why: 'down', text: 'the replica is down' }, actions);
      return true;
    }
    if (this.#method === 'switchover' && facts.isMasterLost) {
      this.#abort(MASTER_LOST, actions);
      return true;
    }
    if (nowMs >= sinceMs + this.#promotionTimeoutMs(facts)) {
      this.#abort(
        {
          cause: 'promotion-failed',
          why: 'timeout',
          text: this.isMasterPaused && this.#isPlanned ? NOT_HANDED_OVER : 'no promotion in time',
        },
        actions,
      );
      return true;
    }
    return false;
  }

  #isPollingMembers({ durable, connected }: ObservedReplica): boolean {
    return this.#stage.name === 'awaiting-promotion' && durable !== null && connected;
  }

  #promotionTimeoutMs(facts: LeadershipFacts): number {
    const { failoverTimeoutMs, limits } = facts;
    if (this.#isPlanned && this.#method === 'switchover')
      return catchUpMs(facts, this.#isPlanned) + silenceLimitMs(facts);
    return limits.membersOnly && this.#method !== 'switchover'
      ? Math.min(failoverTimeoutMs, DURABLE_PROMOTION_TIMEOUT_MS)
      : failoverTimeoutMs;
  }

  #redirectFirstReplicas(
    promoted: string,
    { replicas, parallelSyncs }: LeadershipFacts,
    actions: LeadershipAction[],
  ): void {
    if (this.#hasRedirectedReplicas) return;
    this.#hasRedirectedReplicas = true;
    const others = replicas.filter(
      ({ name, connected, suspected }) => name !== promoted && connected && !suspected,
    );
    const nearest = others.sort((a, b) => compareReplicas(a, b)).slice(0, Math.max(1, parallelSyncs));
    if (nearest.length > 0)
      actions.push({ do: 'gather', replicas: nearest.map(({ name }) => name), to: promoted });
  }

  #record(replica: string, sinceMs: number, actions: LeadershipAction[]): void {
    this.#stage = { name: 'recording', sinceMs, replica, retryAtMs: null };
    actions.push({
      do: 'persist',
      epoch: this.epoch,
      then: { kind: 'configuration-recorded' },
      otherwise: { kind: 'configuration-not-recorded' },
    });
  }

  #reconfigure(
    promoted: string,
    sinceMs: number,
    nowMs: number,
    facts: LeadershipFacts,
    actions: LeadershipAction[],
  ): void {
    const unfinished = this.#reconfigurations.step(promoted, nowMs, facts, actions);
    // If the new master has died already, the next failover replaces it sooner than this one ends.
    const promotedIsDown = facts.replicas.find(({ name }) => name === promoted)?.suspected ?? true;
    const timedOut = nowMs >= sinceMs + facts.failoverTimeoutMs;
    const isOver = unfinished.length === 0 || promotedIsDown || timedOut;
    if (facts.limits.membersOnly && !this.#isRoleSaved && (isOver || this.#reconfigurations.isAnyDone)) {
      this.#isRoleSaved = true;
      actions.push({ do: 'save-role', replica: promoted });
    }
    if (!isOver) return;

    this.#stage = { name: 'over' };
    if (unfinished.length > 0 && timedOut) {
      actions.push({ do: 'report', occurrence: { kind: 'ended', timedOut: true } });
    }
    actions.push({ do: 'report', occurrence: { kind: 'ended', timedOut: false } });
    if (timedOut) this.#reconfigurations.reconfigureRemaining(promoted, unfinished, actions);
    actions.push({ do: 'switch', replica: promoted });
  }

  #abortRefused(text: string, actions: LeadershipAction[]): void {
    this.#abort({ cause: 'promotion-failed', why: 'refused', text }, actions);
  }

  #abort(reason: AbortReason, actions: LeadershipAction[]): void {
    if (this.isMasterPaused) actions.push({ do: 'cancel-switchover' });
    if (this.#isFenced) actions.push({ do: 'unfence' });
    this.#stage = { name: 'over' };
    actions.push(
      { do: 'report', occurrence: { kind: 'aborted', reason } },
      { do: 'give-up', noGoodReplica: reason.cause === 'no-good-replica' },
    );
  }
}

function isForbidden(error: string): boolean {
  return error.startsWith('NOPERM') || error.startsWith('ERR unknown command');
}

function entered(stage: LeaderStage, replica: string | null): LeadershipAction {
  return { do: 'report', occurrence: { kind: 'stage-entered', stage, replica } };
}
