/**
 * Shows the progress and the remaining time of the trials. On a terminal one line is redrawn every second; elsewhere
 * each trial prints a line when it begins.
 */
import type { Platform, Timer } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import { bytesFromText } from '../../../base/resp/ascii.js';

const BAR_WIDTH = 24;
const REDRAW_INTERVAL_MS = 1000;
const CLEAR_LINE = '\r\x1b[K';

export class Progress {
  private current = { done: 0, description: '', startMs: 0 };
  private readonly startMs: number;
  private readonly redraw: Timer | null;

  /** @param expectedMs the time of one trial, until the first has shown how fast this machine is */
  constructor(
    private readonly terminal: Terminal,
    private readonly platform: Pick<Platform, 'clock' | 'timers'>,
    private readonly count: number,
    private readonly expectedMs: number,
  ) {
    this.startMs = platform.clock.monotonicMs();
    this.redraw = terminal.isOutputTerminal
      ? platform.timers.every(REDRAW_INTERVAL_MS, () => this.draw())
      : null;
  }

  /** @param done the number of trials before this one */
  begin(done: number, description: string): void {
    this.current = { done, description, startMs: this.platform.clock.monotonicMs() };
    this.draw();
  }

  /** Removes the progress line. */
  end(): void {
    this.redraw?.cancel();
    if (this.terminal.isOutputTerminal) this.terminal.writeError(CLEAR_LINE);
  }

  private draw(): void {
    const { done, description, startMs } = this.current;
    const trialMs = done === 0 ? this.expectedMs : (startMs - this.startMs) / done;
    const left = this.count - done - Math.min(1, (this.platform.clock.monotonicMs() - startMs) / trialMs);
    const bar = '#'.repeat(Math.floor((1 - left / this.count) * BAR_WIDTH)).padEnd(BAR_WIDTH, '.');
    const seconds = Math.round((left * trialMs) / 1000);
    const time = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
    const line = `[${bar}] ${done}/${this.count}  ${time} left  ${description}`;
    this.terminal.writeError(bytesFromText(this.terminal.isOutputTerminal ? CLEAR_LINE + line : `${line}\n`));
  }
}
