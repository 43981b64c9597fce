/**
 * Commands of a replica's AOF that no position mark follows yet. They wait for that mark.
 *
 * If the file ends inside a command first, the write was incomplete, for example because of a power failure. The position after the
 * commands that are left of it is unknown. So they are not executed, and the master sends them again.
 */
import type { Request } from '../../../base/resp/request.js';

/** An incomplete write is never larger than this, so more bytes show that another program has written to the AOF. */
const MAX_WRITE_BYTES = 8 * 1024 * 1024;

export interface LoggedCommand {
  readonly request: Request;
  /** Bytes of the file before the command. */
  readonly start: number;
  /** The checksum of the file before the command, if the command is MULTI or the first one that waits. */
  readonly checksum: number;
}

export class CommandsAwaitingOffset {
  private commands: LoggedCommand[] = [];
  private executed = 0;
  private isReleased = false;
  private isInTransaction = false;

  get count(): number {
    return this.commands.length - this.executed;
  }

  /** Whether the commands end inside a transaction, so that the file must not end here: EXEC is missing. */
  get endsInTransaction(): boolean {
    return this.isInTransaction;
  }

  /** Bytes of the file before the first of these commands. */
  get start(): number {
    return this.commands[0].start;
  }

  /** The file offset of the first command that has not been executed; undefined without one. */
  get nextStart(): number | undefined {
    return this.commands.at(this.executed)?.start;
  }

  /** The checksum of the file before the first of these commands. */
  get checksum(): number {
    return this.commands[0].checksum;
  }

  add(command: LoggedCommand): void {
    this.commands.push(command);
    if (command.request.isWord(0, 'multi')) this.isInTransaction = true;
    else if (command.request.isWord(0, 'exec')) this.isInTransaction = false;
    if (command.start - this.start > MAX_WRITE_BYTES) this.release();
  }

  release(): void {
    if (this.count > 0) this.isReleased = true;
  }

  /** The next command to execute; null if there is none, or if the commands wait. */
  next(): LoggedCommand | null {
    if (!this.isReleased) return null;
    const command = this.commands[this.executed++];
    if (this.count === 0) this.clear();
    return command;
  }

  clear(): void {
    this.commands = [];
    this.executed = 0;
    this.isReleased = false;
    this.isInTransaction = false;
  }
}
