/** Checks the trials against the limits of the command line. Each limit applies to every single trial. Pure. */
import { maxOf } from '../../../base/platform/arrays.js';
import { counted } from '../wrap.js';
import { capitalised, nameOfColumn, triedOf } from './figures.js';
import type { ColumnResults, CompareResults, TrialResult } from './results.js';
import { formatMs } from './table.js';

export interface Limits {
  /** In milliseconds. */
  readonly maxPause?: number;
  readonly maxFailed?: number;
  readonly maxLost?: number;
}

/** One sentence for each limit that a column has exceeded. A program that has failed exceeds a limit too. */
export function violationsOf(results: CompareResults, limits: Limits): string[] {
  return triedOf(results).flatMap((column) =>
    problemsOf(column, limits).map((problem) => `${capitalised(nameOfColumn(column))}: ${problem}.`),
  );
}

function problemsOf(
  { trials }: ColumnResults,
  { maxPause = Infinity, maxFailed = Infinity, maxLost = Infinity }: Limits,
): string[] {
  const worst = (valueOf: (trial: TrialResult) => number): number => maxOf(trials.map(valueOf));
  const pauseMs = worst(({ windowMs }) => windowMs ?? Infinity);
  const failed = worst(({ writes, reads }) => writes.failed + reads.failed);
  const lost = worst(({ writes }) => writes.lost);
  const mayBeLost = worst(({ writes, program }) => writes.lost + (program?.uncheckedWrites ?? 0));
  const status = worst(({ program }) => program?.exitStatus ?? 0);
  const problems: string[] = [];
  if (pauseMs > maxPause) {
    const pause = pauseMs === Infinity ? 'writes that never resumed' : `a pause of ${formatMs(pauseMs)} ms`;
    problems.push(`${pause}, with --max-pause ${maxPause}ms`);
  }
  if (failed > maxFailed)
    problems.push(`${counted(failed, 'failed operation')}, with --max-failed ${maxFailed}`);
  if (lost > maxLost) problems.push(`${counted(lost, 'lost write')}, with --max-lost ${maxLost}`);
  else if (mayBeLost > maxLost)
    problems.push(`${counted(mayBeLost, 'write')} may be lost, with --max-lost ${maxLost}`);
  if (status !== 0) problems.push(`the program exited with status ${status}`);
  return problems;
}
