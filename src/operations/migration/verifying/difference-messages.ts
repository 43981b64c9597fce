/** Describes the differences that a verification has found. Pure. */
import { quoteBytes } from '../../../base/resp/ascii.js';
import { counted } from '../../../base/text/format.js';
import { MigrationError } from '../errors.js';
import type { Difference, KeyName, Verification } from '../verify.js';

const TEXTS: Readonly<Record<Difference['kind'], string>> = {
  missing: 'is only in the source',
  extra: 'is only in the target',
  type: 'has different types',
  value: 'has different values',
  expiry: 'has different expiry times',
  stray: 'is on a master of the source that does not own its slot',
  library: 'is a function library that differs',
};

export function describeKey({ database, key }: KeyName): string {
  return `${quoteBytes(key)}${database === 0 ? '' : ` in database ${database}`}`;
}

export function describeDifference(difference: Difference): string {
  return `${describeKey(difference)} ${TEXTS[difference.kind]}`;
}

/** @param advice a sentence that names the next step */
export function expectEqual({ differenceCount, differences }: Verification, advice: string): void {
  if (differenceCount === 0) return;
  const examples = differences.slice(0, 3).map(describeDifference).join(', ');
  throw new MigrationError(
    'DIFFERENT',
    `The verification found ${counted(differenceCount, 'difference')}: ${examples}. ${advice}`,
  );
}
