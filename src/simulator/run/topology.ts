/** The interface of a run to its topology, for all kinds of topologies. */
import type { Operators } from '../faults/injection.js';
import type { RunClient } from '../workload/client.js';
import type { SimulatedWorld } from '../world/simulated-world.js';
import type { Scene } from './scene.js';

export interface SimulatedTopology extends Operators {
  readonly world: SimulatedWorld;
  /** How long the members may need to agree after all faults have ended. */
  readonly recoveryLimitMs: number;
  /** Starts all members and waits until they work together. */
  build(): void;
  clients(scene: Scene): RunClient[];
  /**
   * Operator actions that only operators can do. They are called when all faults have ended, and again until everything
   * is in order.
   */
  repair(scene: Scene): void;
  /** The reason why the topology is not in order; null: it is. */
  findProblem(): string | null;
}
