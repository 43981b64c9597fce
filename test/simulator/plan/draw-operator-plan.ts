/**
 * Draws plans with a careless operator. A plan has a few episodes: planned work, or an incident with the operator's reactions,
 * right or wrong. Any step may be interrupted, repeated, started too early or swapped with another, and the faults of other
 * plans come on top.
 */
import { SeededRandom } from '../../../src/base/platform/virtual/index.js';
import { PERMANENT, MOVE_SOURCE, MOVE_TARGET, type Fault, type FaultDetail } from '../faults/fault.js';
import { serverRole, type ListChange, type OperatorStep, type Selection } from '../serve/operator/steps.js';
import { between, oneOf, shuffled } from './draw.js';
import { drawServedPlan } from './draw-served-plan.js';
import { withFaults } from './families/family.js';
import { withCarelessOperator } from './families/index.js';
import { drawEnding } from './families/restart-sequences.js';
import type { PlannedMembers, PlannedSite, ServedPlan } from './plan.js';
import {
  machineName,
  machinesOf,
  MAX_CLUSTER_MACHINES,
  MAX_MACHINES,
  PROXY,
  SHARD_SIZE,
} from './server-names.js';

const MIB = 1024 * 1024;
const MAX_SHARDS = 4;
/** A dataset size that is too large for a small machine, however many shards there are. */
const LARGE_DATA_BYTES = 4 * MIB;
const SMALL_MACHINE_BYTES = 2 * MIB;
/** The lowest value of `proto-max-bulk-len`. */
const MAX_BULK_BYTES = MIB;

/** A fault without its time. */
type Event = FaultDetail & Pick<Fault, 'forMs' | 'afterMoveMs'>;
/** Events of the same moment. */
type SimultaneousEvents = readonly Event[];

/** @param families as for `--operator` */
export function drawOperatorPlan(seed: string, families?: readonly string[]): ServedPlan {
  const random = new SeededRandom(`operator/${seed}/plan`);
  const drawn = drawServedPlan(`operator-${seed}`, drawOtherTopology(seed) ?? drawTopology(random));
  const episodes = new Episodes(random, drawn.topology);
  let atMs = 0;
  const faults = episodes.draw().flatMap((eventGroup) => {
    atMs += between(random, 50, oneOf(random, [200, 1200]));
    return eventGroup.map((event): Fault => ({ ...event, atMs }));
  });
  const chaosMs = atMs + between(random, 300, 2000);
  const otherFaults = drawn.faults
    .filter(() => random.chance(0.25))
    .map((fault) => ({ ...fault, atMs: between(random, 0, chaosMs) }))
    .map((fault) => ('part' in fault ? { ...fault, target: episodes.anyServer() } : fault));
  const plan: ServedPlan = {
    ...drawn,
    seed,
    chaosMs,
    faults,
    splitsChunks: false,
    workload: { ...drawn.workload, clients: 2, thinkMs: 40 },
    trials:
      random.chance(0.15) && canReplaceUnderWrites(drawn.topology)
        ? [{ kind: 'procedure', name: 'replacement', atMs: 0, forMs: 0 }]
        : [],
  };
  return withCarelessOperator(withFaults(plan, otherFaults), families);
}

/** A new member of a `--cluster` gets its place only when all have the new list, so a restart before that stops its shard. */
function canReplaceUnderWrites({ shape, site }: PlannedMembers): boolean {
  return shape !== 'cluster' || site?.hasMembersFile === true;
}

/** A `--cluster`, which costs much time, or a group with a witness. Null for most seeds. */
function drawOtherTopology(seed: string): Partial<PlannedMembers> | null {
  const random = new SeededRandom(`operator/${seed}/topology`);
  if (!random.chance(0.2)) return null;
  const shape = oneOf(random, ['cluster', 'witness', 'witness'] as const);
  const isCluster = shape === 'cluster';
  const site: PlannedSite = {
    zoneCount: oneOf(random, [0, 3]),
    hasMembersFile: isCluster && random.chance(0.7),
    memoryBytes: Array.from({ length: isCluster ? MAX_CLUSTER_MACHINES : MAX_MACHINES }, () => 256 * MIB),
    dataBytes: 0,
    collectionBytes: 0,
  };
  return { shape, site, acceptsLoss: true };
}

function drawTopology(random: SeededRandom): Partial<PlannedMembers> {
  const hasShards = random.chance(0.85);
  const shape = hasShards
    ? oneOf(random, ['three', 'three', 'three', 'four', 'five', 'five', 'five', 'six', 'seven'] as const)
    : oneOf(random, ['three', 'three', 'five'] as const);
  const isDataLarge = hasShards && random.chance(0.3);
  const firstCount = machinesOf({ shape }).length;
  const site: PlannedSite = {
    zoneCount: oneOf(random, [0, 3]),
    hasMembersFile: hasShards && random.chance(0.3),
    memoryBytes: Array.from({ length: MAX_MACHINES }, (_, index) =>
      isDataLarge && index >= firstCount ? SMALL_MACHINE_BYTES : oneOf(random, [128, 256, 1024]) * MIB,
    ),
    dataBytes: isDataLarge ? LARGE_DATA_BYTES : 0,
    collectionBytes: hasShards && !isDataLarge && random.chance(0.25) ? 1.25 * MAX_BULK_BYTES : 0,
  };
  const directives = [
    `maxmemory-policy ${oneOf(random, ['noeviction', 'allkeys-lru', 'allkeys-random'])}`,
    ...(site.collectionBytes > 0 ? [`proto-max-bulk-len ${MAX_BULK_BYTES}`] : []),
  ];
  // Each server costs CPU time, so most groups start with few shards.
  const shardCount = hasShards ? oneOf(random, [1, 1, 1, 2, 2, 2, 3]) : undefined;
  return { shape, shardCount, site, directives, acceptsLoss: true };
}

class Episodes {
  /** Most faults and steps of a plan concern one shard, because faults of different shards rarely add up. */
  private readonly shard: number;
  private readonly hasShards: boolean;

  constructor(
    private readonly random: SeededRandom,
    private readonly topology: PlannedMembers,
  ) {
    this.shard = between(random, 1, MAX_SHARDS);
    this.hasShards = topology.shardCount !== undefined;
  }

  draw(): SimultaneousEvents[] {
    const { random } = this;
    const order = oneOf(random, ['w', 'ww', 'i', 'i', 'wi', 'wi', 'wi', 'iw', 'ii']);
    const eventGroups = [...order].flatMap((kind) => (kind === 'w' ? this.work() : this.incident()));
    if (random.chance(0.25)) eventGroups.unshift([{ kind: 'pause', target: PROXY, forMs: PERMANENT }]);
    if (random.chance(0.4))
      eventGroups.unshift([{ kind: 'operator', step: 'backup', isAwaited: true, forMs: 0 }]);
    return eventGroups;
  }

  anyServer(): string {
    return serverRole(this.shard, this.random.integer(SHARD_SIZE));
  }

  /** A procedure of the manual, perhaps with its steps in another order. */
  private work(): SimultaneousEvents[] {
    const { random } = this;
    const count = between(random, 1, SHARD_SIZE);
    const replaceDisk: OperatorStep = { step: 'replace-disk', target: serverRole(this.shard, 0) };
    const grow = this.listChange({ adds: count });
    const shrink = this.listChange({ removes: { count: between(random, 1, 2), from: 'start' } });
    const ofAnyGroup: OperatorStep[][] = [
      Array.from({ length: count }, () => replaceDisk),
      [this.listChange({ removes: { count: 1, from: 'start' }, adds: 1 })],
      [oneOf(random, [grow, shrink])],
      [this.anyCommand()],
    ];
    const onto: Selection = { count: between(random, SHARD_SIZE, 4), from: 'end' };
    const ofShards: OperatorStep[][] = [
      [this.reshard()],
      [this.reshard()],
      [this.reshard()],
      [this.reshard(), this.reshard(onto)],
      [grow, { step: 'rebalance' }],
      [grow, { step: 'rebalance', onto }],
      [{ step: 'rebalance', onto }, shrink],
    ];
    const own = this.hasShards ? ofShards : this.otherProcedures(replaceDisk);
    const steps = oneOf(random, [...ofAnyGroup, ...own]);
    return (random.chance(0.15) ? shuffled(random, steps) : steps).flatMap((step) => this.carelessly(step));
  }

  private otherProcedures(replaceDisk: OperatorStep): OperatorStep[][] {
    const { random, topology } = this;
    if (topology.shape === 'witness') {
      const change = (witness: ListChange['witness']): OperatorStep => this.listChange({ witness });
      return [
        [change('new')],
        [change('promoted')],
        [change('promoted'), change('demoted')],
        [change('new'), replaceDisk],
      ];
    }
    if (topology.shape !== 'cluster') return [];
    const grow = this.listChange({ adds: SHARD_SIZE });
    const from = oneOf(random, ['start', 'end'] as const);
    const shrink = this.listChange({ removes: { count: SHARD_SIZE, from } });
    const rebalance: OperatorStep = { step: 'rebalance' };
    const drain: OperatorStep = {
      step: 'rebalance',
      onto: { count: 9, from: from === 'start' ? 'end' : 'start' },
    };
    const firstDisk: OperatorStep = { step: 'replace-disk', target: machineName(1) };
    return [
      [grow, rebalance],
      [grow, shrink],
      [grow, rebalance, drain, shrink],
      [grow, rebalance, shrink, firstDisk],
      [grow, rebalance, shrink, replaceDisk, rebalance],
    ];
  }

  /** One, two or all machines of a shard fail, perhaps while a replica lags. */
  private incident(): SimultaneousEvents[] {
    const { random } = this;
    const failure = oneOf(random, ['disk', 'disk', 'machine', 'machine', 'files'] as const);
    const ranks = oneOf(random, [[0], [2], [0, 1], [0, 1], [0, 1], [1, 2], [0, 1, 2]]);
    const failures = ranks.map((rank) => this.failure(failure, serverRole(this.shard, rank)));
    const reactions = Array.from({ length: between(random, 0, 2) }, () =>
      failure === 'machine' && random.chance(0.7)
        ? this.listChange({ removes: 'down', adds: oneOf(random, [0, 'as many'] as const) })
        : this.anyCommand(),
    );
    // A lag needs time to matter.
    const lag = random.chance(0.6) ? [[this.lag()], []] : [];
    return [...lag, failures, ...reactions.flatMap((step) => this.carelessly(step))];
  }

  private failure(kind: 'disk' | 'machine' | 'files', target: string): Event {
    const { random } = this;
    const forMs = between(random, 20, 1500);
    if (kind === 'disk')
      return { kind: 'replacement', target, forMs: random.chance(0.2) ? PERMANENT : forMs };
    if (kind === 'machine') return { ...drawEnding(random, target), forMs: PERMANENT };
    const file = oneOf(random, ['log', 'snapshot', 'manifest', 'vote', 'state', 'nodes'] as const);
    return { kind: 'damage', target, file, harm: oneOf(random, ['zeros', 'removed'] as const), forMs };
  }

  private lag(): Event {
    const { random } = this;
    const forMs = random.chance(0.7) ? PERMANENT : between(random, 500, 5000);
    return { kind: 'lag', part: 'server', target: serverRole(this.shard, SHARD_SIZE - 1), forMs };
  }

  private carelessly(step: OperatorStep): SimultaneousEvents[] {
    const { random } = this;
    const isCommand = step.step !== 'change-list' && step.step !== 'replace-disk';
    const forMs = isCommand && random.chance(0.25) ? between(random, 20, oneOf(random, [300, 3000])) : 0;
    const event: Event = { kind: 'operator', ...step, forMs, isAwaited: random.chance(0.8) };
    const repeat: Event = { kind: 'operator', step: 'repeat', forMs: 0, isAwaited: true };
    const isRepeated = isCommand && random.chance(forMs > 0 ? 0.5 : 0.1);
    const faults = step.step === 'reshard' && random.chance(0.6) ? [this.faultOfMove()] : [];
    return [[...faults, event], ...(isRepeated ? [[repeat]] : [])];
  }

  private faultOfMove(): Event {
    const { random } = this;
    const afterMoveMs = between(random, 0, oneOf(random, [10, 400]));
    if (random.chance(0.6)) return { ...this.lag(), afterMoveMs };
    const target = oneOf(random, [MOVE_SOURCE, MOVE_TARGET]);
    return { ...drawEnding(random, target), forMs: between(random, 20, 3000), afterMoveMs };
  }

  private reshard(onto?: Selection): OperatorStep {
    return {
      step: 'reshard',
      shardCount: oneOf(this.random, [1, 2, 2, 3, 3, MAX_SHARDS]),
      ...(onto && { onto }),
    };
  }

  private listChange(change: Pick<ListChange, 'adds' | 'removes' | 'witness'>): OperatorStep {
    const { random } = this;
    const rollout = oneOf(random, ['rolling', 'rolling', 'at once', 'at once', 'partial'] as const);
    return { step: 'change-list', ...change, rollout, stopsEarly: random.chance(0.3) };
  }

  private anyCommand(): OperatorStep {
    const { random } = this;
    const restoreFlags = [[], ['--replace'], ...(this.hasShards ? [['--slots', '4096-12287']] : [])];
    return oneOf<OperatorStep>(random, [
      { step: 'accept-loss', target: this.anyServer() },
      { step: 'accept-loss', target: this.anyServer() },
      { step: 'resync', target: this.anyServer() },
      { step: 'restore', flags: oneOf(random, restoreFlags) },
      ...(this.hasShards ? [{ step: 'rebalance' } as const, this.reshard()] : []),
    ]);
  }
}
