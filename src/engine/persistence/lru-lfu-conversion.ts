/**
 * Converts between the access mark of an entry and the values that snapshots and RESTORE use: the idle time in seconds,
 * or a frequency under an LFU policy.
 *
 * A mark is the time of the last access in seconds, modulo 2^24. Under LFU it holds the minute of the last decay,
 * modulo 2^16, and the 8-bit counter below it.
 */

import type { Entry } from '../../data/keyspace/entry.js';

/** `idleSeconds` and `frequency` are -1 when they are not given. */
export interface Access {
  readonly idleSeconds: number;
  readonly frequency: number;
}

const CLOCK_MASK = 0xff_ffff;
const MINUTES_MASK = 0xffff;
const MINUTE_MS = 60_000;

export const NO_ACCESS_VALUES: Access = { idleSeconds: -1, frequency: -1 };

export function accessReader(policy: string, nowMark: number): (entry: Entry) => Access {
  if (policy.includes('lfu')) return (entry) => ({ idleSeconds: -1, frequency: entry.access & 0xff });
  if (!/-lr[um]$/.test(policy)) return () => NO_ACCESS_VALUES;
  return (entry) => ({ idleSeconds: (nowMark - entry.access) & CLOCK_MASK, frequency: -1 });
}

/** Returns `nowMark` if the values mean nothing under this policy. */
export function markFor(access: Access, policy: string, nowMark: number, nowMs: number): number {
  const { idleSeconds, frequency } = access;
  if (idleSeconds === -1 && frequency === -1) return nowMark;
  if (policy.includes('lfu')) {
    const minutes = Math.floor(nowMs / MINUTE_MS) & MINUTES_MASK;
    return frequency === -1 ? nowMark : (minutes << 8) | frequency;
  }
  return idleSeconds === -1 ? nowMark : (nowMark - idleSeconds) & CLOCK_MASK;
}
