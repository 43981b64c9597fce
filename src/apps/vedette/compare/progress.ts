/**
 * Shows the progress and the remaining time of the trials. On a terminal one line is redrawn every second; elsewhere
 * each trial prints a line when it begins.
 */
import { sum } from '../../../base/platform/arrays.js';
import type { Platform, Timer } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import { bytesFromText } from '../../../base/resp/ascii.js';

const BAR_WIDTH = 24;
const REDRAW_INTERVAL_MS = 1000;
const CLEAR_LINE = '\r\x1b[K';

/** The progress of steps that run one after the other. */
export interface ProgressState {
  /** The expected duration of each step, estimated before the first one. */
  readonly expectedMs: readonly number[];
  /** The number of finished steps, and their total duration. */
  readonly done: number;
  readonly doneMs: number;
  /** The time since the current step began. */
  readonly currentMs: number;
  readonly description: string;
}

export class Progress {
  private readonly expectedMs: number[];
  private done = 0;
  private doneMs = 0;
  private current: { readonly description: string; readonly startMs: number } | null = null;
  private readonly redraw: Timer | null;

  constructor(
    private readonly terminal: Terminal,
    private readonly platform: Pick<Platform, 'clock' | 'timers'>,
    expectedMs: readonly number[],
  ) {
    this.expectedMs = [...expectedMs];
    this.redraw = terminal.isOutputTerminal
      ? platform.timers.every(REDRAW_INTERVAL_MS, () => this.draw())
      : null;
  }

  begin(description: string): void {
    this.current = { description, startMs: this.platform.clock.monotonicMs() };
    this.draw();
  }

  /** Ends the current step. A skipped step says nothing about the speed of the machine. */
  finish(isMade = true): void {
    if (!isMade) this.expectedMs[this.done] = 0;
    this.doneMs += this.currentMs;
    this.done++;
    this.current = null;
  }

  /** Removes the progress line. */
  end(): void {
    this.redraw?.cancel();
    if (this.terminal.isOutputTerminal) this.terminal.writeError(CLEAR_LINE);
  }

  private get currentMs(): number {
    return this.current === null ? 0 : this.platform.clock.monotonicMs() - this.current.startMs;
  }

  private draw(): void {
    if (this.current === null) return;
    const { expectedMs, done, doneMs, currentMs } = this;
    const line = progressLine({ expectedMs, done, doneMs, currentMs, description: this.current.description });
    this.terminal.writeError(bytesFromText(this.terminal.isOutputTerminal ? CLEAR_LINE + line : `${line}\n`));
  }
}

/**
 * Formats the progress line. The finished steps show how much slower this machine is than expected. A step that takes longer than expected
 * counts as finished.
 */
export function progressLine({ expectedMs, done, doneMs, currentMs, description }: ProgressState): string {
  const expectedDoneMs = sum(expectedMs.slice(0, done));
  const slowness = done === 0 ? 1 : doneMs / expectedDoneMs;
  const currentDoneMs = Math.min(expectedMs[done]!, currentMs / slowness);
  const totalMs = sum(expectedMs);
  const remainingMs = totalMs - expectedDoneMs - currentDoneMs;
  const filled = Math.floor((1 - remainingMs / totalMs) * BAR_WIDTH);
  const bar = '#'.repeat(filled) + '.'.repeat(BAR_WIDTH - filled);
  return `[${bar}] ${done}/${expectedMs.length}  ${formatDuration(remainingMs * slowness)} left  ${description}`;
}

function formatDuration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
}
