/**
 * Suspension of a command that takes long, which is a script.
 *
 * The execution unit of a suspended command stays open, and the time of the keyspace does not advance. Other
 * clients get -BUSY, except for the few commands that can end the script. After the command has ended, the work
 * that waited for it continues: the rest of a transaction, a replication stream.
 */
import type { Client } from '../clients/client.js';
import type { Command } from './command.js';
import { GateRank, type Gate } from './gates.js';
import type { Server } from '../server.js';

export class Suspension implements Gate {
  readonly rank = GateRank.Busy;
  /** The error for other clients. Scripting sets it. */
  busyText = 'BUSY Redis is busy running a script.';
  private active = false;
  private closed = false;
  /** The rest of the transaction in which the suspended command runs. */
  private rest: (() => void) | null = null;
  private waiting: (() => void)[] = [];

  constructor(private readonly server: Server) {}

  /** True after the server was closed. A suspended command then never continues. */
  get isClosed(): boolean {
    return this.closed;
  }

  close(): void {
    this.closed = true;
  }

  get isActive(): boolean {
    return this.active;
  }

  /** Suspends the running command of a client. Its unit stays open. */
  begin(client: Client): void {
    this.active = true;
    this.server.stalls.noteSlow();
    // Inside EXEC the replies to the earlier commands are already written.
    if (this.server.dispatcher.deniesBlocking) client.mayHaveHalfReply = true;
    this.server.dispatcher.keepUnitOpen();
    this.server.gates.add(this);
    this.server.blocking.block(client, 0, null, () => undefined);
  }

  /** The suspended command has replied. Continues the unit with the rest of the transaction, or ends it. */
  end(client: Client): void {
    const { server, rest } = this;
    this.active = false;
    this.rest = null;
    server.gates.remove(this);
    server.blocking.release(client);
    rest?.();
    // `rest` may have been suspended as well.
    server.stalls.end();
    server.dispatcher.endSuspended(client);
    if (this.isActive) return;
    const { waiting } = this;
    this.waiting = [];
    for (const callback of waiting) callback();
  }

  /** Executes the rest of a transaction after the suspended command, as part of the same unit. */
  continueWith(rest: () => void): void {
    this.rest = rest;
  }

  /** Calls back when no command is suspended any more. */
  afterwards(callback: () => void): void {
    this.waiting.push(callback);
  }

  refusal(_client: Client, command: Command): string | null {
    return command.allowedWhenBusy ? null : this.busyText;
  }
}
