/** Files of stock servers that are newer than the oracles, made from public descriptions of their formats. */

/** The envelope of Valkey 9.2 and the start of an LZ4 frame, as latin1. No reader here gets beyond the envelope. */
export function compressedSnapshot(codec = 1): string {
  return `VCS\x01${String.fromCharCode(codec)}\x00\x01\x04\x22\x4d\x18${'\x60'.repeat(40)}`;
}
