/**
 * The errors of a bad snapshot. The decoders throw them, and the reader's owner gets one error with the offset. The
 * decoders throw no other errors for any input.
 */
import { isLaterVersion } from './dialect.js';
import { describeNewerCode } from './unsupported-formats.js';

/**
 * - `signature`: the magic or the version is not supported
 * - `corrupt`: the bytes break the format
 * - `unsupported`: the snapshot is well-formed, but contains something that this server cannot hold
 * - `duplicate`: a key appears twice in one database
 * - `checksum`: the trailing CRC-64 does not match
 * - `truncated`: the input ended before the snapshot did
 */
export type RdbErrorCode = 'signature' | 'corrupt' | 'unsupported' | 'duplicate' | 'checksum' | 'truncated';

export class RdbError extends Error {
  override readonly name = 'RdbError';

  constructor(
    readonly code: RdbErrorCode,
    readonly reason: string,
    /** Bytes from the start of the snapshot. */
    readonly offset: number,
  ) {
    super(`${reason} (at byte ${offset})`);
  }
}

/** Thrown by the decoders of parts, which do not know their offset in the file. The reader adds it. */
export class MalformedPart extends Error {
  override readonly name = 'MalformedPart';

  constructor(
    readonly code: 'corrupt' | 'unsupported',
    readonly reason: string,
  ) {
    super(reason);
  }
}

export class ExpansionOutOfMemory extends Error {}

export function corrupt(reason: string): never {
  throw new MalformedPart('corrupt', reason);
}

export function unsupported(reason: string): never {
  throw new MalformedPart('unsupported', reason);
}

/** An unknown type or opcode means corruption, unless the snapshot's version may have added it. */
export function unknownCode(byte: number, version: number): never {
  if (!isLaterVersion(version)) corrupt(`Unknown RDB encoding type ${byte}`);
  return unsupported(describeNewerCode(byte, version));
}
