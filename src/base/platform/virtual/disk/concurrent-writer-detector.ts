/** Detects when a file of a virtual disk gets a second writer, which is always a bug in the program. */

/** The process that writes. Its files are closed when it ends. */
export interface WritingProcess {
  readonly name: string;
  readonly isAlive: boolean;
}

export class ConcurrentWriterDetector {
  /** Called with a description of the fault. */
  onSecondWriter: (text: string) => void = () => undefined;
  /** The current writers, keyed by open file, or by the path of a file that is being replaced. */
  private readonly present = new Map<object | string, { readonly process: WritingProcess }>();

  /** A process begins to write. Returns the function that ends this. */
  begin(target: object | string, path: string, process: WritingProcess): () => void {
    const { present } = this;
    for (const [other, writer] of present) if (!writer.process.isAlive) present.delete(other);
    const first = present.get(target);
    if (first !== undefined) {
      this.onSecondWriter(`${process.name} writes ${path} while ${first.process.name} is still writing it`);
    }
    const writer = { process };
    present.set(target, writer);
    return () => {
      if (present.get(target) === writer) present.delete(target);
    };
  }
}
