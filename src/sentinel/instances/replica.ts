/** A replica of a monitored master. */
import type { ReplicaLinkReport } from '../../failover/detection/early-failure-detection.js';
import type { DurableReplicaInfo, ReplicaFacts } from '../../failover/replica-ranking.js';
import { isLocalMachineHost } from '../../base/platform/ip-address.js';
import { toLowerAscii } from '../../base/resp/ascii.js';
import { promotionOverride } from '../history/verdict-override-hints.js';
import { CURRENT, mayPromote, type HistoryVerdict } from '../history/dataset-history-verdict.js';
import { addressOf, isAddress, joinHostPort, type InstanceAddress } from './address.js';
import type { InfoReport } from './info-report.js';
import type { InstanceLink } from './instance-link.js';
import { isLoopback, isRemote } from './loopback.js';
import type { MonitoredMaster } from './master.js';
import { ServerInstance } from './server-instance.js';

const DEFAULT_PRIORITY = 100;
const STRANGER: DurableReplicaInfo = { isMember: false, historyTerm: null };

export class Replica extends ServerInstance {
  readonly role = 'replica';
  readonly name: string;
  readonly master: MonitoredMaster;

  priority = DEFAULT_PRIORITY;
  announced = true;
  zone = '';
  /** The master that the replica reports; empty while unknown. */
  masterHost = '';
  masterPort = 0;
  masterSinceMs: number;
  masterLinkDownMs = 0;
  /** When the replica was last known to have the stream of the group's master. */
  linkedMs: number;
  private isSynchronizing = false;
  private isUnsynchronized = false;
  /** The server was the master until a failover, and has not reported the role replica since. */
  isFormerMaster = false;
  private reportsRefusal = false;
  /** The server was replaced as master because it had come back empty, and has not followed the new one yet. */
  cameBackEmpty = false;
  /** Whose data the replica has, by its last INFO. */
  verdict: HistoryVerdict = CURRENT;
  /** The replica's ids or its master show that it is the group's. */
  isProven = false;
  /** The generation of the replica's data, as in {@link ReplicaFacts}. */
  dataGeneration = 1;
  /** The replication id that the server last reported as a master. */
  private idAsMaster: string | null = null;
  /** The replica's last refusal to be promoted. */
  promotionRefused: { readonly atMs: number; readonly text: string; readonly isOnlyBehind: boolean } | null =
    null;
  /** When this sentinel last told the replica to follow the master; null for never. */
  lastCorrectedMs: number | null = null;

  constructor(master: MonitoredMaster, link: InstanceLink, nowMs: number) {
    super(master.watcher, link, 'replica', nowMs);
    this.master = master;
    this.name = joinHostPort(this.address.host, this.address.port);
    this.masterSinceMs = this.linkedMs = nowMs;
  }

  protected get self(): this {
    return this;
  }

  get downAfterMs(): number {
    return this.master.settings.downAfterMs;
  }

  follows(address: InstanceAddress): boolean {
    return this.reportedRole === 'replica' && isAddress(address, this.masterHost, this.masterPort);
  }

  /** The master lists this replica, but the replica names another host than this sentinel knows for any server of the group. */
  get followsMasterUnderAlias(): boolean {
    const { master, masterHost, masterPort } = this;
    const isLinked = this.reportedRole === 'replica' && (this.masterLinkUp || this.isSynchronizing);
    if (!isLinked || masterPort !== master.address.port || !master.lists(this.address)) return false;
    const hasMastersData = this.isSynchronizing || master.history.has(this.replicationIds[0]);
    return hasMastersData && master.findServer(addressOf(masterHost, masterPort)) === null;
  }

  /**
   * Whether this entry duplicates another server. A former master stays known by its loopback address, and is found again by its real one.
   * It could be told to follow itself.
   */
  get isLoopbackDuplicate(): boolean {
    const { master, runId } = this;
    if (runId === '' || !isLoopback(this.address) || master.lists(this.address)) return false;
    const listed = [...master.replicas.values()].filter(({ address }) => master.lists(address));
    return [master, ...listed].some((other) => other.runId === runId && other.address.ip !== this.address.ip);
  }

  /** Another candidate is on another machine, and could not follow this one at its loopback address. */
  get isUnreachableForOthers(): boolean {
    return (
      isLocalMachineHost(this.host) &&
      [...this.master.replicas.values()].some(
        (other) => isRemote(other) && !other.suspected && other.priority !== 0,
      )
    );
  }

  /** The server was a second master, and now follows a server that has continued its history, which is a second master in turn. */
  get hasSwitchedOver(): boolean {
    const { master } = this;
    const [id, formerId] = this.replicationIds;
    const isContinued = this.reportedRole === 'replica' && this.masterLinkUp && formerId === this.idAsMaster;
    return isContinued && !master.history.has(id) && !this.follows(master.currentAddress);
  }

  /** The monitored master has lost the data that this replica holds. */
  get refusesMaster(): boolean {
    return this.reportsRefusal && !this.suspected && this.follows(this.master.address);
  }

  /** The replica's next INFO will show whose data it has. */
  get isAwaited(): boolean {
    return this.watcher.hasGuards && (this.identifiedSinceMs === null || this.verdict.kind === 'pending');
  }

  /** The server at this address is not known to be the group's. */
  get isOutsider(): boolean {
    return this.verdict.kind === 'foreign' || this.verdict.kind === 'unknown';
  }

  /** What the replica has reported about its link to the master, in INFO that was requested at `sinceMs` or later. */
  linkReport(sinceMs: number): ReplicaLinkReport {
    if (this.suspected) return 'none';
    if (this.infoAsOfMs === null || this.infoAsOfMs < sinceMs) return this.link.isUp ? 'awaited' : 'none';
    if (!this.follows(this.master.address)) return 'none';
    if (this.masterLinkUp || this.isSynchronizing) return 'linked';
    return this.masterLinkDownMs < 0 ? 'none' : 'lost';
  }

  hasHistory(ids: readonly string[]): boolean {
    return this.replicationIds.some((id) => ids.includes(id));
  }

  applyInfo(report: InfoReport, text: string, requestedAtMs: number, nowMs: number): void {
    this.applyCommonInfo(report, text, requestedAtMs, nowMs);
    this.masterLinkDownMs = report.masterLinkDownMs;
    this.reportsRefusal = report.refusesMaster;
    this.isUnsynchronized = report.isUnsynchronized;
    this.zone = report.zone;
    if (report.priority !== null) this.priority = report.priority;
    if (report.announced !== null) this.announced = report.announced;
    if (report.role === 'master') this.idAsMaster = report.dataset.histories.at(0)?.replid ?? null;
    if (report.role !== 'replica') return;
    this.cameBackEmpty = false;
    this.isFormerMaster = false;
    this.isSynchronizing = report.isSynchronizing;
    const { masterHost, masterPort } = report;
    if (masterHost === null || masterPort === null) return;
    if (masterHost !== this.masterHost || masterPort !== this.masterPort) {
      this.masterHost = masterHost;
      this.masterPort = masterPort;
      this.masterSinceMs = nowMs;
    }
  }

  /** Clients must not read from another group's server, so the replica that had this address counts as down. */
  override suspicionDueMs(): number | null {
    return this.isOutsider ? 0 : super.suspicionDueMs();
  }

  /**
   * When the replica last responded. A busy sentinel may be late with its PING, so a reply to INFO counts too, unless the replica rejects
   * PING.
   */
  private lastReplyMs(awaitsForcedPromotion: boolean): number {
    const { lastReplyMs } = this.link.suspicion;
    return this.pingError === '' || awaitsForcedPromotion
      ? Math.max(lastReplyMs, this.infoAtMs ?? lastReplyMs)
      : lastReplyMs;
  }

  /**
   * The facts for replica selection. A refusal to be promoted counts for `memoryMs`.
   * @param acceptsLoss a former master that cannot win its election rejects PING, and may have the most data
   */
  facts(nowMs: number, memoryMs: number, acceptsLoss = false): ReplicaFacts {
    const awaitsForcedPromotion = acceptsLoss && this.pingError === 'NOTLEADING' && this.link.isUp;
    // A replica that was behind may catch up at any moment, so the sentinel tries it again. While a durable group is still forming,
    // sentinels do not pause between attempts. There the refusal counts, or they would start epochs without end.
    const isRetried =
      this.promotionRefused?.isOnlyBehind === true && (this.master.isDurable || this.durable === null);
    const refused = isRetried ? null : this.promotionRefused;
    const { settings } = this.master;
    const isOverridden = acceptsLoss && this.isUnsynchronized && this.durable === null;
    // The members of a durable group know each other's addresses themselves.
    const addressError =
      this.durable === null && this.isUnreachableForOthers
        ? 'other machines cannot reach its loopback address'
        : null;
    return {
      name: this.name,
      runId: toLowerAscii(this.runId),
      priority: isOverridden ? DEFAULT_PRIORITY : this.priority,
      isUnsynchronized: this.isUnsynchronized && !isOverridden,
      historyProblem: this.historyProblem(acceptsLoss),
      isInPreferredZone: this.zone !== '' && this.zone === settings.preferredZone,
      offset: this.offset,
      suspected: this.suspected && !awaitsForcedPromotion,
      connected: this.link.isUp,
      silentMs: nowMs - this.lastReplyMs(awaitsForcedPromotion),
      infoAgeMs: this.infoAsOfMs === null || this.isAwaited ? null : nowMs - this.infoAsOfMs,
      masterLinkDownMs: this.masterLinkDownMs,
      dataGeneration: this.lacksKeptData(acceptsLoss) ? 0 : this.dataGeneration,
      promotionRefused: refused !== null && nowMs - refused.atMs < memoryMs ? refused.text : addressError,
      durable: this.durableData,
    };
  }

  /** Other servers have what the master has lost, and this one has not. */
  private lacksKeptData(acceptsLoss: boolean): boolean {
    const { hasLostData, dataLoss, replicas } = this.master;
    if (hasLostData) return !dataLoss.holders.has(this);
    const isAhead = ({ verdict, suspected }: Replica): boolean => verdict.kind === 'ahead' && !suspected;
    return acceptsLoss && !isAhead(this) && [...replicas.values()].some(isAhead);
  }

  private historyProblem(acceptsLoss: boolean): string | null {
    const { verdict, master } = this;
    const { lastCopies } = master;
    // When the master has lost the data, a stale replica is better than none.
    const isLastCopy =
      lastCopies.includes(this) &&
      !lastCopies.some((other) => other.verdict.kind === 'current' && other.priority !== 0);
    if (!('reason' in verdict) || mayPromote(verdict, acceptsLoss || isLastCopy)) return null;
    return this.isOutsider ? verdict.reason : `${verdict.reason} (${promotionOverride(master.name)})`;
  }

  private get durableData(): DurableReplicaInfo | null {
    const { master, durable } = this;
    if (master.isStranger(this)) return STRANGER;
    return durable !== null && master.isOfSecondGroup(durable) ? { ...durable, isMember: false } : durable;
  }
}
