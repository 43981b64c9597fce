/** XXH3 with 64 bits and seed 0, as the specification of xxHash 0.8 defines it. DIGEST replies with it. */
import { viewOf, withView } from '../../../base/resp/buffer-operations.js';

const SECRET = viewOf(
  withView(
    Buffer.from(
      'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221' +
        'b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
        'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb' +
        '170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e',
      'hex',
    ),
  ),
);
const SECRET_BYTES = 192;
const PRIME32 = [0x9e3779b1n, 0x85ebca77n, 0xc2b2ae3dn];
const PRIME64 = [
  0x9e3779b185ebca87n,
  0xc2b2ae3d27d4eb4fn,
  0x165667b19e3779f9n,
  0x85ebca77c2b2ae63n,
  0x27d4eb2f165667c5n,
];
const MIX_PRIME_1 = 0x165667919e3779f9n;
const MIX_PRIME_2 = 0x9fb21c651e98df25n;
const STRIPE_BYTES = 64;
const STRIPES_PER_BLOCK = 16;

/** V8 computes with machine words, and allocates nothing, where results go straight into such an array. */
const lanes = new BigUint64Array(8);

const wrap = (value: bigint): bigint => BigInt.asUintN(64, value);
const word = (view: DataView, at: number): bigint => view.getBigUint64(at, true);
const half = (view: DataView, at: number): bigint => BigInt(view.getUint32(at, true));

/** The hash as 16 hexadecimal digits. */
export function xxh3(bytes: Buffer, start: number, length: number): string {
  const hash = (length <= 16 ? ofShort : length <= 240 ? ofMedium : ofLong)(viewOf(bytes), start, length);
  return hash.toString(16).padStart(16, '0');
}

function ofShort(input: DataView, start: number, length: number): bigint {
  const end = start + length;
  if (length === 0) return finalMix(word(SECRET, 56) ^ word(SECRET, 64));
  if (length <= 3) {
    const [first, middle, last] = [start, start + (length >> 1), end - 1].map((at) => input.getUint8(at));
    const joined = BigInt((last | (length << 8) | (first << 16) | (middle << 24)) >>> 0);
    return finalMix(joined ^ half(SECRET, 0) ^ half(SECRET, 4));
  }
  if (length <= 8) {
    let hash = (half(input, end - 4) + (half(input, start) << 32n)) ^ word(SECRET, 8) ^ word(SECRET, 16);
    hash = wrap((hash ^ rotate(hash, 49n) ^ rotate(hash, 24n)) * MIX_PRIME_2);
    hash = wrap((hash ^ ((hash >> 35n) + BigInt(length))) * MIX_PRIME_2);
    return hash ^ (hash >> 28n);
  }
  const low = word(input, start) ^ word(SECRET, 24) ^ word(SECRET, 32);
  const high = word(input, end - 8) ^ word(SECRET, 40) ^ word(SECRET, 48);
  const swapped = input.getBigUint64(start) ^ SECRET.getBigUint64(24) ^ SECRET.getBigUint64(32);
  return avalanche(BigInt(length) + swapped + high + foldedProduct(low, high));
}

function ofMedium(input: DataView, start: number, length: number): bigint {
  const end = start + length;
  const mix = (at: number, secretAt: number): bigint =>
    foldedProduct(word(input, at) ^ word(SECRET, secretAt), word(input, at + 8) ^ word(SECRET, secretAt + 8));
  let sum = BigInt(length) * PRIME64[0];
  if (length <= 128) {
    for (let i = 0; 32 * i < length; i++)
      sum += mix(start + 16 * i, 32 * i) + mix(end - 16 * (i + 1), 32 * i + 16);
    return avalanche(sum);
  }
  for (let i = 0; i < 8; i++) sum += mix(start + 16 * i, 16 * i);
  sum = avalanche(sum);
  for (let i = 8; i < length >> 4; i++) sum += mix(start + 16 * i, 16 * (i - 8) + 3);
  return avalanche(sum + mix(end - 16, 119));
}

function ofLong(input: DataView, start: number, length: number): bigint {
  lanes.set([PRIME32[2], PRIME64[0], PRIME64[1], PRIME64[2], PRIME64[3], PRIME32[1], PRIME64[4], PRIME32[0]]);
  const stripes = Math.floor((length - 1) / STRIPE_BYTES);
  for (let stripe = 0; stripe < stripes; stripe++) {
    addStripe(input, start + stripe * STRIPE_BYTES, 8 * (stripe % STRIPES_PER_BLOCK));
    if (stripe % STRIPES_PER_BLOCK !== STRIPES_PER_BLOCK - 1) continue;
    for (let i = 0; i < 8; i++)
      lanes[i] =
        (lanes[i] ^ (lanes[i] >> 47n) ^ word(SECRET, SECRET_BYTES - STRIPE_BYTES + 8 * i)) * PRIME32[0];
  }
  addStripe(input, start + length - STRIPE_BYTES, SECRET_BYTES - STRIPE_BYTES - 7);
  let sum = BigInt(length) * PRIME64[0];
  for (let i = 0; i < 8; i += 2)
    sum += foldedProduct(lanes[i] ^ word(SECRET, 11 + 8 * i), lanes[i + 1] ^ word(SECRET, 19 + 8 * i));
  return avalanche(sum);
}

function addStripe(input: DataView, at: number, secretAt: number): void {
  for (let i = 0; i < 8; i++) {
    const data = word(input, at + 8 * i);
    const keyed = data ^ word(SECRET, secretAt + 8 * i);
    lanes[i ^ 1] += data;
    lanes[i] += (keyed & 0xffff_ffffn) * (keyed >> 32n);
  }
}

function foldedProduct(first: bigint, second: bigint): bigint {
  const product = first * second;
  return wrap(product) ^ (product >> 64n);
}

function rotate(value: bigint, bits: bigint): bigint {
  return wrap(value << bits) | (value >> (64n - bits));
}

function avalanche(sum: bigint): bigint {
  const hash = wrap((wrap(sum) ^ (wrap(sum) >> 37n)) * MIX_PRIME_1);
  return hash ^ (hash >> 32n);
}

/** The last step of XXH64. */
function finalMix(value: bigint): bigint {
  let hash = wrap((value ^ (value >> 33n)) * PRIME64[1]);
  hash = wrap((hash ^ (hash >> 29n)) * PRIME64[2]);
  return hash ^ (hash >> 32n);
}
