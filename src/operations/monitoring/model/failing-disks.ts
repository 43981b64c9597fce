/** A member of `vedette serve` tries its whole folder, so it notices failures that the trials of its parts miss. Pure. */
import type { Check } from '../../../failover/checks.js';
import type { Reading, Readings } from '../reading/reading.js';
import type { ServedMembers } from './served-members.js';

const FAILED: Check = {
  subject: 'file',
  name: '',
  code: 'unwritable',
  reason: 'its member cannot write to its data directory',
};

/** Adds a failed check of the files to the parts of each member whose disk fails. Without such a member it returns its argument. */
export function withFailingDisks(readings: Readings, served: ServedMembers | null): Readings {
  const failing =
    served?.all.flatMap(({ state, addresses }) => (state === 'disk fails' ? addresses : [])) ?? [];
  if (failing.length === 0) return readings;
  const byAddress = new Map(readings.byAddress);
  for (const address of failing) {
    const reading = byAddress.get(address);
    if (reading !== undefined) byAddress.set(address, withFailedCheck(reading));
  }
  return { ...readings, byAddress };
}

function withFailedCheck(reading: Reading): Reading {
  const { answer } = reading;
  if (answer === null) return reading;
  const own = new Map(answer.checks.own).set('', [...(answer.checks.own.get('') ?? []), FAILED]);
  return { ...reading, answer: { ...answer, checks: { ...answer.checks, own } } };
}
