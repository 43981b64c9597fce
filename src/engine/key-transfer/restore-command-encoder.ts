/**
 * Encodes the RESTORE commands that MIGRATE sends. Commands with a small payload are collected in a batch. For a large
 * payload only the beginning of the command is encoded here; the caller sends the pieces of the payload and then the tail.
 */
import type { DumpEncoder } from '../persistence/rdb/dump-payload.js';
import { writeLatin1 } from '../../base/resp/buffer-operations.js';
import { encodeCommand } from '../../base/resp/command-writer.js';
import { writeHeader } from '../../base/resp/in-buffer-numbers.js';
import { COPY_REMOVAL_TIME } from '../server/keys/migration-duplicate-keys.js';

const BATCH_BYTES = 64 * 1024;
/** Upper limit for the bytes of a command other than key and payload. */
const FRAME_BYTES = 160;
const ARRAY = 42;
const BULK = 36;
const CR = 13;
const LF = 10;
const END = '\r\n';
const END_REPLACE = '\r\n$7\r\nREPLACE\r\n';

export class RestoreCommandEncoder {
  private batch = Buffer.allocUnsafeSlow(BATCH_BYTES);
  private used = 0;

  /** @param command RESTORE-ASKING in cluster mode, because a node that imports a slot accepts it for that slot */
  constructor(private readonly command: 'RESTORE' | 'RESTORE-ASKING') {}

  get batchBytes(): number {
    return this.used;
  }

  get isBatchFull(): boolean {
    return this.used >= BATCH_BYTES - FRAME_BYTES;
  }

  /**
   * Adds a whole command to the batch.
   * @param timeToLiveMs remaining time to live, 0 for none
   * @param dumps the encoder that has prepared the payload
   * @returns the length of the command in bytes
   */
  add(
    key: string,
    timeToLiveMs: number,
    replaces: boolean,
    dumps: DumpEncoder,
    payloadBytes: number,
  ): number {
    this.reserve(key.length + payloadBytes + FRAME_BYTES);
    const before = this.used;
    this.head(key, timeToLiveMs, replaces, payloadBytes);
    dumps.moveTo(this.batch, this.used);
    this.used += payloadBytes;
    this.used = writeLatin1(this.batch, this.used, replaces ? END_REPLACE : END);
    return this.used - before;
  }

  /** Adds the beginning of a command to the batch. The payload and its {@link tailOf tail} must follow. */
  addHead(key: string, timeToLiveMs: number, replaces: boolean, payloadBytes: number): void {
    this.reserve(key.length + FRAME_BYTES);
    this.head(key, timeToLiveMs, replaces, payloadBytes);
  }

  /** Returns the batch, which the caller then owns, and begins a new one. */
  take(): Buffer {
    const taken = this.batch.subarray(0, this.used);
    // After a small batch the rest of the buffer is used for the next one.
    const rest = this.batch.subarray(this.used);
    this.batch = rest.length >= BATCH_BYTES / 2 ? rest : Buffer.allocUnsafeSlow(BATCH_BYTES);
    this.used = 0;
    return taken;
  }

  private head(key: string, timeToLiveMs: number, replaces: boolean, payloadBytes: number): void {
    this.used = writeHeader(this.batch, this.used, ARRAY, replaces ? 5 : 4);
    this.bulk(this.command);
    this.bulk(key);
    this.bulk(String(timeToLiveMs));
    this.used = writeHeader(this.batch, this.used, BULK, payloadBytes);
  }

  private bulk(text: string): void {
    this.used = writeHeader(this.batch, this.used, BULK, text.length);
    this.used = writeLatin1(this.batch, this.used, text);
    this.batch[this.used++] = CR;
    this.batch[this.used++] = LF;
  }

  private reserve(count: number): void {
    if (this.used + count <= this.batch.length) return;
    const grown = Buffer.allocUnsafeSlow(Math.max(BATCH_BYTES, this.used + count));
    this.batch.copy(grown, 0, 0, this.used);
    this.batch = grown;
  }
}

/**
 * A command that deletes a key at the target: a RESTORE of an already expired value. It needs no other ACL permission than the other
 * RESTOREs.
 */
export function deletionOf(key: string, anyPayload: Buffer, isOfCopy: boolean): Buffer {
  return encodeCommand([
    'RESTORE-ASKING',
    key,
    isOfCopy ? COPY_REMOVAL_TIME : '1',
    anyPayload.toString('latin1'),
    'REPLACE',
    'ABSTTL',
  ]);
}

export function tailOf(replaces: boolean): Buffer {
  return Buffer.from(replaces ? END_REPLACE : END, 'latin1');
}
