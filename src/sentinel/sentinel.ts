/**
 * A sentinel: monitors masters, agrees with other sentinels on failures, and fails over.
 *
 * This class owns the instances, receives the events of their links, and runs the work that is due for each. The components in the other
 * files make the decisions. Time, randomness, network, disk and processes come from the platform.
 */
import type { ConfigWriter } from '../base/config/config-writer.js';
import type { ServerConfig } from '../base/config/server-config.js';
import { Election } from '../failover/sentinel/election.js';
import type { Epoch } from '../failover/epoch.js';
import { toNodeId, type NodeId } from '../failover/node-ids.js';
import { VoteLedger } from '../failover/voting/vote-ledger.js';
import type { Logger } from '../base/log/logger.js';
import type { Network, Platform, Timer } from '../base/platform/platform.js';
import type { Acl } from '../engine/server/acl/acl.js';
import type { PubSub } from '../engine/server/pubsub.js';
import { matchesGlob } from '../base/resp/glob.js';
import { addressOf, announcedHost, joinHostPort, type InstanceAddress } from './instances/address.js';
import { HelloAddressChecks } from './hello-address-checks.js';
import { MasterDownQueries } from './failover/master-down-queries.js';
import { InstanceScheduler, earlier } from './instance-scheduler.js';
import { ConfigurationStore } from './configuration/configuration-store.js';
import {
  NO_DISCLOSURE,
  type PersistentMaster,
  type PersistentState,
} from './configuration/persistent-state.js';
import {
  MY_ID_LENGTH,
  type MasterConfiguration,
  type SentinelConfiguration,
  type SentinelOptions,
} from './configuration/configuration.js';
import type { MasterSettings } from './configuration/master-settings.js';
import { FailureDetector } from './failover/failure-detector.js';
import { ExtendedProtocol } from './extended-protocol.js';
import { ConfigurationMistakes } from './configuration-mistakes.js';
import { SentinelEventPublisher } from './event-publisher.js';
import { FailoverRunner } from './failover/failover-runner.js';
import { GROUP_CHANGED } from './hello-message.js';
import { DatasetHistoryChecks } from './history/dataset-history-checks.js';
import { DatasetHistoryStore } from './history/dataset-history-store.js';
import { HelloExchange } from './hello-exchange.js';
import { groupOf, type InstanceWatcher, type WatchedInstance } from './instances/instance.js';
import type { PingResponse } from './instances/instance-link.js';
import { ProcessedInputClock } from './processed-input-clock.js';
import { StaleInstanceReaper } from './stale-instance-reaper.js';
import { LinkFactory } from './instances/link-factory.js';
import { MonitoredMaster } from './instances/master.js';
import { Peer } from './instances/peer.js';
import type { Periods } from './timing-parameters.js';
import { Replica } from './instances/replica.js';
import { InfoHandler } from './instances/info-handler.js';
import { Resolver } from './instances/resolver.js';
import { HelloSenderChecks } from './hello-sender-checks.js';
import { PeerAuthentication } from './peer-authentication.js';
import { ScriptRunner } from './script-runner.js';
import { MasterSwitcher } from './failover/master-switcher.js';
import { Tilt, TILT_HEARTBEAT_MS } from './tilt.js';

export interface SentinelDependencies {
  readonly platform: Platform;
  /** For connections to servers and other sentinels. */
  readonly network: Network;
  readonly config: ServerConfig;
  readonly log: Logger;
  readonly pubsub: PubSub;
  readonly acl: Acl;
  readonly writer: ConfigWriter;
  readonly periods: Periods;
  readonly configuration: SentinelConfiguration;
  /** INFO's `run_id`, which is new at each start. */
  readonly processId: string;
  /** The port that this sentinel listens on. */
  readonly port: () => number;
}

/** The points in a failover at which a crash can be simulated. */
export type CrashPoint = 'election' | 'promotion';

/** The wait before reconnecting after a reset, so that clients can see the empty state. */
const RESET_RECONNECT_MS = 500;

export class Sentinel implements InstanceWatcher {
  readonly platform: Platform;
  /** For connections to servers and other sentinels. */
  readonly network: Network;
  readonly log: Logger;
  readonly config: ServerConfig;
  readonly acl: Acl;
  readonly options: SentinelOptions;
  readonly periods: Periods;
  readonly myId: NodeId;
  readonly processId: string;
  readonly masters = new Map<string, MonitoredMaster>();
  readonly ledger = new VoteLedger();
  /** Names of masters that are no longer monitored. Their lines are removed from the file. */
  readonly formerMasters = new Set<string>();
  readonly simulatedCrashes = new Set<CrashPoint>();

  readonly events: SentinelEventPublisher;
  readonly store: ConfigurationStore;
  readonly tilt: Tilt;
  readonly scripts: ScriptRunner;
  readonly resolver: Resolver;
  readonly downQueries: MasterDownQueries = new MasterDownQueries(this);
  readonly reports: InfoHandler = new InfoHandler(this);
  readonly failovers: FailoverRunner = new FailoverRunner(this);
  readonly hellos: HelloExchange = new HelloExchange(this);
  readonly historyChecks: DatasetHistoryChecks = new DatasetHistoryChecks(this);
  readonly historyStore: DatasetHistoryStore = new DatasetHistoryStore(this);
  readonly senderChecks: HelloSenderChecks = new HelloSenderChecks(this);
  readonly peerLogins: PeerAuthentication = new PeerAuthentication(this);
  readonly addressChecks: HelloAddressChecks = new HelloAddressChecks(this);
  readonly masterSwitcher: MasterSwitcher = new MasterSwitcher(this);
  readonly protocol: ExtendedProtocol = new ExtendedProtocol(this);
  readonly links: LinkFactory = new LinkFactory(this);
  readonly lostInstances: StaleInstanceReaper = new StaleInstanceReaper(this);
  readonly mistakes: ConfigurationMistakes = new ConfigurationMistakes(this);

  readonly #detector: FailureDetector;
  readonly #inputClock: ProcessedInputClock;
  readonly #scheduler: InstanceScheduler<WatchedInstance>;
  readonly #port: () => number;
  #heartbeat: Timer | null = null;

  constructor(dependencies: SentinelDependencies) {
    const { platform, configuration, log, periods } = dependencies;
    const { clock, timers, processes, random } = platform;
    this.platform = platform;
    this.network = dependencies.network;
    this.config = dependencies.config;
    this.acl = dependencies.acl;
    this.log = log;
    this.periods = periods;
    this.options = configuration.options;
    this.processId = dependencies.processId;
    this.#port = dependencies.port;
    this.myId = configuration.myId ?? toNodeId(random.hex(MY_ID_LENGTH));
    this.events = new SentinelEventPublisher({
      clock,
      log,
      pubsub: dependencies.pubsub,
      ledger: this.ledger,
      myId: () => this.myId,
      whenOnDisk: (discloses, deliver) => this.store.whenOnDisk(discloses, deliver),
      notifyScript: (name, channel, payload) => this.#runNotificationScript(name, channel, payload),
    });
    this.store = new ConfigurationStore(dependencies.writer, timers, log, () => this.#persistentState());
    this.tilt = new Tilt(clock, periods, (entered) => this.#tiltChanged(entered));
    this.scripts = new ScriptRunner({
      clock,
      timers,
      processes,
      periods,
      publish: (occurrence) => this.events.publish(occurrence),
    });
    this.resolver = new Resolver(this.network, this.options, log);
    this.#inputClock = new ProcessedInputClock(platform, 2 * TILT_HEARTBEAT_MS);
    this.#detector = new FailureDetector(this.events, periods);
    this.#scheduler = new InstanceScheduler(
      platform,
      (instance) => this.#runDue(instance),
      (instance) => this.#inputClock.postpone(this.#dueMs(instance)),
      (instance) => this.#urgentMs(instance),
    );
    this.#restore(configuration);
  }

  start(): void {
    this.store.saveAtStart();
    this.log.notice(`Sentinel ID is ${this.myId}`);
    // The time that this start took must not count as silence of the instances.
    for (const { link } of this.#scheduler.all) link.suspicion.restart(this.nowMs());
    for (const master of this.masters.values()) this.#publishMonitoring(master);
    this.#inputClock.tick();
    this.#heartbeat = this.platform.timers.every(TILT_HEARTBEAT_MS, () => {
      this.tilt.checkClock();
      this.#inputClock.tick();
    });
  }

  /** Stops monitoring and closes all links. The process continues. */
  close(): void {
    this.#heartbeat?.cancel();
    this.scripts.close();
    this.historyStore.close();
    for (const master of this.masters.values()) this.#forgetGroup(master);
    this.#scheduler.close();
  }

  nowMs(): number {
    return this.platform.clock.monotonicMs();
  }

  get hasGuards(): boolean {
    return this.config.values['data-loss-guards'];
  }

  /** The port in this sentinel's hellos. */
  get announcedPort(): number {
    return this.options.announcePort === 0 ? this.#port() : this.options.announcePort;
  }

  // Scheduling.

  checkNow(instance: WatchedInstance): void {
    this.#scheduler.runNow(instance);
  }

  checkSoon(instance: WatchedInstance): void {
    this.#scheduler.runSoon(instance);
  }

  rearm(instance: WatchedInstance): void {
    this.#scheduler.rearm(instance);
  }

  /** A reply may arrive after the removal of its instance. */
  isWatched(instance: WatchedInstance): boolean {
    return this.#scheduler.has(instance);
  }

  /** Applies changed periods or options. */
  rulesChanged(): void {
    this.#scheduler.runAllSoon();
  }

  #runDue(instance: WatchedInstance): void {
    this.tilt.checkClock();
    const master = groupOf(instance);
    const nowMs = this.nowMs();
    if (instance.link.isRunBy(instance)) instance.link.runDue(nowMs, this.#inputClock.limit(nowMs));
    if (instance.role !== 'sentinel') this.reports.runDue(instance, nowMs);
    this.hellos.runDue(instance, master, nowMs);
    if (this.tilt.isActive || this.lostInstances.runDue(instance, nowMs)) return;
    this.#judge(instance, master, nowMs);
  }

  #judge(instance: WatchedInstance, master: MonitoredMaster, nowMs: number): void {
    const changed = this.#detector.updateSuspicion(instance, master, nowMs, this.#inputClock.limit(nowMs));
    if (instance.role === 'sentinel') this.downQueries.runDue(instance, nowMs);
    if (changed && instance.role !== 'sentinel') this.historyChecks.review(master);
    if (instance !== master) {
      if (changed) this.failovers.reevaluate(master);
      return;
    }
    if (changed) for (const peer of master.peers.values()) this.checkNow(peer);
    this.updateAgreement(master);
  }

  updateAgreement(master: MonitoredMaster): void {
    if (this.tilt.isActive) return;
    const change = this.#detector.updateAgreement(master, this.nowMs());
    // The choice of a replica needs INFO from after the agreement.
    if (change === 'reached')
      for (const replica of master.replicas.values()) this.reports.requestInfo(replica);
    this.failovers.reevaluate(master);
  }

  /** When something is due for an instance if nothing happens before; null for never. */
  #dueMs(instance: WatchedInstance): number | null {
    const { link, downAfterMs } = instance;
    // An instance that shares a link which another one runs is not notified of PINGs. A silence that begins later ends after this time.
    const linkDueMs = link.isRunBy(instance) ? link.nextDueMs() : this.nowMs() + downAfterMs;
    let dueMs = earlier(linkDueMs, this.hellos.dueMs(instance));
    if (instance.role !== 'sentinel') dueMs = earlier(dueMs, this.reports.dueMs(instance));
    if (this.tilt.isActive) return dueMs;
    if (!instance.suspected) dueMs = earlier(dueMs, instance.suspicionDueMs());
    if (instance.role === 'sentinel') return earlier(dueMs, this.downQueries.dueMs(instance));
    if (instance.role === 'replica') return dueMs;
    dueMs = earlier(dueMs, this.#detector.agreementDueMs(instance));
    return earlier(dueMs, this.failovers.dueMs(instance));
  }

  /** When a master becomes suspected, a peer may agree, or a failover needs another step. */
  #urgentMs(instance: WatchedInstance): number | null {
    if (instance.role === 'replica' || this.tilt.isActive) return null;
    if (instance.role === 'sentinel') return instance.prompted ? this.downQueries.dueMs(instance) : null;
    return earlier(instance.suspected ? null : instance.suspicionDueMs(), this.failovers.dueMs(instance));
  }

  #tiltChanged(entered: boolean): void {
    this.events.publish({ kind: 'tilt', entered });
    if (!entered) this.#scheduler.runAllSoon();
  }

  // Events of the links.

  resolved(instance: WatchedInstance): void {
    if (instance.role !== 'sentinel') this.lostInstances.forgetAliases(groupOf(instance));
  }

  linkUp(instance: WatchedInstance): void {
    instance.lastHelloMs = null;
    if (instance.role === 'sentinel') {
      instance.isQueryPending = false;
      const epoch = instance.master.election.requestedEpoch;
      this.peerLogins.challenge(instance, instance.address);
      this.protocol.identify(instance);
      if (epoch !== null && instance.master.election.awaits(instance.runId)) {
        this.downQueries.requestVote(instance, epoch);
      }
    } else {
      instance.pendingInfoCount = 0;
      instance.identifiedSinceMs = null;
      this.reports.requestInfo(instance);
    }
  }

  linkChanged(instance: WatchedInstance): void {
    if (!instance.link.isUp) {
      if (instance.role === 'sentinel') {
        instance.isQueryPending = false;
        this.peerLogins.onDisconnected(instance.link);
      } else instance.pendingInfoCount = 0;
      if (this.isWatched(instance)) this.failovers.reevaluate(groupOf(instance));
    }
    if (instance.role === 'master' && instance.refusedSinceMs !== null && !instance.suspected)
      for (const replica of instance.replicas.values()) this.checkSoon(replica);
    this.checkSoon(instance);
  }

  pinged(instance: WatchedInstance, response: PingResponse): void {
    if (response.kind === 'unacceptable') this.#logPingProblem(instance, response.text);
    else instance.pingError = '';
    // While the servers are down, no hello arrives that would repeat a refused challenge.
    if (response.kind === 'unacceptable' && instance.role === 'sentinel')
      this.peerLogins.challenge(instance, instance.address);
    if (response.kind === 'pong' && instance.role === 'master') instance.rebootedSinceMs = null;
    // The next PING waits for its alarm. If late replies caused PINGs immediately, a busy turn would never end.
    if (instance.suspected) this.checkNow(instance);
    else if (instance.link.isRunBy(instance)) this.rearm(instance);
  }

  helloReceived(instance: WatchedInstance, payload: string): void {
    if (payload === GROUP_CHANGED) this.reports.requestInfoFromAll(groupOf(instance));
    else if (instance.role !== 'sentinel') this.hellos.receive(payload, { server: instance });
  }

  #logPingProblem(instance: WatchedInstance, text: string): void {
    const code = text.slice(0, text.indexOf(' ') === -1 ? undefined : text.indexOf(' '));
    const lacksProof = instance.role === 'sentinel' && this.peerLogins.withholdsPassword(instance.link);
    // The proof of a new peer is on its way.
    if (lacksProof && !instance.suspected) return;
    if (code !== instance.pingError) {
      const { role, name, host, port } = instance.reference;
      this.log.warning(
        lacksProof
          ? `The sentinel ${name} at ${joinHostPort(host, port)} has not proved that it has this sentinel's password, so it is not sent there. ` +
              'All sentinels need the same requirepass, or the same sentinel-user and sentinel-pass.'
          : `The reply of ${role} ${name} to PING is not acceptable: ${text}`,
      );
      instance.pingError = code;
    }
    if (code === 'BUSY' && instance.suspected && !instance.scriptKillSent) {
      instance.scriptKillSent = instance.send('SCRIPT', ['KILL'], NO_DISCLOSURE, null);
    }
  }

  // Epochs.

  /** Adopts another sentinel's epoch if it is greater than the current one. */
  learnEpoch(epoch: Epoch): void {
    if (!this.ledger.observe(epoch)) return;
    this.store.save();
    this.events.publishFailover({ kind: 'epoch-advanced' });
  }

  // Masters, replicas, sentinels.

  findMaster(host: string, port: number): MonitoredMaster | null {
    const wanted = this.resolver.known(host, port);
    return this.masters.values().find((master) => master.findServer(wanted) === master) ?? null;
  }

  /** The name must not be in use. */
  monitor(name: string, address: InstanceAddress, settings: MasterSettings): MonitoredMaster {
    const master = this.#addMaster(name, address, settings);
    this.historyStore.onMonitored(master);
    this.#publishMonitoring(master);
    return master;
  }

  remove(master: MonitoredMaster): void {
    this.events.publish({ kind: 'monitoring-ended', master: master.reference });
    this.#forgetGroup(master);
    this.masters.delete(master.name);
    this.ledger.drop(master.name);
    this.formerMasters.add(master.name);
    this.historyStore.onRemoved(master);
  }

  /** Removes replicas, sentinels and state of the matching masters. Returns the number of masters. */
  reset(pattern: string): number {
    let count = 0;
    for (const master of this.masters.values()) {
      if (!matchesGlob(pattern, master.name)) continue;
      this.#resetMaster(master);
      count++;
    }
    return count;
  }

  addReplica(master: MonitoredMaster, address: InstanceAddress, notify: boolean): void {
    const known = master.findReplica(address);
    // The name's last IP address may be another server's by now. The next report then finds the replica.
    if (known !== null && known.address.host !== address.host) {
      this.resolver.resolve(address, () => undefined);
      this.lostInstances.recordAlias(master, address, known.address);
    }
    if (known !== null) return;
    const replica = new Replica(master, this.links.toServer(address, master.settings), this.nowMs());
    master.replicas.set(replica.name, replica);
    this.#scheduler.add(replica);
    if (!notify) return;
    this.events.publish({ kind: 'replica-found', master: master.reference, peer: replica.reference });
    this.store.save();
  }

  addPeer(master: MonitoredMaster, address: InstanceAddress, runId: NodeId): Peer {
    const link = this.links.toPeer(address, runId, master.settings);
    const peer = new Peer(master, link, runId, this.nowMs());
    peer.address = address;
    master.peers.set(runId, peer);
    this.#scheduler.add(peer);
    if (link.isUp) this.linkUp(peer);
    return peer;
  }

  removePeer(peer: Peer): void {
    peer.master.peers.delete(peer.runId);
    peer.master.reports.withdraw(peer.runId);
    this.forget(peer);
  }

  /** Stops monitoring an instance and gives up its link. */
  forget(instance: WatchedInstance): void {
    this.#scheduler.remove(instance);
    instance.releaseLink();
  }

  #addMaster(name: string, address: InstanceAddress, settings: MasterSettings): MonitoredMaster {
    this.formerMasters.delete(name);
    const link = this.links.toServer(address, settings);
    const makeElection = (subject: string): Election =>
      new Election({
        self: this.myId,
        subject,
        ledger: this.ledger,
        randomInteger: (bound) => this.platform.random.integer(bound),
      });
    const master = new MonitoredMaster(this, link, name, settings, makeElection, this.periods, this.nowMs());
    this.masters.set(name, master);
    this.#scheduler.add(master);
    return master;
  }

  #publishMonitoring(master: MonitoredMaster): void {
    this.events.publish({ kind: 'monitoring', master: master.reference, quorum: master.settings.quorum });
  }

  #forgetGroup(master: MonitoredMaster): void {
    this.#forgetDiscovered(master);
    this.forget(master);
  }

  #forgetDiscovered(master: MonitoredMaster): void {
    this.failovers.drop(master);
    for (const replica of master.replicas.values()) this.forget(replica);
    for (const peer of master.peers.values()) this.forget(peer);
    master.replicas.clear();
    master.peers.clear();
  }

  #resetMaster(master: MonitoredMaster): void {
    // A promotion that was announced stays, because its epoch is in use, and no hello with that epoch would correct the address.
    if (master.currentAddress !== master.address) this.masterSwitcher.switchTo(master, master.currentAddress);
    this.#forgetDiscovered(master);
    master.reports.withdrawAll();
    master.agreement.clear();
    master.suspectedSinceMs = null;
    master.runId = '';
    master.infoAtMs = null;
    master.infoAsOfMs = null;
    master.infoText = '';
    master.durable = null;
    master.dataset = null;
    master.forgetDataLoss();
    master.reportedRole = 'master';
    master.reportedRoleSinceMs = this.nowMs();
    master.rebootedSinceMs = null;
    this.ledger.forgetCandidate(master.name);
    master.link.restart(RESET_RECONNECT_MS);
    this.events.publish({ kind: 'master-reset', master: master.reference });
  }

  // Configuration.

  /** The content for the configuration file. */
  describe(): SentinelConfiguration {
    return {
      myId: this.myId,
      currentEpoch: this.ledger.currentEpoch,
      options: this.options,
      masters: [...this.masters.values()].map((master) =>
        master.configuration(this.ledger.voteOn(master.name).epoch),
      ),
    };
  }

  #persistentState(): PersistentState {
    const masters = new Map<string, PersistentMaster>();
    for (const master of this.masters.values()) {
      const { address, epoch } = master.recordedConfiguration;
      masters.set(master.name, {
        voteEpoch: this.ledger.voteOn(master.name).epoch,
        address,
        configEpoch: epoch,
      });
    }
    return { currentEpoch: this.ledger.currentEpoch, masters };
  }

  #restore(configuration: SentinelConfiguration): void {
    this.ledger.observe(configuration.currentEpoch);
    for (const each of configuration.masters) this.#restoreMaster(each);
  }

  #restoreMaster(known: MasterConfiguration): void {
    const master = this.#addMaster(known.name, addressOf(known.host, known.port), known.settings);
    master.configEpoch = known.configEpoch;
    this.ledger.restore(known.name, known.leaderEpoch);
    for (const { host, port } of known.replicas) this.addReplica(master, addressOf(host, port), false);
    for (const { host, port, runId } of known.sentinels) {
      if (runId !== this.myId) this.addPeer(master, addressOf(host, port), runId);
    }
  }

  // Scripts.

  #runNotificationScript(masterName: string, channel: string, payload: string): void {
    const path = this.masters.get(masterName)?.settings.notificationScript ?? '';
    if (path !== '') this.scripts.schedule(path, [channel, payload]);
  }

  runReconfigurationScript(
    master: MonitoredMaster,
    role: 'leader' | 'observer',
    to: InstanceAddress,
    from: InstanceAddress = master.address,
  ): void {
    const path = master.settings.clientReconfigScript;
    if (path === '') return;
    const { announceHostnames } = this.options;
    const args = [from, to].flatMap((each) => [announcedHost(each, announceHostnames), String(each.port)]);
    this.scripts.schedule(path, [master.name, role, 'start', ...args]);
  }
}
