/**
 * The header and trailer that make a complete RDB of a snapshot's body. Each receiver (a file, a replica) has a frame
 * of its own, with its own header fields and the checksum over all bytes.
 */

import { Crc64 } from '../../../data/rdb/crc64.js';
import type { WritableRdbVersion } from '../../../data/rdb/format.js';
import { RdbOutput } from '../../../data/rdb/output.js';
import { parseSafeInteger } from '../../../base/resp/numbers.js';
import { VALKEY_IMPORT_FIELD } from '../rdb/reader.js';
import { makeTrailer, writeAux, writeFunction, writeMagic } from '../rdb/writer.js';

export interface FrameContents {
  readonly version: WritableRdbVersion;
  readonly aux: readonly (readonly [name: string, value: string])[];
  /** Sources of the function libraries. */
  readonly functions: readonly string[];
  /** `rdbchecksum`. */
  readonly checksum: boolean;
}

/** Call {@link header}, then {@link body} with all bytes in order, then {@link trailer}. */
export class SnapshotFrame {
  private readonly crc: Crc64 | null;

  constructor(private readonly contents: FrameContents) {
    this.crc = contents.checksum ? new Crc64() : null;
  }

  header(): Buffer {
    const { version, aux, functions } = this.contents;
    const output = new RdbOutput(false);
    writeMagic(output, version);
    for (const [name, value] of aux) writeAux(output, name, value);
    for (const source of functions) writeFunction(output, source);
    const bytes = output.take();
    this.crc?.update(bytes);
    return bytes;
  }

  /** Adds the bytes to the checksum, and does not keep them. */
  body(bytes: Buffer): void {
    this.crc?.update(bytes);
  }

  trailer(): Buffer {
    return makeTrailer(this.crc);
  }
}

/** The position of the replication stream at the moment of a snapshot. */
export interface StreamPosition {
  readonly replid: string;
  readonly offset: number;
  /** The database that the stream has selected. */
  readonly streamDatabase: number;
  /** In a durable group: the term of the last record in the stream. */
  readonly term?: string;
}

export interface Origin {
  readonly redisVersion: string;
  readonly nowMs: number;
  readonly usedMemoryBytes: number;
  /** Null when a replica cannot continue the stream from this snapshot. */
  readonly position: StreamPosition | null;
  readonly isAofBase: boolean;
}

/** A field of Vedette: the imports of slots that were open. Redis ignores fields that it does not know. */
export const OPEN_IMPORTS_FIELD = 'slot-imports';
/** A field of Vedette: the sessions of proxies. */
export const SESSIONS_FIELD = 'sessions';
/** A field of Vedette: the record of `vedette migrate`. */
export const MIGRATION_FIELD = 'migration';
/** A field of Vedette: the replication histories whose writes the dataset has. */
export const HISTORIES_FIELD = 'repl-histories';
/** A field of Vedette: the position after the dataset's last write. */
export const WRITES_END_FIELD = 'repl-writes-end';
/** A field of Vedette: set if a replica has written the snapshot itself, and has not received it from its master. */
export const BY_REPLICA_FIELD = 'saved-by-replica';
/** A field of Vedette: a migration's next writes may need the expired keys. */
export const KEEPS_EXPIRED_FIELD = 'keeps-expired';

/** A field of Redis 8: the atomic slot migration that was running. */
export const REDIS_MOVE_FIELD = 'cluster-asm-task';
export const MOVE_FIELDS: readonly string[] = [OPEN_IMPORTS_FIELD, REDIS_MOVE_FIELD, VALKEY_IMPORT_FIELD];

/** The position that {@link auxFields} has stored; null without one. */
export function positionInFields(fields: ReadonlyMap<string, string>): StreamPosition | null {
  const replid = fields.get('repl-id');
  const offset = parseSafeInteger(fields.get('repl-offset') ?? '');
  if (replid?.length !== 40 || !(offset >= 0)) return null;
  return { replid, offset, streamDatabase: streamDatabaseInFields(fields), term: fields.get('repl-term') };
}

export function streamDatabaseInFields(fields: ReadonlyMap<string, string>): number {
  const index = parseSafeInteger(fields.get('repl-stream-db') ?? '');
  return index >= 0 ? index : 0;
}

/** The aux fields in Redis's order. */
export function auxFields(origin: Origin): [string, string][] {
  const fields: [string, string][] = [
    ['redis-ver', origin.redisVersion],
    ['redis-bits', '64'],
    ['ctime', String(Math.floor(origin.nowMs / 1000))],
    ['used-mem', String(origin.usedMemoryBytes)],
  ];
  if (origin.position !== null) {
    const { streamDatabase, replid, offset, term } = origin.position;
    fields.push(
      ['repl-stream-db', String(streamDatabase)],
      ['repl-id', replid],
      ['repl-offset', String(offset)],
    );
    if (term !== undefined) fields.push(['repl-term', term]);
  }
  fields.push(['aof-base', origin.isAofBase ? '1' : '0']);
  return fields;
}
