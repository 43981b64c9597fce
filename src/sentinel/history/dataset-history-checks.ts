/** Derives a group's history from the INFO replies of its servers, and judges each server by it. */
import { WINDOW_MS } from '../../failover/restart-window.js';
import { isReplaceable } from '../../replication/dataset/restart-window.js';
import { joinHostPort } from '../instances/address.js';
import { groupOf } from '../instances/instance.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Replica } from '../instances/replica.js';
import type { Sentinel } from '../sentinel.js';
import {
  CURRENT,
  generationOf,
  isProven,
  lossOf,
  MAX_LAG_FACTOR,
  mayPromote,
  mayReconfigure,
  PENDING,
  verdictOn,
  type HistoryVerdict,
  type ObservedServer,
} from './dataset-history-verdict.js';
import { KeySampler } from './key-sampler.js';
import { observe } from './observed-server.js';
import { overrideFor } from './verdict-override-hints.js';

type Server = MonitoredMaster | Replica;

export type HistoryContext = Pick<
  Sentinel,
  'checkSoon' | 'events' | 'hasGuards' | 'historyStore' | 'log' | 'nowMs' | 'reports'
>;

export class DatasetHistoryChecks {
  readonly #sampler = new KeySampler((server) => this.sentinel.reports.requestInfo(server as Server));

  constructor(private readonly sentinel: HistoryContext) {}

  /** Called after each report of a server, and when one becomes suspected or responds again. */
  review(master: MonitoredMaster): void {
    const { history } = master;
    const replicas = [...master.replicas.values()];
    for (const replica of replicas) this.#remember(replica);
    this.#findHolders(master);
    if (!master.isInDoubt) this.#extendHistory(master);
    for (const replica of replicas) {
      const server = this.#observe(replica);
      if (server === null) continue;
      this.#setVerdict(replica, this.#verdictOn(replica, server));
      replica.dataGeneration = generationOf(server, history);
      const isJudged = history.latestId !== null && server.dataset.histories.length > 0;
      replica.isProven = !replica.isOutsider && (!isJudged || isProven(server, history));
    }
    history.forgetOldest(master.servers.map(({ recordName }) => recordName));
    this.sentinel.historyStore.recordChange(master);
  }

  /**
   * Whether hellos may pass through this server. Hellos through a server of another group would merge the two groups if they have the same
   * name.
   */
  carriesHellos(server: Server): boolean {
    if (!this.sentinel.hasGuards || server.infoRefusedMs !== null) return true;
    if (server.role === 'replica') return server.isProven && server.identifiedSinceMs !== null;
    return server.history.latestId === null || (server.identifiedSinceMs !== null && server.isOfGroup);
  }

  /** Whether the server that now responds at an address may be sent REPLICAOF. */
  mayReconfigure(server: Server): boolean {
    return mayReconfigure(this.#presentVerdict(server));
  }

  /** Whether the monitored server, which has become a replica, may be the master again. */
  mayReinstate(master: MonitoredMaster): boolean {
    return mayPromote(this.#presentVerdict(master), false);
  }

  #presentVerdict(instance: Server): HistoryVerdict {
    const server = instance.identifiedSinceMs === null ? null : this.#observe(instance);
    if (server === null) return this.sentinel.hasGuards ? PENDING : CURRENT;
    return this.#verdictOn(instance, server);
  }

  #observe(server: Server): ObservedServer | null {
    return server.dataset === null ? null : observe(server, server.dataset, this.#sampler);
  }

  #verdictOn(instance: Server, server: ObservedServer): HistoryVerdict {
    if (!this.sentinel.hasGuards) return CURRENT;
    const master = groupOf(instance);
    const { history, dataset, isDurable } = master;
    const verdict = verdictOn(server, history, isDurable);
    // A sentinel destroys no data that cannot be saved. A server that follows the master is beyond its protection.
    const isProtected = instance !== master && !server.dataset.isGuarded && !instance.follows(master.address);
    const isSettled = !master.isInDoubt && !master.suspected && !master.failoverInProgress;
    if (!isProtected || !isSettled || isDurable || !mayReconfigure(verdict)) return verdict;
    const loss = dataset && lossOf(dataset, server, history);
    return loss ? { kind: 'ahead', reason: `it has data that the master has lost (${loss})` } : verdict;
  }

  #findHolders(master: MonitoredMaster): void {
    const { sentinel } = this;
    const { dataset, dataLoss, hasLostData } = master;
    if (dataset === null) return;
    const nowMs = sentinel.nowMs();
    const elapsedMs = nowMs - (master.infoAtMs ?? nowMs);
    const running = [...master.replicas.values()].filter(({ suspected }) => !suspected);
    dataLoss.update({
      nowMs,
      runId: dataset.runId,
      reportedMs: master.infoAsOfMs ?? -Infinity,
      isReplaceable: isReplaceable(dataset, elapsedMs),
      claimants: master.isDurable ? [] : this.#claimants(master, running),
    });
    // A restarted master's report is the group's history only when the replicas have reported after it.
    const isRestarted = sentinel.hasGuards && !master.isDurable && dataset.ageMs + elapsedMs < WINDOW_MS;
    const awaited = running.filter(
      ({ link, infoAsOfMs }) => isRestarted && link.isUp && (infoAsOfMs ?? -Infinity) < dataLoss.seenMs,
    );
    for (const replica of awaited) sentinel.reports.requestInfoSince(replica, dataLoss.seenMs);
    if (dataLoss.sinceMs !== null) sentinel.reports.requestInfoSince(master, dataLoss.sinceMs);
    master.isInDoubt = dataLoss.sinceMs !== null || dataset.isLoading || dataset.isHeld || awaited.length > 0;
    if (master.hasLostData === hasLostData) return;
    sentinel.checkSoon(master);
    const holder = [...dataLoss.holders].at(0);
    if (holder === undefined) return;
    const text = `the server at the master's address lacks data that ${holder.name} has, so it counts as failed`;
    sentinel.log.warning(`${master.name}: ${text}`);
    const peer = holder.reference;
    sentinel.events.publishFailover({ kind: 'master-refused', master: master.reference, peer });
  }

  /** A guarded replica judges its master itself. The sentinel applies the same rule to the other servers. */
  #claimants(master: MonitoredMaster, running: readonly Replica[]): Replica[] {
    const { history } = master;
    const refusedIds = running.filter((each) => each.refusesMaster).map((each) => each.replicationIds[0]);
    const observed = this.sentinel.hasGuards ? this.#observe(master) : null;
    const isStranger = observed !== null && verdictOn(observed, history, false).kind === 'foreign';
    return running.filter((replica) => {
      if (refusedIds.includes(replica.replicationIds[0])) return true;
      const server = replica.identifiedSinceMs === null ? null : this.#observe(replica);
      if (!server || !observed || !mayReconfigure(verdictOn(server, history, false))) return false;
      const { keyCount, histories, isGuarded } = server.dataset;
      if (isStranger) return keyCount > 0 && history.generationOf(histories) > 0;
      const judgesItself = isGuarded && replica.follows(master.address);
      return !judgesItself && lossOf(observed.dataset, server, history) !== null;
    });
  }

  #extendHistory(master: MonitoredMaster): void {
    const { history, dataset, promotedReplica } = master;
    if (dataset?.isMaster === true && promotedReplica === null && master.link.isUp)
      history.addMaster(master.recordName, dataset);
    for (const replica of master.replicas.values()) {
      const isPromoted = replica === promotedReplica && replica.reportedRole === 'master';
      // The report of a replica that is down may be from before the master's.
      const isLatest = (replica.infoAsOfMs ?? 0) >= (master.infoAsOfMs ?? 0) && isLinked(replica);
      if (replica.dataset !== null && (isLatest || isPromoted)) history.addReplica(replica.dataset);
    }
  }

  #remember(replica: Replica): void {
    const { master, recordName, link } = replica;
    const { history } = master;
    const server = this.#observe(replica);
    let record = history.records.get(recordName);
    if (server !== null && !server.dataset.isLoading && isProven(server, history)) {
      const { runId, histories, isMaster } = server.dataset;
      const hasRejoined =
        record?.past === 'replaced' && !isMaster && histories[0]?.replid === history.latestId;
      record = { ...record, runId, past: hasRejoined ? 'replica' : (record?.past ?? 'replica') };
      if (isLinked(replica) && !replica.suspected && histories.length > 0) {
        const source = { runId: history.writerOf(histories[0].replid) ?? master.runId, ...histories[0] };
        record = { runId, past: 'replica', source };
      }
    }
    if (isLinked(replica)) replica.linkedMs = link.suspicion.lastReplyMs;
    const isServing = master.reportedRole === 'master' && !master.isInDoubt;
    const awayMs = isServing ? master.link.suspicion.lastReplyMs - replica.linkedMs : 0;
    if (record?.past === 'replica' && awayMs > MAX_LAG_FACTOR * master.downAfterMs)
      record = { ...record, past: 'away' };
    if (record !== undefined) history.records.set(recordName, record);
  }

  #setVerdict(replica: Replica, verdict: HistoryVerdict): void {
    const { master, verdict: before } = replica;
    replica.verdict = verdict;
    if (verdict.kind === before.kind) return;
    this.sentinel.checkSoon(replica);
    if (!('reason' in verdict) || verdict.kind === 'stale') return;
    const [server, target] = [replica, master].map(({ host, address }) => ({ host, port: address.port }));
    this.sentinel.log.warning(
      `${master.name}: ${joinHostPort(server.host, server.port)} is left alone, because ${verdict.reason}. ` +
        overrideFor(verdict.kind, master.name, server, target),
    );
  }
}

/** By its last report on the present connection, the replica has the stream of the group's master. */
function isLinked(replica: Replica): boolean {
  const { identifiedSinceMs, masterLinkUp, master } = replica;
  return identifiedSinceMs !== null && masterLinkUp && replica.follows(master.currentAddress);
}
