/** Builds the servers and sentinels of a plan. */
import type { Epoch } from '../../../src/failover/epoch.js';
import type { LogLevel } from '../../../src/base/log/logger.js';
import { worldOptionsOf } from '../plan/knobs.js';
import { NO_GUARDS, PREFERRED_ZONE, type SentinelPlan } from '../plan/plan.js';
import type { RunClient } from '../workload/client.js';
import { SentinelClient } from '../workload/sentinel-client.js';
import { ProxyClients } from '../workload/proxy-clients.js';
import { OtherMasters } from '../world/other-masters.js';
import { SimulatedProxy } from '../world/simulated-proxy.js';
import { MASTER_NAME, SENTINEL_PORT, SERVER_PORT, SimulatedSentinels } from '../world/simulated-sentinels.js';
import { LossAcceptance } from './loss-acceptance.js';
import type { Scene } from './scene.js';
import { addReplica, replicationProblem, startServers, startOtherGroup } from './servers.js';
import type { SimulatedTopology } from './topology.js';

const TILT_MS = 30_000;
const COPIED_ID = 'c0'.repeat(20);
/** Time for INFO replies, corrections of roles (8 s after the last change, after an INFO every 10 s) and retries. */
const SLACK_MS = 90_000;
const BUILDING_LIMIT_MS = 60_000;

export class SimulatedSentinelTopology implements SimulatedTopology {
  readonly world: SimulatedSentinels;
  readonly recoveryLimitMs: number;
  private readonly lossAcceptance: LossAcceptance;
  private readonly otherMasters: OtherMasters;
  private proxy: SimulatedProxy | null = null;
  private proxyClients: ProxyClients | null = null;

  constructor(
    private readonly plan: SentinelPlan,
    private readonly logLevel: LogLevel,
  ) {
    const { splitsChunks, topology, durability } = plan;
    this.lossAcceptance = new LossAcceptance(durability);
    this.world = new SimulatedSentinels(worldOptionsOf(plan));
    this.world.virtualWorld.network.splitChunks = splitsChunks;
    this.world.usesNames = plan.hasNames === true;
    this.otherMasters = new OtherMasters(this.world);
    const { failoverTimeoutMs, downAfterMs } = topology;
    this.recoveryLimitMs = TILT_MS + SLACK_MS + 6 * failoverTimeoutMs + 10 * downAfterMs;
  }

  build(): void {
    const { topology, clocks } = this.plan;
    const { quorum, downAfterMs, failoverTimeoutMs, parallelSyncs } = topology;
    startServers(this.world, this.plan, this.logLevel);
    if (topology.hasOtherGroup === true) startOtherGroup(this.world, this.logLevel);
    this.otherMasters.start(topology.otherMasters ?? 0, this.logLevel);
    const lines = [
      `sentinel parallel-syncs ${MASTER_NAME} ${parallelSyncs}`,
      ...this.knownReplicas(),
      ...this.guards(),
      ...(this.plan.unguarded === 'all' ? [NO_GUARDS] : []),
      ...(this.plan.isDownWhenRefused === true ? [`sentinel down-when-refused ${MASTER_NAME} yes`] : []),
      ...this.otherMasters.sentinelLines(topology),
    ];
    const settings = { quorum, downAfterMs, failoverTimeoutMs, lines, logLevel: this.logLevel };
    for (const name of this.sentinelNames) {
      const own = topology.copies?.includes(name) === true ? [...lines, `sentinel myid ${COPIED_ID}`] : lines;
      this.world.startSentinel(name, { ...settings, lines: own, clock: clocks.get(name) });
    }
    const direct = topology.upstreams.filter((upstream) => upstream === 'server-1').length;
    this.world.untilReady(direct, this.knownPeers);
    // As soon as sentinels know replicas, they may promote one of them. So the build waits for the present master.
    this.world.untilHolds(
      () => this.serversProblem() === null,
      BUILDING_LIMIT_MS,
      () => `the topology is not complete: ${this.serversProblem()}`,
    );
  }

  private guards(): string[] {
    const { hasGuards, topology } = this.plan;
    if (hasGuards !== true) return [];
    // Sentinels may be forgotten only if the quorum is a majority.
    const usualMs = 2 * topology.quorum > topology.sentinels ? 3 * topology.downAfterMs : 0;
    return [
      `sentinel preferred-zone ${MASTER_NAME} ${PREFERRED_ZONE}`,
      `sentinel forget-after-milliseconds ${MASTER_NAME} ${topology.forgetAfterMs ?? usualMs}`,
    ];
  }

  /** Durable plans are short, so their sentinels know the replicas from the start. */
  private knownReplicas(): string[] {
    const { durability, topology } = this.plan;
    if (durability === undefined) return [];
    return topology.upstreams.map((_, index) => {
      const address = this.world.hostOf(`server-${index + 2}`);
      return `sentinel known-replica ${MASTER_NAME} ${address} ${SERVER_PORT}`;
    });
  }

  clients(scene: Scene): RunClient[] {
    const direct = Array.from({ length: this.plan.workload.clients }, (_, index) => {
      const process = this.world.virtualWorld.createProcess(`client-${index + 1}`);
      return new SentinelClient(scene, process, this.sentinelNames);
    });
    const { proxyClients } = this.plan;
    if (proxyClients === undefined) return direct;
    const sentinels = this.sentinelNames.map((name) => ({
      host: this.world.hostOf(name),
      port: SENTINEL_PORT,
    }));
    this.proxy = new SimulatedProxy(this.world, { sentinels, name: MASTER_NAME }, this.logLevel);
    this.proxyClients = new ProxyClients(scene, this.proxy, proxyClients);
    return [...direct, ...this.proxyClients.pipelining];
  }

  master(): string | null {
    for (const name of this.sentinelNames) {
      const service = this.world.member(name).sentinelService;
      const address = service?.sentinel.masters.get(MASTER_NAME)?.currentAddress;
      if (address !== undefined) return this.world.nameOf(address.host);
    }
    return null;
  }

  manualFailover(target: string, how: string): void {
    if (!this.world.member(target).isRunning) return;
    this.world.send(
      target,
      ['SENTINEL', 'FAILOVER', MASTER_NAME, ...(how === '' ? [] : [how])],
      () => undefined,
    );
  }

  killOtherMasters(): () => void {
    return this.otherMasters.killAll();
  }

  mayReplaceSentinels(): boolean {
    return (
      this.plan.topology.copies === undefined && (this.sentinelsProblem() ?? this.serversProblem()) === null
    );
  }

  rotateProxyPassword(isProxyFirst: boolean): (() => void) | null {
    return this.proxy?.rotatePassword(isProxyFirst) ?? null;
  }

  promote(): void {
    throw new Error('sentinels promote replicas themselves');
  }

  addReplica(name: string): void {
    const master = this.master() ?? 'server-1';
    addReplica(this.world, this.plan, { name, master, logLevel: this.logLevel });
  }

  moveReplica(target: string, master: string): void {
    if (!this.world.member(target).isRunning) return;
    this.world.send(target, ['REPLICAOF', this.world.hostOf(master), SERVER_PORT], () => undefined);
  }

  moveSlot(): void {
    throw new Error('there are no slots');
  }

  moveSlotsAtomically(): void {
    throw new Error('there are no slots');
  }

  /** Sentinels repair the topology themselves, unless too many data are lost. */
  repair(scene: Scene): void {
    const master = this.master();
    if (master !== null && this.lossAcceptance.isStuckWithoutMode(scene, master)) {
      scene.emit('repaired', 'promotion after a change of the mode', master);
      if (this.world.members.some(({ name }) => name === master))
        this.world.send(master, ['REPLICAOF', 'NO', 'ONE'], () => undefined);
      else this.forceFailover();
    }
    const chosen = this.lossAcceptance.choose(
      scene,
      this.world.members.filter(({ kind }) => kind === 'server'),
    );
    if (chosen === null) return;
    if (chosen === master) this.world.send(chosen, ['FAILOVER', 'ACCEPT-LOSS'], () => undefined);
    else this.forceFailover();
  }

  private forceFailover(): void {
    this.world.send('sentinel-1', ['SENTINEL', 'FAILOVER', MASTER_NAME, 'ACCEPT-LOSS'], () => undefined);
  }

  findProblem(): string | null {
    return this.sentinelsProblem() ?? this.serversProblem() ?? this.proxyClients?.findProblem() ?? null;
  }

  private sentinelsProblem(): string | null {
    const master = this.master();
    if (master === null) return 'no running sentinel knows a master';
    let configEpoch: Epoch | null = null;
    for (const name of this.sentinelNames) {
      const group = this.world.member(name).sentinelService?.sentinel.masters.get(MASTER_NAME);
      if (group === undefined) return `${name} does not run`;
      configEpoch ??= group.configEpoch;
      if (group.configEpoch !== configEpoch) return `${name} has another configuration epoch`;
      const held = this.world.nameOf(group.currentAddress.host);
      if (held !== master) return `${name} has ${held} as the master, another sentinel ${master}`;
      if (group.failoverInProgress) return `${name} has a failover in progress`;
      if (group.suspected) return `${name} suspects the master`;
      // Sentinels may know more peers than exist, because of forged hellos.
      if (group.peers.size < this.knownPeers) return `${name} knows ${group.peers.size} sentinels`;
    }
    return null;
  }

  /** The reason why the servers do not all follow the present master; null: they do. */
  private serversProblem(): string | null {
    const master = this.master();
    if (master === null) return 'no running sentinel knows a master';
    return this.sentinelNames.reduce(
      (problem, name) => problem ?? this.otherMasters.findProblem(name, this.knownPeers),
      replicationProblem(this.world, master),
    );
  }

  /**
   * The number of peers that a sentinel can tell apart. It ignores those with its own id, and takes others with one id
   * for one.
   */
  private get knownPeers(): number {
    const { sentinels, copies = [] } = this.plan.topology;
    return copies.length > 1 ? sentinels - copies.length : sentinels - 1;
  }

  private get sentinelNames(): string[] {
    return Array.from({ length: this.plan.topology.sentinels }, (_, index) => `sentinel-${index + 1}`);
  }
}
