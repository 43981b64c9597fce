/**
 * Runs failovers: passes events to the election and the leadership of a master, and carries out their actions. The
 * decisions are in src/failover/.
 */
import type {
  ElectionAction,
  ElectionInput,
  ElectionFacts,
  OrderedMode,
} from '../../failover/election-steps.js';
import { NO_EPOCH } from '../../failover/epoch.js';
import type { NodeId } from '../../failover/identity.js';
import { Leadership } from '../../failover/leadership.js';
import type {
  LeadershipAction,
  LeadershipFacts,
  LeadershipInput,
  LeadershipReport,
} from '../../failover/leadership-steps.js';
import type { Ranking } from '../../failover/replica-ranking.js';
import { ReplyError } from '../../client/reply.js';
import { earlier } from '../instance-scheduler.js';
import { NOTHING } from '../configuration/persistent-state.js';
import type { MonitoredMaster } from '../instances/master.js';
import { durableOutlook, type DurableOutlook } from './durable-outlook.js';
import { GroupFacts, leadershipFacts, rankGroup, successionOf } from './group-facts.js';
import {
  becomeMaster,
  completeHandOver,
  disconnectClients,
  followLeader,
  followMaster,
  isUnsafe,
  leadDurableGroup,
  saveRole,
} from './orders.js';
import { Reinstatement } from './reinstatement.js';
import { URGENT_INFO_MS } from '../periods.js';
import type { Sentinel } from '../sentinel.js';

/** The exit status of a simulated crash, as in Redis Sentinel. */
const CRASH_EXIT_CODE = 99;
/** Masters that die together are suspected within one ping period. Their elections share an epoch for this long. */
const EPOCH_SHARING_MS = 1000;

/** The parts of the sentinel that failovers use. */
export type FailoverContext = Pick<
  Sentinel,
  | 'downQueries'
  | 'events'
  | 'hellos'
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

export class Failovers {
  /** The failovers that replace a master which has come back empty. */
  readonly #replacingEmpty = new WeakSet<Leadership>();
  /** The last epoch that this sentinel has opened. */
  #opened = { epoch: NO_EPOCH, atMs: -Infinity };
  readonly #reinstatement: Reinstatement;

  constructor(private readonly sentinel: FailoverContext) {
    this.#reinstatement = new Reinstatement(sentinel);
  }

  /** Something about the master, its replicas or its sentinels changed. */
  look(master: MonitoredMaster): void {
    this.step(master, { kind: 'look' });
    this.#stepLeadership(master, { kind: 'look' });
  }

  /** Passes an input to the election. */
  step(master: MonitoredMaster, input: ElectionInput): void {
    if (!this.sentinel.isWatched(master)) return;
    const actions = master.election.step(input, this.sentinel.nowMs(), this.#electionFacts(master));
    for (const action of actions) this.#performElection(master, action);
    this.sentinel.rearm(master);
  }

  order(master: MonitoredMaster, mode: OrderedMode): void {
    this.step(master, { kind: 'order', mode });
  }

  /** As `Election.isCommittedAgainst`, at this moment. */
  isCommittedAgainst(master: MonitoredMaster, candidate: NodeId): boolean {
    return master.election.isCommittedAgainst(candidate, this.sentinel.nowMs(), this.#electionFacts(master));
  }

  /** As {@link rankGroup}, at this moment. */
  ranking(master: MonitoredMaster, acceptsLoss = false): Ranking {
    return rankGroup(master, this.sentinel.nowMs(), acceptsLoss);
  }

  /** Whether a failover would keep all acknowledged writes now; null for a plain group. */
  outlook(master: MonitoredMaster): DurableOutlook | null {
    return master.isDurable ? durableOutlook(master, this.ranking(master)) : null;
  }

  /** When the failover of a master needs another step; null for never. */
  dueMs(master: MonitoredMaster): number | null {
    if (this.sentinel.tilt.isActive) return null;
    const { election, leadership } = master;
    // The election's wait matters only while there is something to vote about.
    const isNeeded = master.agreement.holds || election.inProgress || master.successor !== null;
    const electionDueMs = isNeeded ? election.wakeAtMs : null;
    if (leadership === null) return electionDueMs;
    const facts = this.#leadershipFacts(master);
    return earlier(electionDueMs, leadership.wakeAtMs(this.sentinel.nowMs(), facts));
  }

  /** Ends a failover without an event, after a newer configuration or a reset. */
  drop(master: MonitoredMaster): void {
    master.leadership = null;
    master.election.reset();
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
        this.#tell(master, action.occurrence);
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

  #tell(master: MonitoredMaster, report: Extract<ElectionAction, { do: 'report' }>['occurrence']): void {
    const { events, ledger } = this.sentinel;
    if (report.kind !== 'epoch-advanced') {
      events.publishFailover({ ...report, master: master.reference });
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
    // An automatic failover needs INFO from after the agreement, an ordered one from after the order.
    const freshSinceMs = mode === 'automatic' ? (master.agreement.sinceMs ?? nowMs) : nowMs;
    master.leadership = new Leadership(epoch, nowMs, freshSinceMs, successionOf(master, mode));
    if (master.hasLostData) this.#replacingEmpty.add(master.leadership);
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
        // A busy sentinel may not have repeated its question during the election.
        const sinceMs = Math.max(action.sinceMs, sentinel.nowMs() - 2 * URGENT_INFO_MS);
        for (const replica of master.replicas.values()) sentinel.reports.askSince(replica, sinceMs);
        return;
      }
      case 'promote':
        this.#promote(master, action.replica, action.acceptsLoss);
        return;
      case 'hand-over':
        this.#handOver(master, action.replica, action.timeoutMs);
        return;
      case 'cancel-hand-over':
        master.send('FAILOVER', ['ABORT'], NOTHING, null);
        return;
      case 'complete-hand-over':
        // The hello comes first, so that a former master that waits for it can answer its paused clients.
        sentinel.hellos.runDue(master, master, sentinel.nowMs());
        completeHandOver(master, action.replica);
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
        return;
      case 'gather':
        for (const name of action.replicas) {
          const [replica, leader] = [master.replicas.get(name), master.replicas.get(action.to)];
          if (replica === undefined || leader === undefined) continue;
          followLeader(replica, leader.address, sentinel.options.announceHostnames);
        }
        return;
      case 'save-role':
      case 'disconnect-clients': {
        const replica = master.replicas.get(action.replica);
        if (replica !== undefined) (action.do === 'save-role' ? saveRole : disconnectClients)(replica);
        return;
      }
      case 'point':
        this.#point(master, action.replica, action.to);
        return;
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
    const { leadership } = master;
    const replica = master.replicas.get(name);
    if (replica === undefined) return;
    this.sentinel.masterSwitcher.switchTo(master, replica.address, (from) => {
      const former = master.findReplica(from);
      if (former !== null && leadership !== null) former.cameBackEmpty = this.#replacingEmpty.has(leadership);
    });
  }

  #publishProgress(master: MonitoredMaster, report: LeadershipReport): void {
    const { events } = this.sentinel;
    const group = master.reference;
    const referenceOf = (name: string): typeof group => master.replicas.get(name)?.reference ?? group;
    switch (report.kind) {
      case 'stage-entered':
        master.stageSinceMs = this.sentinel.nowMs();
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
        this.sentinel.reports.askSoon(replica);
      });
      return;
    }
    becomeMaster(replica, refused);
    // INFO follows the order on the same connection, so its reply already shows the new role.
    this.sentinel.reports.ask(replica);
  }

  /** Orders the live master to stop writes, wait for the replica, and exchange roles with it. */
  #handOver(master: MonitoredMaster, name: string, timeoutMs: number): void {
    const replica = master.replicas.get(name);
    if (replica === undefined) return;
    const { leadership } = master;
    const to = ['TO', replica.host, String(replica.address.port), 'TIMEOUT', String(timeoutMs)];
    master.send('FAILOVER', to, NOTHING, (reply) => {
      if (!(reply instanceof ReplyError) || master.leadership !== leadership) return;
      // The master remains, so there is no hurry to choose another replica.
      this.#stepLeadership(master, { kind: 'promotion-refused', text: reply.message, isUnsafe: false });
    });
  }

  #point(master: MonitoredMaster, name: string, promotedName: string): void {
    const replica = master.replicas.get(name);
    const promoted = master.replicas.get(promotedName);
    if (replica === undefined || promoted === undefined) return;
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
    if (master.isDurable) this.sentinel.reports.askSoon(replica);
    else this.sentinel.reports.ask(replica);
  }

  #runReconfigurationScript(master: MonitoredMaster, promotedName: string): void {
    const promoted = master.replicas.get(promotedName);
    if (promoted !== undefined) this.sentinel.runReconfigurationScript(master, 'leader', promoted.address);
  }

  /** Ends the process if SENTINEL SIMULATE-FAILURE asked for it. */
  #crashes(moment: 'election' | 'promotion'): boolean {
    if (!this.sentinel.simulatedCrashes.has(moment)) return false;
    this.sentinel.log.warning('Sentinel CRASH because of SENTINEL simulate-failure');
    this.sentinel.platform.processes.exit(CRASH_EXIT_CODE);
    return true;
  }
}
