/**
 * Sends a large value to the target of a slot migration incrementally, from a frozen copy.
 *
 * A RESTORE payload is exact and cheapest, but it is a single argument. A value whose payload would be too long is sent as ordinary
 * commands instead, which every target, its replicas and its AOF accept.
 */
import type { Entry } from '../../data/keyspace/entry.js';
import { TypeCode, type DetachedValue } from '../../data/keyspace/value.js';
import { piecesOf } from '../../data/value-types/index.js';
import { DumpEncoder, type DumpOptions } from '../../engine/persistence/rdb/dump-payload.js';
import type { CommandBatch } from './command-batch.js';

/** The limit for a RESTORE payload, because the target, its replicas and its AOF each hold all of it in memory. */
const MAX_PAYLOAD_BYTES = 64 * 1024 * 1024;

export class LargeKeySender {
  readonly key: string;
  /** A command is incomplete, so that no other one may be sent. */
  isInsideCommand = false;
  private readonly expireAtMs: number;
  private readonly frozen: DetachedValue;
  private readonly steps: Iterator<number, void>;
  private isReleased = false;

  /** @param targetLimitBytes the longest argument that the target accepts */
  constructor(
    entry: Entry,
    private readonly batch: CommandBatch,
    private readonly dumpOptions: DumpOptions,
    targetLimitBytes: number,
  ) {
    this.key = entry.key;
    this.expireAtMs = entry.expiresAtMs ?? 0;
    this.frozen = entry.freeze();
    // Streams prefer RESTORE, because commands cannot set the times at which their consumers were last seen.
    const isStream = entry.type === TypeCode.Stream;
    this.steps = this.send(isStream ? targetLimitBytes : Math.min(targetLimitBytes, MAX_PAYLOAD_BYTES));
  }

  /** Returns the bytes that the step has serialized without sending them, or null when the key is complete. */
  step(): number | null {
    return this.steps.next().value ?? null;
  }

  release(): void {
    if (!this.isReleased) this.frozen.free();
    this.isReleased = true;
  }

  private *send(maxPayloadBytes: number): Generator<number, void> {
    const payload = this.frozen.sizeBytes > maxPayloadBytes ? null : yield* this.serialize(maxPayloadBytes);
    if (payload === null) yield* this.sendCommands();
    else yield* this.sendPayload(payload);
  }

  /** Returns null if the payload is too long. */
  private *serialize(maxPayloadBytes: number): Generator<number, Buffer[] | null> {
    const payload: Buffer[] = [];
    let sizeBytes = 0;
    for (const piece of new DumpEncoder(this.dumpOptions).pieces(this.frozen)) {
      sizeBytes += piece.length;
      if (sizeBytes > maxPayloadBytes) return null;
      payload.push(piece);
      yield piece.length;
    }
    return payload;
  }

  private *sendPayload(payload: readonly Buffer[]): Generator<number, void> {
    const { batch } = this;
    this.release();
    const payloadBytes = payload.reduce((sum, { length }) => sum + length, 0);
    batch.beginRestore(this.key, this.expireAtMs, payloadBytes);
    this.isInsideCommand = true;
    for (const piece of payload) {
      yield 0;
      batch.raw(piece);
    }
    batch.restoreTail();
    this.isInsideCommand = false;
  }

  private *sendCommands(): Generator<number, void> {
    const { batch, key, expireAtMs } = this;
    // The target may have an older value.
    batch.add(['UNLINK', key]);
    for (const args of piecesOf(key, this.frozen)) {
      batch.add(args);
      yield 0;
    }
    if (expireAtMs !== 0) batch.add(['PEXPIREAT', key, String(expireAtMs)]);
    this.release();
  }
}
