/** crc64.ts for WebAssembly. The build compiles this file in its place. A step takes 16 bytes. */
import { CHECKSUM_TABLES, Word } from './areas';

const POLYNOMIAL: u64 = 0x95ac_9329_ac4b_c9b5;
const TABLE_BYTES = 2048;

function fillTables(): void {
  for (let byte = 0; byte < 256; byte++) {
    let crc = <u64>byte;
    for (let bit = 1; bit <= 128; bit++) {
      crc = (crc >> 1) ^ (POLYNOMIAL & -(crc & 1));
      if (bit % 8 == 0) store<u64>(CHECKSUM_TABLES + (bit / 8 - 1) * TABLE_BYTES + byte * 8, crc);
    }
  }
}

/** The effect of four bytes that so many zero bytes follow. */
@inline function effectOf(word: u32, zeros: i32): u64 {
  const tables = CHECKSUM_TABLES + zeros * TABLE_BYTES;
  return (
    (load<u64>(tables + 3 * TABLE_BYTES + ((word & 0xff) << 3)) ^ load<u64>(tables + 2 * TABLE_BYTES + (((word >> 8) & 0xff) << 3))) ^
    (load<u64>(tables + TABLE_BYTES + (((word >> 16) & 0xff) << 3)) ^ load<u64>(tables + ((word >> 24) << 3)))
  );
}

export function extendCrc64(start: i32, end: i32): void {
  if (load<u64>(CHECKSUM_TABLES + 8) == 0) fillTables();
  let crc = load<u64>(Word.Checksum);
  let at = start;
  for (; at + 16 <= end; at += 16) {
    const later = effectOf(load<u32>(at, 8), 4) ^ effectOf(load<u32>(at, 12), 0);
    crc ^= load<u64>(at);
    crc = later ^ effectOf(<u32>crc, 12) ^ effectOf(<u32>(crc >> 32), 8);
  }
  for (; at + 4 <= end; at += 4) crc = (crc >> 32) ^ effectOf(<u32>crc ^ load<u32>(at), 0);
  for (; at < end; at++) crc = (crc >> 8) ^ load<u64>(((<u32>crc ^ load<u8>(at)) & 0xff) << 3, CHECKSUM_TABLES);
  store<u64>(Word.Checksum, crc);
}
