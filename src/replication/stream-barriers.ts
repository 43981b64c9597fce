/**
 * The places in a stream that some kinds of replicas cannot pass, because they cannot execute the command there
 * (newer-commands.ts). Such a replica is disconnected before it gets the command, and needs a snapshot from after it.
 */
import { LIMITED_KINDS, type LimitedKind, type ReplicaKind } from './master/replica-kind.js';
import { NewerCommands } from './newer-commands.js';

export interface Barrier {
  /** The offset of the last byte of the command. */
  readonly offset: number;
  /** The name and the key of the command. */
  readonly description: string;
}

export class StreamBarriers {
  /** Called for each kind that cannot execute a command, before the command can be sent. */
  onBarrier: (kind: LimitedKind, barrier: Barrier) => void = () => undefined;
  private readonly commands = new NewerCommands();
  private readonly last = new Map<ReplicaKind, Barrier>();

  /** Examines the next command of the stream. @param offset the offset of its last byte */
  examine(bytes: Buffer, start: number, end: number, offset: number): void {
    const command = this.commands.find(bytes, start, end);
    if (command === null) return;
    const barrier = { offset, description: command.description };
    for (const kind of LIMITED_KINDS) {
      if (command.executedBy.includes(kind)) continue;
      this.last.set(kind, barrier);
      this.onBarrier(kind, barrier);
    }
  }

  /** The last barrier for a replica that has the stream up to an offset; null if it can execute all that follows. */
  after(kind: ReplicaKind, offset: number): Barrier | null {
    const barrier = this.last.get(kind);
    return barrier !== undefined && barrier.offset > offset ? barrier : null;
  }

  /** Whether the stream has ever had a barrier for a kind. */
  hasStopped(kind: ReplicaKind): boolean {
    return this.last.has(kind);
  }

  /** The stream begins anew. */
  clear(): void {
    this.last.clear();
  }
}
