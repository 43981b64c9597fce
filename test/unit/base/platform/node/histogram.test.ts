import { expect, test } from 'vitest';
import { valuesAtPercentiles } from '../../../../../src/base/platform/node/histogram.js';

test('the percentiles reach from the smallest value to the largest', () => {
  const values = Array.from({ length: 1000 }, (_, index) => 1000 - index);
  expect(valuesAtPercentiles(values, [0, 50, 99, 100])).toEqual([1, 500, 990, 1000]);
});

test('a value of an hour in microseconds keeps three digits', () => {
  expect(valuesAtPercentiles([3.6e9], [50])[0] / 3.6e9).toBeCloseTo(1, 2);
});

test('without values each percentile is 0', () => {
  expect(valuesAtPercentiles([], [0, 100])).toEqual([0, 0]);
});
