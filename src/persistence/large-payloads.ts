/** Reads large RESTORE payloads in slices before their command is executed, and keeps the values until then. */
import type { Client } from '../server/clients/client.js';
import type { LongArgument } from '../server/dispatch/long-arguments.js';
import type { Value } from '../keyspace/values/value.js';
import type { Persistence } from './persistence.js';
import type { DecodedDump } from './rdb/dump-payload.js';
import { LargeDumpReader } from './rdb/large-dump-reader.js';

/** A payload of this size takes a few milliseconds. */
const LARGE_BYTES = 64 * 1024;

export class LargePayloads {
  /**
   * The readers by the arguments of their commands. The arguments stay the same object while a command is postponed.
   */
  private readonly readers = new WeakMap<readonly string[], LargeDumpReader>();

  constructor(private readonly persistence: Persistence) {}

  static isLarge(payload: string): boolean {
    return payload.length >= LARGE_BYTES;
  }

  /** Returns the remaining work for a command's payload, or null when it has been read. */
  find({ server }: Client, args: readonly string[]): LongArgument | null {
    let reader = this.readers.get(args);
    if (reader === undefined) {
      reader = new LargeDumpReader(args[3], server.keyspace.limits, this.persistence.verifiesChecksums);
      this.readers.set(args, reader);
    }
    const { outcome } = reader;
    return outcome === null ? { key: args[1], readOn: reader.readOn.bind(reader) } : null;
  }

  /** Returns the value that was read for a command, or null if it was not read in advance. */
  take(args: readonly string[]): DecodedDump<Value> | null {
    const outcome = this.readers.get(args)?.outcome ?? null;
    // A command can be executed twice, but a value must not be in the keyspace twice.
    this.readers.delete(args);
    return outcome;
  }
}
