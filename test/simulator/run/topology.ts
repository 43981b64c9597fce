/** The interface of a run to its topology, for all kinds of topologies. */
import type { Fault, Procedure } from '../faults/fault.js';
import type { Injection, Operators } from '../faults/injection.js';
import type { RunClient } from '../workload/client.js';
import type { SimulatedWorld } from '../world/simulated-world.js';
import type { Scene } from './scene.js';

/** The ways in which a run lets time pass. Each resolves to false when a rule was broken. */
export interface RunSteps {
  pass(ms: number): Promise<boolean>;
  /** Waits until there is no problem. A problem that outlasts the limit breaks the rule. */
  waitFor(rule: string, findProblem: () => string | null, limitMs?: number): Promise<boolean>;
}

export interface SimulatedTopology extends Operators {
  readonly world: SimulatedWorld;
  /** How long the members may need to agree after all faults have ended. */
  readonly recoveryLimitMs: number;
  /** Only for a topology that applies some faults in its own way. */
  createInjection?(scene: Scene): Injection;
  /** Starts all members and waits until they work together. */
  build(scene: Scene): void | Promise<void>;
  /** Only for a topology whose operator runs commands, because their promises must settle while time passes. */
  advance?(ms: number): Promise<void>;
  /** Only for a topology that decides itself when each fault begins. */
  play?(faults: readonly Fault[], steps: RunSteps): Promise<boolean>;
  /** The operator's work after all faults have ended. */
  recover?(steps: RunSteps): Promise<boolean>;
  /** The step between the end of the transient faults and the end of the permanent ones. */
  endure?(scene: Scene, steps: RunSteps): Promise<boolean>;
  perform?(procedure: Procedure, scene: Scene, steps: RunSteps): boolean | Promise<boolean>;
  clients(scene: Scene): RunClient[];
  /** Repairs that need an operator. Called when all faults have ended, and again until the topology is healthy. */
  repair(scene: Scene): void;
  /** The reason why the topology is not healthy; null if it is. */
  findProblem(): string | null;
}
