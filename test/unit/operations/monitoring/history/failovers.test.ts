/** Steps of members become failovers, and the counters count each one once, whatever the members remember. */
import { expect, test } from 'vitest';
import {
  failoversOf,
  joinedSteps,
  type MasterState,
  type Step,
} from '../../../../../src/operations/monitoring/history/failovers.js';
import { FailoverCounters } from '../../../../../src/operations/monitoring/web/failover-counters.js';

function step(timeMs: number, observer: string, event: Step['event'], master = 'a:1', replica = 'b:1'): Step {
  return { timeMs, observer, event, master, replica, name: 'm', text: event };
}

test('steps that come late or are forgotten change no count', async () => {
  const counters = new FailoverCounters();
  const valuesAfter = async (nowMs: number, steps: readonly Step[]) => {
    counters.update(failoversOf(steps), nowMs);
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
  const outcomes = (all: readonly Step[], state: MasterState): string[] =>
    failoversOf(all, undefined, () => state).map(({ outcome }) => outcome);
  expect(outcomes(steps, 'serving')).toEqual([]);
  expect(outcomes(steps, 'down')).toEqual(['open']);
  expect(outcomes([...steps, step(5000, 's:1', 'cleared')], 'serving')).toEqual(['recovered']);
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

test('no effect comes before its cause, although the winner reports its candidacy late', () => {
  const inEpoch = (each: Step): Step => ({ ...each, epoch: '2' });
  const [{ steps, totalMs, epoch, title }] = failoversOf([
    step(0, 'c:1', 'suspected'),
    step(5, 'b:1', 'confirmed'),
    ...[step(10, 'c:1', 'vote-cast'), step(28, 'c:1', 'switched')].map(inEpoch),
    ...(['attempt-started', 'vote-cast', 'elected', 'promoted'] as const).map((event) =>
      inEpoch(step(30, 'b:1', event)),
    ),
  ]);
  expect(steps.map(({ event, offsetMs }) => `${offsetMs} ${event}`)).toEqual([
    ...['0 suspected', '5 confirmed', '10 attempt-started', '10 vote-cast'],
    ...['28 vote-cast', '28 elected', '28 promoted', '28 switched'],
  ]);
  expect([totalMs, epoch, title]).toEqual([28, '2', 'm: a:1 was replaced by b:1 in 28 ms (epoch 2)']);
});

test.each<[string, Step[], string]>([
  ['an aborted switchover', [step(0, 's:1', 'attempt-started'), step(8000, 's:1', 'aborted')], 'aborted'],
  ['a switchover without an end', [step(0, 's:1', 'attempt-started')], 'aborted'],
  [
    'the suspicion of a sentinel that is cut off',
    [step(0, 's:2', 'suspected'), step(500, 's:2', 'held-back')],
    'recovered',
  ],
  [
    'an outage whose end one sentinel has missed',
    [
      step(0, 's:1', 'suspected'),
      step(0, 's:2', 'suspected'),
      step(9, 's:1', 'confirmed'),
      step(900, 's:1', 'cleared'),
    ],
    'recovered',
  ],
])('%s is no part of a later crash', (_name, earlier, outcome) => {
  const crash = [
    { ...step(10_000, 's:1', 'suspected'), silentMs: 1000, heardMs: 9000 },
    step(10_050, 's:1', 'confirmed'),
    step(10_100, 's:1', 'switched'),
  ];
  expect(failoversOf([...earlier, ...crash])).toMatchObject([{ outcome }, { startMs: 9000, totalMs: 1100 }]);
});

test('a sentinel that starts during an outage begins no second failover', () => {
  const steps = [
    step(0, 's:1', 'suspected'),
    step(60_000, 's:2', 'suspected'),
    step(60_100, 's:1', 'switched'),
  ];
  expect(failoversOf(steps)).toMatchObject([{ totalMs: 60_100 }]);
});
