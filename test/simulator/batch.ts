/**
 * Runs many seeds in sequence. Prints each failure immediately, and the coverage counts at the end. A resume file can store the progress
 * and the counts, so that a later call continues the batch.
 */
import type { Platform } from '../../src/base/platform/platform.js';
import type { Terminal } from '../../src/base/platform/terminal.js';
import { bytesFromText } from '../../src/base/resp/ascii.js';
import { CoverageSum, type Coverage, type CoverageTotals } from './report/coverage.js';

export interface SeedOutcome {
  readonly coverage: Coverage;
  readonly virtualMs: number;
  /** The report of a run that has broken a rule; null for any other. */
  readonly failure: string | null;
}

export interface BatchOptions<RunKind extends string> {
  readonly runSeed: (kind: RunKind, seed: string) => Promise<SeedOutcome>;
  /** The command that repeats one run; null: a failure is printed without it. */
  readonly replayCommand: ((kind: RunKind, seed: string) => string) | null;
  readonly kinds: readonly RunKind[];
  readonly from: number;
  /** Runs of each kind. */
  readonly seeds: number;
  /** No run of a kind begins after this time. */
  readonly limitMs: number;
  /** The file that keeps the progress; null: no file. */
  readonly resumePath: string | null;
}

/** The progress with one kind of run. */
interface Progress {
  next: number;
  failed: number[];
  virtualMs: number;
  tookMs: number;
  coverage: CoverageTotals;
}

const INITIAL_PROGRESS = { virtualMs: 0, tookMs: 0, coverage: { runs: 0, counts: {} } };

const SAVE_EVERY = 10;
const PRINT_EVERY = 100;
const FILE_MODE = 0o644;

/** The file with the progress of a batch cannot be used. */
export class ResumeFileError extends Error {
  override readonly name = 'ResumeFileError';
}

export class Batch<RunKind extends string> {
  private readonly progress: Record<string, Progress> = {};

  constructor(
    private readonly platform: Platform,
    private readonly terminal: Terminal,
    private readonly options: BatchOptions<RunKind>,
  ) {}

  /** Returns 1 when a rule was broken in any run. @throws ResumeFileError before the first one */
  async run(): Promise<number> {
    const { kinds, resumePath } = this.options;
    if (resumePath !== null) this.useResumeFile(resumePath);
    for (const kind of kinds) await this.runKind(kind);
    return Object.values(this.progress).some(({ failed }) => failed.length > 0) ? 1 : 0;
  }

  /** Continues from the file, or creates it now, so that a path that cannot be written fails before the first run. */
  private useResumeFile(path: string): void {
    const { disk } = this.platform;
    try {
      if (disk.statusSync(path) !== null)
        Object.assign(this.progress, parseProgress(disk.readFileSync(path)));
      this.save();
    } catch (error) {
      throw new ResumeFileError(`--resume cannot use ${path}: ${(error as Error).message}`, { cause: error });
    }
  }

  private async runKind(kind: RunKind): Promise<void> {
    const { from, seeds, limitMs, replayCommand } = this.options;
    const progress = (this.progress[kind] ??= { next: from, failed: [], ...INITIAL_PROGRESS });
    const sum = new CoverageSum(progress.coverage);
    const { clock } = this.platform;
    const startedMs = clock.monotonicMs() - progress.tookMs;
    while (progress.next < from + seeds && progress.tookMs < limitMs) {
      const seed = String(progress.next);
      const outcome = await this.options.runSeed(kind, seed);
      sum.add(outcome.coverage);
      progress.virtualMs += outcome.virtualMs;
      progress.tookMs = clock.monotonicMs() - startedMs;
      if (outcome.failure !== null) {
        progress.failed.push(progress.next);
        this.print(outcome.failure);
        if (replayCommand !== null) this.print(`Replay: ${replayCommand(kind, seed)}\n`);
      }
      progress.next++;
      progress.coverage = sum.toTotals();
      if (sum.runs % SAVE_EVERY === 0) this.save();
      if (sum.runs % PRINT_EVERY === 0) {
        const seconds = (progress.tookMs / 1000).toFixed(0);
        this.print(`${kind}: ${sum.runs} runs in ${seconds} s, ${progress.failed.length} failed\n`);
      }
    }
    this.save();
    this.summarize(kind, sum, progress);
  }

  private summarize(kind: RunKind, sum: CoverageSum, { failed, virtualMs, tookMs }: Progress): void {
    const speed = tookMs === 0 ? 0 : virtualMs / tookMs;
    this.print(
      `\n${kind}: ${sum.runs} runs, ${failed.length} failed${failed.length > 0 ? ` (seeds ${failed.join(', ')})` : ''}; ` +
        `${(virtualMs / 60_000).toFixed(0)} simulated minutes in ${(tookMs / 1000).toFixed(0)} s (${speed.toFixed(0)} times real time)\n`,
    );
    for (const { name, total, runs } of sum.rows()) {
      this.print(`  ${name.padEnd(44)} ${String(total).padStart(9)}  in ${runs} runs\n`);
    }
  }

  private save(): void {
    const { resumePath } = this.options;
    if (resumePath === null) return;
    const text = JSON.stringify(this.progress);
    this.platform.disk.replaceFileSync(resumePath, Buffer.from(text), FILE_MODE);
  }

  private print(text: string): void {
    this.terminal.write(bytesFromText(text));
  }
}

/** @throws Error when the file was not written by a batch */
function parseProgress(bytes: Buffer): Record<string, Progress> {
  const value = JSON.parse(bytes.toString()) as Record<string, Partial<Progress> | null> | null;
  const isProgress =
    typeof value === 'object' &&
    value !== null &&
    Object.values(value).every((each) => Number.isInteger(each?.next) && Array.isArray(each?.failed));
  if (!isProgress) throw new Error('it was not written by a batch');
  return value as Record<string, Progress>;
}
