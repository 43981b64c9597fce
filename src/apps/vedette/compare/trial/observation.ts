/** The raw observations of one trial. Times are monotonic milliseconds. */
import type { Step } from '../../../../operations/monitoring/history/failovers.js';
import type { CheckResult, Evidence, ProgramResult } from '../results.js';
import type { Fault, Mode } from '../settings.js';
import type { Lag, Operation } from './operations.js';

export interface Observation extends LoadReport {
  readonly mode: Mode;
  readonly fault: Fault;
  readonly operations: readonly Operation[];
  readonly events: readonly TimedEvent[];
  /** `servers` has the names of the master and its replicas. */
  readonly faulted: { readonly address: string; readonly shard: number; readonly servers: readonly string[] };
  readonly faultMs: number;
  /** The time at which the trial knew of a new master; null if it saw none while the fault lasted. */
  readonly failoverMs: number | null;
  /** The end of the fault: killed processes were started again, cut links were restored. */
  readonly repairMs: number;
  /** What the clients still lacked when their time was up; null if they recovered. */
  readonly lag: Lag | null;
  /** Only with the fault `restart`: the time until the master responded again, and the settings that decide what follows. */
  readonly restart?: { readonly tookMs: number; readonly timeoutMs: number; readonly hasGuards: boolean };
  /** The time at which the servers were back, after a fault that needs no failover; null if they never came back or never went down. */
  readonly restoredMs: number | null;
  /** The time at which all members ran, agreed and were in sync again; null if that did not happen during the trial. */
  readonly rejoinedMs: number | null;
  /** The longest time for which the measuring process itself was blocked. */
  readonly stallMs: number;
  readonly blockingLines: readonly string[];
  readonly check?: CheckResult;
}

export interface LoadReport extends Pick<Evidence, 'unchecked'> {
  /** The time at which the clients stopped, or were told to stop. */
  readonly endMs: number;
  /** Numbers of the writes that were acknowledged, but are missing after the recovery. */
  readonly lostWrites: readonly number[];
  /** Numbers of writes without a reply that a read returned, but that are missing after the recovery. */
  readonly vanishedWrites?: readonly number[];
  readonly repeats: Readonly<{
    count: number;
    command?: string;
    possible?: number;
    hasChangedData?: boolean;
  }>;
  /** The clients that the times are about, if the fault divides the clients. Default: all. */
  readonly measuredClients?: ReadonlySet<number>;
  /** Acknowledged writes per second at full speed before the fault. */
  readonly writesPerSecond?: number;
  /** Only if the user's program was the client. */
  readonly program?: ProgramResult;
}

/** A step with the name of its observer. */
export type TimedEvent = Pick<Step, 'observer' | 'event' | 'master' | 'replica'> & { readonly atMs: number };
