/**
 * Forgets replicas and sentinels that are gone (`forget-after-milliseconds`), like a SENTINEL RESET of only those.
 *
 * No instance is forgotten while the master is suspected or being replaced, because then every replica and every vote may be needed.
 */
import { countStaleSentinels } from '../failover/sentinel/stale-sentinel-removal.js';
import { isNumericAddress } from '../base/platform/ip-address.js';
import { joinHostPort, sameAddress, type InstanceAddress } from './instances/address.js';
import type { WatchedInstance } from './instances/instance.js';
import type { MonitoredMaster } from './instances/master.js';
import type { Peer } from './instances/peer.js';
import type { Replica } from './instances/replica.js';
import { STALE_NAME_MS } from './instances/resolver.js';
import type { Sentinel } from './sentinel.js';

export type LostInstancesContext = Pick<
  Sentinel,
  | 'addReplica'
  | 'events'
  | 'forget'
  | 'historyChecks'
  | 'isWatched'
  | 'nowMs'
  | 'removePeer'
  | 'resolver'
  | 'store'
>;

/** A name that the sentinel does not monitor, because it had the IP address of another server of the group. */
interface Alias {
  readonly address: InstanceAddress;
  readonly sinceMs: number;
}

export class StaleInstanceReaper {
  /** The aliases of each master's group, by host and port. */
  private readonly aliases = new WeakMap<MonitoredMaster, Map<string, Alias>>();

  constructor(private readonly sentinel: LostInstancesContext) {}

  /**
   * Forgets the instance if it has been down for `forget-after-milliseconds`. Returns whether it did. It needs no alarm, because the link
   * to a silent instance tries to connect at least once a second.
   */
  runDue(instance: WatchedInstance, nowMs: number): boolean {
    if (instance.role === 'master' || instance.suspectedSinceMs === null) return false;
    const { master } = instance;
    const { forgetAfterMs } = master.settings;
    if (forgetAfterMs === 0 || nowMs < instance.suspectedSinceMs + forgetAfterMs) return false;
    const isNeeded = master.suspected || master.failoverInProgress || master.infoAtMs === null;
    if (isNeeded || !this.isStale(instance, master)) return false;
    this.forget(instance);
    return true;
  }

  /**
   * Forgets replicas that turn out to be another name of the master or of a listed replica. After a promotion the sentinel would tell that
   * server to follow itself. A name whose look-up fails is kept, because its address may be outdated.
   */
  forgetAliases(master: MonitoredMaster): void {
    if (master.failoverInProgress) return;
    this.checkAliases(master);
    // Another look-up has shown already that these names have moved.
    for (const { address, link } of [master, ...master.replicas.values()])
      if (this.sentinel.resolver.known(address.host, address.port).ip !== address.ip) link.target.lookUp();
    for (const replica of master.replicas.values()) {
      if (master.listsByName(replica.address) || this.sentinel.resolver.isFailing(replica.address.host))
        continue;
      const others = [...master.replicas.values()].filter(({ address }) => master.listsByName(address));
      const same = [master, ...others].find(
        ({ address }) =>
          sameAddress(address, replica.address) && !this.sentinel.resolver.isFailing(address.host),
      );
      if (same === undefined) continue;
      this.recordAlias(master, replica.address, same.address);
      this.forget(replica);
    }
  }

  recordAlias(master: MonitoredMaster, address: InstanceAddress, known: InstanceAddress): void {
    if (isNumericAddress(address.host) || address.host === known.host) return;
    const aliases = this.aliases.getOrInsert(master, new Map());
    const name = joinHostPort(address.host, address.port);
    if (!aliases.has(name)) aliases.set(name, { address, sinceMs: this.sentinel.nowMs() });
  }

  /** Whether this name has lately been that of a replica, and only its IP address says that it is a known server. */
  isAlias(master: MonitoredMaster, { host, port }: InstanceAddress): boolean {
    return host !== master.address.host && this.aliases.get(master)?.has(joinHostPort(host, port)) === true;
  }

  /**
   * When machines exchange their addresses, a stale name makes two servers look like one, and any name of the group may be the stale one.
   * So all of them are looked up again while there is a recent alias. The alias becomes a replica if it then has a distinct address.
   */
  private checkAliases(master: MonitoredMaster): void {
    const { sentinel } = this;
    const aliases = this.aliases.get(master);
    if (aliases === undefined) return;
    for (const [name, { address, sinceMs }] of aliases) {
      if (master.replicas.has(name) || sentinel.nowMs() > sinceMs + STALE_NAME_MS) {
        aliases.delete(name);
        continue;
      }
      for (const { link } of [master, ...master.replicas.values()]) link.target.lookUp();
      sentinel.resolver.resolve(address, (found) => {
        if (found === null || sentinel.resolver.isFailing(address.host) || !sentinel.isWatched(master))
          return;
        if (!sameAddress(master.address, found)) sentinel.addReplica(master, found, true);
      });
    }
  }

  forget(instance: Replica | Peer): void {
    const { master } = instance;
    this.sentinel.events.publish({
      kind: 'forgotten',
      master: master.reference,
      peer: instance.reference,
    });
    if (instance.role === 'sentinel') this.sentinel.removePeer(instance);
    else {
      master.replicas.delete(instance.name);
      master.history.records.delete(instance.recordName);
      this.sentinel.forget(instance);
      this.sentinel.historyChecks.review(master);
    }
    this.sentinel.store.save();
  }

  private isStale(instance: Replica | Peer, master: MonitoredMaster): boolean {
    // A replica that knows the current master finds it again. Any other server must be reconfigured when it comes back: a former master
    // would go on as a master. And a replica that the master still lists may be unreachable only for this sentinel.
    if (instance.role === 'replica')
      return instance.follows(master.address) && !master.lists(instance.address);
    const reachable = [...master.peers.values()].filter(({ elector }) => elector.reachable).length;
    return countStaleSentinels(master.peers.size + 1, reachable + 1, master.settings.quorum) > 0;
  }
}
