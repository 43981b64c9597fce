/**
 * Commands with an argument that takes long to read, such as RESTORE of a value with millions of elements.
 *
 * The argument is read in slices, and other clients are served between them. Then the command passes all checks
 * again and is executed in one step. So its effect is atomic, and it is refused if this server has lost the slot,
 * the role or the memory for it.
 *
 * Meanwhile the client waits and its key is held: other writers of the key wait, and readers get the old value. In
 * a transaction and in a script nothing can wait, so the argument is read during the execution.
 * The same holds while an AOF is loaded. A master's stream waits like a client; a replica that loses its master meanwhile first applies
 * what it has received.
 */
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../clients/client.js';
import type { KeyHold } from '../keys/migrating-key-locks.js';
import type { Server } from '../server.js';
import type { Command } from './command.js';

export interface LongArgument {
  /** The command, kept for its execution. */
  readonly request: Request;
  readonly key: string;
  /** Reads for a few milliseconds. True once the whole argument has been read. */
  readSlice(): boolean;
}

interface Reading {
  readonly client: Client;
  readonly argument: LongArgument;
  /** Null for a master's stream, because a replica has no other writers. */
  readonly hold: KeyHold | null;
}

export class IncrementalArgumentParsing {
  /** In the order of their next slices. */
  private readings: Reading[] = [];
  private isScheduled = false;

  constructor(
    private readonly server: Pick<Server, 'keyLocks' | 'platform' | 'resumeLater' | 'suspension'>,
  ) {}

  get readingCount(): number {
    return this.readings.length;
  }

  isReadingFor(client: Client): boolean {
    return this.readings.length > 0 && this.readings.some((reading) => reading.client === client);
  }

  /** If the command has to wait for an argument, it is postponed and the client reads no further input. */
  postpones(client: Client, command: Command, request: Request): boolean {
    const isStream = client.kind === 'master';
    if (client.isTrusted && !isStream) return false;
    const argument = command.findLongArgument?.(client, request) ?? null;
    client.awaitsLongArgument = argument !== null;
    if (argument === null) return false;
    client.postponed = argument.request;
    const tryAgain = (): void => this.server.resumeLater(client);
    const hold = isStream ? null : this.server.keyLocks.hold(client.database, argument.key, tryAgain);
    if (!isStream && hold === null) return true;
    this.readings.push({ client, argument, hold });
    this.schedule();
    return true;
  }

  /** Reads the rest of a client's argument synchronously. No other client is served meanwhile. */
  finish(client: Client): void {
    const reading = this.readings.find((each) => each.client === client);
    if (reading === undefined) return;
    while (!reading.argument.readSlice());
    this.complete(reading);
  }

  forget(client: Client): void {
    const reading = this.readings.find((each) => each.client === client);
    if (reading !== undefined) this.end(reading);
  }

  private schedule(): void {
    if (this.isScheduled || this.readings.length === 0) return;
    this.isScheduled = true;
    this.server.platform.timers.endOfTurn(this.readSlice);
  }

  private readonly readSlice = (): void => {
    this.isScheduled = false;
    const reading = this.readings.shift();
    if (reading === undefined || this.server.suspension.isClosed) return;
    this.readings.push(reading);
    if (reading.argument.readSlice()) this.complete(reading);
    this.schedule();
  };

  private complete(reading: Reading): void {
    // This client is resumed first. The clients that wait for the key come after it.
    this.server.resumeLater(reading.client);
    this.end(reading);
  }

  private end(reading: Reading): void {
    this.readings = this.readings.filter((other) => other !== reading);
    if (reading.hold !== null) this.server.keyLocks.release(reading.hold);
  }
}
