/** The messages that the page gets besides the model and the failovers. */

export type Fault = 'kill' | 'freeze' | 'resume' | 'cut' | 'heal' | 'restart';

/** The state of a topology of `vedette up`. */
export interface LabState {
  /** The faults that are possible now, by the addresses of the members. */
  readonly faults: Readonly<Record<string, readonly Fault[]>>;
  readonly isLoaded: boolean;
  /** The writes of the load in the last intervals, each as a rate per second. */
  readonly samples: readonly {
    readonly timeMs: number;
    readonly acknowledged: number;
    readonly failed: number;
  }[];
  /** The last times in which writes have failed, with the numbers of the errors by their codes. */
  readonly pauses: readonly {
    readonly startMs: number;
    readonly ms: number;
    readonly errors: Readonly<Record<string, number>>;
  }[];
}
