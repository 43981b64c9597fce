/** Steps of members become failovers, and the counters count each one once, whatever the members remember. */
import { expect, test } from 'vitest';
import {
  failoversOf,
  isFalseAlarm,
  joinedSteps,
  type Step,
} from '../../../../src/operations/monitoring/history/failovers.js';
import { FailoverCounters } from '../../../../src/operations/monitoring/web/failover-counters.js';

function step(timeMs: number, observer: string, event: Step['event'], master = 'a:1', replica = 'b:1'): Step {
  return { timeMs, observer, event, master, replica, name: 'm', text: event };
}

test('steps that come late or are forgotten change no count', async () => {
  const counters = new FailoverCounters();
  const valuesAfter = async (nowMs: number, steps: readonly Step[]) => {
    counters.take(failoversOf(steps), nowMs);
    const metrics = await Promise.all(counters.metricsAt(nowMs).map((metric) => metric.get()));
    const [failovers, refusals, times] = metrics.map(({ values }) => values);
    const sums = times.filter((value) => 'metricName' in value && String(value.metricName).endsWith('_sum'));
    return [failovers, refusals, sums].map((values) => values.map(({ value }) => value));
  };
  const follower = [step(0, 's:1', 'suspected'), step(750, 's:1', 'switched')];
  const leader = [
    step(250, 's:2', 'confirmed'),
    step(300, 's:2', 'aborted'),
    step(500, 's:2', 'promoted'),
    step(625, 's:2', 'switched'),
  ];
  const counted = [[1], [0, 1, 0], [0.25, 0.25, 0.125]];

  expect(await valuesAfter(0, follower)).toEqual([[1], [0, 0, 0], []]);
  expect(await valuesAfter(10, [...follower, ...leader])).toEqual([[1], [0, 1, 0], []]);
  expect(await valuesAfter(2000, leader)).toEqual(counted);
  expect(await valuesAfter(3000, [])).toEqual(counted);
  expect(await valuesAfter(4000, leader)).toEqual(counted);
  expect((await valuesAfter(5000, [step(9000, 's:1', 'switched', 'b:1', 'a:1')]))[0]).toEqual([2]);
});

test('without a promotion no time counts as the announcement', () => {
  expect(failoversOf([step(0, 'n:1', 'suspected'), step(900, 'n:1', 'switched')])).toMatchObject([
    { outcome: 'replaced', phases: [] },
  ]);
});

test('a sentinel without a quorum raises a false alarm only while the master answers', () => {
  const steps = [step(0, 's:1', 'suspected'), step(1000, 's:1', 'held-back')];
  const [[open], [ended]] = [steps, [...steps, step(5000, 's:1', 'cleared')]].map((each) =>
    failoversOf(each),
  );
  expect([isFalseAlarm(open, true), isFalseAlarm(open, false), isFalseAlarm(ended, true)]).toEqual([
    true,
    false,
    false,
  ]);
});

test('an old suspicion does not lengthen the detection of a later fault', () => {
  const steps = [step(0, 's:1', 'suspected'), step(9000, 'a:1', 'fault'), step(9500, 's:2', 'confirmed')];
  expect(failoversOf(steps).at(-1)?.phases).toEqual([{ phase: 'detection', ms: 500 }]);
});

test('the detection begins with the silence of the master, unless an earlier step tells more', () => {
  const steps = [{ ...step(5000, 's:1', 'suspected'), silentMs: 3000 }, step(5040, 's:1', 'confirmed')];
  expect(failoversOf(steps)).toMatchObject([{ startMs: 2000, phases: [{ phase: 'detection', ms: 3040 }] }]);
  for (const first of [step(4990, 'a:1', 'fault'), step(4990, 's:1', 'found-dead')])
    expect(failoversOf([first, ...steps])).toMatchObject([{ phases: [{ phase: 'detection', ms: 50 }] }]);
});

test('a member that repeats a step counts once', () => {
  const repeats = ['s:1', 's:2', 's:2', 's:1', 's:2'].map((observer, index) =>
    step(index, observer, 'confirmed'),
  );
  expect(joinedSteps(failoversOf(repeats)[0])).toMatchObject([{ observer: 's:1', others: 1 }]);
});
