/**
 * The members' shared secret, and its rotation without downtime. Pure.
 *
 * A rotation has three steps, and each starts when the members have applied the previous one: all also accept the new secret (`offered`),
 * all log in with it (`switched`), and none accepts the old one (`settled`). Members adopt the latest keyring that they see.
 */
import * as v from 'valibot';
import { count, hex, type Shaped } from '../../base/platform/json-schemas.js';
import type { Hashing } from '../../base/platform/platform.js';
import { memberName, type MemberName } from './member-list.js';

export const STEPS = ['settled', 'offered', 'switched'] as const;

export const keyringShape = v.object({
  /** The digest of the group's first secret. A group that was separated from copied directories has a different one. */
  origin: hex,
  /** Incremented at each step of a rotation. */
  serial: count,
  step: v.picklist(STEPS),
  /** The members' components log in with `secret`, and also accept `other`. */
  secret: hex,
  other: v.nullable(hex),
  /** The members for which the secret is meant. */
  names: v.array(memberName),
  // The next two fields are not part of the keyring's stamp, because the previous release computes it without them.
  /** How often the group had retired a password when the secret was chosen. Absent until the first rotation. */
  retirements: v.optional(count),
  /** Whoever had a retired password may have read the hashes of the others, so a token made from a hash is refused (internal-users.ts). */
  needsPasswordProof: v.optional(v.boolean()),
});
export type Keyring = Shaped<typeof keyringShape>;

/** Cached, because each report and request includes a stamp. */
const stamps = new WeakMap<Keyring, string>();

/** The keyring of a secret that has never changed. */
export function firstKeyring(hash: Hashing, secret: string): Keyring {
  const origin = hash.sha256Hex(`${secret} origin`);
  return { origin, serial: 0, step: 'settled', secret, other: null, names: [] };
}

export function isLater(a: Keyring, b: Keyring): boolean {
  if (a.origin !== b.origin) return false;
  const difference = a.serial - b.serial || STEPS.indexOf(a.step) - STEPS.indexOf(b.step);
  return difference === 0 ? textOf(a) > textOf(b) : difference > 0;
}

/** A short digest that identifies a keyring without revealing its secrets. */
export function stampOf(hash: Hashing, keyring: Keyring): string {
  return stamps.getOrInsertComputed(keyring, () => hash.sha256Hex(`${textOf(keyring)} stamp`).slice(0, 16));
}

/** The next keyring, for a new set of members. It starts a rotation if `offer` has a new secret. */
export function renewed(keyring: Keyring, names: readonly MemberName[], offer: string | null): Keyring {
  const step = offer === null ? 'settled' : 'offered';
  return { ...keyring, serial: keyring.serial + 1, step, other: offer, names: names.toSorted() };
}

export function nextStep(keyring: Keyring): Keyring {
  const { serial, step, secret, other } = keyring;
  return step === 'offered' && other !== null
    ? { ...keyring, serial: serial + 1, step: 'switched', secret: other, other: secret }
    : { ...keyring, serial: serial + 1, step: 'settled', other: null };
}

function textOf({ serial, step, secret, other, names }: Keyring): string {
  return [serial, step, other, secret, ...names].join(' ');
}
