/** The clients of a trial: the built-in workload, the user's program, or those of a benchmark. */
import type { Party } from '../../../../base/platform/embedded/index.js';
import type { Platform } from '../../../../base/platform/platform.js';
import type { Column, CompareSettings, Fault } from '../settings.js';
import type { LoadReport } from './observation.js';
import type { Connections, Operation } from './operations.js';
import type { TrialTopology } from './trial-topology.js';

export interface Load {
  /** The operations in the order of their outcomes. The list grows during the trial. */
  readonly operations: readonly Operation[];
  /** The number of clients that must write again before the trial ends. */
  readonly clientCount: number;
  /** The side of the network that `partition-client` cuts off from the master. */
  readonly strandedClients: readonly Party[];
  /** How long the trial waits for a write, after the failover and after the end of the fault. */
  readonly holdMs: number;
  /** Whether the clients have ended by themselves. */
  readonly hasEnded: boolean;
  /** Resolves when the clients write. @throws LabError NOT_READY */
  start(): Promise<void>;
  /** The shard whose master gets the fault. @throws LabError NOT_READY if the clients have ended */
  chooseShard(): number;
  /** Absent if the connections are not observed. */
  connections?(): Connections;
  /** Stops the clients, and checks their writes against the data. */
  finish(): Promise<LoadReport>;
  /** Called after a failure too. */
  close(): Promise<void>;
}

export interface TrialContext {
  readonly platform: Platform;
  readonly fault: Fault;
  readonly column: Column;
  readonly settings: CompareSettings;
  readonly subject: TrialTopology;
  readonly interruption: AbortSignal;
}

export type OpenLoad = (context: TrialContext) => Load;
