/**
 * registers.ts for WebAssembly. The build compiles this file in its place.
 *
 * Three bytes have four registers. The first two bytes become one lane of 16 bits, and the last two the next lane. So each
 * lane has two whole registers, which two masks separate.
 */
export function mergeRegisters(target: i32, source: i32, length: i32): void {
  const toLanes = i8x16(0, 1, 1, 2, 3, 4, 4, 5, 6, 7, 7, 8, 9, 10, 10, 11);
  const lower = i32x4.splat(0x03f0_003f);
  const upper = i32x4.splat(0xfc00_0fc0);
  const outerBytes = i8x16(0, 1, 3, 4, 5, 7, 8, 9, 11, 12, 13, 15, -1, -1, -1, -1);
  const middleBytes = i8x16(-1, 2, -1, -1, 6, -1, -1, 10, -1, -1, 14, -1, -1, -1, -1, -1);
  let next = v128.load(target);
  for (let i = 0; i < length; i += 12) {
    const a = i8x16.swizzle(next, toLanes);
    const b = i8x16.swizzle(v128.load(source + i), toLanes);
    // The store overwrites the first four bytes of the next step.
    next = v128.load(target + i, 12);
    const greater = v128.or(
      i16x8.max_u(v128.and(a, lower), v128.and(b, lower)),
      i16x8.max_u(v128.and(a, upper), v128.and(b, upper)),
    );
    v128.store(target + i, v128.or(i8x16.swizzle(greater, outerBytes), i8x16.swizzle(greater, middleBytes)));
  }
}
