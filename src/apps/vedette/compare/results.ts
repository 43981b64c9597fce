/**
 * The results of a comparison (results-file.ts writes and reads them). docs/internals/benchmarks.md lists the fields. An incompatible change
 * increases the number in `schema`.
 *
 * All times are milliseconds. Fields named `atMs` count from the fault.
 */
import type { Durability, ElectionDelay, Fault, Mode, Variant } from './settings.js';

export const SCHEMA = 'vedette-compare/1';

export interface CompareResults {
  readonly schema: typeof SCHEMA;
  /** ISO 8601, UTC. */
  readonly startedAt: string;
  readonly settings: {
    readonly fault: Fault;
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
  };
  readonly environment: {
    readonly vedette: string;
    readonly operatingSystem: string;
  };
  readonly columns: readonly ColumnResults[];
}

export interface ColumnResults {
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
  /** The reason why there are no trials; null otherwise. */
  readonly skipped: string | null;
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
    /** Writes that ran more than once; only in a comparison with a proxy. */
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
  /** Only with `--exec`. Stale reads and `stallMs` are then not measured, and are 0. */
  readonly program?: ProgramResult;
}

export interface ProgramResult {
  /** Null if it ran until the trial stopped it. */
  readonly exitStatus: number | null;
  /** The number of error replies that it got from the servers, by their first word. Redirections are included. */
  readonly errorReplies: Readonly<Record<string, number>>;
  /** Writes of which it is not known whether they were lost. */
  readonly uncheckedWrites: number;
  /** The end of its output, if it has failed. */
  readonly output?: string;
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
