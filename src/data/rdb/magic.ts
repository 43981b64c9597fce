/** The first bytes of a snapshot: `REDIS` and four digits of the version, or `VALKEY` and three. */
import { dialectOf, isReadableVersion } from './dialect.js';
import { COMPRESSED_MAGIC, describeCompression } from './unsupported-formats.js';

export const MAGIC_BYTES = 9;
/** This many bytes distinguish a snapshot from a file of commands. */
export const SIGNATURE_BYTES = 5;

export function magicOf(version: number): string {
  const digits = String(version);
  return dialectOf(version) === 'valkey'
    ? `VALKEY${digits.padStart(3, '0')}`
    : `REDIS${digits.padStart(4, '0')}`;
}

/** Returns the version in a magic, or the reason why this server cannot read the snapshot. */
export function parseMagic(magic: string): number | string {
  if (magic.startsWith(COMPRESSED_MAGIC)) return describeCompression(magic);
  const digits = /^(?:REDIS|VALKEY)([0-9]+)$/.exec(magic)?.[1];
  if (digits === undefined) return 'Wrong signature trying to load DB from file';
  const version = Number(digits);
  const isKnown = version >= 1 && isReadableVersion(version) && magicOf(version) === magic;
  return isKnown ? version : `Can't handle RDB format version ${version}`;
}

/** @param beginning at least {@link SIGNATURE_BYTES} of the file, or all of it */
export function beginsWithSnapshot(beginning: string): boolean {
  return ['REDIS', 'VALKE', COMPRESSED_MAGIC].some((magic) => beginning.startsWith(magic));
}
