import { expect, test } from 'vitest';
import {
  deniedByFence,
  unfenceOrderedRules,
  unfenceRecomputedRules,
} from '../../../../../src/operations/migration/source/unfenced-rules.js';

const CATEGORIES = new Map([
  ['read', new Set(['get', 'keys'])],
  ['write', new Set(['set', 'del'])],
  ['scripting', new Set(['eval', 'script|load'])],
]);

test.each([
  ['+@all -keys', '-@all +@write +script', '+@all -keys'],
  ['+@all', '-@all +script', '-@all +script +@read +eval'],
  ['+@all -keys -eval', '-@all +del +script', '-@all +del +script +get'],
  ['+@all', '-@all', '-@all'],
])('before Redis 7.2 a user with "%s" and the fenced rules "%s" gets "%s"', (saved, present, expected) => {
  expect(unfenceRecomputedRules(saved.split(' '), present.split(' '), CATEGORIES).join(' ')).toBe(expected);
});

const FENCE = deniedByFence(false).join(' ');

test.each([
  ['-@all +@read -keys +eval', `-@all -keys ${FENCE}`, '-@all +@read -keys +eval'],
  ['+@all -keys', `+@all -keys ${FENCE.replace('-@read ', '')} +@read`, '+@all -keys +@read'],
  ['+@all -keys', '+@all -keys -@read', '+@all -keys'],
  ['+@all', '+@all -eval', '+@all -eval'],
])('from Redis 7.2 a user with "%s" and the fenced rules "%s" gets "%s"', (saved, present, expected) => {
  expect(unfenceOrderedRules(saved.split(' '), present.split(' ')).join(' ')).toBe(expected);
});
