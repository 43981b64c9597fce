/**
 * Makes another server the monitored master, after a failover of this sentinel or a newer configuration from a hello.
 *
 * Links, sentinels and epochs stay. The old master becomes a replica. A failover under way ends.
 */
import { announcedHost, sameAddress, type InstanceAddress } from '../instances/address.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Replica } from '../instances/replica.js';
import type { Sentinel } from '../sentinel.js';

export type SwitchContext = Pick<
  Sentinel,
  | 'addReplica'
  | 'checkSoon'
  | 'events'
  | 'failovers'
  | 'forget'
  | 'hellos'
  | 'historyChecks'
  | 'ledger'
  | 'links'
  | 'lostInstances'
  | 'nowMs'
  | 'options'
  | 'reports'
  | 'store'
>;

export class MasterSwitcher {
  constructor(private readonly sentinel: SwitchContext) {}

  /** @param then called with the old address after the switch, before the configuration is saved */
  switchTo(
    master: MonitoredMaster,
    address: InstanceAddress,
    then: (from: InstanceAddress) => void = () => undefined,
  ): void {
    const { sentinel } = this;
    const { address: from, hasLostData } = master;
    const isOverdue = master.link.suspicion.isOverdue(sentinel.nowMs(), master.downAfterMs);
    const wasUnreachable = master.suspected && isOverdue;
    if (master.isDownWhenRefused && master.link.refusals.hasBegun && !isOverdue)
      master.earlySuspicion.recordFailover(sentinel.nowMs());
    sentinel.events.publishFailover({
      kind: 'switched',
      master: master.reference,
      to: { host: announcedHost(address, sentinel.options.announceHostnames), port: address.port },
      configEpoch: master.configEpoch,
    });
    const promoted = master.findReplica(address);
    if (promoted !== null) master.replicas.delete(promoted.name);
    this.#restart(master);
    this.#moveMaster(master, address, promoted);
    this.#addReplicas(master, from);
    const former = master.findReplica(from);
    if (former !== null) {
      former.isFormerMaster = true;
      former.cameBackEmpty = hasLostData;
    }
    master.history.setMaster(master.recordName);
    sentinel.historyChecks.review(master);
    if (wasUnreachable) former?.link.expectFailure();
    if (master.expectsReturns) former?.link.expectReturn();
    then(from);
    sentinel.store.save();
    sentinel.hellos.sendNow(master);
  }

  /** Removes failure reports, queries and votes about the old master. */
  #restart(master: MonitoredMaster): void {
    const { sentinel } = this;
    sentinel.failovers.conclude(master, null);
    sentinel.failovers.drop(master);
    sentinel.ledger.forgetCandidate(master.name);
    master.agreement.clear();
    master.forgetDataLoss();
    master.reports.withdrawAll();
    master.publishedHold = '';
    for (const peer of master.peers.values()) {
      peer.queriedAtMs = null;
      peer.isQueryPending = false;
      peer.prompted = false;
    }
  }

  /** Gives the master the promoted replica's link and INFO. */
  #moveMaster(master: MonitoredMaster, address: InstanceAddress, promoted: Replica | null): void {
    const { sentinel } = this;
    const nowMs = sentinel.nowMs();
    master.address = address;
    if (promoted === null) {
      master.useLink(sentinel.links.toServer(address, master.settings));
      master.runId = '';
      master.infoText = '';
      master.infoAtMs = null;
      master.infoAsOfMs = null;
      master.offset = 0n;
      master.durable = null;
    } else {
      master.useLink(promoted.link);
      master.link.target.rename(address.host);
      sentinel.forget(promoted);
      master.runId = promoted.runId;
      master.infoText = promoted.infoText;
      master.infoAtMs = promoted.infoAtMs;
      master.infoAsOfMs = promoted.infoAsOfMs;
      master.offset = promoted.offset;
      master.durable = master.reportAsReplica = promoted.durable;
    }
    master.dataset = promoted?.dataset ?? null;
    master.identifiedSinceMs = promoted?.identifiedSinceMs ?? null;
    master.pendingInfoCount = 0;
    master.suspectedSinceMs = null;
    master.lastSuspectedMs = null;
    master.scriptKillSent = false;
    master.rebootedSinceMs = null;
    // The last INFO may be from before the promotion, so the time for a wrong role begins now.
    master.reportedRole = 'master';
    master.reportedRoleSinceMs = nowMs;
    sentinel.reports.requestInfo(master);
  }

  #addReplicas(master: MonitoredMaster, from: InstanceAddress): void {
    const { sentinel } = this;
    if (sameAddress(from, master.address)) sentinel.lostInstances.recordAlias(master, from, master.address);
    else sentinel.addReplica(master, from, false);
    for (const replica of master.replicas.values()) {
      sentinel.events.publish({ kind: 'replica-found', master: master.reference, peer: replica.reference });
      sentinel.checkSoon(replica);
    }
  }
}
