/**
 * Shows a challenger that the responder has the challenger's password, and nothing else. It is the oblivious pseudorandom function of
 * RFC 9497 (ristretto255). Pure.
 *
 * The challenger sends its password blinded. The responder applies a new random key to that value and to each of its own passwords, and
 * discards the key. Without the key nobody can compute the value of another password, so neither side nor a listener can guess offline.
 */
import { ristretto255, ristretto255_hasher, ristretto255_oprf } from '@noble/curves/ed25519.js';
import type { Hashing, Randomness } from '../base/platform/platform.js';

const { oprf } = ristretto255_oprf;
const KEY_SEED_BYTES = 64;
const POINT = /^[0-9a-f]{64}$/;
/** The limit of passwords in one proof. Each one costs the responder milliseconds, and lets a false responder try one guess. */
export const MAX_PASSWORDS = 5;

/** What a challenger wants proved: that the sentinel which announces this address has the password of this user. */
export interface Claim {
  readonly user: string;
  readonly host: string;
  readonly port: number;
  readonly nonce: string;
}

export interface BlindedPassword {
  readonly password: string;
  /** Secret. */
  readonly blind: Uint8Array;
  /** For the responder. It is independent of the password for everybody who lacks `blind`. */
  readonly blinded: string;
}

export function blindPassword(random: Randomness, password: string): BlindedPassword {
  const { blind, blinded } = oprf.blind(Buffer.from(password), (length = KEY_SEED_BYTES) =>
    randomBytes(random, length),
  );
  return { password, blind, blinded: hexOf(blinded) };
}

/**
 * The evaluated point, and a digest for each password. Null if `blinded` is no point of the group.
 * @param subject what the proof is valid for
 */
export function createProof(
  { hash, random }: { readonly hash: Hashing; readonly random: Randomness },
  blinded: string,
  passwords: readonly string[],
  subject: string,
): string[] | null {
  const point = parsePoint(blinded);
  if (point === null) return null;
  const key = ristretto255.Point.Fn.toBytes(
    ristretto255_hasher.hashToScalar(randomBytes(random, KEY_SEED_BYTES)),
  );
  const digests = passwords.slice(0, MAX_PASSWORDS).map((password) => {
    const local = blindPassword(random, password);
    return digestOf(hash, local, oprf.blindEvaluate(key, Buffer.from(local.blinded, 'hex')), subject);
  });
  return [hexOf(oprf.blindEvaluate(key, point)), ...digests];
}

export function isProofOf(
  hash: Hashing,
  password: BlindedPassword,
  proof: readonly unknown[],
  subject: string,
): boolean {
  const evaluated = parsePoint(proof[0]);
  return (
    evaluated !== null &&
    proof.slice(1, 1 + MAX_PASSWORDS).includes(digestOf(hash, password, evaluated, subject))
  );
}

function digestOf(
  hash: Hashing,
  { password, blind }: BlindedPassword,
  evaluated: Uint8Array,
  subject: string,
): string {
  return hash.sha256Hex(`${hexOf(oprf.finalize(Buffer.from(password), blind, evaluated))} ${subject}`);
}

/** Null unless the text encodes a point other than the identity. */
function parsePoint(text: unknown): Uint8Array | null {
  if (typeof text !== 'string' || !POINT.test(text)) return null;
  try {
    return ristretto255.Point.fromHex(text).is0() ? null : Buffer.from(text, 'hex');
  } catch {
    // The library reports an invalid encoding only by throwing.
    return null;
  }
}

function randomBytes(random: Randomness, length: number): Buffer<ArrayBuffer> {
  return Buffer.from(random.hex(2 * length), 'hex');
}

function hexOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}
