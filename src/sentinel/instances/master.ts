/**
 * A monitored master and its group: settings, replicas, other sentinels, the agreement on its failure, and the failover
 * that is under way.
 */
import { FailureAgreement, FailureReports } from '../../failover/detection/failure-agreement.js';
import {
  EarlyFailureDetection,
  UNPROVEN,
  type Verdict,
} from '../../failover/detection/early-failure-detection.js';
import { NO_EPOCH, type Epoch } from '../../failover/epoch.js';
import type { Election } from '../../failover/sentinel/election.js';
import type { NodeId } from '../../failover/node-ids.js';
import type { MasterService } from '../../failover/sentinel/sentinel-leadership-types.js';
import type { SentinelLeadership } from '../../failover/sentinel/sentinel-leadership.js';
import type { EligibilityLimits } from '../../failover/replica-ranking.js';
import { isAddress, sameAddress, type InstanceAddress } from './address.js';
import { earlier } from '../instance-scheduler.js';
import { ReadinessLog } from '../failover/durable-readiness.js';
import { GroupDatasetHistory } from '../history/group-dataset-history.js';
import { MasterDataLoss } from '../history/master-data-loss.js';
import { MAX_LAG_FACTOR } from '../history/dataset-history-verdict.js';
import type { DisclosedConfiguration } from '../configuration/persistent-state.js';
import type { MasterConfiguration } from '../configuration/configuration.js';
import type { MasterSettings } from '../configuration/master-settings.js';
import { isFormed, isStrangerTo, type DurableReport } from './durable-mode-info.js';
import type { InfoReport } from './info-report.js';
import type { InstanceWatcher } from './instance.js';
import type { InstanceLink } from './instance-link.js';
import type { Peer } from './peer.js';
import type { Periods } from '../timing-parameters.js';
import type { Replica } from './replica.js';
import { ServerInstance } from './server-instance.js';

/** The failure reports of peers stay valid for this many periods of `ask-period`. */
const REPORT_VALIDITY_PERIODS = 5;
/** A replica that has not replied for this many ping periods is not promoted. */
const MAX_SILENT_PING_PERIODS = 5;
const MAX_INFO_AGE_PERIODS = 3;
/** A master that reports another role counts as down after down-after and this many INFO periods. */
const WRONG_ROLE_INFO_PERIODS = 2;
/** A switchover fences the master for less than this. After that its sentinel must have failed. */
const MAX_FENCE_MS = 10_000;

function hasMembers(durable: DurableReport | null): boolean {
  return durable !== null && durable.members > 1;
}

export class MonitoredMaster extends ServerInstance {
  readonly role = 'master';
  readonly name: string;
  override readonly watcher: InstanceWatcher;
  readonly settings: MasterSettings;
  configEpoch: Epoch = NO_EPOCH;
  readonly replicas = new Map<string, Replica>();
  readonly peers = new Map<NodeId, Peer>();
  history = new GroupDatasetHistory();
  dataLoss = new MasterDataLoss<Replica>();
  /** The server may have lost data, so its reports are not the group's history, and no server is told to follow it. */
  isInDoubt = false;
  /** The id of the durable group that this server was last seen to lead. */
  ledGroup: string | null = null;
  /** This server's durable-group report from when it became the monitored master. It may be from before its promotion. */
  reportAsReplica: ServerInstance['durable'] = null;

  /** The peers that report the master as down. */
  readonly reports: FailureReports;
  /** ODOWN. */
  readonly agreement = new FailureAgreement('lapses');
  readonly earlySuspicion = new EarlyFailureDetection();
  readonly election: Election;
  /** The failover that this sentinel leads; null without one. */
  leadership: SentinelLeadership | null = null;
  service: MasterService = { kind: 'unconfirmed' };
  /** Since when the master has reported a durable group that is too small to acknowledge writes. */
  private unformedSinceMs: number | null = null;
  /** The master that this server last reported; null if it reported the role master. */
  private followed: { readonly host: string; readonly port: number } | null = null;
  /** This server's `replica-priority`, while it reports the role of a replica. */
  private priority: number | null = null;
  /** The last published reason against a failover. Repetitions are not published. */
  publishedHold = '';
  readonly readinessLog = new ReadinessLog();

  constructor(
    watcher: InstanceWatcher,
    link: InstanceLink,
    name: string,
    settings: MasterSettings,
    makeElection: (subject: string) => Election,
    private readonly periods: Periods,
    nowMs: number,
  ) {
    super(watcher, link, 'master', nowMs);
    this.watcher = watcher;
    this.name = name;
    this.settings = settings;
    this.reports = new FailureReports(() => REPORT_VALIDITY_PERIODS * periods.askMs);
    this.election = makeElection(name);
  }

  protected get self(): this {
    return this;
  }

  get downAfterMs(): number {
    return this.settings.downAfterMs;
  }

  get servers(): (MonitoredMaster | Replica)[] {
    return [this, ...this.replicas.values()];
  }

  /** A master's replicas resynchronize within a second of its restart, so the sentinel must be there first. */
  override get isRestartUrgent(): boolean {
    return this.watcher.hasGuards && !this.suspected && this.replicas.size > 0;
  }

  override get isDownWhenRefused(): boolean {
    return this.settings.downWhenRefused;
  }

  /** A former master is demoted as soon as it is back and a majority confirms its successor. */
  get expectsReturns(): boolean {
    return this.watcher.hasGuards || this.isDownWhenRefused;
  }

  /** Since when the master's port has refused connections; null if it does not, and without `down-when-refused`. */
  get refusedSinceMs(): number | null {
    return this.isDownWhenRefused ? this.link.refusals.sinceMs : null;
  }

  /** Whether the master's process has died, by the refused connections and the replicas' INFO. */
  get verdict(): Verdict {
    const sinceMs = this.refusedSinceMs;
    if (sinceMs === null) return UNPROVEN;
    const linkReports = Array.from(this.replicas.values(), (replica) => replica.linkReport(sinceMs));
    return this.earlySuspicion.evaluate(sinceMs, linkReports, this.suspected);
  }

  /** Whether this sentinel asks for votes or leads a failover. */
  get failoverInProgress(): boolean {
    return this.leadership !== null || this.election.inProgress;
  }

  /** The replica being promoted; null before the choice. */
  get promotedReplica(): Replica | null {
    const name = this.leadership?.promoted ?? null;
    return name === null ? null : (this.replicas.get(name) ?? null);
  }

  /** The master's address for clients and peers: the promoted replica's once the new configuration is on disk. */
  get currentAddress(): InstanceAddress {
    const name = this.leadership?.advertised ?? null;
    return (name === null ? null : this.replicas.get(name)?.address) ?? this.address;
  }

  /** The address and epoch for the configuration file. */
  get recordedConfiguration(): { readonly address: InstanceAddress; readonly epoch: Epoch } {
    const name = this.leadership?.recorded ?? null;
    const replica = name === null ? undefined : this.replicas.get(name);
    if (replica === undefined || this.leadership === null) {
      return { address: this.address, epoch: this.configEpoch };
    }
    return { address: replica.address, epoch: this.leadership.epoch };
  }

  /**
   * Whether the servers have formed a durable group. A group with one member has acknowledged nothing that a replica could lack, for
   * example while an operator switches durable mode on, one server after the other. A replica in durable mode that has never reached its
   * master cannot know the group, and counts as evidence of one, because as master it would found a second group.
   */
  get isDurable(): boolean {
    if (hasMembers(this.durable)) return true;
    const isNonDurable = this.infoAtMs !== null && this.durable === null;
    for (const { durable, masterLinkDownMs, suspected, infoAtMs } of this.replicas.values()) {
      // The mode may have been switched off since the last report of a replica that is down.
      if (isNonDurable && suspected && (infoAtMs ?? 0) < (this.infoAsOfMs ?? 0)) continue;
      if (hasMembers(durable) || (durable !== null && masterLinkDownMs < 0 && !isNonDurable)) return true;
    }
    return false;
  }

  /**
   * The replica that is the group's master already; null if there is none. An operator, a signal or an interrupted failover can have made
   * it master.
   */
  get successor(): Replica | null {
    return this.leadingReplica ?? this.nonDurableSuccessor;
  }

  /** The server that this one follows, if it is a master that has continued this one's history, as after FAILOVER. */
  private get nonDurableSuccessor(): Replica | null {
    if (this.reportedRole === 'master' || this.isDurable) return null;
    const currentId = this.replicationIds.slice(0, 1);
    for (const replica of this.replicas.values()) {
      if (replica.reportedRole !== 'master' || replica.suspected || !replica.link.isUp) continue;
      if (this.follows(replica.address) && replica.hasHistory(currentId)) return replica;
    }
    return null;
  }

  /** Whether this server responds as a replica of a server of its non-durable group that is down, and has more data than the others. */
  isBestReplica(nowMs: number): boolean {
    if (this.isDurable || !this.mayBePromoted(nowMs)) return false;
    const replicas = [...this.replicas.values()];
    if (!replicas.some(({ suspected, address }) => suspected && this.follows(address))) return false;
    // An unknown id is that of the successor, which this sentinel has not seen.
    const generation = this.history.generationOf(this.dataset?.histories ?? []) || Infinity;
    return replicas.every((replica) => {
      const { suspected, dataGeneration, offset } = replica.facts(nowMs, 0);
      return suspected || (dataGeneration <= generation && offset < this.offset);
    });
  }

  /** Whether this server is a member of a durable group that may take over, and has been a replica for so long that it is suspected. */
  isStrandedMember(nowMs: number): boolean {
    if (!this.isDurable || this.durable?.isMember !== true || !this.mayBePromoted(nowMs)) return false;
    return nowMs >= (this.wrongRoleDueMs() ?? Infinity) && !this.isStranger(this) && this.successor === null;
  }

  private mayBePromoted(nowMs: number): boolean {
    return this.priority !== 0 && this.link.isUp && !this.link.suspicion.isOverdue(nowMs, this.downAfterMs);
  }

  private get leadingReplica(): Replica | null {
    let latest: Replica | null = null;
    let latestTerm = -1;
    for (const replica of this.replicas.values()) {
      const term = replica.leadingTerm;
      if (term === null || term <= latestTerm || replica.suspected) continue;
      if (!this.isReplacedIn(term) && !isStrangerTo(this.durable, replica.durable)) continue;
      if (this.isStranger(replica) || this.hasRivalGroup(replica)) continue;
      if (replica.durable?.group !== this.durable?.group && this.mayHaveNews) continue;
      latest = replica;
      latestTerm = term;
    }
    return latest;
  }

  /** This sentinel lacks the master's response, and the others may reach it. Its group may have formed since its last report. */
  get mayHaveNews(): boolean {
    return (this.pendingInfoCount > 0 || !this.link.isUp) && !this.agreement.holds;
  }

  /** Whether a server has come back empty and is outside the group that has the data, even if that group is out of reach. */
  isStranger({ durable }: ServerInstance): boolean {
    if (durable === null) return false;
    return [this, ...this.replicas.values()].some((other) => isStrangerTo(durable, other.durable));
  }

  /**
   * Whether a report is that of a second group beside this master's, which lacks its writes. Two groups can form if durable mode is
   * switched on while two servers are masters.
   */
  isOfSecondGroup({ group }: DurableReport): boolean {
    const groupId = this.durable?.group;
    if (group === groupId) return false;
    // The master's last report alone may be from before the mode was switched off and on.
    return [...this.replicas.values()].some(({ durable }) => isFormed(durable) && durable?.group === groupId);
  }

  /** Whether replicas are members of another group than this server, and that group may be the one with the data. */
  private hasRivalGroup(leader: Replica): boolean {
    for (const { durable, suspected } of this.replicas.values()) {
      if (suspected || durable?.isMember !== true || durable.group === leader.durable?.group) continue;
      if (!isStrangerTo(durable, leader.durable)) return true;
    }
    return false;
  }

  /** Whether this server cannot lead any more if another one leads in `term`. */
  private isReplacedIn(term: number): boolean {
    const { durable, leadingTerm } = this;
    if (durable === null) return this.suspected;
    // A server that has voted for its successor reports the same term. So did this one as a replica of its predecessor.
    return leadingTerm === null && durable !== this.reportAsReplica
      ? term >= durable.term
      : term > durable.term;
  }

  /** The master has restarted with less than another server of the group has. */
  get hasLostData(): boolean {
    return this.dataLoss.holders.size > 0;
  }

  /** The running servers that have data which the monitored server has lost, so that it is no use to wait for that one. */
  get lastCopies(): Replica[] {
    if (!this.isEmptyReplica) return [...this.dataLoss.holders];
    return [...this.replicas.values()].filter(
      ({ suspected, isOutsider, dataGeneration }) => !suspected && !isOutsider && dataGeneration > 0,
    );
  }

  /** The monitored server has come back as a replica without the group's data, as a new machine with the original configuration does. */
  get isEmptyReplica(): boolean {
    const { dataset, history } = this;
    if (!this.watcher.hasGuards || this.identifiedSinceMs === null || dataset === null) return false;
    const isEmpty = !dataset.isLoading && dataset.keyCount === 0;
    return !dataset.isMaster && isEmpty && history.generationOf(dataset.histories) === 0;
  }

  /** False while the server is in doubt and has another history, because it may then be unrelated. */
  get isOfGroup(): boolean {
    return !this.isInDoubt || this.history.generationOf(this.dataset?.histories ?? []) > 0;
  }

  /** Another server is at the master's address now. A loss must not count against it, because it would be replaced without ODOWN. */
  forgetDataLoss(): void {
    this.dataLoss = new MasterDataLoss();
    this.isInDoubt = false;
  }

  /**
   * Whether the master is ODOWN or has lost its data. A loss of data needs no agreement, because it does not depend on one sentinel's view,
   * and stock sentinels do not see it.
   */
  get hasFailed(): boolean {
    return this.agreement.holds || (this.hasLostData && this.watcher.hasGuards);
  }

  /** Whether the master has a connection from the replica at an address. */
  lists(address: InstanceAddress): boolean {
    return this.listedReplicas.some(({ host, port }) => isAddress(address, host, port));
  }

  /** As {@link lists}, but only if the master gives the same host, and not the IP address of a name. */
  listsByName(address: InstanceAddress): boolean {
    return this.listedReplicas.some(({ host, port }) => host === address.host && port === address.port);
  }

  /** Finds the replica at an address. One with the same host is preferred, because another one may only have a stale IP address. */
  findReplica(address: InstanceAddress): Replica | null {
    let found: Replica | null = null;
    for (const replica of this.replicas.values()) {
      if (!sameAddress(replica.address, address)) continue;
      if (replica.address.host === address.host) return replica;
      found ??= replica;
    }
    return found;
  }

  /**
   * The known server at an address. A host decides before an IP address, because a stale name makes two servers look like one.
   * Otherwise the master comes first.
   */
  findServer(address: InstanceAddress): MonitoredMaster | Replica | null {
    const replica = this.findReplica(address);
    const isReplicasHost = replica?.address.host === address.host && this.address.host !== address.host;
    return sameAddress(this.address, address) && !isReplicasHost ? this : replica;
  }

  follows(address: InstanceAddress): boolean {
    const { followed } = this;
    return (
      this.reportedRole === 'replica' && followed !== null && isAddress(address, followed.host, followed.port)
    );
  }

  applyInfo(report: InfoReport, text: string, requestedAtMs: number, nowMs: number): void {
    this.applyCommonInfo(report, text, requestedAtMs, nowMs);
    this.priority = report.priority;
    const isServing = report.role === 'master' && !report.isSwitchingOver;
    this.service = isServing ? { kind: 'serving', requestedAtMs } : { kind: 'unconfirmed' };
    const isUnformed = report.durable !== null && !isFormed(report.durable);
    this.unformedSinceMs = isUnformed ? (this.unformedSinceMs ?? nowMs) : null;
    const { masterHost: host, masterPort: port } = report;
    this.followed = host === null || port === null ? null : { host, port };
  }

  /** When the master becomes suspected: by silence, by a wrong role, after a restart, or immediately if it has died or lost its data. */
  override suspicionDueMs(): number | null {
    if (this.hasLostData) return 0;
    if (this.isOnlyUnresolved) return null;
    const otherDueMs = earlier(this.wrongRoleDueMs(), earlier(this.rebootDueMs(), this.strangerDueMs()));
    const { verdict } = this;
    return earlier(
      earlier(super.suspicionDueMs(), otherDueMs),
      verdict.kind === 'dead' ? verdict.fromMs : null,
    );
  }

  /**
   * When an empty server that has replaced a durable master becomes suspected. It does not know of the group while the replicas cannot
   * reach it.
   */
  private strangerDueMs(): number | null {
    const sinceMs = this.unformedSinceMs;
    if (sinceMs === null) return null;
    for (const { durable, infoAsOfMs, suspected } of this.replicas.values()) {
      const isNew = !suspected && infoAsOfMs !== null && infoAsOfMs > sinceMs;
      if (isNew && isStrangerTo(this.durable, durable)) return sinceMs + this.downAfterMs;
    }
    return null;
  }

  /** This sentinel has no IP address of the master, but a replica has its link to it. So only the name service is down. */
  get isOnlyUnresolved(): boolean {
    if (this.address.ip !== '') return false;
    for (const replica of this.replicas.values()) {
      if (replica.link.isUp && !replica.suspected && replica.masterLinkUp && replica.follows(this.address))
        return true;
    }
    return false;
  }

  private wrongRoleDueMs(): number | null {
    if (this.reportedRole === 'master') return null;
    if (this.followed?.port === 0) return this.reportedRoleSinceMs + MAX_FENCE_MS;
    return this.reportedRoleSinceMs + this.downAfterMs + WRONG_ROLE_INFO_PERIODS * this.periods.infoMs;
  }

  private rebootDueMs(): number | null {
    const { rebootDownAfterMs } = this.settings;
    if (this.rebootedSinceMs === null || rebootDownAfterMs === 0) return null;
    return this.rebootedSinceMs + rebootDownAfterMs;
  }

  eligibilityLimits(nowMs: number): EligibilityLimits {
    const { pingMs, infoMs } = this.periods;
    // In TILT mode, and if the master has become a replica, it is suspected much later than its replicas lose their links.
    const overdueSinceMs = this.link.suspicion.deadlineMs(this.downAfterMs) ?? nowMs;
    const wrongRoleSinceMs = this.reportedRole === 'master' ? nowMs : this.reportedRoleSinceMs;
    const downForMs =
      this.suspectedSinceMs === null
        ? 0
        : nowMs - Math.min(this.suspectedSinceMs, overdueSinceMs, wrongRoleSinceMs);
    return {
      maxSilentMs: MAX_SILENT_PING_PERIODS * pingMs,
      maxInfoAgeMs: this.suspected ? MAX_SILENT_PING_PERIODS * pingMs : MAX_INFO_AGE_PERIODS * infoMs,
      // The data of these replicas are all that is left, however long their links have been down.
      maxMasterLinkDownMs:
        this.lastCopies.length > 0 ? Infinity : MAX_LAG_FACTOR * this.downAfterMs + downForMs,
      membersOnly: this.isDurable,
    };
  }

  /** The master's address for clients and peers, for a message that discloses it. */
  get disclosedConfiguration(): DisclosedConfiguration {
    return { master: this.name, address: this.currentAddress, epoch: this.configEpoch };
  }

  /** This group's part of the configuration file. */
  configuration(leaderEpoch: Epoch): MasterConfiguration {
    const { address, epoch } = this.recordedConfiguration;
    const { announceHostnames } = this.watcher.options;
    const known = ({ host, ip, port }: InstanceAddress): { host: string; port: number } => ({
      host: announceHostnames || ip === '' ? host : ip,
      port,
    });
    const replicas = [...this.replicas.values()].map((replica) =>
      // The file names the promoted replica as master, so the old master replaces it in the list of replicas.
      known(replica.address === address ? this.address : replica.address),
    );
    return {
      name: this.name,
      ...known(address),
      settings: this.settings,
      configEpoch: epoch,
      leaderEpoch,
      replicas,
      sentinels: [...this.peers.values()].map((peer) => ({ ...known(peer.address), runId: peer.runId })),
    };
  }
}
