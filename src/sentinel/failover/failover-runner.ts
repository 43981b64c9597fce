/**
 * Runs failovers: passes events to the election and the leadership of a master, and carries out their actions. The
 * decisions are in src/failover/.
 */
import type {
  ElectionAction,
  ElectionInput,
  ElectionFacts,
  ManualMode,
} from '../../failover/sentinel/election-types.js';
import { NO_EPOCH } from '../../failover/epoch.js';
import type { NodeId } from '../../failover/node-ids.js';
import { SentinelLeadership } from '../../failover/sentinel/sentinel-leadership.js';
import type {
  LeadershipAction,
  LeadershipFacts,
  LeadershipInput,
  LeadershipReport,
} from '../../failover/sentinel/sentinel-leadership-types.js';
import type { Ranking } from '../../failover/replica-ranking.js';
import { ReplyError } from '../../client/reply.js';
import { earlier } from '../instance-scheduler.js';
import { NO_DISCLOSURE } from '../configuration/persistent-state.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Replica } from '../instances/replica.js';
import { joinHostPort } from '../instances/address.js';
import { parseInfo } from '../instances/info-report.js';
import { describeAbort } from '../events.js';
import { durableReadiness, type DurableReadiness } from './durable-readiness.js';
import { GroupFacts, leadershipFacts, rankGroup, promotionMethodOf } from './group-facts.js';
import {
  becomeMaster,
  completeSwitchover,
  disconnectClients,
  fence,
  followLeader,
  followMaster,
  isUnsafe,
  leadDurableGroup,
  saveRole,
} from './role-commands.js';
import { Reinstatement } from './master-reinstatement.js';
import { URGENT_INFO_MS } from '../timing-parameters.js';
import type { Sentinel } from '../sentinel.js';

/** The exit status of a simulated crash, as in Redis Sentinel. */
const CRASH_EXIT_CODE = 99;
/** Masters that die together are suspected within one ping period. Their elections share an epoch for this long. */
const EPOCH_SHARING_MS = 1000;
/** A master is considered responsive while its oldest pending PING is younger than this. */
const RESPONSIVE_MS = 250;

export type FailoverContext = Pick<
  Sentinel,
  | 'downQueries'
  | 'events'
  | 'hellos'
  | 'hasGuards'
  | 'historyChecks'
  | 'isWatched'
  | 'ledger'
  | 'log'
  | 'masterSwitcher'
  | 'resolver'
  | 'masters'
  | 'nowMs'
  | 'options'
  | 'periods'
  | 'platform'
  | 'protocol'
  | 'rearm'
  | 'reports'
  | 'runReconfigurationScript'
  | 'simulatedCrashes'
  | 'store'
  | 'tilt'
>;

/** Gets null when the group has its new master, and otherwise the reason why not. */
export type Outcome = (errorText: string | null) => void;

export class FailoverRunner {
  /** The operators who wait for the outcome of their failover. */
  readonly #waiting = new WeakMap<MonitoredMaster, Outcome>();
  /** The last epoch that this sentinel has opened. */
  #opened = { epoch: NO_EPOCH, atMs: -Infinity };
  readonly #reinstatement: Reinstatement;

  constructor(private readonly sentinel: FailoverContext) {
    this.#reinstatement = new Reinstatement(sentinel);
  }

  /** Something about the master, its replicas or its sentinels changed. */
  reevaluate(master: MonitoredMaster): void {
    this.step(master, { kind: 'look' });
    this.#stepLeadership(master, { kind: 'look' });
  }

  step(master: MonitoredMaster, input: ElectionInput): void {
    if (!this.sentinel.isWatched(master)) return;
    const actions = master.election.step(input, this.sentinel.nowMs(), this.#electionFacts(master));
    for (const action of actions) this.#performElection(master, action);
    this.sentinel.rearm(master);
  }

  requestFailover(master: MonitoredMaster, mode: ManualMode, outcome: Outcome = () => undefined): void {
    this.#waiting.set(master, outcome);
    this.step(master, { kind: 'order', mode });
    if (!master.failoverInProgress) this.conclude(master, 'the failover could not begin');
  }

  /** Reports the outcome of a requested failover, if an operator waits for it. */
  conclude(master: MonitoredMaster, errorText: string | null): void {
    const outcome = this.#waiting.get(master);
    this.#waiting.delete(master);
    outcome?.(errorText);
  }

  isCommittedAgainst(master: MonitoredMaster, candidate: NodeId): boolean {
    return master.election.isCommittedAgainst(candidate, this.sentinel.nowMs(), this.#electionFacts(master));
  }

  ranking(master: MonitoredMaster, acceptsLoss = false): Ranking {
    return rankGroup(master, this.sentinel.nowMs(), acceptsLoss);
  }

  /** Whether a failover would keep all acknowledged writes now; null for a non-durable group. */
  readiness(master: MonitoredMaster): DurableReadiness | null {
    return master.isDurable ? durableReadiness(master, this.ranking(master)) : null;
  }

  /** When the failover of a master needs another step; null for never. */
  dueMs(master: MonitoredMaster): number | null {
    if (this.sentinel.tilt.isActive) return null;
    const { election, leadership } = master;
    // The election's wait matters only while there is something to vote about.
    const isNeeded = master.hasFailed || election.inProgress || master.successor !== null;
    const electionDueMs = isNeeded ? election.wakeAtMs : null;
    if (leadership === null) return electionDueMs;
    const facts = this.#leadershipFacts(master);
    return earlier(electionDueMs, leadership.wakeAtMs(this.sentinel.nowMs(), facts));
  }

  /** Ends a failover without an event, after a newer configuration or a reset. */
  drop(master: MonitoredMaster): void {
    master.leadership = null;
    master.election.reset();
    this.conclude(master, 'another configuration has replaced this failover');
  }

  #electionFacts(master: MonitoredMaster): ElectionFacts {
    const { tilt, periods, masters } = this.sentinel;
    const nowMs = this.sentinel.nowMs();
    const { epoch, atMs } = this.#opened;
    const sharedEpoch = nowMs < atMs + EPOCH_SHARING_MS && epoch > master.configEpoch ? epoch : null;
    return new GroupFacts(master, !tilt.isActive, periods.electionTimeoutMs, sharedEpoch, masters, nowMs);
  }

  #performElection(master: MonitoredMaster, action: ElectionAction): void {
    switch (action.do) {
      case 'report':
        this.#emitElectionEvent(master, action.occurrence);
        return;
      case 'persist':
        this.sentinel.store.save((saved) => {
          if (!saved) this.sentinel.ledger.withhold(master.name, action.epoch);
          this.step(master, saved ? action.then : action.otherwise);
        });
        return;
      case 'announce':
        this.sentinel.protocol.announce(master);
        return;
      case 'request-votes':
        this.sentinel.downQueries.requestVotes(master, action.epoch);
        return;
      case 'stand-down':
        this.sentinel.protocol.standDown(master, action.epoch);
        return;
      case 'lead':
        this.#lead(master, action);
        return;
    }
  }

  #emitElectionEvent(
    master: MonitoredMaster,
    report: Extract<ElectionAction, { do: 'report' }>['occurrence'],
  ): void {
    const { events, ledger } = this.sentinel;
    if (report.kind !== 'epoch-advanced') {
      events.publishFailover({ ...report, master: master.reference });
      if (report.kind === 'aborted') this.conclude(master, describeAbort(report.reason));
      return;
    }
    this.#opened = { epoch: ledger.currentEpoch, atMs: this.sentinel.nowMs() };
    events.publishFailover(report);
  }

  #lead(master: MonitoredMaster, { epoch, mode }: Extract<ElectionAction, { do: 'lead' }>): void {
    if (this.#crashes('election')) return;
    if (mode === 'automatic' && this.#reinstatement.isDue(master)) {
      this.#reinstatement.begin(master, epoch, (isMaster) => {
        if (isMaster) this.drop(master);
        else this.step(master, { kind: 'leadership-failed', noGoodReplica: false });
      });
      return;
    }
    const nowMs = this.sentinel.nowMs();
    // An automatic failover needs INFO from after the agreement, a requested one from after the request.
    const freshSinceMs = mode === 'automatic' ? (master.agreement.sinceMs ?? nowMs) : nowMs;
    master.leadership = new SentinelLeadership(epoch, nowMs, freshSinceMs, promotionMethodOf(master, mode));
    this.#performAll(master, master.leadership.begin());
    this.#stepLeadership(master, { kind: 'look' });
  }

  #stepLeadership(master: MonitoredMaster, input: LeadershipInput): void {
    const { leadership } = master;
    if (leadership === null) return;
    const actions = leadership.step(input, this.sentinel.nowMs(), this.#leadershipFacts(master));
    this.#performAll(master, actions);
    this.sentinel.rearm(master);
  }

  #leadershipFacts(master: MonitoredMaster): LeadershipFacts {
    const { tilt, periods } = this.sentinel;
    return leadershipFacts(master, this.sentinel.nowMs(), !tilt.isActive, periods.replicaReconfigurationMs);
  }

  #performAll(master: MonitoredMaster, actions: readonly LeadershipAction[]): void {
    for (const action of actions) this.#performLeadership(master, action);
  }

  #performLeadership(master: MonitoredMaster, action: LeadershipAction): void {
    const { sentinel } = this;
    switch (action.do) {
      case 'report':
        this.#publishProgress(master, action.occurrence);
        return;
      case 'ask-all': {
        // A busy sentinel may not have repeated its INFO request during the election.
        const sinceMs = Math.max(action.sinceMs, sentinel.nowMs() - 2 * URGENT_INFO_MS);
        for (const replica of master.replicas.values()) sentinel.reports.requestInfoSince(replica, sinceMs);
        return;
      }
      case 'promote':
        this.#promote(master, action.replica, action.acceptsLoss);
        return;
      case 'switchover':
        this.#startSwitchover(master, action.replica, action.timeoutMs);
        return;
      case 'cancel-switchover':
        master.send('FAILOVER', ['ABORT'], NO_DISCLOSURE, null);
        return;
      case 'fence':
        this.#fence(master, action.replica);
        return;
      case 'unfence':
        master.send('SLAVEOF', ['NO', 'ONE'], NO_DISCLOSURE, null);
        sentinel.reports.requestInfo(master);
        return;
      case 'demote-master': {
        // Demote only a responsive master: a partition would deliver the command when it heals, and the server may be needed by then.
        const isResponsive = !master.link.suspicion.isOverdue(
          sentinel.nowMs(),
          Math.min(master.downAfterMs, RESPONSIVE_MS),
        );
        const isDue =
          action.isFenced || (sentinel.hasGuards && isResponsive && master.reportedRole === 'master');
        if (isDue) this.#point(master, master, action.to, action.isFenced);
        return;
      }
      case 'complete-switchover':
        // The hello comes first, so that a former master that waits for it can reply to its paused clients.
        sentinel.hellos.runDue(master, master, sentinel.nowMs());
        completeSwitchover(master, action.replica);
        return;
      case 'persist':
        this.sentinel.store.save((saved) =>
          this.#stepLeadership(master, saved ? action.then : action.otherwise),
        );
        return;
      case 'advertise':
        master.configEpoch = master.leadership?.epoch ?? master.configEpoch;
        this.#runReconfigurationScript(master, action.replica);
        sentinel.hellos.sendNow(master);
        this.conclude(master, null);
        return;
      case 'gather':
        for (const name of action.replicas) {
          const [replica, leader] = [master.replicas.get(name), master.replicas.get(action.to)];
          if (
            replica === undefined ||
            leader === undefined ||
            !sentinel.historyChecks.mayReconfigure(replica)
          )
            continue;
          followLeader(replica, leader.address, sentinel.options.announceHostnames);
        }
        return;
      case 'save-role':
      case 'disconnect-clients': {
        const replica = master.replicas.get(action.replica);
        if (replica !== undefined) (action.do === 'save-role' ? saveRole : disconnectClients)(replica);
        return;
      }
      case 'point': {
        const replica = master.replicas.get(action.replica);
        if (replica !== undefined) this.#point(master, replica, action.to);
        return;
      }
      case 'switch': {
        this.#switch(master, action.replica);
        return;
      }
      case 'give-up':
        master.leadership = null;
        this.step(master, { kind: 'leadership-failed', noGoodReplica: action.noGoodReplica });
        return;
    }
  }

  #switch(master: MonitoredMaster, name: string): void {
    const replica = master.replicas.get(name);
    if (replica !== undefined) this.sentinel.masterSwitcher.switchTo(master, replica.address);
  }

  #publishProgress(master: MonitoredMaster, report: LeadershipReport): void {
    const { events } = this.sentinel;
    const group = master.reference;
    const referenceOf = (name: string): typeof group => master.replicas.get(name)?.reference ?? group;
    switch (report.kind) {
      case 'stage-entered':
        events.publishFailover({
          kind: report.kind,
          master: group,
          stage: report.stage,
          peer: report.replica === null ? null : referenceOf(report.replica),
        });
        return;
      case 'choice-refused':
        events.publishFailover({ ...report, master: group, peer: referenceOf(report.replica) });
        return;
      case 'replica-chosen':
      case 'promoted': {
        const { replica, ...step } = report;
        events.publishFailover({ ...step, master: group, peer: referenceOf(replica) });
        if (report.kind === 'promoted') this.#crashes('promotion');
        return;
      }
      case 'reconfiguration':
        events.publishFailover({
          kind: report.kind,
          master: group,
          peer: referenceOf(report.replica),
          stage: report.stage,
        });
        return;
      case 'ended':
      case 'aborted':
        events.publishFailover({ ...report, master: group });
        if (report.kind === 'aborted') this.conclude(master, describeAbort(report.reason));
        return;
    }
  }

  #promote(master: MonitoredMaster, name: string, acceptsLoss: boolean): void {
    const replica = master.replicas.get(name);
    if (replica === undefined) return;
    const { leadership } = master;
    const refused = (text: string): void => {
      const isOnlyBehind = isUnsafe(text);
      replica.promotionRefused = { atMs: this.sentinel.nowMs(), text, isOnlyBehind };
      if (master.leadership !== leadership) return;
      this.#stepLeadership(master, { kind: 'promotion-refused', text, isUnsafe: isOnlyBehind });
    };
    if (replica.durable !== null) {
      // A master replies OK without an election, so only its next INFO shows whether it leads.
      const isReplyProof = acceptsLoss || replica.reportedRole !== 'master';
      leadDurableGroup(replica, acceptsLoss, (error) => {
        if (error !== null) {
          refused(error);
          return;
        }
        if (isReplyProof && master.leadership === leadership)
          this.#stepLeadership(master, { kind: 'promotion-accepted' });
        this.sentinel.reports.requestInfoSoon(replica);
      });
      return;
    }
    // A replica that has never had the data accepts only the bare command, outside a transaction, as an operator's consent.
    if (acceptsLoss) replica.send('SLAVEOF', ['NO', 'ONE'], NO_DISCLOSURE, null);
    becomeMaster(replica, refused);
    // INFO follows the command on the same connection, so its reply already shows the new role.
    this.sentinel.reports.requestInfo(replica);
  }

  /** Instructs the live master to stop writes, wait for the replica, and swap roles with it. */
  #startSwitchover(master: MonitoredMaster, name: string, timeoutMs: number): void {
    const replica = master.replicas.get(name);
    if (replica === undefined) return;
    const { leadership } = master;
    const to = ['TO', replica.host, String(replica.address.port), 'TIMEOUT', String(timeoutMs)];
    master.send('FAILOVER', to, NO_DISCLOSURE, (reply) => {
      if (!(reply instanceof ReplyError) || master.leadership !== leadership) return;
      this.#stepLeadership(master, { kind: 'master-refused', text: reply.message });
    });
    this.sentinel.reports.requestInfoSoon(replica);
  }

  #fence(master: MonitoredMaster, name: string): void {
    const replica = master.replicas.get(name);
    if (replica === undefined) return;
    const { leadership } = master;
    fence(master, replica, (error) => {
      if (master.leadership !== leadership) return;
      if (error !== null) return this.#stepLeadership(master, { kind: 'master-refused', text: error });
      master.send('INFO', [], NO_DISCLOSURE, (reply) => {
        if (master.leadership !== leadership || typeof reply !== 'string') return;
        this.#stepLeadership(master, {
          kind: 'master-fenced',
          offset: BigInt((parseInfo(reply).dataset.histories.at(0)?.end ?? 1) - 1),
        });
        this.sentinel.reports.requestInfo(replica);
      });
    });
  }

  /**
   * Points a server at the promoted replica.
   * @param isFenced this failover has made the server a replica, so it is known to be the former master
   */
  #point(
    master: MonitoredMaster,
    replica: MonitoredMaster | Replica,
    promotedName: string,
    isFenced = false,
  ): void {
    const promoted = master.replicas.get(promotedName);
    if (promoted === undefined || !(isFenced || this.sentinel.historyChecks.mayReconfigure(replica))) return;
    const name = joinHostPort(replica.address.host, replica.address.port);
    const configuration = { master: master.name, address: promoted.address, epoch: master.configEpoch };
    const refused = (text: string): void => {
      this.sentinel.log.warning(`${name} refuses to become a replica of ${promoted.name}: ${text}`);
    };
    const { options, resolver } = this.sentinel;
    // The members of a durable group have looked each other up before.
    const byName = master.isDurable
      ? options.announceHostnames
      : resolver.announcesName(configuration.address);
    followMaster(replica, configuration, byName, refused, master.isDurable);
    if (master.isDurable) this.sentinel.reports.requestInfoSoon(replica);
    else this.sentinel.reports.requestInfo(replica);
  }

  #runReconfigurationScript(master: MonitoredMaster, promotedName: string): void {
    const promoted = master.replicas.get(promotedName);
    if (promoted !== undefined) this.sentinel.runReconfigurationScript(master, 'leader', promoted.address);
  }

  /** Exits the process if SENTINEL SIMULATE-FAILURE requested a crash at this point. */
  #crashes(point: 'election' | 'promotion'): boolean {
    if (!this.sentinel.simulatedCrashes.has(point)) return false;
    this.sentinel.log.warning('Sentinel CRASH because of SENTINEL simulate-failure');
    this.sentinel.platform.processes.exit(CRASH_EXIT_CODE);
    return true;
  }
}
