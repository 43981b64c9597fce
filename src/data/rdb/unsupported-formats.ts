/**
 * Names the parts of newer snapshots that this server cannot load, and says how to avoid each at the source. Such a snapshot is
 * intact, so no message may call it corrupt.
 */
import { dialectOf, type Dialect } from './dialect.js';

/** Valkey compresses a whole snapshot behind these letters, a byte for the envelope's version, and a byte for the codec. */
export const COMPRESSED_MAGIC = 'VCS';
const CODEC_OFFSET = 4;
const CODECS: Readonly<Record<number, string>> = { 1: 'LZ4', 2: 'Zstandard' };

const ADVICE = '. At the source, ';
const REMOVE_VALUE = 'delete or convert it';

/** The writes of path hashes, arrays, vector sets and sets with members that expire, and those that Redis has added after 8.8. */
const NEWER_WRITES =
  /^(ph(m?set|del|delprefix)|ar(m?set|del|delrange|insert|ring|seek)|v(add|rem|setattr)|saddex|sp?expire(at)?|spersist|bless|himport|lmovem|zmove)$/i;

interface NewerCode {
  readonly dialect: Dialect;
  /** The first RDB version in which these codes have this meaning. */
  readonly minVersion: number;
  /** Types and opcodes. */
  readonly bytes: readonly number[];
  readonly problem: string;
  readonly step: string;
}

const NEWER_CODES: readonly NewerCode[] = [
  {
    dialect: 'valkey',
    minVersion: 81,
    bytes: [23],
    problem: 'The value is a path hash of Valkey 9.2, which this server cannot hold',
    step: REMOVE_VALUE,
  },
  {
    dialect: 'valkey',
    minVersion: 81,
    bytes: [0xf2],
    problem: 'The snapshot has the inline commands of a forkless synchronization of Valkey 9.2',
    step: 'switch forkless snapshots off (forkless-policy), and save or synchronize again',
  },
  {
    dialect: 'redis',
    minVersion: 16,
    bytes: [0xf1],
    problem: 'A key is protected from eviction by BLESS of Redis, which this server lacks',
    step: 'remove that protection from all keys',
  },
  {
    dialect: 'redis',
    minVersion: 17,
    bytes: [33],
    problem: 'The value is a Roaring bitmap of Redis, which this server cannot hold',
    step: 'delete it or convert it to a string',
  },
  {
    dialect: 'redis',
    minVersion: 17,
    bytes: [34, 35],
    problem: 'The value is a set of Redis with members that expire, which this server cannot hold',
    step: 'delete it or make its members persistent',
  },
];

/** @param magic the first bytes of a snapshot that begins with {@link COMPRESSED_MAGIC} */
export function describeCompression(magic: string): string {
  const codec = CODECS[magic.charCodeAt(CODEC_OFFSET)] ?? 'an unknown codec';
  return (
    `The snapshot is compressed with ${codec} by Valkey 9.2 or later, which this server cannot read` +
    `${ADVICE}run CONFIG SET rdbcompression yes, and then SAVE, or BGREWRITEAOF for an AOF`
  );
}

/** Describes a type or opcode of a version that this server reads only in part. */
export function describeNewerCode(byte: number, version: number): string {
  const known = NEWER_CODES.find(
    ({ dialect, minVersion, bytes }) =>
      dialect === dialectOf(version) && version >= minVersion && bytes.includes(byte),
  );
  if (known !== undefined) return known.problem + ADVICE + known.step;
  return (
    `Unknown RDB encoding type ${byte}: this server reads only a part of format version ${version}` +
    `${ADVICE}delete or convert the data that need this version`
  );
}

/** @returns the sentence that follows the error about an unknown command in an AOF; empty if no newer server is known to have it */
export function adviceOnNewerCommand(name: string): string {
  if (!NEWER_WRITES.test(name)) return '';
  return `. It is a command of a newer Redis or Valkey${ADVICE}delete or convert the keys of types that this server lacks, and run BGREWRITEAOF`;
}

/** @param type with its article */
export function describeMissingType(type: string): string {
  return `The value is ${type}, which this server cannot hold${ADVICE}${REMOVE_VALUE}`;
}

/** Whether a text has one of the descriptions above. A member gets only the text of its server's failure. */
export function describesNewerFormat(text: string): boolean {
  return text.includes(ADVICE);
}
