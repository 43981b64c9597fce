/**
 * Buffers the input of a virtual connection that has arrived out of order, by overtaking earlier input on another subflow. The connection's
 * window limits the amount.
 */
import { DEFAULT_KNOBS } from '../platform/tuning-constants.js';
import { MAX_WINDOW_BYTES } from './frames.js';
import { ReceiveBuffer, type MemoryAccount } from './receive-buffer.js';
import { SUBFLOW_COUNT } from './subflow.js';

/**
 * An upper bound on the runs in flight. At least every second switch of subflow comes with long output, so no window can hold this many
 * runs.
 */
const MAX_RUNS = (4 * MAX_WINDOW_BYTES) / DEFAULT_KNOBS.linkShortDataBytes;
const BLOCK_BYTES = 256;

/** The frames that follow a `Position` frame on its subflow. */
export interface Run {
  readonly subflowIndex: number;
  readonly position: number;
  readonly bytes: ReceiveBuffer;
  endsWithClose: boolean;
}

export class ReorderBuffer {
  private readonly runs = Array.from({ length: SUBFLOW_COUNT }, (): Run[] => []);
  private count = 0;

  constructor(private readonly account: MemoryAccount) {}

  get isEmpty(): boolean {
    return this.count === 0;
  }

  /** Returns false for more runs than a sender can have in flight. */
  begin(subflowIndex: number, position: number): boolean {
    const bytes = new ReceiveBuffer(this.account, BLOCK_BYTES);
    this.runs[subflowIndex].push({ subflowIndex, position, bytes, endsWithClose: false });
    return ++this.count <= MAX_RUNS;
  }

  /** The run to which the next frames of a subflow belong, if that run is still waiting for earlier input. */
  lastOf(subflowIndex: number): Run | undefined {
    return this.runs[subflowIndex].at(-1);
  }

  /** Removes the run that begins at a position. */
  take(position: number): Run | undefined {
    const run = this.runs.find((subflowRuns) => subflowRuns.at(0)?.position === position)?.shift();
    if (run !== undefined) this.count--;
    return run;
  }

  clear(): void {
    for (const subflowRuns of this.runs) for (const { bytes } of subflowRuns.splice(0)) bytes.clear();
    this.count = 0;
  }
}
