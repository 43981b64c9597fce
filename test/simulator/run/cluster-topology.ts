/** Builds the cluster of a plan. */
import { formatAddress } from '../../../src/client/address.js';
import type { Slot } from '../../../src/cluster/view/slots.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import type { LogLevel } from '../../../src/base/log/logger.js';
import { knobLines, worldOptionsOf } from '../plan/knobs.js';
import {
  durabilityLines,
  eventLines,
  integrityLines,
  guardLines,
  persistenceLines,
  type ClusterPlan,
} from '../plan/plan.js';
import type { RunClient } from '../workload/client.js';
import { ClusterClient, TAGS } from '../workload/cluster-client.js';
import { PROBER } from '../workload/key-prober.js';
import { ProxyClients } from '../workload/proxy-clients.js';
import { NODE_PORT, SimulatedCluster } from '../world/simulated-cluster.js';
import { SimulatedProxy } from '../world/simulated-proxy.js';
import { ClusterManager } from './cluster-manager.js';
import { LossAcceptance } from './loss-acceptance.js';
import type { Scene } from './scene.js';
import type { SlotMove, SlotMoveStage } from './slot-move.js';
import type { SimulatedTopology } from './topology.js';
import { moveSlotsAtomically, type AtomicSlotMove } from './atomic-slot-move.js';

/** Time for votes, expired elections, and replicas that wait for their turn. */
const SLACK_MS = 120_000;
const DEFAULT_VALIDITY_FACTOR = 10;

export class SimulatedClusterTopology implements SimulatedTopology {
  readonly world: SimulatedCluster;
  readonly recoveryLimitMs: number;
  readonly masterNames: readonly string[];
  /** Names of replicas with the names of their first masters. */
  private readonly replicas = new Map<string, string>();
  /** By the number of the shard. */
  private readonly lossAcceptances: ReadonlyMap<string, LossAcceptance>;
  private readonly manager: ClusterManager;
  private proxy: SimulatedProxy | null = null;
  private proxyClients: ProxyClients | null = null;
  private scene: Scene | null = null;

  constructor(
    private readonly plan: ClusterPlan,
    private readonly logLevel: LogLevel,
  ) {
    const { splitsChunks, topology } = plan;
    this.world = new SimulatedCluster(worldOptionsOf(plan));
    this.world.virtualWorld.network.splitChunks = splitsChunks;
    this.world.usesNames = plan.hasNames === true;
    this.masterNames = topology.replicas.map((_, index) => `m${index + 1}`);
    topology.replicas.forEach((count, index) => {
      for (let j = 1; j <= count; j++) this.replicas.set(`r${index + 1}-${j}`, `m${index + 1}`);
    });
    this.lossAcceptances = new Map(
      topology.replicas.map((_, index) => [String(index + 1), new LossAcceptance(plan.durability)]),
    );
    this.manager = new ClusterManager(
      this.world,
      () => this.scene?.losses?.isToleranceExceeded !== false || !this.scene.mode.wasAlwaysGuaranteed,
    );
    this.recoveryLimitMs = SLACK_MS + 20 * topology.nodeTimeoutMs;
  }

  build(): void {
    const { topology, clocks } = this.plan;
    const directives = (name: string): string[] => [
      `cluster-node-timeout ${topology.nodeTimeoutMs}`,
      `cluster-require-full-coverage ${topology.requiresFullCoverage ? 'yes' : 'no'}`,
      'repl-timeout 10',
      `cluster-replica-validity-factor ${topology.validityFactor ?? DEFAULT_VALIDITY_FACTOR}`,
      `cluster-election-delay ${topology.electionDelay ?? 'standard'}`,
      ...(this.plan.isDownWhenRefused === true ? ['cluster-down-when-refused yes'] : []),
      ...(this.plan.hasHostnames === true ? [`cluster-announce-hostname ${name}`] : []),
      ...(this.plan.hasShardElections === true ? ['cluster-shard-elections yes'] : []),
      ...persistenceLines(this.plan),
      ...guardLines(this.plan, name),
      ...eventLines(this.plan),
      ...integrityLines(this.plan),
      ...knobLines(this.plan),
      ...(this.isDurable(name) ? durabilityLines(this.plan, name) : []),
      // A replica that moves to another shard gives up its data, and its group may need them.
      ...(this.plan.durability === undefined ? [] : ['cluster-allow-replica-migration no']),
    ];
    for (const name of this.nodeNames) {
      this.world.startNode(name, {
        directives: directives(name),
        logLevel: this.logLevel,
        clock: clocks.get(name),
      });
    }
    this.world.form(this.masterNames, this.replicas);
  }

  clients(scene: Scene): RunClient[] {
    const { workload, durability, faults, proxyClients } = this.plan;
    this.scene = scene;
    const names = Array.from({ length: workload.clients }, (_, index) => `client-${index + 1}`);
    if (durability !== undefined && faults.some(({ kind }) => kind === 'slot-fix')) names.push(PROBER);
    const direct = names.map((name) => {
      const process = this.world.virtualWorld.createProcess(name);
      return new ClusterClient(scene, process, this.nodeNames, this.tags());
    });
    if (proxyClients === undefined) return direct;
    // If all addresses may change together, a proxy can find the cluster again only by host names.
    const hostOf = (name: string): string =>
      this.plan.hasHostnames === true ? name : this.world.hostOf(name);
    const cluster = this.nodeNames.map((name) => ({ host: hostOf(name), port: NODE_PORT }));
    this.proxy = new SimulatedProxy(this.world, { cluster }, this.logLevel);
    this.proxyClients = new ProxyClients(scene, this.proxy, proxyClients, this.tags());
    return [...direct, ...this.proxyClients.pipelining];
  }

  rotateProxyPassword(isProxyFirst: boolean): (() => void) | null {
    return this.proxy?.rotatePassword(isProxyFirst) ?? null;
  }

  /** Whether the node's shard has enough replicas to acknowledge writes. The other shards are plain. */
  private isDurable(name: string): boolean {
    const replicas = this.plan.topology.replicas[Number(/\d+/.exec(name)![0]) - 1];
    return replicas >= (this.plan.durability?.acknowledgements ?? Infinity);
  }

  /** The hash tags that clients use: all of them, or those of the durable shards. */
  private tags(): readonly string[] {
    if (this.plan.durability === undefined) return TAGS;
    return TAGS.filter((tag) => {
      // A shard may have had a failover already.
      const owner = this.nodeNames.find((name) =>
        this.world.cluster(name).view.myself.slots.has(keySlot(tag) as Slot),
      );
      return owner !== undefined && this.isDurable(owner);
    });
  }

  /** One of the masters that have slots, chosen by the present time. */
  master(): string | null {
    const masters = this.world.members.filter(({ dataService }) => {
      const myself = dataService?.cluster?.view.myself;
      return myself !== undefined && myself.isMaster && myself.slots.size > 0;
    });
    return masters[Math.floor(this.world.nowMs) % Math.max(1, masters.length)]?.name ?? null;
  }

  manualFailover(target: string, how: string): void {
    if (!this.world.member(target).isRunning) return;
    this.world.send(target, ['CLUSTER', 'FAILOVER', ...(how === '' ? [] : [how])], () => undefined);
  }

  promote(): void {
    throw new Error('a cluster promotes replicas itself');
  }

  moveReplica(target: string, master: string): void {
    const { dataService } = this.world.member(target);
    if (dataService?.cluster?.view.myself.isMaster !== false) return;
    const { address } = this.world.member(master);
    const node = [...dataService.cluster.view.nodes].find(({ host }) => host === address);
    if (node !== undefined) this.world.send(target, ['CLUSTER', 'REPLICATE', node.id], () => undefined);
  }

  addReplica(): void {
    throw new Error('nodes join a cluster only while it is formed');
  }

  moveSlot(move: SlotMove, onStage: (stage: SlotMoveStage) => void): void {
    this.manager.move(move, onStage);
  }

  fixSlots(): void {
    this.manager.fix();
  }

  moveSlotsAtomically(move: AtomicSlotMove): void {
    moveSlotsAtomically(this.world, move);
  }

  /** Does what only an operator can do: repairs open slots, and accepts the loss of data if a shard cannot recover. */
  repair(scene: Scene): void {
    for (const [shard, acceptance] of this.lossAcceptances) {
      const chosen = acceptance.choose(
        scene,
        this.world.members.filter(({ name }) => /\d+/.exec(name)![0] === shard),
      );
      if (chosen === null) continue;
      this.world.send(chosen, ['CLUSTER', 'FAILOVER', 'TAKEOVER', 'ACCEPT-LOSS'], () => undefined);
    }
    if ([...this.manager.openSlots].length > 0) scene.emit('repaired', 'open slots', '');
    this.manager.fix();
  }

  findProblem(): string | null {
    const { world } = this;
    for (const { name, isRunning } of world.members) if (!isRunning) return `${name} does not run`;
    const [open] = this.manager.openSlots;
    if (open !== undefined) return `slot ${open} is open`;
    const names = world.runningNames;
    const [first] = names;
    const picture = world.describeView(first);
    for (const name of names) {
      const { view, replication } = world.cluster(name);
      if (world.describeView(name) !== picture)
        return `${name} sees\n${world.describeView(name)}\n${first} sees\n${picture}`;
      if (!view.isServing) return `${name} does not serve:\n${picture}`;
      const { asReplica } = replication;
      if (asReplica === null) continue;
      if (!asReplica.link.isUp) return `${name} has no link to its master`;
      const masterHost = view.myself.master?.host ?? '';
      const masterName = world.nameOf(masterHost);
      if (!names.includes(masterName)) return `${name} follows ${masterName}`;
      const master = world.service(masterName).replication;
      const behind = formatAddress({ host: masterHost, port: NODE_PORT });
      if (master.history.offset !== replication.history.offset) return `${name} is behind ${behind}`;
      if (master.history.identity.replid !== replication.history.identity.replid) {
        return `${name} has another history than ${behind}`;
      }
    }
    return this.proxyClients?.findProblem() ?? null;
  }

  private get nodeNames(): string[] {
    return [...this.masterNames, ...this.replicas.keys()];
  }
}
