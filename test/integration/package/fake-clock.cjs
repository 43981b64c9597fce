/** The clock for scenarios.cjs, from `jest` or `vi`, which have the same methods. */
exports.clockOf = (runner) => ({
  fake: () => 'clock' in Date || runner.useFakeTimers(),
  skip: (ms) => runner.advanceTimersByTime(ms),
  set: (ms) => runner.setSystemTime(ms),
  real: () => runner.useRealTimers(),
});
