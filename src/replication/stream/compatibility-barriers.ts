/**
 * Barriers: the offsets in the replication stream that some kinds of replicas cannot pass, because they cannot execute the command there
 * (replica-incompatible-commands.ts). Such a replica is disconnected before it gets the command, and needs a snapshot from after it.
 */
import { Request } from '../../base/resp/request.js';
import { LIMITED_KINDS, type LimitedKind, type ReplicaKind } from '../master/replica-capabilities.js';
import { ReplicaIncompatibleCommands } from './replica-incompatible-commands.js';

export interface Barrier {
  /** The offset of the last byte of the command. */
  readonly offset: number;
  /** The name and the key of the command. */
  readonly description: string;
}

/** Called for each kind that cannot execute a command, before the command can be sent. */
export type BarrierListener = (kind: LimitedKind, barrier: Barrier) => void;

export class CompatibilityBarriers {
  private readonly commands = new ReplicaIncompatibleCommands();
  private readonly last = new Map<ReplicaKind, Barrier>();

  constructor(private readonly onBarrier: BarrierListener) {}

  /** @param offset the offset of the command's last byte */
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

  /**
   * Examines commands from the disk, which an earlier process may have added to the stream. Returns their first barrier for a kind of
   * replica.
   * @param offset the offset before their first byte
   */
  examineEarlier(kind: ReplicaKind, bytes: Buffer, offset: number): Barrier | null {
    if (kind === 'any') return null;
    const request = new Request();
    for (let at = 0; at < bytes.length;) {
      const isCommand = request.locate(bytes, at, bytes.length);
      const command = isCommand ? this.commands.find(bytes, at, request.end) : null;
      at = isCommand ? request.end : at + 1;
      if (command === null || command.executedBy.includes(kind)) continue;
      const barrier = { offset: offset + at, description: command.description };
      if (this.after(kind, barrier.offset) === null) this.last.set(kind, barrier);
      return barrier;
    }
    return null;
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

  /** Called when the stream restarts. */
  clear(): void {
    this.last.clear();
  }
}
