/**
 * The results of a comparison (results-file.ts writes and reads them). docs/internals/benchmarks.md lists the fields. An incompatible change
 * increases the number in `schema`.
 *
 * All times are milliseconds. Fields named `atMs` count from the fault.
 */
import type { Durability, ElectionDelay, Fault, Limits, Mode, Variant } from './settings.js';

export const SCHEMA = 'vedette-compare/1';

export interface CompareResults {
  readonly schema: typeof SCHEMA;
  /** ISO 8601, UTC. */
  readonly startedAt: string;
  readonly settings: {
    /** The first of `faults`. */
    readonly fault: Fault;
    readonly faults: readonly Fault[];
    readonly trials: number;
    readonly downAfterMs: number;
    readonly rate: number;
    readonly clients: number;
    /** Whether all connections used TLS. */
    readonly tls: boolean;
    /** Present with `--guards`. */
    readonly guards?: boolean;
    /** Only if it differs from `downAfterMs`. */
    readonly nodeTimeoutMs?: number;
    /** The command of `--exec`. With it `rate` and `clients` do not apply. */
    readonly command?: string;
    readonly holdMs?: number;
    /** The command of `--check`. */
    readonly check?: string;
    /** The limits that were given. */
    readonly limits?: Limits;
    readonly commandLine?: string;
    /** The user's configuration files. */
    readonly files?: readonly string[];
    /** Sentences about all that differs from these files. */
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

export interface ColumnResults {
  readonly fault: Fault;
  readonly mode: Mode;
  readonly engine: 'vedette' | 'stock';
  /** Of a stock engine: `Redis` or `Valkey`. It is Redis when absent. */
  readonly product?: string;
  /** Stands for `engine` in the names of columns, for example `Valkey 9.1.0`. */
  readonly label?: string;
  /** Null if the comparison is not about it; then it is plain. */
  readonly durability: Durability | null;
  /** Null with Sentinel. */
  readonly electionDelay: ElectionDelay | null;
  readonly variant?: Variant;
  /** The version that the servers report, for example `7.2.0`. Null when the column was skipped. */
  readonly version: string | null;
  /** The reason why the fault does not apply; null otherwise. */
  readonly skipped: string | null;
  /** The reason why a trial could not be made. */
  readonly problem?: string;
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
  /**
   * For keys of the faulted master: the longest time between two acknowledged writes that ends after the fault. Null
   * when writes did not become possible again before the trial ended.
   */
  readonly windowMs: number | null;
  /** The same for keys of other masters; null when there are none (sentinel). */
  readonly otherKeysWindowMs: number | null;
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
  /** The cost of the mode without a fault; null if the comparison is not about that. */
  readonly beforeFault: SteadyState | null;
  /** Only with `--exec`. Stale reads are then not measured, and are 0. */
  readonly program?: ProgramResult;
  /** Only with `--check`. */
  readonly check?: CheckResult;
  readonly evidence: Evidence;
}

/** What the causes of a failure are derived from. It does not depend on the limits. */
export interface Evidence {
  /** The time from the fault until the servers accepted writes again; null if they did not, or never stopped. */
  readonly serversMs: number | null;
  /** The time from then to the client's next acknowledged write; null without one. */
  readonly clientMs: number | null;
  /** The servers needed a new master, and got none while the fault lasted. */
  readonly hasNoMaster: boolean;
  /** Null if the client followed the failover while the fault lasted, or resumed all its writes without one. */
  readonly stuck: Stuck | null;
  /** Only of a program: its usual time from one write to the next. */
  readonly intervalMs?: number;
  /** Only of a program: the kinds of writes that it sent before the fault, and never after it. */
  readonly notRepeated?: readonly string[];
  /** The lost writes by the way in which they were lost. */
  readonly lost: Readonly<Partial<Record<Loss, number>>>;
  /** The acknowledged writes that could not be checked, by the reason. */
  readonly unchecked: Readonly<Partial<Record<Unchecked, number>>>;
  /** Writes that ran without a reply, and whose repetition would look like the program's next write. */
  readonly maybeRepeated: number;
  /** The name of a command that ran twice. */
  readonly repeatedCommand?: string;
  /** Sentences about the lines of the user's files that have kept the servers from failing over or accepting writes. */
  readonly blockingLines: readonly string[];
}

export interface Stuck {
  /**
   * What the client did instead:
   * - `waiting`: it waited for a reply of the former master;
   * - `former-master`: it wrote to the former master;
   * - `never-asked`: it did not ask for the new master;
   * - `refused`: it reached the new master or the proxy, and got errors;
   * - `silent`: none of these.
   */
  readonly state: 'waiting' | 'former-master' | 'never-asked' | 'refused' | 'silent';
  /** The command for which it waited or that it stopped sending, or the code of the error that it got. */
  readonly detail?: string;
  /** Its other commands did reach the new master. */
  readonly isPartial?: true;
}

/**
 * - `former-master`: acknowledged by the former master after the promotion;
 * - `unreplicated`: acknowledged before the promotion, and never got to the new master;
 * - `empty-restart`: the master restarted without it, or acknowledged it between its restart and the promotion;
 * - `power`: no server had it on disk.
 */
export type Loss = 'former-master' | 'unreplicated' | 'empty-restart' | 'power';

export type Unchecked = 'unpaired' | 'refused' | 'evicted' | 'keyless' | 'unreadable';

export interface CheckResult {
  /** Null if it did not end in time. */
  readonly exitStatus: number | null;
  /** The end of its output. */
  readonly output: string;
}

export interface ProgramResult {
  /** Null if it ran until the trial stopped it. */
  readonly exitStatus: number | null;
  /** Whether it exited before the trial stopped it. */
  readonly hasExitedEarly?: boolean;
  /** The names and versions that its connections gave in CLIENT SETINFO. */
  readonly libraries?: readonly Library[];
  /** The number of error replies that it got from the servers, by their first word. Redirections are included. */
  readonly errorReplies: Readonly<Record<string, number>>;
  /** Writes of which it is not known whether they were lost. */
  readonly uncheckedWrites: number;
  /** The end of its output, if it has failed or was stuck. */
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

export const PHASES = [
  'suspected',
  'confirmed',
  'scheduled',
  'election',
  'vote',
  'elected',
  'promoted',
  'announced',
  'first-write',
  'clients-moved',
  'rejoined',
] as const;
export type Phase = (typeof PHASES)[number];

export interface PhaseMark {
  readonly phase: Phase;
  readonly atMs: number;
  /** The observer that reached the phase: a sentinel, a node, `clients` or `all`. */
  readonly observer: string;
}

export interface Throughput {
  readonly bucketMs: number;
  /** The begin of the first bucket. */
  readonly fromMs: number;
  /** Number of operations per bucket, by the time of their outcome. */
  readonly acknowledged: readonly number[];
  readonly failed: readonly number[];
}
