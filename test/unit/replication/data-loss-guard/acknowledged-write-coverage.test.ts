/** The evidence that lets a full resynchronization replace a dataset. */
import { expect, test } from 'vitest';
import { coverageOf } from '../../../../src/replication/data-loss-guard/acknowledged-write-coverage.js';

const term = (number: number, group = 'a'): string => `${number}.${'1'.repeat(40)}@${group.repeat(40)}`;

test.each([
  ['a prefix of the same history', { replid: 'x', offset: 5 }, { replid: 'x', offset: 5 }, 'covered'],
  ['more of the same history', { replid: 'x', offset: 6 }, { replid: 'x', offset: 5 }, 'unknown'],
  ['no position', {}, {}, 'unknown'],
  ['an earlier term than an elected master', { term: term(2) }, { term: term(7) }, 'covered'],
  ['a later term than the master', { term: term(7) }, { term: term(2) }, 'doubtful'],
  ['an earlier term than a forced master', { term: term(2) }, { term: term(1_000_003) }, 'doubtful'],
  ['a forced term of its own', { term: term(1_000_003) }, { term: term(1_000_004) }, 'unknown'],
  ['the term of a forced master', { term: term(1_000_003) }, { term: term(1_000_003) }, 'covered'],
  ['another group', { term: term(2) }, { term: term(7, 'b') }, 'doubtful'],
  ['a master without a group', { term: term(2) }, {}, 'unknown'],
])('a dataset with %s', (_, own, source, coverage) => {
  expect(coverageOf(own, source)).toBe(coverage);
});
