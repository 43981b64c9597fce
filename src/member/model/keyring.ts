/**
 * The secret of the members, and its change without a pause. Pure.
 *
 * A change has three steps, and each begins when the members have applied the one before: all accept the new secret too (`offered`),
 * all log in with it (`switched`), and none accepts the old one (`settled`). Members adopt the latest keyring that they hear of.
 */
import * as v from 'valibot';
import { count, hex, type Shape } from '../../base/platform/json-shapes.js';
import type { Hashing } from '../../base/platform/platform.js';
import { memberName, type MemberName } from './member-list.js';

export const STEPS = ['settled', 'offered', 'switched'] as const;
export type Step = (typeof STEPS)[number];

export interface Keyring {
  /** The digest of the group's first secret. Copies that have become a separate group have another one. */
  readonly origin: string;
  /** Grows with each step. */
  readonly serial: number;
  readonly step: Step;
  /** The parts log in with this secret, and also accept the other one. */
  readonly secret: string;
  readonly other: string | null;
  /** The members for which the secret is meant. */
  readonly names: readonly MemberName[];
  // Version 6 drops the next two fields, so they are no part of the stamp.
  /** How often the group had retired a password when the secret was chosen. Absent until all members have version 7. */
  readonly retirements?: number;
  /** Whoever had a retired password may have read the hashes of the others, so a token made from a hash is refused (users.ts). */
  readonly needsPasswordProof?: boolean;
}

export const keyringShape: Shape<Keyring> = v.object({
  origin: hex,
  serial: count,
  step: v.picklist(STEPS),
  secret: hex,
  other: v.nullable(hex),
  names: v.array(memberName),
  retirements: v.optional(count),
  needsPasswordProof: v.optional(v.boolean()),
});

/** Each report and request has a stamp. */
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

/** Tells keyrings apart, and shows no secret. */
export function stampOf(hash: Hashing, keyring: Keyring): string {
  const stamp = stamps.get(keyring) ?? hash.sha256Hex(`${textOf(keyring)} stamp`).slice(0, 16);
  stamps.set(keyring, stamp);
  return stamp;
}

/** A keyring for other members, with the offer of another secret if one is given. */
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
