import { expect, test } from 'vitest';
import { TestClock } from '../../../../../src/base/platform/node/test-clock.js';

test.each([
  [1234, 1234],
  [1234.5, 1234],
  [-1, 0],
])(
  "the test's time %d is %d for the dataset, and does not change the machine's time",
  (testMs, datasetMs) => {
    const beforeMs = Date.now();
    const clock = new TestClock(() => ({ now: () => testMs }));
    expect(clock.datasetMs()).toBe(datasetMs);
    expect(clock.nowMs()).toBeGreaterThanOrEqual(beforeMs);
  },
);

test.each([undefined, NaN])(
  "the dataset has the machine's time if a mock of Date.now returns %s",
  (testMs) => {
    const beforeMs = Date.now();
    expect(new TestClock(() => ({ now: () => testMs })).datasetMs()).toBeGreaterThanOrEqual(beforeMs);
  },
);

test("the dataset has the machine's time when Jest 30 has taken the fake Date apart, and no getter is called", () => {
  const beforeMs = Date.now();
  const softlyDeleted = Object.defineProperty({}, 'now', { get: () => expect.unreachable() });
  for (const date of [softlyDeleted, {}, undefined])
    expect(new TestClock(() => date).datasetMs()).toBeGreaterThanOrEqual(beforeMs);
});

test('a fake Date may inherit its `now`', () => {
  expect(new TestClock(() => Object.create({ now: () => 7 }) as object).datasetMs()).toBe(7);
});
