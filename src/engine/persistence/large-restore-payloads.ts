/** Reads large RESTORE payloads in slices before their command is executed, and keeps the values until then. */
import type { DetachedValue } from '../../data/keyspace/value.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import type { LongArgument } from '../server/dispatch/incremental-argument-parsing.js';
import type { DecodedDump } from './rdb/dump-payload.js';
import { LargeDumpReader } from './rdb/large-dump-reader.js';
import type { Snapshots } from './snapshots.js';

/** A payload of this size takes a few milliseconds. */
const LARGE_BYTES = 64 * 1024;

/**
 * The memory check for expanding strings. A compressed string can be a hundred times as long as its bytes in a payload. It is expanded, and
 * then copied into its value. The previous string may still be waiting for that copy, as a field waits for its value.
 */
export function expansionCheckOf({ server, isTrusted }: Client): (bytes: number) => boolean {
  let previousBytes = 0;
  return (bytes) => {
    const { process } = server.memory;
    const fits = process.hasRoom(2 * bytes + previousBytes) && process.tryAllocate(2 * bytes);
    previousBytes = bytes;
    return fits || isTrusted;
  };
}

export class LargeRestorePayloads {
  /** The readers by the requests of their commands. A request stays the same object while its command is postponed. */
  private readonly readers = new WeakMap<Request, LargeDumpReader>();

  constructor(private readonly snapshots: Snapshots) {}

  static isLarge(request: Request): boolean {
    return request.lengthOf(3) >= LARGE_BYTES;
  }

  /** Returns the remaining work for a command's payload, or null when it has been read. */
  find(client: Client, given: Request): LongArgument | null {
    const request = given.keep();
    let reader = this.readers.get(request);
    if (reader === undefined) {
      reader = new LargeDumpReader(
        request.buffer.subarray(request.startOf(3), request.endOf(3)),
        client.server.keyspace.limits,
        this.snapshots.verifiesChecksums,
        expansionCheckOf(client),
      );
      this.readers.set(request, reader);
    }
    const { outcome } = reader;
    return outcome === null
      ? { request, key: request.text(1), readSlice: reader.readSlice.bind(reader) }
      : null;
  }

  /** Returns the value that was read for a command, or null if it was not read in advance. */
  take(request: Request): DecodedDump<DetachedValue> | null {
    const outcome = this.readers.get(request)?.outcome ?? null;
    // A command can be executed twice, but a value must not be in the keyspace twice.
    this.readers.delete(request);
    return outcome;
  }
}
