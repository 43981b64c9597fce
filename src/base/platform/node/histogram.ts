/** Node's HDR histogram, which only computes. */
import { createHistogram } from 'node:perf_hooks';

/** The value at each percentile, to three significant digits; 0 without values. The values are positive integers. */
export function valuesAtPercentiles(values: readonly number[], percentiles: readonly number[]): number[] {
  if (values.length === 0) return percentiles.map(() => 0);
  const histogram = createHistogram({ figures: 3 });
  for (const value of values) histogram.record(value);
  return percentiles.map((percentile) =>
    percentile === 0 ? histogram.min : histogram.percentile(percentile),
  );
}
