/** Derives a group's history from the INFO replies of its servers, and judges each server by it. */
import { isAddress, joinHostPort } from '../instances/address.js';
import { groupOf } from '../instances/instance.js';
import type { Hello } from '../hello-message.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Replica } from '../instances/replica.js';
import type { Sentinel } from '../sentinel.js';
import type { DatasetReport } from './dataset-report.js';
import { overrideFor } from './verdict-override-hints.js';
import { hasMoreThan, isRecent } from './restart-data-loss.js';
import { groupRecordOf, serverFactsOf } from './history-verdict-inputs.js';
import {
  CURRENT,
  isProven,
  judgeHistory,
  MAX_LAG_FACTOR,
  mayPromote,
  mayReconfigure,
  PENDING,
  presumedPosition,
  type ServerFacts,
  type HistoryVerdict,
} from './dataset-history-verdict.js';

/** A replica that responds later than this after a restart of the master may have been partitioned. */
const PROMPT_REPORT_MS = 1000;

type Server = MonitoredMaster | Replica;

export type HistoryContext = Pick<
  Sentinel,
  'checkSoon' | 'events' | 'hasGuards' | 'historyStore' | 'log' | 'masters' | 'nowMs' | 'reports'
>;

export class DatasetHistoryChecks {
  constructor(private readonly sentinel: HistoryContext) {}

  onReport(server: Server): void {
    const master = groupOf(server);
    if (server.role === 'master') this.#onRestart(server);
    else this.#onReplicaConnected(server);
    this.#findHolders(master);
    if (!master.history.isMasterInDoubt) this.#extendHistory(master, server);
    this.review(master);
  }

  /** Returns whether the hello is from the group's own sentinels. */
  onHello(server: Server, hello: Hello): boolean {
    const master = groupOf(server);
    const isOfName = hello.masterName === master.name;
    if (!this.sentinel.hasGuards || (isOfName && master.peers.has(hello.runId))) return true;
    const { masterHost: host, masterPort: port } = hello;
    const namesServer =
      isAddress(server.address, host, port) ||
      (server.role === 'replica' && server.masterHost === host && server.masterPort === port);
    if (namesServer && !isAddress(master.currentAddress, host, port))
      server.claim = { name: hello.masterName, atMs: this.sentinel.nowMs() };
    return !isOfName || this.carriesHellos(server);
  }

  /**
   * Whether hellos may pass through this server. Hellos through a server of another group would merge the two groups if they have the same
   * name.
   */
  carriesHellos(server: Server): boolean {
    if (!this.sentinel.hasGuards || server.infoRefusedMs !== null) return true;
    if (server.role === 'replica') return server.isProven && server.identifiedSinceMs !== null;
    const { isMasterInDoubt, restart, lineage } = server.history;
    if (lineage.latestId === null) return true;
    return server.identifiedSinceMs !== null && !(isMasterInDoubt && restart?.position === null);
  }

  /** Updates the verdicts on the replicas of a master. */
  review(master: MonitoredMaster): void {
    this.#findHolders(master);
    const group = groupRecordOf(master);
    for (const replica of master.replicas.values()) {
      if (replica.dataset === null) continue;
      const facts = this.#factsOf(replica, replica.dataset);
      const verdict = this.sentinel.hasGuards ? judgeHistory(facts, group) : CURRENT;
      const isJudged = group.lineage.latestId !== null && facts.dataset.ids.length > 0;
      const position = presumedPosition(facts, group);
      replica.dataGeneration = isJudged ? group.lineage.generationOf(position?.id ?? null) : 1;
      this.#setVerdict(replica, verdict);
      replica.isProven =
        !replica.isOutsider && (!isJudged || facts.follows === 'group' || isProven(facts, group));
      if (!replica.isOutsider) this.#remember(master, replica, facts.dataset);
      // The process has left the group, so its run id proves nothing any more.
      else if (facts.link === 'up' && replica.record?.runId === replica.runId) replica.record = null;
    }
    this.sentinel.historyStore.recordChange(master);
  }

  /** Whether the server that now responds at an address may be sent REPLICAOF. */
  mayReconfigure(server: Server): boolean {
    return mayReconfigure(this.#verdictOn(server));
  }

  /** Whether the monitored server, which has become a replica, may be the master again. */
  mayReinstate(master: MonitoredMaster): boolean {
    return mayPromote(this.#verdictOn(master), false);
  }

  #verdictOn(server: Server): HistoryVerdict {
    const { dataset, identifiedSinceMs } = server;
    if (!this.sentinel.hasGuards) return CURRENT;
    if (dataset === null || identifiedSinceMs === null) return PENDING;
    return judgeHistory(this.#factsOf(server, dataset), groupRecordOf(groupOf(server)));
  }

  #factsOf(server: Server, dataset: DatasetReport): ServerFacts {
    return serverFactsOf(server, dataset, this.sentinel.masters.values(), this.sentinel.nowMs());
  }

  #onRestart(master: MonitoredMaster): void {
    const { history, dataset, record } = master;
    const { lineage, progress, restart: previous } = history;
    if (dataset === null || !this.sentinel.hasGuards) return;
    const facts = this.#factsOf(master, dataset);
    const isNew = record !== null && ![record.runId, previous?.loaded.runId].includes(dataset.runId);
    if (isNew && !dataset.isLoading && progress.latest !== null) {
      // A master that restarts again has lost at least what it had lost before.
      const earlier = history.holders.size > 0 ? previous : null;
      const isAfterLoss = earlier !== null && dataset.ids.includes(earlier.loaded.ids[0]);
      const seenMs = this.sentinel.nowMs();
      history.restart = {
        loaded: dataset,
        position: isAfterLoss ? earlier.position : lineage.positionOf(dataset),
        isOtherServer: facts.hasOutsiders || !dataset.isMaster || record.configFile !== dataset.configFile,
        before: earlier?.before ?? progress.copy(),
        endedMs: history.lastSeenMs,
        wasConnected: earlier?.wasConnected ?? new Map<Replica, boolean>(),
        seenMs,
      };
      for (const replica of master.replicas.values()) this.sentinel.reports.requestInfoSince(replica, seenMs);
    }
    // A server that follows one of its replicas has been replaced already.
    if (!isRecent(dataset) || facts.follows === 'group' || master.isDurable) history.restart = null;
  }

  /**
   * Records whether a replica had the stream until the master's restart. Only its first report counts, because a partitioned link also ends
   * when the partition heals.
   */
  #onReplicaConnected(replica: Replica): void {
    const { restart } = replica.master.history;
    if (restart === null || restart.wasConnected.has(replica) || (replica.infoAsOfMs ?? 0) < restart.seenMs)
      return;
    const nowMs = this.sentinel.nowMs();
    const { masterLinkUp, masterLinkDownMs } = replica;
    const hasEndedWithMaster =
      !masterLinkUp && masterLinkDownMs >= 0 && nowMs - masterLinkDownMs >= restart.endedMs;
    restart.wasConnected.set(replica, hasEndedWithMaster && nowMs - restart.seenMs < PROMPT_REPORT_MS);
  }

  #findHolders(master: MonitoredMaster): void {
    const { history } = master;
    const { restart } = history;
    const replicas = [...master.replicas.values()].filter(({ suspected }) => !suspected);
    const refusing = replicas.filter(({ refusesMaster }) => refusesMaster);
    const hasReported = ({ infoAsOfMs }: Replica): boolean => (infoAsOfMs ?? 0) >= (restart?.seenMs ?? 0);
    const holders = replicas.filter(
      (replica) =>
        refusing.some((other) => other === replica || replica.hasHistory(other.replicationIds.slice(0, 1))) ||
        (hasReported(replica) && this.#hasMore(replica)),
    );
    const first = refusing.at(0) ?? holders.at(0);
    const hadLostData = master.hasLostData;
    // The group's servers may be down, and then none shows that the master's address has gone to another server.
    const isStranger =
      restart?.position === null &&
      restart.loaded.keys.total > 0 &&
      restart.loaded.configFile !== master.record?.configFile;
    history.holders = new Set(holders);
    history.isMasterInDoubt =
      holders.length > 0 ||
      master.dataset?.isLoading === true ||
      isStranger ||
      (restart !== null && replicas.some((replica) => replica.link.isUp && !hasReported(replica)));
    if (first !== undefined && !hadLostData) {
      const peer = first.reference;
      this.sentinel.log.warning(
        `${master.name}: the server at the master's address lacks data that ${first.name} has, so it counts as failed`,
      );
      this.sentinel.events.publishFailover({ kind: 'master-refused', master: master.reference, peer });
    }
    if (master.hasLostData !== hadLostData) this.sentinel.checkSoon(master);
  }

  #hasMore(replica: Replica): boolean {
    const { master, dataset } = replica;
    const { restart } = master.history;
    if (restart === null || dataset === null || master.dataset === null || replica.identifiedSinceMs === null)
      return false;
    const [facts, group] = [this.#factsOf(replica, dataset), groupRecordOf(master)];
    const verdict = judgeHistory(facts, group);
    // A stale replica is no better than what clients have written to the master since.
    if (verdict.kind === 'stale' && dataset.keys.total <= master.dataset.keys.total) return false;
    if (!mayReconfigure(verdict) && verdict.kind !== 'ahead') return false;
    const wasConnected = restart.wasConnected.get(replica) === true;
    return hasMoreThan(restart, master.dataset, { wasConnected, ...facts }, group);
  }

  /** @param server the one that has just reported */
  #extendHistory(master: MonitoredMaster, server: Server): void {
    const { lineage, progress } = master.history;
    const add = ({ ids, offset, keys }: DatasetReport): void => {
      const sample = { id: ids[0], offset, keys, atMs: this.sentinel.nowMs() };
      if (ids.length > 0) progress.add(sample, MAX_LAG_FACTOR * master.downAfterMs);
    };
    const { dataset } = master;
    // A restarted master's report has waited for those of the replicas.
    const isNew = master.record?.runId !== dataset?.runId;
    if (
      dataset !== null &&
      (server === master || isNew) &&
      dataset.isMaster &&
      master.promotedReplica === null
    ) {
      lineage.addMaster(dataset.ids, isNew && master.record !== null);
      add(dataset);
      this.#remember(master, master, dataset);
    }
    if (server.role === 'master' || server.dataset === null) return;
    const isSynchronized = server.masterLinkUp && server.follows(master.currentAddress);
    const isPromoted = server === master.promotedReplica && server.reportedRole === 'master';
    if (!isSynchronized && !isPromoted) return;
    lineage.addReplica(server.dataset.ids);
    add(server.dataset);
  }

  #remember(master: MonitoredMaster, server: Server, dataset: DatasetReport): void {
    const { lineage } = master.history;
    const position = lineage.positionOf(dataset);
    if (position === null || dataset.isLoading) return;
    const past = server.record?.past ?? 'replica';
    const hasRejoined =
      server === master || (past === 'replaced' && !dataset.isMaster && position.id === lineage.latestId);
    const { runId, configFile, keys } = dataset;
    server.record = { runId, configFile, keys, position, past: hasRejoined ? 'rejoined' : past };
  }

  #setVerdict(replica: Replica, verdict: HistoryVerdict): void {
    const { master, verdict: before } = replica;
    replica.verdict = verdict;
    if (verdict.kind === before.kind) return;
    this.sentinel.checkSoon(replica);
    if (!('reason' in verdict) || verdict.kind === 'stale' || master.history.holders.has(replica)) return;
    const [server, target] = [replica, master].map(({ host, address }) => ({ host, port: address.port }));
    this.sentinel.log.warning(
      `${master.name}: ${joinHostPort(server.host, server.port)} is left alone, because ${verdict.reason}. ` +
        overrideFor(verdict.kind, master.name, server, target),
    );
  }
}
