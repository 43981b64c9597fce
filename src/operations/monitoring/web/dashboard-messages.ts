/** The messages that the dashboard gets besides the model and the failovers. */

export type Fault = 'kill' | 'freeze' | 'resume' | 'cut' | 'heal' | 'restart';

/** The state of a topology of `vedette up`. */
export interface LabState {
  /** The processes, each with the name under which the status shows it, and the faults that are possible now. */
  readonly processes: readonly {
    readonly name: string;
    readonly state: 'running' | 'paused' | 'down';
    readonly faults: readonly Fault[];
  }[];
  /** The proxy that the test load goes through; null without one. */
  readonly proxy: { readonly address: string; readonly clients: number; readonly failovers: number } | null;
  readonly isLoaded: boolean;
  /** The writes of the load in the last intervals, each as a rate per second. */
  readonly samples: readonly {
    readonly timeMs: number;
    readonly acknowledged: number;
    readonly failed: number;
  }[];
  /** The latest periods in which writes have failed or waited, with the error counts by code. */
  readonly pauses: readonly {
    readonly startMs: number;
    readonly ms: number;
    readonly errors: Readonly<Record<string, number>>;
  }[];
}
