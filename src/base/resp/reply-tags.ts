/**
 * A reply tag is the line `@=xyz` in front of a reply in a session. It identifies the command as the server has received it, so that
 * the proxy can verify that both ends agree. Three base-64 digits (`0` to `o`) hold the low 6 bits of the command's sequence number
 * and the low 12 bits of its length in bytes.
 */
export const TAG_BYTES = 7;
export const NO_TAG = -1;

const AT = 64;
const EQUALS = 61;
const ZERO = 48;
const CR = 13;
const LF = 10;

export function tagOf(sequenceNumber: number, lengthBytes: number): number {
  return ((sequenceNumber & 0x3f) << 12) | (lengthBytes & 0xfff);
}

/** Writes a tag, and returns the index after its line. */
export function writeTag(target: Buffer, at: number, tag: number): number {
  target[at] = AT;
  target[at + 1] = EQUALS;
  target[at + 2] = ZERO + (tag >> 12);
  target[at + 3] = ZERO + ((tag >> 6) & 0x3f);
  target[at + 4] = ZERO + (tag & 0x3f);
  target[at + 5] = CR;
  target[at + 6] = LF;
  return at + TAG_BYTES;
}

/** Returns {@link NO_TAG} if something else begins at this index. */
export function readTag(bytes: Buffer, at: number): number {
  if (bytes[at + 1] !== EQUALS || bytes[at] !== AT) return NO_TAG;
  return ((bytes[at + 2] - ZERO) << 12) | ((bytes[at + 3] - ZERO) << 6) | (bytes[at + 4] - ZERO);
}

export function describeTag(tag: number): string {
  return tag === NO_TAG ? 'no command' : `command ${tag >> 12} (mod 64) of ${tag & 0xfff} bytes (mod 4096)`;
}
