export class RunDirectory {
  readonly path: string;
  /** Removes the processes and folders of the run. Returns a line for each one that is still there after `patienceMs`. */
  clear(withSkips: readonly string[], patienceMs?: number): Promise<string[]>;
  remove(): void;
}
