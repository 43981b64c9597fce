/**
 * `--intrinsic-latency`: measures the delays that this machine causes, by repeating a small computation. It uses no
 * server. The result includes pauses of the JavaScript engine.
 */
import type { ModeContext } from './mode.js';

/** The number of computations between turns of the event loop, which handle Ctrl-C. */
const RUNS_PER_TURN = 5000;

export function intrinsicLatency({ platform, terminal, options }: ModeContext): Promise<number> {
  const { clock, timers, processes } = platform;
  const durationMs = options.modes.intrinsicSeconds * 1000;
  const endMs = clock.monotonicMs() + durationMs;
  let [runs, maxMicroseconds, isCanceled] = [0, 0, false];
  const stopListening = processes.onSignal('SIGINT', () => (isCanceled = true));

  /** Returns true at the end of the measurement. */
  const measure = (): boolean => {
    for (let i = 0; i < RUNS_PER_TURN; i++) {
      const startMs = clock.monotonicMs();
      busyWork();
      const nowMs = clock.monotonicMs();
      const microseconds = Math.floor((nowMs - startMs) * 1000);
      runs++;
      if (microseconds > maxMicroseconds) {
        maxMicroseconds = microseconds;
        terminal.write(`Max latency so far: ${microseconds} microseconds.\n`);
      }
      if (nowMs > endMs) return true;
    }
    return isCanceled;
  };

  return new Promise((resolve) => {
    const turn = (): void => {
      if (!measure()) {
        timers.after(0, turn);
        return;
      }
      stopListening();
      const average = (durationMs * 1000) / runs;
      terminal.write(
        `\n${runs} total runs (avg latency: ${average.toFixed(4)} microseconds / ` +
          `${(average * 1000).toFixed(2)} nanoseconds per run).\n` +
          `Worst run took ${(maxMicroseconds / average).toFixed(0)}x longer than the average latency.\n`,
      );
      resolve(0);
    };
    turn();
  });
}

/** A few microseconds of work that the compiler cannot remove: RC4's key setup. */
function busyWork(): number {
  const state = new Uint8Array(256);
  for (let i = 0; i < state.length; i++) state[i] = i;
  let [i, j, sum] = [0, 0, 0];
  for (let left = 1000; left > 0; left--) {
    i = (i + 1) & 0xff;
    const moved = state[i]!;
    j = (j + moved) & 0xff;
    const other = state[j]!;
    state[i] = other;
    state[j] = moved;
    sum += state[(moved + other) & 0xff]!;
  }
  return sum;
}
