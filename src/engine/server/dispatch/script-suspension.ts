/**
 * Suspension of a command that takes long, which is a script.
 *
 * The execution unit of a suspended command stays open, and the time of the keyspace does not advance. Other
 * clients get -BUSY, except for the few commands that can end the script. After the command has ended, the work
 * that waited for it continues: the rest of a transaction, a replication stream.
 *
 * A master with a busy timeout suspends a script before `busy-reply-threshold`, so that SCRIPT KILL reaches it. Other commands
 * then wait until that threshold, as if the script still blocked the server.
 */
import { PROBING_USERS } from '../../../base/resp/well-known-names.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../clients/client.js';
import type { Command } from './command.js';
import { GateRank, type Gate } from './command-gates.js';
import type { Server } from '../server.js';

type ServerParts = Pick<
  Server,
  'blocking' | 'config' | 'dispatcher' | 'gates' | 'ports' | 'resumeLater' | 'role' | 'runningCommand'
>;

const EARLY_SUSPENSION_MS = 1000;

/** These commands touch no data. A client library or a proxy may need them before it can send SCRIPT KILL. */
const CONNECTION_COMMANDS: ReadonlySet<string> = new Set(
  `ping info role select readonly command command|docs client|id client|setname client|setinfo
   cluster|info cluster|nodes cluster|slots cluster|shards`.split(/\s+/),
);

export class ScriptSuspension implements Gate {
  readonly rank = GateRank.Busy;
  /** The error for other clients. Scripting sets it. */
  busyText = 'BUSY Redis is busy running a script.';
  private active = false;
  /** Other clients get -BUSY instead of waiting. */
  isRefusing = false;
  private readonly held = new Set<Client>();
  private closed = false;
  /** The rest of the transaction in which the suspended command runs. */
  private continuation: (() => void) | null = null;
  private waiting: (() => void)[] = [];

  constructor(private readonly server: ServerParts) {}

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

  /** The time after which a script is suspended; 0 if it never is. */
  get thresholdMs(): number {
    const { config, runningCommand, role } = this.server;
    const replyThresholdMs = config.values['busy-reply-threshold'];
    const isEarly = runningCommand.toleratesSlowCommands && role === 'master';
    return isEarly ? Math.min(replyThresholdMs, EARLY_SUSPENSION_MS) : replyThresholdMs;
  }

  /** Suspends the running command of a client. Its unit stays open. */
  begin(client: Client): void {
    this.active = true;
    this.isRefusing = this.thresholdMs === this.server.config.values['busy-reply-threshold'];
    this.server.runningCommand.reportSlow();
    // Inside EXEC the replies to the earlier commands are already written.
    if (this.server.dispatcher.deniesBlocking) client.mayHaveHalfReply = true;
    this.server.dispatcher.keepUnitOpen();
    this.server.gates.add(this);
    this.server.blocking.block(client, 0, null, () => undefined);
  }

  /** Called after each slice of the suspended command. */
  recordElapsed(elapsedMs: number): void {
    if (this.isRefusing || elapsedMs < this.server.config.values['busy-reply-threshold']) return;
    this.isRefusing = true;
    this.releaseHeld();
  }

  isHolding(client: Client): boolean {
    return this.held.has(client);
  }

  /** Postpones a command that has passed the gate, unless it can run beside the suspended one. */
  holds(client: Client, command: Command, request: Request): boolean {
    if (client.isTrusted || command.allowedWhenBusy || this.isHarmless(command, request)) return false;
    client.postponed = request.keep();
    this.held.add(client);
    return true;
  }

  /** The suspended command has replied. Continues the unit with the rest of the transaction, or ends it. */
  end(client: Client): void {
    const { server, continuation } = this;
    this.active = false;
    this.continuation = null;
    server.gates.remove(this);
    server.blocking.release(client);
    continuation?.();
    // The continuation may have been suspended as well.
    server.runningCommand.end();
    server.dispatcher.endSuspended(client);
    this.releaseHeld();
    if (this.isActive) return;
    const { waiting } = this;
    this.waiting = [];
    for (const callback of waiting) callback();
  }

  /** Executes the rest of a transaction after the suspended command, as part of the same unit. */
  continueWith(continuation: () => void): void {
    this.continuation = continuation;
  }

  /** Calls back when no command is suspended any more. */
  afterwards(callback: () => void): void {
    this.waiting.push(callback);
  }

  refusal(client: Client, command: Command, request: Request): string | null {
    if (command.allowedWhenBusy) return null;
    if (PROBING_USERS.has(client.user.name) && this.server.runningCommand.toleratesSlowCommands)
      return this.isHarmless(command, request) ? null : this.busyText;
    return this.isRefusing ? this.busyText : null;
  }

  private isHarmless(command: Command, request: Request): boolean {
    if (CONNECTION_COMMANDS.has(command.fullName)) return true;
    return this.server.ports.administration.isHarmless(command, request);
  }

  private releaseHeld(): void {
    for (const client of this.held) this.server.resumeLater(client);
    this.held.clear();
  }
}
