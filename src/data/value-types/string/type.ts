/** The type descriptor of strings. Its handle is the value itself; string.ts has the operations. */
import { TypeCode, type Value } from '../../keyspace/value.js';
import { ValueTypeCode } from '../../rdb/format.js';
import type { RdbInput } from '../../rdb/input.js';
import { STEP_BYTES, type RdbOutput } from '../../rdb/output.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { MAX_PIECE_BYTES, NO_STEPS, type LoadStep, type Steps, type ValueType } from '../value-type.js';
import { int64Of, StringVariant, textOf } from './string.js';

/** Redis's OBJ_ENCODING_EMBSTR_SIZE_LIMIT. */
const EMBEDDED_LENGTH = 44;
const MAX_SINGLE_STEP_BYTES = 64 * 1024;
/** A longer string goes to the AOF in pieces: it may be too long for an argument, and each copy of it takes memory. */
const MAX_LOGGED_PIECE_BYTES = 16 * 1024 * 1024;
/** While a long string arrives, its memory grows by this factor, rather than immediately to the length that a header announces. */
const GROWTH = 4;

const loaded = new ByteRange();

export const STRING: ValueType<Value> = {
  code: TypeCode.String,
  name: 'string',
  open: (value) => value,
  encoding(value) {
    const variant: StringVariant = value.variant;
    if (variant === StringVariant.Raw || value.length > EMBEDDED_LENGTH) return 'raw';
    return variant === StringVariant.AsGiven && int64Of(value) !== null ? 'int' : 'embstr';
  },
  freeEffort: () => 1,
  digest: ({ bytes, start, end }, digest) => digest.mix(bytes.subarray(start, end)),
  extension: () => null,
  hasBorderElement: () => false,
  rdbType: () => ValueTypeCode.String,
  encode,
  loaders: { [ValueTypeCode.String]: load },
  fastLoaders: { [ValueTypeCode.String]: loadFast },
  commands: stringCommands,
  pieces: (key, value) => stringCommands(key, value, MAX_PIECE_BYTES),
};

function encode(value: Value, output: RdbOutput): Steps {
  if (value.length > MAX_SINGLE_STEP_BYTES) return encodePieces(value, output);
  output.range(value.bytes, value.start, value.end);
  return NO_STEPS;
}

function* encodePieces({ bytes, start, end, length }: Value, output: RdbOutput): Steps {
  output.lengthOf(length);
  for (let at = start; at < end; at += STEP_BYTES) {
    output.raw(bytes.subarray(at, Math.min(end, at + STEP_BYTES)));
    yield;
  }
}

function loadFast(value: Value, input: RdbInput): boolean {
  if (input.longValueLength() !== null) return false;
  const { bytes, start, end } = input.range(loaded, true);
  value.fill(bytes, start, end - start, 0, input.lendsBytes);
  loaded.clear();
  return true;
}

function load(value: Value): LoadStep {
  let lengthBytes: number | null = null;
  let filledBytes = 0;
  return (input) => {
    if (lengthBytes === null) {
      const { mark } = input;
      if (loadFast(value, input)) return true;
      input.rewind(mark);
      lengthBytes = input.longValueLength() as number;
      return false;
    }
    const piece = input.readUpTo(lengthBytes - filledBytes);
    const neededBytes = filledBytes + piece.length;
    if (neededBytes > value.length) value.resize(Math.min(lengthBytes, neededBytes * GROWTH), filledBytes);
    piece.copy(value.bytes, value.start + filledBytes);
    filledBytes = neededBytes;
    return filledBytes === lengthBytes;
  };
}

/** The last piece is written first, so that the string gets its full length immediately. */
export function* stringCommands(
  key: string,
  value: Value,
  pieceBytes = MAX_LOGGED_PIECE_BYTES,
): Iterable<string[]> {
  const { bytes, start, length } = value;
  if (length <= pieceBytes) return yield ['SET', key, textOf(value)];
  for (let at = Math.floor((length - 1) / pieceBytes) * pieceBytes; at >= 0; at -= pieceBytes) {
    yield [
      'SETRANGE',
      key,
      String(at),
      bytes.latin1Slice(start + at, start + Math.min(at + pieceBytes, length)),
    ];
  }
}
