/** Uploads segments and the objects that they refer to in order, and buffers them while the storage fails. */
import { delay } from '../../../base/platform/delay.js';
import { BackupError } from '../errors.js';
import type { Summary } from '../format/types.js';
import type { FollowerContext } from './continuous-backup-context.js';

const RETRY_DELAY_MS = 1000;

interface Waiting {
  readonly name: string;
  /** Null for objects other than segments. */
  readonly summary: Summary | null;
  readonly sizeBytes: number;
  readonly encode: () => Promise<Buffer>;
}

export class SegmentUploadQueue {
  waitingBytes = 0;
  private readonly waiting: Waiting[] = [];
  private storing: Promise<void> = Promise.resolve();
  private readonly ending = new AbortController();

  constructor(
    private readonly context: FollowerContext,
    private readonly onStored: (summary: Summary) => void,
  ) {}

  get summaries(): Summary[] {
    return this.waiting.flatMap(({ summary }) => summary ?? []);
  }

  add(object: Waiting): void {
    this.waitingBytes += object.sizeBytes;
    if (this.waiting.push(object) === 1) this.storing = this.storeAll();
  }

  /** Stores the rest, but gives up at the next failure. Resolves to whether everything is stored. */
  async end(): Promise<boolean> {
    this.ending.abort();
    await this.storing;
    return this.waiting.length === 0;
  }

  private async storeAll(): Promise<void> {
    let bytes: Buffer | null = null;
    while (this.waiting.length > 0) {
      const [{ name, summary, sizeBytes, encode }] = this.waiting;
      bytes ??= await encode();
      const isLastAttempt = this.ending.signal.aborted;
      try {
        // The name is unique to this process, so an existing object is from an attempt whose reply was lost.
        await this.context.location.create(name, bytes, true);
      } catch (error) {
        if (!(error instanceof BackupError)) throw error;
        this.context.notes.problem('storage', error.message);
        if (isLastAttempt) return;
        await delay(this.context.machine.timers, RETRY_DELAY_MS, this.ending.signal);
        continue;
      }
      this.waiting.shift();
      this.waitingBytes -= sizeBytes;
      bytes = null;
      this.context.notes.clear('storage');
      if (summary !== null) this.onStored(summary);
    }
  }
}
