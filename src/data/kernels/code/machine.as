/** machine.ts for WebAssembly. The build compiles this file in its place. */
export type Int = i32;
export type Double = f64;

@inline export function load8(at: Int): Int { return <i32>load<u8>(at); }
@inline export function load16(at: Int): Int { return <i32>load<u16>(at); }
@inline export function load32(at: Int): Int { return load<i32>(at); }
@inline export function loadDouble(at: Int): Double { return load<f64>(at); }
@inline export function store8(at: Int, value: Int): void { store<u8>(at, value); }
@inline export function store16(at: Int, value: Int): void { store<u16>(at, value); }
@inline export function store32(at: Int, value: Int): void { store<i32>(at, value); }
@inline export function storeDouble(at: Int, value: Double): void { store<f64>(at, value); }
@inline export function copyVector(from: Int, to: Int): void { v128.store(to, v128.load(from)); }
@inline export function clearVector(at: Int): void { v128.store(at, i32x4.splat(0)); }
@inline export function multiply(first: Int, second: Int): Int { return first * second; }
@inline export function leadingZeros(value: Int): Int { return clz<i32>(value); }
@inline export function toDouble(value: Int): Double { return <f64>value; }
@inline export function loadWide(at: Int): Double { return <f64>load<i64>(at); }
@inline export function storeWide(at: Int, value: Double): void { store<i64>(at, <i64>value); }

@inline export function equalInVectors(first: Int, second: Int): Int {
  return ctz<i32>(~i8x16.bitmask(i8x16.eq(v128.load(first), v128.load(second))));
}

@inline export function mixVector(from: Int, to: Int, at: Int, first: Int, second: Int, third: Int, fourth: Int): void {
  const near = v128.xor(v128.load(at - first), v128.load(at - second));
  const far = v128.xor(v128.load(at - third), v128.load(at - fourth));
  v128.store(to, v128.xor(v128.load(from), v128.xor(near, far)));
}

export function formatWide(at: Int, to: Int): Int {
  const value = load<i64>(at);
  if (value < 0) store<u8>(to++, 45);
  const magnitude = <u64>(value < 0 ? -value : value);
  if (magnitude < 100_000_000) return formatShort(<i32>magnitude, to);
  const upper = magnitude / 100_000_000;
  if (upper < 100_000_000) to = formatShort(<i32>upper, to);
  else {
    to = formatShort(<i32>(upper / 100_000_000), to);
    store<u64>(to, eightDigits(<u32>(upper % 100_000_000)) | ZEROS);
    to += 8;
  }
  store<u64>(to, eightDigits(<u32>(magnitude - upper * 100_000_000)) | ZEROS);
  return to + 8;
}

const ZEROS: u64 = 0x3030_3030_3030_3030;

@inline export function formatShort(value: Int, to: Int): Int {
  const digits = eightDigits(<u32>value);
  const zeroBits = ctz<u64>(digits | (<u64>1 << 56)) & 56;
  store<u64>(to, (digits | ZEROS) >> zeroBits);
  return to + 8 - <i32>(zeroBits >> 3);
}

/** One digit in each byte. Each round divides all parts of the word at once: by 10 000, by 100 and by 10. */
@inline function eightDigits(value: u32): u64 {
  const upper = value / 10_000;
  const fours = <u64>upper | (<u64>(value - upper * 10_000) << 32);
  const hundreds = ((fours * 10_486) >> 20) & 0x0000_007f_0000_007f;
  const twos = hundreds | ((fours - hundreds * 100) << 16);
  const tens = ((twos * 103) >> 10) & 0x000f_000f_000f_000f;
  return tens | ((twos - tens * 10) << 8);
}

export function parseWide(start: Int, end: Int, to: Int): boolean {
  const isNegative = load<u8>(start) == 45;
  const first = start + <i32>isNegative;
  if (first >= end || end - first > 19 || (load<u8>(first) == 48 && end - start > 1)) return false;
  let magnitude: u64 = 0;
  for (let at = first; at < end; at++) {
    const digit = <u32>load<u8>(at) - 48;
    if (digit > 9) return false;
    magnitude = magnitude * 10 + digit;
  }
  store<u64>(to, isNegative ? -magnitude : magnitude);
  return magnitude <= <u64>i64.MAX_VALUE + <u64>isNegative;
}

@external("host", "parseDouble") export declare function parseDouble(start: Int, end: Int): Double;
@external("host", "formatDouble") export declare function formatDouble(to: Int, value: Double): Int;
