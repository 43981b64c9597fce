/** The latest commands that were slow or large, newest first: SLOWLOG, and each kind of Valkey's COMMANDLOG. */
import type { ServerConfig } from '../../../base/config/server-config.js';
import type { Request } from '../../../base/resp/request.js';
import { REDACTED, type Client } from '../clients/client.js';
import { addressOf } from '../clients/clients.js';
import type { Command } from '../dispatch/command.js';
import { withMissingBytes } from './argument-truncation.js';

export interface LoggedCommand {
  readonly id: number;
  readonly atSeconds: number;
  /** Microseconds in the log of slow commands, bytes in the others. */
  readonly amount: number;
  readonly args: readonly string[];
  readonly clientAddress: string;
  readonly clientName: string;
  /** Whether the command came from the master or from a file, so that it has run before. */
  readonly isReplayed: boolean;
}

const MAX_LENGTH_DIRECTIVES = {
  slow: 'slowlog-max-len',
  'large-request': 'commandlog-large-request-max-len',
  'large-reply': 'commandlog-large-reply-max-len',
} as const;

export type CommandLogKind = keyof typeof MAX_LENGTH_DIRECTIVES;
export type CommandLogs = Readonly<Record<CommandLogKind, CommandLog>>;

export const COMMAND_LOG_KINDS = Object.keys(MAX_LENGTH_DIRECTIVES) as readonly CommandLogKind[];

export function createCommandLogs(config: ServerConfig): CommandLogs {
  return Object.fromEntries(
    COMMAND_LOG_KINDS.map((kind) => [kind, new CommandLog(config, kind)]),
  ) as CommandLogs;
}

export class CommandLog {
  nextId = 0;
  resets = 0;
  private entries: LoggedCommand[] = [];

  constructor(
    private readonly config: ServerConfig,
    private readonly kind: CommandLogKind,
  ) {
    config.follow([MAX_LENGTH_DIRECTIVES[kind]], () => this.trim());
  }

  get length(): number {
    return this.entries.length;
  }

  add(client: Client, command: Command, request: Request, amount: number): void {
    if (command.skipsSlowLog) return;
    const origin = client.caller ?? client;
    this.entries.unshift({
      id: this.nextId++,
      atSeconds: Math.floor(client.server.nowMs / 1000),
      amount: Math.round(amount),
      args: this.shorten(request, client.secretArguments ?? []),
      clientAddress: addressOf(origin.connection, 'remote'),
      clientName: origin.name,
      isReplayed: origin.isTrusted,
    });
    this.trim();
  }

  latest(count: number): readonly LoggedCommand[] {
    return count < 0 ? this.entries : this.entries.slice(0, count);
  }

  reset(): void {
    this.entries = [];
    this.resets++;
  }

  private trim(): void {
    const maxLength = this.config.values[MAX_LENGTH_DIRECTIVES[this.kind]];
    if (this.entries.length > maxLength) this.entries.length = maxLength;
  }

  /** Copies only the bytes that are shown, because the request may be very large. */
  private shorten(request: Request, secretPositions: readonly number[]): string[] {
    const { 'slowlog-entry-max-argc': maxCount, 'slowlog-entry-max-string-len': maxBytes } =
      this.config.values;
    const count = request.count > maxCount ? maxCount - 1 : request.count;
    const shown = Array.from({ length: count }, (_, position) => {
      if (secretPositions.includes(position)) return REDACTED;
      const start = request.startOf(position);
      const length = request.lengthOf(position);
      return withMissingBytes(request.buffer.latin1Slice(start, start + Math.min(length, maxBytes)), length);
    });
    if (count < request.count) shown.push(`... (${request.count - count} more arguments)`);
    return shown;
  }
}
