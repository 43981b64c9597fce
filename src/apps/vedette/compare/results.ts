/**
 * The results of a comparison (results-file.ts writes and reads them). An incompatible change
 * increases the number in `schema`.
 *
 * All times are milliseconds. Fields named `atMs` count from the fault.
 */
import type { ColumnIdentity, Fault, Limits, RunSettings } from './settings.js';

export const SCHEMA = 'vedette-compare/1';

export interface CompareResults {
  readonly schema: typeof SCHEMA;
  /** ISO 8601, UTC. */
  readonly startedAt: string;
  readonly settings: RunSettings & {
    /** The first of `faults`. */
    readonly fault: Fault;
    readonly limits?: Limits;
    readonly commandLine?: string;
    /** The user's configuration files. */
    readonly files?: readonly string[];
    /** Sentences that describe the differences from the user's configuration files, apart from those that define a column. */
    readonly changes?: readonly string[];
  };
  readonly environment: {
    readonly vedette: string;
    readonly operatingSystem: string;
    readonly cores?: number;
    /** The machine's load average before the first trial, and the highest one after a trial. */
    readonly load?: { readonly before: number; readonly highest: number };
  };
  /** One for each fault and topology. */
  readonly columns: readonly ColumnResults[];
}

export interface ColumnResults extends ColumnIdentity {
  readonly fault: Fault;
  /** The version that the servers report, for example `7.2.0`. Null when the column was skipped. */
  readonly version: string | null;
  /** Why the fault does not apply to this column; null if it applies. */
  readonly skipped: string | null;
  /** Why a trial could not be run. */
  readonly problem?: string;
  /** The number of trials that were discarded, because their fault did not happen as intended. */
  readonly discarded?: number;
  /** The steps that the configuration implies. */
  readonly budget: readonly BudgetStep[];
  readonly trials: readonly TrialResult[];
}

export interface BudgetStep {
  readonly step: 'detection' | 'agreement' | 'election' | 'promotion' | 'discovery';
  readonly fromMs: number;
  readonly toMs: number;
  readonly why: string;
}

export interface TrialResult {
  /** The longest gap between acknowledged writes to the faulted master's keys that ends after the fault. Null if writes never resumed. */
  readonly windowMs: number | null;
  /** Like `windowMs`, for the keys of other masters; null when there are none (Sentinel). */
  readonly otherKeysWindowMs: number | null;
  /** The share of the keys written during `windowMs` whose write failed, or waited until its end. Absent with `--exec`. */
  readonly keysAffected?: number;
  readonly writes: {
    readonly acknowledged: number;
    readonly failed: number;
    /** Acknowledged writes that are missing after the recovery. */
    readonly lost: number;
    /** Writes that ran more than once. */
    readonly twice?: number;
    /** Writes that the old master acknowledged after the new one was promoted. */
    readonly onOldMaster: number;
  };
  readonly reads: {
    readonly answered: number;
    readonly failed: number;
    /** Reads that missed a write that had been acknowledged, or returned to a client, before the read began. */
    readonly stale: number;
  };
  /** Number of errors by kind. */
  readonly errors: Readonly<Record<string, number>>;
  /** Latencies of acknowledged operations, counted from the scheduled time. */
  readonly latency: readonly LatencyPoint[];
  readonly phases: readonly PhaseMark[];
  /** Number of replicas that became masters, and number of failover attempts. */
  readonly promotions: number;
  readonly attempts: number;
  /** The end of the fault. */
  readonly repairAtMs: number;
  /** The longest time for which the measuring process itself was blocked. The other figures cannot be more precise. */
  readonly stallMs: number;
  readonly throughput: Throughput;
  /** The throughput and latency without a fault; null if the run does not measure them. */
  readonly beforeFault: SteadyState | null;
  /** Only with `--exec`. Stale reads are then not measured, and are 0. */
  readonly program?: ProgramResult;
  /** Only with `--check`. */
  readonly check?: CheckResult;
  /** Absent in the results of 0.6.0 and earlier. */
  readonly evidence?: Evidence;
}

/** The observations from which the causes of a failure are derived. They do not depend on the limits. */
export interface Evidence {
  /** The time from the fault until the servers accepted writes again; null if they did not, or never stopped. */
  readonly serversMs: number | null;
  /** The time from the servers' recovery to the client's next acknowledged write; null without such a write. */
  readonly clientMs: number | null;
  /** The servers needed a new master, and got none while the fault lasted. */
  readonly hasNoMaster: boolean;
  /** Null if the client followed the failover while the fault lasted, or resumed all its writes without one. */
  readonly stuck: Stuck | null;
  /** Only with `--exec`: the work of a connection that was not used again in time, so that the trial cannot tell whether it follows. */
  readonly idle?: string;
  /** Only with `--exec`: the work of such a connection that is taken to be a spare one of a pool, or to have finished. */
  readonly spare?: string;
  /** Only with `--exec`: the program's usual time from one write to the next. */
  readonly intervalMs?: number;
  /** Only with `--exec`: the kinds of writes that the program sent before the fault, and never after it. */
  readonly notRepeated?: readonly string[];
  /** The lost writes by the way in which they were lost. */
  readonly lost: Readonly<Partial<Record<Loss, number>>>;
  /** The acknowledged writes that could not be checked, by the reason. */
  readonly unchecked: Readonly<Partial<Record<Unchecked, number>>>;
  /** Writes that ran without a reply, and whose repetition would look like the program's next write. */
  readonly maybeRepeated: number;
  /** The commands that ran twice, each with the start of its first key. */
  readonly repeatedCommand?: string;
  /** Whether each second run was seen to change data. */
  readonly hasRepeatChangedData?: boolean;
  /** Sentences about the lines of the user's files that have kept the servers from failing over or accepting writes. */
  readonly blockingLines: readonly string[];
}

export interface Stuck {
  /**
   * What the client did instead of following the failover:
   * - `waiting`: it waited for a reply from the former master;
   * - `former-master`: it wrote to the former master;
   * - `never-asked`: it did not look up the new master;
   * - `refused`: it reached the new master or the proxy, and got errors;
   * - `silent`: none of these.
   */
  readonly state: 'waiting' | 'former-master' | 'never-asked' | 'refused' | 'silent';
  /** The command that the client waited for stopped sending or sent to the former master, or the code of the error that it got. */
  readonly detail?: string;
  /** Set if the client's other commands did reach the new master. */
  readonly isPartial?: true;
}

/**
 * - `former-master`: acknowledged by the former master after the promotion;
 * - `unreplicated`: acknowledged before the promotion, and never got to the new master;
 * - `empty-restart`: the master restarted without it, or acknowledged it between its restart and the promotion;
 * - `second-promotion`: lost in a promotion that followed the first one, or that replaced another master than the faulted one;
 * - `power`: no server had it on disk.
 */
export type Loss = 'former-master' | 'unreplicated' | 'empty-restart' | 'second-promotion' | 'power';

export type Unchecked = 'unpaired' | 'refused' | 'evicted' | 'keyless' | 'unreadable';

export interface CheckResult {
  /** Null if the check did not exit in time. */
  readonly exitStatus: number | null;
  /** The tail of the check's output. */
  readonly output: string;
}

export interface ProgramResult {
  /** Null if the program ran until the trial stopped it. */
  readonly exitStatus: number | null;
  readonly hasExitedEarly?: boolean;
  /** The library names and versions that the program's connections sent with CLIENT SETINFO. */
  readonly libraries?: readonly Library[];
  /** The number of error replies that the program got from the servers, by error code. Redirections are included. */
  readonly errorReplies: Readonly<Record<string, number>>;
  /** Writes of which it is not known whether they were lost. */
  readonly uncheckedWrites: number;
  /** The tail of the program's output, if it failed or was stuck. */
  readonly output?: string;
}

export interface Library {
  readonly name: string;
  readonly version: string;
}

export interface SteadyState {
  /** Acknowledged writes, when each client sends the next ones as soon as it gets replies. */
  readonly writesPerSecond: number;
  /** Latencies at the rate of the trial. */
  readonly latency: readonly LatencyPoint[];
}

export interface LatencyPoint {
  readonly percentile: number;
  readonly ms: number;
}

/** The phases with their labels. Those are short, because they share a line of 80 characters with four columns of figures. */
export const PHASES = {
  suspected: 'first suspicion',
  confirmed: 'down (ODOWN, FAIL)',
  scheduled: 'election scheduled',
  election: 'election started',
  vote: 'first vote',
  elected: 'elected',
  promoted: 'promoted',
  announced: 'clients notified',
  'first-write': 'writes resumed',
  'clients-moved': 'all clients moved',
  rejoined: 'old master back',
} as const;
export type Phase = keyof typeof PHASES;

export interface PhaseMark {
  readonly phase: Phase;
  readonly atMs: number;
  /** The observer that reached the phase: a sentinel, a node, `clients` or `all`. */
  readonly observer: string;
}

export interface Throughput {
  readonly bucketMs: number;
  /** The start of the first bucket. */
  readonly fromMs: number;
  /** Number of operations per bucket, by the time of their outcome. */
  readonly acknowledged: readonly number[];
  readonly failed: readonly number[];
}
