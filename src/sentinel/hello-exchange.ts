/**
 * Sends and receives hello messages. With them the sentinels of a master discover each other and adopt the
 * configuration with the greatest epoch. Hellos are not authenticated, so hello-sender-checks.ts, peer-authentication.ts and hello-address-checks.ts verify what is
 * new in them.
 */
import { isLoopbackHost, isNumericAddress } from '../base/platform/ip-address.js';
import type { User } from '../engine/server/acl/user.js';
import { HELLO_CHANNEL } from '../engine/server/hello-channel.js';
import { formatHello, parseHello, type Hello } from './hello-message.js';
import { addressOf, announcedHost, sameAddress, withIp, type InstanceAddress } from './instances/address.js';
import { groupOf, type WatchedInstance } from './instances/instance.js';
import { isRemote } from './instances/loopback.js';
import type { MonitoredMaster } from './instances/master.js';
import type { Peer, PeerTrust } from './instances/peer.js';
import type { Replica } from './instances/replica.js';
import { serverHelloGapMs } from './timing-parameters.js';
import type { Sentinel } from './sentinel.js';

/** A new peer's probation lasts for this many hello periods. */
const PROBATION_HELLOS = 3;
/** The limit of unverified peers for each master. Every peer costs a connection and a line in the configuration file. */
const MAX_UNVERIFIED_PEERS = 256;
const LOG_INTERVAL_MS = 60_000;

export type HelloContext = Pick<
  Sentinel,
  | 'addPeer'
  | 'addressChecks'
  | 'announcedPort'
  | 'checkSoon'
  | 'events'
  | 'failovers'
  | 'historyChecks'
  | 'isWatched'
  | 'learnEpoch'
  | 'ledger'
  | 'log'
  | 'lostInstances'
  | 'masterSwitcher'
  | 'masters'
  | 'mistakes'
  | 'myId'
  | 'nowMs'
  | 'options'
  | 'peerLogins'
  | 'periods'
  | 'removePeer'
  | 'resolver'
  | 'runReconfigurationScript'
  | 'senderChecks'
  | 'store'
>;

/** The server whose subscription has delivered a hello, or the user who has published it at this sentinel. */
export type HelloSource = { readonly server: MonitoredMaster | Replica } | { readonly user: User };

export class HelloExchange {
  /** The last malformed hello. Its repetitions are not logged. */
  #loggedRefusal = '';
  #loggedLimitMs = -Infinity;

  constructor(private readonly sentinel: HelloContext) {}

  runDue(instance: WatchedInstance, master: MonitoredMaster, nowMs: number): void {
    const dueMs = this.dueMs(instance);
    if (dueMs === null || nowMs < dueMs) return;
    instance.lastHelloMs = nowMs;
    this.#send(instance, master);
  }

  /** When the next hello to an instance is due; null while it cannot be sent. */
  dueMs(instance: WatchedInstance): number | null {
    if (!instance.link.isUp || instance.link.isOverloaded) return null;
    if (instance.role !== 'sentinel' && !this.sentinel.historyChecks.carriesHellos(instance)) return null;
    if (instance.lastHelloMs === null) return -Infinity;
    const gapMs = instance.role === 'sentinel' ? this.sentinel.periods.publishMs : this.#serverGapMs;
    return instance.lastHelloMs + gapMs;
  }

  get #serverGapMs(): number {
    return serverHelloGapMs(this.sentinel.periods, this.sentinel.masters.size);
  }

  /**
   * Sends hellos immediately, because the configuration changed. With many masters only the direct hellos to peers are sent, if they reach
   * all peers.
   */
  sendNow(master: MonitoredMaster): void {
    const peers = [...master.peers.values()];
    const isSparing = this.#serverGapMs > this.sentinel.periods.publishMs;
    const sparesServers = isSparing && peers.length > 0 && peers.every(({ elector }) => elector.reachable);
    for (const instance of sparesServers ? peers : [...peers, ...master.replicas.values(), master]) {
      instance.lastHelloMs = null;
      this.sentinel.checkSoon(instance);
    }
  }

  #send(instance: WatchedInstance, master: MonitoredMaster): void {
    const { options, ledger, myId } = this.sentinel;
    const host = options.announceIp === '' ? localHost(instance, master) : options.announceIp;
    if (host === '') return;
    this.sentinel.mistakes.recordAnnouncedHost(host);
    const current = master.currentAddress;
    const hello = formatHello({
      host,
      port: this.sentinel.announcedPort,
      runId: myId,
      currentEpoch: ledger.currentEpoch,
      masterName: master.name,
      masterHost: announcedHost(current, options.announceHostnames),
      masterPort: current.port,
      configEpoch: master.configEpoch,
    });
    const discloses = { epoch: ledger.currentEpoch, configuration: master.disclosedConfiguration };
    instance.link.publishHello(hello, discloses);
  }

  receive(payload: string, source: HelloSource): void {
    const hello = parseHello(payload);
    if (hello === null) {
      this.#logRefusal(payload);
      return;
    }
    if (hello.runId === this.sentinel.myId) {
      this.sentinel.mistakes.checkHello(hello);
      return;
    }
    const master = this.sentinel.masters.get(hello.masterName);
    if (master === undefined) return;
    const isNewInGroup =
      'server' in source && groupOf(source.server) === master && !master.peers.has(hello.runId);
    if (isNewInGroup && !this.sentinel.historyChecks.carriesHellos(source.server)) return;
    if (this.#isFromPredecessor(hello)) return;
    const { resolver } = this.sentinel;
    const sender = resolver.known(hello.host, hello.port);
    const known = master.peers.get(hello.runId);
    if (known !== undefined && sameAddress(known.address, sender)) {
      this.#onPeerHello(known, hello, withIp(sender, known.address.ip), source);
      return;
    }
    // The configuration of a known sentinel does not wait for the look-up of its other name.
    if (known !== undefined && sender.ip === '') this.#process(master, hello, known);
    resolver.resolve(sender, (resolved) => {
      if (!this.sentinel.isWatched(master)) return;
      const peer = master.peers.get(hello.runId);
      if (resolved === null) {
        if (master.settings.authPass === '') this.sentinel.learnEpoch(hello.currentEpoch);
      } else if (peer !== undefined && sameAddress(peer.address, resolved))
        this.#onPeerHello(peer, hello, resolved, source);
      else this.#admit(master, hello, resolved, source);
    });
  }

  #onPeerHello(peer: Peer, hello: Hello, sender: InstanceAddress, source: HelloSource): void {
    if (peer.isCheckDue && 'server' in source) {
      peer.isCheckDue = false;
      this.#admit(peer.master, hello, sender, source);
    }
    this.#seekProof(peer, sender, source);
    this.#process(peer.master, hello, peer);
  }

  #admit(master: MonitoredMaster, hello: Hello, sender: InstanceAddress, source: HelloSource): void {
    const { peerLogins, senderChecks } = this.sentinel;
    const admit = (observed: PeerTrust): void => {
      // On a password-protected sentinel the servers' evidence is not enough: it shows no port, and clients send their password to the
      // sentinels that are listed.
      const trust = peerLogins.isProtected ? 'unverified' : observed;
      const before = master.peers.get(hello.runId);
      if (before === undefined && trust !== 'verified' && !this.#hasRoomFor(master, sender))
        return this.#logLimit(master);
      const peer = this.#findOrAddPeer(master, hello, sender);
      if (peer !== before || (peer.isDoubtful && trust !== 'unverified') || trust === 'verified')
        this.#setTrust(peer, trust);
      this.#seekProof(peer, sender, source);
      this.#process(master, hello, peer);
    };
    const disputed = master.peers.get(hello.runId);
    if (disputed !== undefined) disputed.undisputedSinceMs = this.sentinel.nowMs();
    if (this.#isFromSentinel(source)) admit('verified');
    else if (disputed?.elector.reachable !== true || !peerLogins.isProved(disputed.link))
      senderChecks.check(master, hello, sender, admit);
  }

  #isFromSentinel(source: HelloSource): boolean {
    return 'user' in source && !source.user.noPassword && this.sentinel.peerLogins.isPeerUser(source.user);
  }

  #seekProof(peer: Peer, sender: InstanceAddress, source: HelloSource): void {
    const { peerLogins } = this.sentinel;
    if ('user' in source && peerLogins.isPeerUser(source.user))
      peerLogins.accept(peer, sender, this.#isFromSentinel(source));
    peerLogins.challenge(peer, sender);
  }

  #setTrust(peer: Peer, trust: PeerTrust): void {
    const wasDoubtful = peer.isDoubtful;
    peer.trust = trust;
    if (peer.isDoubtful !== wasDoubtful) this.sentinel.store.save();
  }

  /** Whether another unverified peer may be added. A sender at the address of a peer replaces that peer, and needs no room. */
  #hasRoomFor(master: MonitoredMaster, sender: InstanceAddress): boolean {
    const others = [...master.peers.values()].filter(
      ({ trust, address }) => trust !== 'verified' && !sameAddress(address, sender),
    );
    return others.length < MAX_UNVERIFIED_PEERS;
  }

  /**
   * Whether the hello is from an earlier sentinel at this one's address. A replica that catches up repeats old hellos, and such a one would
   * make this sentinel count its vote twice.
   */
  #isFromPredecessor({ host, port }: Hello): boolean {
    return host === this.sentinel.options.announceIp && port === this.sentinel.announcedPort;
  }

  #process(master: MonitoredMaster, hello: Hello, peer: Peer): void {
    this.sentinel.learnEpoch(hello.currentEpoch);
    peer.lastHelloReceivedMs = this.sentinel.nowMs();
    const undisputedMs = peer.lastHelloReceivedMs - peer.undisputedSinceMs;
    if (peer.trust === 'probation' && undisputedMs >= PROBATION_HELLOS * this.#serverGapMs)
      this.#setTrust(peer, 'verified');
    if (hello.configEpoch < master.configEpoch) return;
    const applies = (address: InstanceAddress): boolean =>
      this.sentinel.isWatched(master) &&
      (hello.configEpoch > master.configEpoch || this.#isOvertaken(master, hello, address));
    this.#findMasterAddress(master, hello, (named) => {
      if (!applies(named)) return;
      this.sentinel.addressChecks.confirm(master, peer, named, (address) => {
        if (applies(address)) this.#adoptConfiguration(master, peer, hello, address);
      });
    });
  }

  /** Calls back with the address of the master in a hello. Only a name that no known server has needs a look-up. */
  #findMasterAddress(master: MonitoredMaster, hello: Hello, then: (address: InstanceAddress) => void): void {
    const named = addressOf(hello.masterHost, hello.masterPort);
    const known = master.findServer(named);
    if (known !== null) {
      then(withIp(named, known.address.ip));
      return;
    }
    this.sentinel.resolver.resolve(named, (address) => {
      if (address !== null && this.sentinel.isWatched(master)) then(address);
    });
  }

  /**
   * Whether the configuration of a hello replaces this sentinel's configuration although both have the same epoch. Two
   * forced failovers on the two sides of a partition can have the same epoch, because they need no votes. So have new
   * sentinels that were given different servers. The roles of the servers then decide: the hello's configuration is
   * valid if its master reports the role master and this sentinel's master is a replica of it.
   */
  #isOvertaken(master: MonitoredMaster, { configEpoch }: Hello, address: InstanceAddress): boolean {
    if (configEpoch !== master.configEpoch || master.failoverInProgress) return false;
    return master.follows(address) && master.findReplica(address)?.reportedRole === 'master';
  }

  /** Finds the sender among the master's peers; adds it if it is new, moves it if its address changed. */
  #findOrAddPeer(master: MonitoredMaster, hello: Hello, sender: InstanceAddress): Peer {
    const known = master.peers.get(hello.runId);
    if (known !== undefined && sameAddress(known.address, sender)) return known;
    const { events } = this.sentinel;
    if (known !== undefined) {
      this.sentinel.removePeer(known);
      events.publish({
        kind: 'sentinel-moved',
        master: master.reference,
        host: announcedHost(sender, this.sentinel.options.announceHostnames),
        port: sender.port,
        runId: hello.runId,
      });
    } else {
      this.#removePeersAt(master, sender);
    }
    const peer = this.sentinel.addPeer(master, sender, hello.runId);
    if (known === undefined)
      events.publish({ kind: 'sentinel-found', master: master.reference, peer: peer.reference });
    else this.#updateAddressInOtherGroups(peer);
    this.sentinel.store.save();
    return peer;
  }

  /** Removes a peer whose address now belongs to another sentinel, from all masters. */
  #removePeersAt(master: MonitoredMaster, sender: InstanceAddress): void {
    for (const old of [...master.peers.values()]) {
      if (!sameAddress(old.address, sender)) continue;
      this.sentinel.events.publish({
        kind: 'sentinel-replaced',
        master: master.reference,
        peer: old.reference,
      });
      for (const each of this.sentinel.masters.values()) {
        const same = each.peers.get(old.runId);
        if (same !== undefined) this.sentinel.removePeer(same);
      }
    }
  }

  /** Gives a moved sentinel its new address in the groups of the other masters. */
  #updateAddressInOtherGroups(peer: Peer): void {
    let count = 0;
    for (const master of this.sentinel.masters.values()) {
      const other = master.peers.get(peer.runId);
      if (other === undefined || other === peer) continue;
      other.address = peer.address;
      other.trust = 'unverified';
      other.useLink(peer.link);
      count++;
    }
    if (count === 0) return;
    this.sentinel.events.publish({
      kind: 'sentinel-address-shared',
      master: peer.master.reference,
      peer: peer.reference,
      count,
    });
  }

  /**
   * Adopts a newer configuration and switches to its master if the address differs. If this sentinel leads a failover
   * with a lower epoch, it ends that failover. Otherwise the replica of that failover would be advertised with the
   * newer epoch at the end, and two masters would have the same epoch permanently.
   */
  #adoptConfiguration(master: MonitoredMaster, peer: Peer, hello: Hello, address: InstanceAddress): void {
    const { currentAddress, leadership } = master;
    master.configEpoch = hello.configEpoch;
    const follow = (from: InstanceAddress): void =>
      this.sentinel.runReconfigurationScript(master, 'observer', address, from);
    if (master.findServer(address) !== master || this.sentinel.lostInstances.isAlias(master, address)) {
      this.#publishAdopted(master, peer);
      this.sentinel.masterSwitcher.switchTo(master, address, follow);
      return;
    }
    // Adopt the hello's host name, because with an outdated IP address this sentinel's name for the master may belong to another server
    // than the epoch's.
    if (!isNumericAddress(master.address.host) && !isNumericAddress(address.host)) {
      master.address = address;
      master.link.target.rename(address.host);
    }
    if (leadership !== null && leadership.epoch < hello.configEpoch) {
      this.sentinel.failovers.drop(master);
      if (!sameAddress(currentAddress, address)) {
        this.#publishAdopted(master, peer);
        follow(currentAddress);
      }
      this.sentinel.checkSoon(master);
    }
    this.sentinel.store.save();
  }

  #publishAdopted(master: MonitoredMaster, peer: Peer): void {
    this.sentinel.events.publishFailover({
      kind: 'configuration-adopted',
      master: master.reference,
      peer: peer.reference,
    });
  }

  #logLimit({ name }: MonitoredMaster): void {
    const nowMs = this.sentinel.nowMs();
    if (nowMs - this.#loggedLimitMs < LOG_INTERVAL_MS) return;
    this.#loggedLimitMs = nowMs;
    this.sentinel.log.warning(
      `${name} has ${MAX_UNVERIFIED_PEERS} unverified sentinels, so the hellos of further ones are ignored. ` +
        `If they are forged, deny applications the channel ${HELLO_CHANNEL} and run SENTINEL RESET.`,
    );
  }

  #logRefusal(payload: string): void {
    if (payload === this.#loggedRefusal) return;
    this.#loggedRefusal = payload;
    this.sentinel.log.warning(`Ignored a malformed hello message: ${payload.slice(0, 200)}`);
  }
}

/** The host that this sentinel announces. It avoids a loopback address, at which the sentinels of other machines would find themselves. */
function localHost({ link: { localAddress } }: WatchedInstance, master: MonitoredMaster): string {
  if (!isLoopbackHost(localAddress)) return localAddress;
  return (
    [master, ...master.replicas.values(), ...master.peers.values()].find(isRemote)?.link.localAddress ??
    localAddress
  );
}
