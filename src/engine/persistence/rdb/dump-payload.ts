/**
 * The payloads of DUMP and RESTORE: the type byte, the value, two bytes of RDB version, and the CRC-64 of all of these.
 * FUNCTION DUMP has function opcodes in place of the value.
 */

import { MAX_STRING, WINDOW } from '../../../data/kernels/code/areas.js';
import { payloadRoom, workspace } from '../../../data/kernels/workspace.js';
import type { EncodingLimits } from '../../../data/keyspace/encoding-limits.js';
import { DetachedValue, TypeCode, type Value } from '../../../data/keyspace/value.js';
import { Crc64 } from '../../../data/rdb/crc64.js';
import {
  dialectOf,
  isReadableVersion,
  NEWEST_REDIS_VERSION,
  versionFor,
  type Dialect,
} from '../../../data/rdb/dialect.js';
import { MalformedPart, ExpansionOutOfMemory } from '../../../data/rdb/errors.js';
import {
  DEFAULT_RDB_VERSION,
  FOOTER_BYTES,
  Opcode,
  type WritableRdbVersion,
} from '../../../data/rdb/format.js';
import { RdbInput, UNDERFLOW } from '../../../data/rdb/input.js';
import type { BackLengthForm } from '../../../data/rdb/listpack-size.js';
import { RdbOutput } from '../../../data/rdb/output.js';
import { copyBytes, viewOf, withView } from '../../../base/resp/buffer-operations.js';
import type { ReplySink } from '../../../base/resp/reply-sink.js';
import { MAX_BUFFER_BYTES } from '../../../base/resp/string-limits.js';
import { extensionOf, loadFast } from '../../../data/value-types/index.js';
import type { Steps } from '../../../data/value-types/value-type.js';
import { beginSupportedLoad } from './unsupported-types.js';
import { beginValue, runToEnd } from './value-writing.js';
import { writeFunction } from './writer.js';

/**
 * - `footer`: the version or the checksum is wrong. RESTORE replies "DUMP payload version or checksum are wrong".
 * - `format`: the value cannot be decoded, or is an empty collection. RESTORE replies "Bad data format".
 * - `unsupported`: this server cannot hold the value. RESTORE adds the reason to that reply.
 * - `memory`: the expanded value does not fit in the memory of the process.
 */
export type DumpProblem = 'footer' | 'format' | 'unsupported' | 'memory';

export type DecodedDump<T> =
  | { readonly ok: true; readonly content: T }
  | { readonly ok: false; readonly problem: DumpProblem; readonly reason: string };

export const WRONG_FOOTER = {
  ok: false,
  problem: 'footer',
  reason: 'DUMP payload version or checksum are wrong',
} as const;

const NO_CONTENT = 'The value is empty or has an unexpected type';

export interface DumpOptions {
  /** The version for values without an extension. */
  readonly version?: WritableRdbVersion;
  readonly backLengths?: BackLengthForm;
  /** `rdbcompression`. */
  readonly compression: boolean;
}

/**
 * Encodes many payloads, each whole or in steps. A value with an extension gets the oldest version of the given dialect that holds
 * it, or else that of Redis's dialect, which holds all.
 */
export class DumpEncoder {
  private readonly output: RdbOutput;
  private readonly classicVersion: WritableRdbVersion;

  /** @param isForReplies only {@link reply} is called, so short payloads can be made where their checksum needs no copy */
  constructor(
    { compression, backLengths, version = DEFAULT_RDB_VERSION }: DumpOptions,
    isForReplies = false,
  ) {
    this.output = new RdbOutput(
      compression,
      version,
      backLengths,
      'thorough',
      isForReplies ? payloadRoom : undefined,
    );
    this.classicVersion = version;
  }

  /** Encodes one large value. A payload is seldom larger than its value, and the system provides only the pages that are used. */
  static encodeLarge(options: DumpOptions, value: Value, dialect: Dialect): Buffer {
    const encoder = new DumpEncoder(options);
    encoder.output.reserve(Math.min(value.sizeBytes, MAX_BUFFER_BYTES));
    const sizeBytes = encoder.prepare(value, dialect);
    return withView(encoder.output.collected.subarray(0, sizeBytes));
  }

  complete(value: Value, dialect: Dialect = 'redis'): Buffer {
    this.prepare(value, dialect);
    return this.output.take();
  }

  /** Encodes a payload for {@link moveTo} and returns its length in bytes. Allocates almost nothing. */
  prepare(value: Value, dialect: Dialect = 'redis'): number {
    runToEnd(this.begin(value, dialect));
    this.addFooter(new Crc64());
    return this.output.length;
  }

  reply(value: Value, dialect: Dialect, reply: ReplySink): void {
    const sizeBytes = this.prepare(value, dialect);
    reply.bulkBuffer(this.output.collected, 0, sizeBytes);
    this.output.clear();
  }

  /** Copies the prepared payload into a buffer that has enough room. */
  moveTo(target: Buffer, position: number): void {
    const { output } = this;
    output.collected.copy(target, position, 0, output.length);
    output.clear();
  }

  /** Encodes a frozen value in pieces of about 16 KiB. */
  *pieces(value: Value, dialect: Dialect = 'redis'): Generator<Buffer, void> {
    const { output } = this;
    const crc = new Crc64();
    for (const steps = this.begin(value, dialect); steps.next().done !== true;) {
      const piece = output.take();
      crc.update(piece);
      yield piece;
    }
    this.addFooter(crc);
    yield output.take();
  }

  private begin(value: Value, dialect: Dialect): Steps {
    const extension = extensionOf(value);
    this.output.version =
      extension === null
        ? this.classicVersion
        : (versionFor(extension, dialect) ?? versionFor(extension, 'redis') ?? NEWEST_REDIS_VERSION);
    return beginValue(this.output, null, value);
  }

  /** @param crc the checksum of the bytes that were already taken from the output */
  private addFooter(crc: Crc64): void {
    const { output } = this;
    const { version } = output;
    const checksumAt = output.skip(FOOTER_BYTES) + 2;
    viewOf(output.collected).setUint16(checksumAt - 2, version, true);
    crc.update(output.collected, 0, checksumAt);
    crc.writeTo(output.collected, checksumAt);
  }
}

/** @param verifyChecksum false after DEBUG SET-SKIP-CHECKSUM-VALIDATION */
export function decodeDumpPayload(
  payload: Buffer,
  limits: EncodingLimits,
  verifyChecksum: boolean,
): DecodedDump<DetachedValue> {
  return decodePayloadIn(new RdbInput(), payload, 0, payload.length, limits, verifyChecksum);
}

/** As {@link decodeDumpPayload}, for a part of a buffer and with the caller's input. */
export function decodePayloadIn(
  input: RdbInput,
  bytes: Buffer,
  start: number,
  end: number,
  limits: EncodingLimits,
  verifyChecksum: boolean,
): DecodedDump<DetachedValue> {
  if (bytes !== workspace && end - start <= MAX_STRING) {
    // In the workspace neither the checksum nor the value needs a separate copy.
    copyBytes(bytes, start, workspace, WINDOW, end - start);
    return decodePayloadIn(input, workspace, WINDOW, WINDOW + end - start, limits, verifyChecksum);
  }
  if (!isFooterRight(bytes, start, end, verifyChecksum)) return WRONG_FOOTER;
  input.restart(bytes, end - FOOTER_BYTES, start);
  input.version = viewOf(bytes).getUint16(end - FOOTER_BYTES, true);
  try {
    const type = input.valueType();
    const complete = new DetachedValue(TypeCode.None, limits);
    if (loadFast(type, complete, input)) return { ok: true, content: complete };
    const { value, step } = beginSupportedLoad(type, input, limits);
    while (!step(input));
    return value.isEmptied ? badFormat(NO_CONTENT) : { ok: true, content: value };
  } catch (problem) {
    return refusalOf(problem);
  }
}

export function encodeFunctionsPayload(sources: readonly string[]): Buffer {
  const output = new RdbOutput(false);
  for (const source of sources) writeFunction(output, source);
  return withFooter(output.take(), DEFAULT_RDB_VERSION);
}

export function decodeFunctionsPayload(
  payload: Buffer,
  verifyChecksum: boolean,
  mayExpand: RdbInput['mayExpand'] = null,
): DecodedDump<string[]> {
  const { length } = payload;
  if (!isFooterRight(payload, 0, length, verifyChecksum)) return WRONG_FOOTER;
  const input = new RdbInput();
  input.restart(payload, length - FOOTER_BYTES);
  input.mayExpand = mayExpand;
  return decoding(() => {
    const sources: string[] = [];
    while (input.availableBytes > 0) {
      if ((input.byte() as Opcode) !== Opcode.Function) return null;
      sources.push(input.string());
    }
    return sources;
  });
}

/** Runs a decoder on the bytes before the footer. Null, a malformed part or a missing byte means a bad format. */
export function decoding<T>(decode: () => T | null): DecodedDump<T> {
  try {
    const content = decode();
    return content === null ? badFormat(NO_CONTENT) : { ok: true, content };
  } catch (problem) {
    return refusalOf(problem);
  }
}

function refusalOf(problem: unknown): DecodedDump<never> {
  if (problem === UNDERFLOW) return badFormat('The payload ends before its value does');
  if (problem instanceof ExpansionOutOfMemory)
    return { ok: false, problem: 'memory', reason: 'The value does not fit' };
  if (!(problem instanceof MalformedPart)) throw problem;
  return problem.code === 'corrupt'
    ? badFormat(problem.reason)
    : { ok: false, problem: 'unsupported', reason: problem.reason };
}

function badFormat(reason: string): { ok: false; problem: 'format'; reason: string } {
  return { ok: false, problem: 'format', reason };
}

function isFooterRight(bytes: Buffer, start: number, end: number, verifyChecksum: boolean): boolean {
  const footer = end - FOOTER_BYTES;
  if (footer < start || !isReadableVersion(viewOf(bytes).getUint16(footer, true))) return false;
  if (!verifyChecksum) return true;
  const crc = new Crc64();
  crc.update(bytes, start, footer + 2);
  return crc.equals(bytes, footer + 2) || hasNoChecksum(bytes, end);
}

/** Redis 8 omits the checksums of the payloads that it sends in an atomic slot migration, and passes those payloads on to its replicas. */
export function hasNoChecksum(payload: Buffer, length: number): boolean {
  const footer = length - FOOTER_BYTES;
  return dialectOf(payload.readUInt16LE(footer)) === 'redis' && payload.readBigUInt64LE(footer + 2) === 0n;
}

export function withFooter(body: Buffer, version: number): Buffer {
  const payload = Buffer.allocUnsafe(body.length + FOOTER_BYTES);
  body.copy(payload);
  payload.writeUInt16LE(version, body.length);
  const crc = new Crc64();
  crc.update(payload, 0, body.length + 2);
  crc.writeTo(payload, body.length + 2);
  return payload;
}
