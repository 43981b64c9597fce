/** bitmaps.ts for WebAssembly. The build compiles this file in its place. */

export function countOnes(start: i32, end: i32): i32 {
  let count: u64 = 0;
  let at = start;
  for (; at + 32 <= end; at += 32)
    count += (popcnt(load<u64>(at)) + popcnt(load<u64>(at, 8))) + (popcnt(load<u64>(at, 16)) + popcnt(load<u64>(at, 24)));
  for (; at + 8 <= end; at += 8) count += popcnt(load<u64>(at));
  for (; at < end; at++) count += popcnt(<u64>load<u8>(at));
  return <i32>count;
}

export function combineBits(to: i32, first: i32, second: i32, length: i32, terms: i32): void {
  const ofFirst = i32x4.splat((terms << 31) >> 31);
  const ofSecond = i32x4.splat((terms << 30) >> 31);
  const ofBoth = i32x4.splat((terms << 29) >> 31);
  const one = i32x4.splat((terms << 28) >> 31);
  for (let i = 0; i < length; i += 32) {
    const a = v128.load(first + i);
    const b = v128.load(first + i, 16);
    const low = v128.and(v128.load(second + i), v128.xor(ofSecond, v128.and(a, ofBoth)));
    const high = v128.and(v128.load(second + i, 16), v128.xor(ofSecond, v128.and(b, ofBoth)));
    v128.store(to + i, v128.xor(v128.xor(one, v128.and(a, ofFirst)), low));
    v128.store(to + i, v128.xor(v128.xor(one, v128.and(b, ofFirst)), high), 16);
  }
}
