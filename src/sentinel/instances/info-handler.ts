/**
 * Requests INFO from servers and acts on the replies: finds replicas, follows promotions and reconfigurations, and corrects replicas that
 * follow the wrong master.
 */
import type { Reply } from '../../client/reply.js';
import { nextProbeMs } from '../../failover/detection/early-failure-detection.js';
import { isAddress } from './address.js';
import { LatestConfigCheck } from '../failover/latest-config-check.js';
import {
  correctionFor,
  durableOrdering,
  mayCorrectNow,
  type CorrectionFacts,
} from '../failover/replica-role-corrections.js';
import { describeReadiness } from '../failover/durable-readiness.js';
import { NO_DISCLOSURE } from '../configuration/persistent-state.js';
import { isFormed } from './durable-mode-info.js';
import { parseInfo, type InfoReport } from './info-report.js';
import type { MonitoredMaster } from './master.js';
import { followMaster } from '../failover/role-commands.js';
import { URGENT_INFO_MS, WATCHED_INFO_MS } from '../timing-parameters.js';
import { Replica } from './replica.js';
import type { Sentinel } from '../sentinel.js';
import type { ServerInstance } from './server-instance.js';

/** Corrections need an INFO reply of the master that is at most this many INFO periods old. */
const SANE_INFO_PERIODS = 2;
const SOON_MS = 40;

type Server = MonitoredMaster | Replica;

export type ReportContext = Pick<
  Sentinel,
  | 'addReplica'
  | 'checkNow'
  | 'events'
  | 'failovers'
  | 'historyChecks'
  | 'isWatched'
  | 'log'
  | 'lostInstances'
  | 'mistakes'
  | 'myId'
  | 'nowMs'
  | 'options'
  | 'periods'
  | 'rearm'
  | 'resolver'
  | 'tilt'
>;

export class InfoHandler {
  /** A correction needs INFO from after the confirmation, because another sentinel may have made it meanwhile. */
  readonly #confirmations = new LatestConfigCheck((replica) => this.requestInfo(replica));

  constructor(private readonly sentinel: ReportContext) {}

  runDue(server: Server, nowMs: number): void {
    const dueMs = this.dueMs(server);
    if (dueMs !== null && nowMs >= dueMs) this.requestInfo(server);
  }

  /** When to request INFO next; null while a reply is pending or no command can be sent. */
  dueMs(server: Server): number | null {
    if (!server.link.isUp || server.pendingInfoCount > 0 || server.link.isOverloaded) return null;
    if (server.infoRefusedMs !== null) return server.infoRefusedMs + URGENT_INFO_MS;
    if (server.infoAtMs === null) return -Infinity;
    // A durable server announces its changes only to current subscribers, so INFO from before the subscription may be outdated.
    if (server.durable !== null && server.infoRequestedAtMs < server.link.subscribedSinceMs) return -Infinity;
    const dueMs = Math.min(server.infoAtMs + this.#periodMs(server), server.infoWantedMs);
    if (!(server instanceof Replica)) return dueMs;
    return Math.min(dueMs, this.#correctionDueMs(server) ?? Infinity, this.#testimonyDueMs(server));
  }

  /** When to query a replica about its link to a master that refuses connections. */
  #testimonyDueMs({ master, infoRequestedAtMs, infoAtMs }: Replica): number {
    const sinceMs = master.refusedSinceMs;
    if (sinceMs === null || master.suspected) return Infinity;
    return infoRequestedAtMs < sinceMs
      ? sinceMs
      : nextProbeMs(sinceMs, Math.max(infoRequestedAtMs, infoAtMs ?? 0));
  }

  /** Requests INFO now, even if a reply is pending: only the reply to this request is certain to be new. */
  requestInfo(server: Server): void {
    const requestedAtMs = this.sentinel.nowMs();
    const { link } = server;
    const sent = server.send('INFO', [], NO_DISCLOSURE, (reply) => {
      if (server.link !== link) return;
      server.pendingInfoCount--;
      this.#onInfoReply(server, reply, requestedAtMs);
    });
    if (!sent) return;
    server.pendingInfoCount++;
    server.infoRequestedAtMs = requestedAtMs;
    server.infoWantedMs = Infinity;
  }

  requestInfoSince(server: Server, sinceMs: number): void {
    if (server.infoRequestedAtMs < sinceMs) this.requestInfo(server);
  }

  /** The request is delayed because the servers of a durable group have work to do between a promotion and the first write. */
  requestInfoSoon(server: Server): void {
    server.infoWantedMs = Math.min(server.infoWantedMs, this.sentinel.nowMs() + SOON_MS);
    this.sentinel.rearm(server);
  }

  /**
   * Requests INFO from all servers of a group, because its roles have changed. While the master is down, that is most likely the work of a
   * failover leader, which announces it.
   */
  requestInfoFromAll(master: MonitoredMaster): void {
    const nowMs = this.sentinel.nowMs();
    for (const server of [master, ...master.replicas.values()]) {
      if (master.agreement.holds) this.requestInfoSoon(server);
      else if (!server.link.isOverloaded) this.requestInfoSince(server, nowMs);
    }
  }

  #periodMs(server: Server): number {
    const { infoMs } = this.sentinel.periods;
    if (!(server instanceof Replica)) {
      // Only INFO shows that a master has given up FAILOVER.
      if (server.leadership?.isMasterPaused === true) return WATCHED_INFO_MS;
      return Math.min(this.#guardedPeriodMs(server), infoMs);
    }
    const { master } = server;
    if (master.leadership?.watches(server.name) === true) return WATCHED_INFO_MS;
    const urgent =
      master.agreement.holds ||
      master.hasLostData ||
      server.isOutsider ||
      master.failoverInProgress ||
      master.address.ip === '' ||
      server.masterLinkDownMs !== 0 ||
      // INFO counts whole seconds, and an early failover is over before the first one.
      (master.isDownWhenRefused && !server.masterLinkUp) ||
      server.reportedRole === 'master';
    return urgent ? Math.min(URGENT_INFO_MS, infoMs) : infoMs;
  }

  /** The guards must soon learn that a master has loaded its data, has ended its window, or has got its first keys. */
  #guardedPeriodMs(master: MonitoredMaster): number {
    if (master.isRestartUrgent && master.dataset?.isLoading === true) return SOON_MS;
    if (master.isInDoubt) return WATCHED_INFO_MS;
    return master.isRestartUrgent && !master.isDurable && !master.history.hasKeys ? URGENT_INFO_MS : Infinity;
  }

  #onInfoReply(server: Server, reply: Reply, requestedAtMs: number): void {
    server.infoRefusedMs = typeof reply === 'string' ? null : this.sentinel.nowMs();
    if (typeof reply !== 'string' || !this.sentinel.isWatched(server)) {
      this.sentinel.checkNow(server);
      return;
    }
    const nowMs = this.sentinel.nowMs();
    const report = parseInfo(reply);
    this.#recordRunId(server, report, nowMs);
    const roleBefore = server.reportedRole;
    server.applyInfo(report, reply, requestedAtMs, nowMs);
    this.sentinel.historyChecks.review(this.#masterOf(server));
    if (server instanceof Replica) {
      // Without a connection of its own, the sentinel judges the master by its replicas.
      if (server.master.address.ip === '' || server.master.refusedSinceMs !== null)
        this.sentinel.checkNow(server.master);
      this.#onReplicaInfo(server, nowMs, roleBefore);
    } else this.#onMasterInfo(server, report, roleBefore);
    this.sentinel.checkNow(server);
  }

  #recordRunId(server: Server, report: InfoReport, nowMs: number): void {
    if (report.runId === null || report.runId === server.runId) return;
    const rebooted = server.runId !== '';
    server.runId = report.runId;
    if (!rebooted) return;
    this.sentinel.events.publish({
      kind: 'rebooted',
      master: this.#masterOf(server).reference,
      peer: server.reference,
    });
    server.link.onReboot();
    if (!(server instanceof Replica) && server.settings.rebootDownAfterMs !== 0)
      server.rebootedSinceMs = nowMs;
  }

  #onMasterInfo(
    master: MonitoredMaster,
    report: InfoReport,
    roleBefore: ServerInstance['reportedRole'],
  ): void {
    // A replica that has synchronized with another server at the master's address is not the group's.
    for (const { host, port, isOnline } of report.role === 'master' ? report.replicas : [])
      if (master.isOfGroup || !isOnline)
        this.sentinel.addReplica(master, this.sentinel.resolver.known(host, port), true);
    this.sentinel.mistakes.checkMaster(master, report);
    if (master.durable?.state === 'leading') master.ledGroup = master.durable.group;
    if (report.role === 'replica') this.#findSuccessor(master, report, roleBefore);
    if (master.durable?.state === 'not-leading') this.#findMembers(master, master);
    this.sentinel.lostInstances.forgetAliases(master);
    if (this.sentinel.tilt.isActive) return;
    this.#publishRole(master, roleBefore);
    this.sentinel.failovers.reevaluate(master);
    this.#logFailoverReadiness(master);
  }

  #onReplicaInfo(replica: Replica, nowMs: number, roleBefore: ServerInstance['reportedRole']): void {
    if (this.sentinel.tilt.isActive) return;
    const { master } = replica;
    if (replica.isLoopbackDuplicate && !master.failoverInProgress)
      return this.sentinel.lostInstances.forget(replica);
    this.#publishRole(replica, roleBefore);
    this.sentinel.mistakes.checkReplica(replica);
    const isOfGroup =
      replica.follows(master.address) ||
      (isFormed(replica.durable) && replica.durable?.group === master.durable?.group);
    if (master.suspected && isOfGroup) this.#findMembers(master, replica);
    // A replaced master may have got a replica that it could report to no sentinel.
    if (replica.hasSwitchedOver && !isOfGroup && !master.isDurable && !replica.isOutsider)
      this.sentinel.addReplica(
        master,
        this.sentinel.resolver.known(replica.masterHost, replica.masterPort),
        true,
      );
    this.sentinel.failovers.reevaluate(master);
    if (this.sentinel.isWatched(replica)) this.#correct(replica, nowMs);
    this.#logFailoverReadiness(master);
  }

  /** Finds the server to which the master has switched over, if that replica had joined after the master's last INFO. */
  #findSuccessor(
    master: MonitoredMaster,
    report: InfoReport,
    roleBefore: ServerInstance['reportedRole'],
  ): void {
    const { masterHost: host, masterPort: port } = report;
    if (host === null || port === null || !isStillInGroup(master, report, roleBefore)) return;
    // A durable master announces its switchover before the link is up, and may exit before the next INFO.
    this.#findMembers(master, master);
    if (report.masterLinkUp === true && !isAddress(master.address, host, port))
      this.sentinel.addReplica(master, this.sentinel.resolver.known(host, port), true);
  }

  /**
   * Finds the members of a durable group that a lost master had not reported. One of them can be the only one that has all acknowledged
   * writes.
   */
  #findMembers(master: MonitoredMaster, { durable }: Server): void {
    for (const { host, port } of durable?.replicas ?? []) {
      if (!isAddress(master.address, host, port))
        this.sentinel.addReplica(master, this.sentinel.resolver.known(host, port), true);
    }
  }

  /** Logs for the operator of a durable group when its master's loss would stop it, and when that is over. */
  #logFailoverReadiness(master: MonitoredMaster): void {
    if (master.suspected || master.failoverInProgress) return;
    const readiness = this.sentinel.failovers.readiness(master);
    if (readiness === null) return;
    const text = master.readinessLog.update(describeReadiness(readiness), this.sentinel.nowMs());
    if (text !== null) this.sentinel.log[readiness.isSafe ? 'notice' : 'warning'](`${master.name}: ${text}`);
  }

  #publishRole(server: Server, before: ServerInstance['reportedRole']): void {
    if (server.reportedRole === before) return;
    this.sentinel.events.publish({
      kind: 'role-reported',
      master: this.#masterOf(server).reference,
      peer: server.reference,
      role: server.reportedRole === 'master' ? 'master' : 'slave',
      expected: server.reportedRole === server.role,
    });
  }

  #correct(replica: Replica, nowMs: number): void {
    if (!replica.isOutsider) this.#confirmations.request(replica, nowMs);
    const facts = this.#correctionFacts(replica, nowMs);
    const correction = correctionFor(facts);
    if (correction === null || !mayCorrectNow(facts, correction.fromMs)) return;
    if (!this.sentinel.mistakes.mayCorrect(replica) || !this.sentinel.historyChecks.mayReconfigure(replica))
      return;
    const { master } = replica;
    const { announceHostnames } = this.sentinel.options;
    const isSent = followMaster(replica, master.disclosedConfiguration, announceHostnames, (text) => {
      this.sentinel.log.warning(`${replica.name} refuses to become a replica of ${master.name}: ${text}`);
    });
    if (!isSent) return;
    replica.lastCorrectedMs = nowMs;
    this.sentinel.events.publish({
      kind: 'corrected',
      master: master.reference,
      peer: replica.reference,
      how: correction.kind,
    });
    this.requestInfo(replica);
  }

  /** When a correction of the replica becomes due; null if the regular INFO is soon enough. */
  #correctionDueMs(replica: Replica): number | null {
    const nowMs = this.sentinel.nowMs();
    const facts = this.#correctionFacts(replica, nowMs);
    const correction = correctionFor(facts);
    // An overdue correction waits for the regular INFO: the master has not reported, or the replica refused the command.
    return correction === null || correction.fromMs < nowMs ? null : correction.fromMs + 1;
  }

  #correctionFacts(replica: Replica, nowMs: number): CorrectionFacts {
    const { master } = replica;
    const { infoMs, publishMs } = this.sentinel.periods;
    const ordering = durableOrdering(master, replica);
    return {
      nowMs,
      masterIsSane:
        master.reportedRole === 'master' &&
        (master.durable === null || master.leadingTerm !== null) &&
        !master.suspected &&
        !master.isInDoubt &&
        !master.agreement.holds &&
        master.infoAtMs !== null &&
        nowMs - master.infoAtMs < SANE_INFO_PERIODS * infoMs,
      reportedRole: replica.reportedRole,
      reportedRoleSinceMs: replica.reportedRoleSinceMs,
      followsMaster: replica.masterHost === '' || replica.follows(master.currentAddress),
      masterSinceMs: replica.masterSinceMs,
      lastSuspectedMs: replica.lastSuspectedMs,
      lastCorrectedMs: replica.lastCorrectedMs,
      cameBackEmpty: replica.cameBackEmpty,
      confirmedFromMs: this.#confirmations.confirmedFromMs(replica, nowMs),
      isBeingPromoted: master.leadership?.promoted === replica.name,
      ordering,
      queuePosition: ordering === 'behind' ? this.#turn(master) : 0,
      publishPeriodMs: publishMs,
      failoverTimeoutMs: master.settings.failoverTimeoutMs,
    };
  }

  #turn(master: MonitoredMaster): number {
    let before = 0;
    for (const { elector } of master.peers.values()) {
      if (elector.reachable && elector.protocol === 'extended' && elector.id < this.sentinel.myId) before++;
    }
    return before;
  }

  #masterOf(server: Server): MonitoredMaster {
    return server instanceof Replica ? server.master : server;
  }
}

/** Whether a master that has become a replica goes on with its group's history. An operator may also point it at another group. */
function isStillInGroup(
  master: MonitoredMaster,
  report: InfoReport,
  roleBefore: ServerInstance['reportedRole'],
): boolean {
  const group = master.durable?.group;
  if (master.isDurable && group === master.ledGroup) return true;
  // This sentinel has started after the change, or the group has a new id because durable mode was off for a moment. When it suspects the
  // master, the running replicas have reported their group.
  if (master.isDurable)
    return (
      master.suspected &&
      isFormed(master.durable) &&
      [...master.replicas.values()].every(({ durable }) => !isFormed(durable) || durable?.group === group)
    );
  // A full synchronization leaves no former id. A master gets a new id when its first replica connects, so that id may be unknown.
  const formerId = report.dataset.histories.at(1)?.replid;
  return formerId !== undefined && (roleBefore === 'master' || master.history.has(formerId));
}
