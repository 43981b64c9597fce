/** The raw observations of one trial. Times are monotonic milliseconds. */
import type { Step } from '../../../operations/monitoring/history/failovers.js';
import type { Operation } from './operations.js';
import type { ProgramResult } from './results.js';
import type { Mode } from './settings.js';

export interface Observation {
  readonly mode: Mode;
  readonly operations: readonly Operation[];
  /** Numbers of the writes that were acknowledged, but are missing after the recovery. */
  readonly lostWrites: readonly number[];
  /** Numbers of writes without a reply that a read returned, but that are missing after the recovery. */
  readonly vanishedWrites: readonly number[];
  /** The number of writes that ran more than once; absent if the workload cannot show that. */
  readonly repeatedWrites?: number;
  /** Whether the faulted master had the key of this write. */
  readonly isAffected: (number: number) => boolean;
  /** Whether the figures include this client. When a fault divides the clients, only one side is measured. */
  readonly isMeasured: (client: number) => boolean;
  /** The longest time for which the measuring process itself was blocked. */
  readonly stallMs: number;
  readonly events: readonly TimedEvent[];
  /** The master that the fault was applied to. */
  readonly faulted: { readonly address: string };
  readonly faultMs: number;
  /** The end of the fault: killed processes were started again, cut links were restored. */
  readonly repairMs: number;
  /** The time at which all members ran, agreed and were synchronised again; null: never. */
  readonly rejoinedMs: number | null;
  /** Acknowledged writes per second at full speed before the fault; null: not measured. */
  readonly writesPerSecond: number | null;
  /** Only if the user's program was the client. */
  readonly program?: ProgramObservation;
}

export interface ProgramObservation {
  readonly result: ProgramResult;
  /** The time at which it exited, or was asked to. */
  readonly endMs: number;
  /** A write to the faulted master after this time shows that the program has got over the fault. */
  readonly recoveryMs: number;
}

/** A step with the name of its observer. */
export type TimedEvent = Pick<Step, 'observer' | 'event' | 'master' | 'replica'> & { readonly atMs: number };
