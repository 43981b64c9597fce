/**
 * Epochs: the logical clock of failovers. Every election has its own epoch. Of two configurations, the one with the
 * greater epoch wins.
 *
 * An epoch is in 0..2^63-1. Values from peers are checked where they arrive: an epoch of -1 read as 2^64-1 would spread
 * through the group and stop its elections for ever.
 */

declare const epochBrand: unique symbol;

/** A checked epoch in 0..2^63-1. Only {@link parseEpoch}, {@link toEpoch} and {@link nextEpoch} make one. */
export type Epoch = bigint & { readonly [epochBrand]: true };

export const NO_EPOCH = 0n as Epoch;
export const LAST_EPOCH = 0x7fff_ffff_ffff_ffffn as Epoch;

const CANONICAL = /^(0|[1-9][0-9]{0,18})$/;

/** Accepts only decimal digits without leading zeros. */
export function parseEpoch(text: string): Epoch | null {
  if (!CANONICAL.test(text)) return null;
  const value = BigInt(text);
  return value > LAST_EPOCH ? null : (value as Epoch);
}

/**
 * Makes an epoch from a locally computed number.
 * @throws RangeError outside 0..2^63-1, which is a broken invariant and never caused by a peer
 */
export function toEpoch(value: bigint | number): Epoch {
  const wide = BigInt(value);
  if (wide < 0n || wide > LAST_EPOCH) throw new RangeError(`not an epoch: ${String(value)}`);
  return wide as Epoch;
}

/** Null after the last possible epoch. */
export function nextEpoch(epoch: Epoch): Epoch | null {
  return epoch === LAST_EPOCH ? null : ((epoch + 1n) as Epoch);
}

export function laterEpoch(a: Epoch, b: Epoch): Epoch {
  return a > b ? a : b;
}
