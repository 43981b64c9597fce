/** Draws a group and its routines from a seed. The routines are those of charts, operators and runbooks, not rare faults. */
import { SeededRandom } from '../../../src/base/platform/virtual/index.js';
import { between, betweenOnLogScale, oneOf, shuffled } from '../plan/draw.js';
import {
  maxDownAfterMs,
  rolesOf,
  votersOf,
  writesNoFiles,
  type Action,
  type Ending,
  type Role,
  type Routine,
  type RoutinePlan,
  type Setup,
  type Step,
} from './plan.js';

const STEP_GRID_MS = 100;

export function drawRoutinePlan(seed: string): RoutinePlan {
  const random = new SeededRandom(`routines/${seed}`);
  const setup = drawSetup(random);
  const count = random.chance(0.3) ? 2 : 1;
  const routines = Array.from({ length: count }, (_, index) =>
    new RoutineDraft(random, setup, index === count - 1).draw(),
  );
  return { seed, setup, routines };
}

function drawSetup(random: SeededRandom): Setup {
  const topology = oneOf(random, ['sentinel', 'sentinel', 'sentinel', 'replication', 'cluster'] as const);
  const hasSmallDisks = random.chance(0.12);
  const timeouts = [oneOf(random, [2000, 5000, 5000, topology === 'cluster' ? 15_000 : 30_000])];
  return {
    topology,
    replicas: oneOf(random, [1, 2] as const),
    persistence: hasSmallDisks
      ? 'snapshots'
      : oneOf(random, [
          'none',
          'none',
          'snapshots',
          'snapshots',
          'snapshots',
          'aof',
          'aof',
          'aof',
          'diskless',
          'cache',
        ] as const),
    stock: hasSmallDisks
      ? 'none'
      : oneOf(random, [
          'none',
          'none',
          'none',
          'none',
          topology === 'sentinel' ? 'all' : 'none',
          random.chance(0.5) ? 'first-master' : 'none',
        ] as const),
    roles: topology !== 'cluster' && random.chance(0.25) ? 'run-time' : 'files',
    syncDelaySeconds: oneOf(random, [0, 5, 5]),
    downAfterMs: topology === 'sentinel' && random.chance(0.15) ? [...timeouts, 6000] : timeouts,
    keys: hasSmallDisks ? 50 : oneOf(random, [0, 3, 50, 50, 300]),
    hasSmallDisks,
    prefersAvailability: topology === 'cluster' && random.chance(0.4),
  };
}

class RoutineDraft {
  private readonly steps: Step[] = [];
  private readonly roles: readonly Role[];
  private readonly replicas: readonly Role[];
  private readonly isIdle: boolean;
  private nowMs = 0;

  /** @param isLast only the last routine may leave a server out for good, because the next one needs all roles */
  constructor(
    private readonly random: SeededRandom,
    private readonly setup: Setup,
    private readonly isLast: boolean,
  ) {
    this.roles = rolesOf(setup);
    this.replicas = this.roles.slice(1);
    this.isIdle = random.chance(setup.keys === 0 ? 0.7 : 0.2);
  }

  draw(): Routine {
    const { random, setup } = this;
    const kinds: [name: string, weight: number, draw: () => void][] = [
      ['a restart of the master', 4, () => this.restartMaster()],
      ['a crash loop', 2, () => this.crashLoop()],
      ['a cold start', 5, () => this.coldStart()],
      ['a restart of a replica', 2, () => this.restartReplica()],
      ['a rolling restart', 1, () => this.rollingRestart()],
      ['a long absence of a replica', 1, () => this.absentReplica()],
      ['a loss of the master', setup.topology === 'replication' ? 0 : 2, () => this.loseMaster()],
      ['a partition', setup.hasSmallDisks ? 8 : 1, () => this.partition()],
      [
        'a reused address',
        this.isLast && setup.topology !== 'cluster' && setup.stock !== 'first-master' ? 1 : 0,
        () => this.reuseAddress(),
      ],
    ];
    const [name, , draw] = oneOf(
      random,
      kinds.flatMap((kind) => Array.from({ length: kind[1] }, () => kind)),
    );
    this.warmUp();
    draw();
    this.addChores();
    return { name, steps: this.steps.toSorted((a, b) => a.atMs - b.atMs) };
  }

  private warmUp(): void {
    const { random, setup } = this;
    if (!this.isIdle) this.add({ kind: 'clients', target: 'discovered' });
    this.wait(1000, 4000);
    if (!writesNoFiles(setup) && random.chance(setup.hasSmallDisks ? 1 : 0.4))
      for (const target of this.roles) this.add({ kind: 'save', target });
    this.nowMs += oneOf(random, [2000, 5000, 16_000, 30_000]);
  }

  private restartMaster(): void {
    const { random, setup } = this;
    const lateVoters = random.chance(0.35) ? votersOf(setup).slice(random.integer(2)) : [];
    const lateReplicas = this.replicas.filter(() => random.chance(0.2));
    for (const target of [...lateVoters, ...lateReplicas])
      this.add({ kind: 'stop', target, how: this.ending() });
    this.wait(100, 2000);
    this.add({ kind: 'stop', target: 'master', how: this.ending() });
    this.wait(100, random.chance(0.7) ? 1500 : 20_000);
    this.start('master');
    if (!this.isIdle && random.chance(0.2)) this.add({ kind: 'clients', target: 'master' });
    for (const target of lateVoters) this.add({ kind: 'start', target }, this.delayMs(1000, 75_000));
    for (const target of lateReplicas) this.start(target, this.delayMs(1000, 45_000));
  }

  private crashLoop(): void {
    const maxUptimeMs = oneOf(this.random, [3000, 15_000, 25_000]);
    for (let count = between(this.random, 2, 5); count > 0; count--) {
      this.add({ kind: 'stop', target: 'master', how: 'kill' });
      this.wait(100, 2000);
      this.add({ kind: 'start', target: 'master' });
      this.wait(maxUptimeMs * 0.7, maxUptimeMs);
    }
  }

  private coldStart(): void {
    const { random, setup, roles } = this;
    const voters = votersOf(setup);
    const how = this.ending();
    const maxGapMs = oneOf(random, [100, 1000, 4000]);
    for (const target of shuffled(random, [...roles, ...voters])) {
      this.add({ kind: 'stop', target, how });
      this.wait(100, maxGapMs);
    }
    this.wait(1000, 15_000);
    const isSwapped = random.chance(0.1);
    if (isSwapped)
      this.add({ kind: 'swap-addresses', target: 'master', other: oneOf(random, this.replicas) });
    const hasTemplates = setup.topology !== 'cluster' && (isSwapped || random.chance(0.5));
    const master = hasTemplates ? oneOf(random, roles) : undefined;
    const absent = this.isLast && random.chance(0.25) ? oneOf(random, ['master', ...roles] as const) : null;
    const maxDelayMs = oneOf(random, [1000, 8000, 45_000]);
    for (const target of roles.filter((role) => role !== absent))
      this.start(target, this.delayMs(100, maxDelayMs), master);
    for (const target of voters)
      this.add({ kind: 'start', target, template: master }, this.delayMs(100, maxDelayMs));
    if (master !== undefined && setup.topology === 'replication' && !this.isIdle)
      this.add({ kind: 'clients', target: master });
  }

  private restartReplica(): void {
    const target = oneOf(this.random, this.replicas);
    this.add({ kind: 'stop', target, how: this.ending() });
    this.wait(100, 20_000);
    if (this.setup.roles === 'files') return this.start(target);
    // The server is a master until the sentinels or the operator act, and a load balancer may send it writes.
    this.add({ kind: 'start', target, volume: this.volume(target), template: target });
    this.wait(200, 2000);
    if (this.random.chance(0.7)) this.add({ kind: 'write', target, keys: oneOf(this.random, [1, 20]) });
    this.wait(200, 15_000);
    if (this.setup.topology === 'replication') this.add({ kind: 'replicaof', target, master: 'master' });
  }

  private rollingRestart(): void {
    for (const target of this.roles.toReversed()) {
      this.add({ kind: 'stop', target, how: 'shutdown' });
      this.wait(500, 8000);
      this.start(target);
      this.wait(2000, 15_000);
    }
  }

  private absentReplica(): void {
    const { random } = this;
    for (const target of this.replicas) this.add({ kind: 'stop', target, how: this.ending() });
    this.wait(5000, 60_000);
    this.add({ kind: 'stop', target: 'master', how: this.ending() });
    for (const target of this.replicas) this.start(target, this.delayMs(100, 10_000));
    if (!this.isLast || random.chance(0.5)) this.start('master', this.delayMs(1000, 40_000));
  }

  private loseMaster(): void {
    this.add({ kind: 'stop', target: 'master', how: this.ending() });
    if (this.isLast && this.random.chance(0.4)) return;
    this.waitForFailover();
    this.start('master');
  }

  private partition(): void {
    if (!this.isIdle && this.random.chance(0.3)) this.add({ kind: 'clients', target: 'master' });
    this.add({ kind: 'isolate', target: 'master' });
    this.wait(200, 1000);
    if (this.setup.hasSmallDisks) this.add({ kind: 'overwrite', target: 'master' });
    this.waitForFailover();
    this.add({ kind: 'heal' });
  }

  private reuseAddress(): void {
    const target = oneOf(this.random, this.roles);
    this.add({ kind: 'stop', target, how: 'kill' });
    // Stock replicas copy whatever answers at their master's address, and no sentinel can prevent that.
    if (this.setup.stock === 'all' || this.random.chance(0.6)) this.waitForFailover();
    else this.wait(500, 5000);
    this.add({ kind: 'reuse-address', target });
  }

  /** The commands that controllers send on every reconciliation, whatever state the group is in. */
  private addChores(): void {
    const { random, setup } = this;
    if (setup.topology === 'cluster' || !random.chance(0.35)) return;
    const kind =
      setup.topology === 'sentinel'
        ? oneOf(random, ['reset', 'reset', 'monitor-again', 'repeat-replicaof'] as const)
        : 'repeat-replicaof';
    const endMs = this.steps.reduce((max, { atMs }) => Math.max(max, atMs), 0) + 8000;
    for (let count = between(random, 1, kind === 'repeat-replicaof' ? 12 : 2); count > 0; count--)
      this.steps.push({ kind, atMs: onGrid(random.integer(endMs)) });
  }

  /** @param master the one that the templates name; absent: the server keeps its file */
  private start(target: Role, delayMs = 0, master?: Role): void {
    const isToldLater = master !== undefined && master !== target && this.setup.roles === 'run-time';
    this.add(
      { kind: 'start', target, volume: this.volume(target), template: isToldLater ? target : master },
      delayMs,
    );
    const isToldAgain =
      master === undefined &&
      target !== 'master' &&
      this.setup.roles === 'run-time' &&
      this.setup.topology === 'replication';
    if (isToldLater || isToldAgain)
      this.add({ kind: 'replicaof', target, master: master ?? 'master' }, delayMs + this.delayMs(200, 3000));
  }

  private volume(target: Role): 'lost' | 'old' | undefined {
    const volume = oneOf(this.random, [
      undefined,
      undefined,
      undefined,
      undefined,
      'lost',
      'lost',
      'old',
    ] as const);
    if (volume === 'old') this.steps.push({ kind: 'back-up', target, atMs: 1000 });
    return volume;
  }

  private ending(): Ending {
    return oneOf(this.random, ['shutdown', 'shutdown', 'kill', 'kill', 'power-loss'] as const);
  }

  private waitForFailover(): void {
    this.nowMs += maxDownAfterMs(this.setup);
    this.wait(8000, 20_000);
  }

  private wait(minMs: number, maxMs: number): void {
    this.nowMs += this.delayMs(minMs, maxMs);
  }

  private delayMs(minMs: number, maxMs: number): number {
    const draw = this.random.chance(0.5) ? between : betweenOnLogScale;
    return onGrid(draw(this.random, minMs, maxMs));
  }

  private add(action: Action, delayMs = 0): void {
    this.steps.push({ ...action, atMs: this.nowMs + delayMs });
  }
}

function onGrid(ms: number): number {
  return Math.round(ms / STEP_GRID_MS) * STEP_GRID_MS;
}
