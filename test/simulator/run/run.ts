/**
 * One run: the topology is built, clients write, faults happen and end, and all members must agree at the end. A run
 * depends only on its plan: the same plan gives the same events.
 */
import type { LogLevel } from '../../../src/base/log/logger.js';
import { installCheckers } from '../checkers/index.js';
import { checkVerdict } from '../checkers/status-verdict.js';
import { describeFault, type Fault } from '../faults/fault.js';
import { Injection } from '../faults/injection.js';
import { hasCarelessOperator, isSharded, type AnyPlan } from '../plan/plan.js';
import { countCoverage, type Coverage } from '../report/coverage.js';
import { recordTimeline, type TimelineEntry } from '../report/timeline.js';
import { MemberTopology } from '../serve/member-topology.js';
import { OperatedTopology } from '../serve/operator/operated-topology.js';
import { ShardedTopology } from '../serve/shards/sharded-topology.js';
import { ServedTopology } from '../serve/served-topology.js';
import type { RunClient } from '../workload/client.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { ageServers } from './ageing.js';
import { SimulatedClusterTopology } from './cluster-topology.js';
import { findMissingMember } from './groups.js';
import { SimulatedReplicationTopology } from './replication-topology.js';
import { Scene, type Violation } from './scene.js';
import { SimulatedSentinelTopology } from './sentinel-topology.js';
import type { RunSteps, SimulatedTopology } from './topology.js';
import { TraceHash } from './trace-hash.js';
import {
  findNotReadyReason,
  hasRedundancy,
  hasWrittenSince,
  isIndispensable,
  needsGoneVoter,
} from './trials.js';

export interface RunOptions {
  /** The log level of the members; no logs when absent. Logs do not influence a run. */
  readonly logLevel?: LogLevel;
  /** Gets every log line, with the member's name and the virtual time. */
  readonly onLogLine?: (atMs: number, member: string, line: string) => void;
}

export interface RunOutcome {
  readonly plan: AnyPlan;
  readonly violations: readonly Violation[];
  /** Hash of all events. */
  readonly traceHash: string;
  readonly eventCount: number;
  readonly virtualMs: number;
  readonly coverage: Coverage;
  readonly timeline: readonly TimelineEntry[];
}

/** Interval between two checks for violations and for agreement. */
const SLICE_MS = 250;
/** Interval between two repairs by operators. */
const REPAIR_MS = 5000;

export async function run(plan: AnyPlan, options: RunOptions = {}): Promise<RunOutcome> {
  const topology = createTopology(plan, options.logLevel ?? 'nothing');
  const { virtualWorld } = topology.world;
  const { onLogLine } = options;
  if (onLogLine !== undefined) {
    virtualWorld.onLogLine = (process, line) => onLogLine(virtualWorld.nowMs, process.name, line);
  }
  const scene = new Scene(topology.world, plan, topology instanceof MemberTopology ? topology.served : null);
  const trace = new TraceHash(virtualWorld);
  const coverage = countCoverage(scene);
  const timeline = recordTimeline(scene);
  ageServers(scene);
  installCheckers(scene);
  try {
    await new RunSequence(topology, scene).execute();
  } catch (error) {
    scene.violateBy(error);
  }
  for (const { atMs, rule, text } of scene.violations)
    timeline.push({ atMs, member: '', peer: '', text: `${rule}: ${text}` });
  return {
    plan,
    violations: scene.violations,
    traceHash: trace.text,
    eventCount: trace.eventCount,
    virtualMs: virtualWorld.nowMs,
    coverage,
    timeline,
  };
}

function createTopology(plan: AnyPlan, logLevel: LogLevel): SimulatedTopology {
  switch (plan.kind) {
    case 'sentinel':
      return new SimulatedSentinelTopology(plan, logLevel);
    case 'replication':
      return new SimulatedReplicationTopology(plan, logLevel);
    case 'cluster':
      return new SimulatedClusterTopology(plan, logLevel);
    case 'serve':
      if (hasCarelessOperator(plan)) return new OperatedTopology(plan, logLevel);
      return isSharded(plan) ? new ShardedTopology(plan, logLevel) : new ServedTopology(plan, logLevel);
  }
}

/** The steps of a run. A violation ends it early. */
class RunSequence implements RunSteps {
  private readonly injection: Injection;
  private clients: readonly RunClient[] = [];

  constructor(
    private readonly topology: SimulatedTopology,
    private readonly scene: Scene,
  ) {
    this.injection = topology.createInjection?.(scene) ?? new Injection(scene, topology);
  }

  async execute(): Promise<void> {
    const { topology, scene } = this;
    const { faults, trials = [] } = scene.plan;
    this.injection.schedule(faults.filter(({ isFromStart }) => isFromStart));
    await topology.build(scene);
    if (scene.violations.length > 0) return;
    scene.isBuilt = true;
    this.clients = topology.clients(scene);
    for (const client of this.clients) client.start();
    const later = faults.filter(({ isFromStart }) => !isFromStart);
    if (!(await (topology.play?.(later, this) ?? this.play(later)))) return;
    if (topology.endure !== undefined) {
      this.injection.endTransientFaults();
      if (!(await topology.endure(scene, this)) || !(await checkVerdict(scene))) return;
    }
    scene.isHealed = true;
    this.injection.healAll();
    if ((await topology.recover?.(this)) === false || !(await this.serveAgain())) return;
    for (const trial of trials) if (!(await checkVerdict(scene)) || !(await this.survive(trial))) return;
    for (const client of this.clients) client.stop();
    scene.areClientsStopped = true;
    if (!(await this.agree())) return;
    scene.emit('settled');
    if (scene.violations.length === 0) await checkVerdict(scene);
  }

  async pass(ms: number): Promise<boolean> {
    const { topology } = this;
    for (let left = ms; left > 0; left -= SLICE_MS) {
      const sliceMs = Math.min(SLICE_MS, left);
      if (topology.advance === undefined) topology.world.advance(sliceMs);
      else await topology.advance(sliceMs);
      if (this.scene.violations.length > 0) return false;
    }
    return true;
  }

  private play(faults: readonly Fault[]): Promise<boolean> {
    this.injection.schedule(faults);
    return this.pass(this.scene.plan.chaosMs);
  }

  private async serveAgain(): Promise<boolean> {
    return (await this.agree()) && (await this.write());
  }

  /** Waits until the topology is healthy, with repairs by operators. */
  private async agree(): Promise<boolean> {
    const { topology, scene } = this;
    const startMs = scene.nowMs;
    const checks = [
      () => topology.findProblem(),
      () => this.injection.findProblem(),
      () => findMissingMember(scene),
    ];
    let repairedMs = -Infinity;
    for (;;) {
      if (checks.every((findProblem) => findProblem() === null)) return true;
      const passedMs = scene.nowMs - startMs;
      if (passedMs > topology.recoveryLimitMs) {
        // The first problem may be a write on its way, and would hide the one that has lasted.
        const problem = checks.flatMap((findProblem) => findProblem() ?? []).join('; ');
        scene.violate(
          'liveness',
          `${Math.round(passedMs / 1000)} s after everything was healed: ${problem}${scene.machines?.describe() ?? ''}`,
        );
        return false;
      }
      if (passedMs - repairedMs >= REPAIR_MS) {
        repairedMs = passedMs;
        this.injection.repair(passedMs > 0);
        topology.repair(scene);
      }
      if (!(await this.pass(SLICE_MS))) return false;
    }
  }

  /** Waits until every client has written something. */
  private write(): Promise<boolean> {
    const before = this.clients.map(({ acknowledgedCount }) => acknowledgedCount);
    return this.waitFor('liveness', () => {
      // A replica whose last save has failed ends itself at the next write, also after the fault.
      this.injection.repair(false);
      const stuck = this.clients.find((client, index) => client.acknowledgedCount === before[index]);
      return stuck === undefined ? null : `${stuck.name} cannot write although all members agree`;
    });
  }

  /** Runs a trial, if the group that was written to last has the servers to pass it. */
  private async survive(trial: Fault): Promise<boolean> {
    const { scene, topology } = this;
    if (trial.kind === 'procedure') {
      if ((await topology.perform?.(trial.name, scene, this)) !== true) return false;
      return this.serveAgain();
    }
    const startMs = scene.nowMs;
    const master = (): SimulatedMember => scene.world.member(scene.latestWrite!.server);
    const findBlocker = (): string | null =>
      (scene.latestWrite?.sentMs ?? 0) < startMs ? 'no client writes' : findNotReadyReason(scene, master());
    if (!(await this.waitFor('liveness', findBlocker))) return false;
    if (!hasRedundancy(scene, master())) return this.skip('no server to spare');
    if (trial.kind === 'disk-hang' && isIndispensable(scene, this.injection.nameOf(trial.target)))
      return this.skip('a master without replicas');
    if (needsGoneVoter(scene, master(), trial)) return this.skip('no logs, and a voter is gone');
    const sample = scene.latestWrite!;
    this.injection.hold(trial);
    if (!(await this.pass(trial.forMs))) return false;
    const sinceMs = scene.nowMs;
    const findOutage = (): string | null =>
      hasWrittenSince(scene, sample, sinceMs) ? null : `no client can write during ${describeFault(trial)}`;
    if (!(await this.waitFor('availability', findOutage))) return false;
    scene.emit('trial-passed', trial);
    if (!(await checkVerdict(scene))) return false;
    this.injection.healAll();
    return this.serveAgain();
  }

  private skip(reason: string): true {
    this.scene.emit('trial-skipped', reason);
    return true;
  }

  async waitFor(
    rule: string,
    findProblem: () => string | null,
    limitMs = this.topology.recoveryLimitMs,
  ): Promise<boolean> {
    const { scene } = this;
    const endMs = scene.nowMs + limitMs;
    for (;;) {
      const problem = findProblem();
      if (problem === null) return true;
      if (scene.nowMs > endMs) {
        scene.violate(rule, problem);
        return false;
      }
      if (!(await this.pass(SLICE_MS))) return false;
    }
  }
}
