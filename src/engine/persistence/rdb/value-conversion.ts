/** Decides in which form a value is sent to a server, and converts the values that the server cannot accept as they are. */
import type { DetachedValue } from '../../../data/keyspace/value.js';
import { DumpEncoder } from './dump-payload.js';
import { withLoadedValue } from './value-end-finder.js';
import { cannotHold } from '../snapshot/rdb-version-choice.js';
import {
  holds,
  NEWEST_CLASSIC_VERSION,
  NEWEST_REDIS_VERSION,
  VALKEY_VERSION,
} from '../../../data/rdb/dialect.js';
import { corrupt } from '../../../data/rdb/errors.js';
import { DEFAULT_RDB_VERSION, FOOTER_BYTES, ValueTypeCode } from '../../../data/rdb/format.js';
import { RdbInput, UNDERFLOW } from '../../../data/rdb/input.js';
import { MIN_BORDER_BYTES } from '../../../data/rdb/listpack-size.js';
import { extensionOf, piecesOf, typeOf } from '../../../data/value-types/index.js';
import { STREAM } from '../../../data/value-types/stream/type.js';
import { MAX_STRING_BYTES } from '../../../base/resp/string-limits.js';
import type { RawEntry } from './entry-scanner.js';

/** A server replies to nobody while it decodes a payload, so a larger value is sent as commands. */
const MAX_PAYLOAD_BYTES = 16 * 1024 * 1024;
/** Streams have a higher limit, because commands lose the times of consumers. Servers accept arguments of 512 MB. */
const MAX_STREAM_PAYLOAD_BYTES = 256 * 1024 * 1024;

const input = new RdbInput();

/** The oldest version of the format that has the type of an entry, but at least the version of Redis 7.0. */
export function versionOf({ type, version }: RawEntry): number {
  if (type === ValueTypeCode.Module) return Math.max(version, DEFAULT_RDB_VERSION);
  if (type <= ValueTypeCode.Stream2) return DEFAULT_RDB_VERSION;
  if (type <= ValueTypeCode.Stream3) return NEWEST_CLASSIC_VERSION;
  if (type <= ValueTypeCode.HashListpackEx) return 12;
  if (type === ValueTypeCode.StreamWithProducers) return 13;
  return type === ValueTypeCode.ValkeyHashWithExpiry ? VALKEY_VERSION : NEWEST_REDIS_VERSION;
}

/** Whether Vedette cannot decode the value. Only a server that has its type accepts it. */
export function isForeign(type: ValueTypeCode): boolean {
  return type === ValueTypeCode.Module || type === ValueTypeCode.Array;
}

/** Decodes a value that is not foreign, for the duration of a call. Throws MalformedPart. */
export function withValue<Result>(entry: RawEntry, use: (value: DetachedValue) => Result): Result {
  input.restart(entry.bytes, entry.end);
  input.rewind(entry.valueStart);
  input.version = entry.version;
  try {
    return withLoadedValue(input, entry.type, use);
  } catch (problem) {
    if (problem === UNDERFLOW) corrupt('A value ends too early');
    throw problem;
  }
}

export interface ConvertedSink {
  onPayload(payload: Buffer): void;
  /** The commands expect that the key does not exist. */
  onCommands(commands: Iterable<readonly string[]>): void;
}

export class ValueConversion {
  private readonly encoder: DumpEncoder;

  /**
   * @param versions the versions of payloads that all masters accept
   * @param refuse called for a value that the masters cannot hold
   * @param maxPayloadBytes a larger collection is sent as commands, because the masters would not accept it
   */
  constructor(
    private readonly versions: readonly number[],
    private readonly refuse: (reason: string) => never,
    private readonly readerName = 'the target',
    private readonly maxPayloadBytes = Infinity,
  ) {
    const version = versions.includes(NEWEST_CLASSIC_VERSION) ? NEWEST_CLASSIC_VERSION : DEFAULT_RDB_VERSION;
    this.encoder = new DumpEncoder({ version, compression: false });
  }

  /** Whether the bytes of the value can be the payload of RESTORE. */
  isAcceptedAsIs(entry: RawEntry): boolean {
    const { type } = entry;
    if (type === ValueTypeCode.String) return entry.stringBytes <= MAX_STRING_BYTES;
    if (isForeign(type)) return true;
    // Redis and Valkey abort on a listpack with the other form of back lengths, which only long elements have.
    const mayHaveBorderElement = type >= ValueTypeCode.Stream && entry.maxStringBytes >= MIN_BORDER_BYTES;
    if (mayHaveBorderElement || hasFieldExpiry(type) || isTooLarge(entry, this.maxPayloadBytes)) return false;
    return this.versions.includes(versionOf(entry));
  }

  /** @param key the key that the commands create */
  convert(entry: RawEntry, sink: ConvertedSink, key = entry.keyText): void {
    withValue(entry, (value) => {
      const extension = extensionOf(value);
      if (extension !== null && !this.versions.some((version) => holds(version, extension))) {
        const found = { databaseIndex: entry.database, key: entry.keyText, extension };
        this.refuse(cannotHold(found, this.readerName));
      }
      if (value.isEmptied) return;
      const type = typeOf(value);
      // Servers differ in how RESTORE treats fields that have expired, and agree on HPEXPIREAT.
      const needsCommands =
        isTooLarge(entry, this.maxPayloadBytes) ||
        extension === 'field-expiry' ||
        type.hasBorderElement(value);
      const payload = needsCommands ? null : this.encoder.complete(value);
      if (payload === null || payload.length > this.maxPayloadBytes) sink.onCommands(piecesOf(key, value));
      else sink.onPayload(payload);
    });
  }
}

function hasFieldExpiry(type: ValueTypeCode): boolean {
  return (
    (type >= ValueTypeCode.HashMetadataPreRelease && type <= ValueTypeCode.HashListpackEx) ||
    type === ValueTypeCode.ValkeyHashWithExpiry
  );
}

function isTooLarge({ type, valueStart, end, maxStringBytes }: RawEntry, maxPayloadBytes: number): boolean {
  if (1 + end - valueStart + FOOTER_BYTES > maxPayloadBytes) return true;
  const sizeBytes = Math.max(end - valueStart, maxStringBytes);
  if (sizeBytes <= MAX_PAYLOAD_BYTES) return false;
  return STREAM.loaders[type] === undefined || sizeBytes > MAX_STREAM_PAYLOAD_BYTES;
}
