import { expect, test } from 'vitest';
import { CommandQueue } from '../../../src/proxy/state/command-queue.js';
import { LATENCY_BUCKETS_MS, LatencyHistogram, LatencyTimer } from '../../../src/proxy/latencies.js';

function timed() {
  let nowMs = 0;
  const histogram = new LatencyHistogram();
  const queue = new CommandQueue({ usedBytes: 0, preallocationLimitBytes: 1e6 });
  const timer = new LatencyTimer({ monotonicMs: () => nowMs }, histogram, queue);
  const send = (atMs: number, ...commands: string[]): void => {
    nowMs = atMs;
    queue.append(Buffer.from(`${commands.join('\r\n')}\r\n`));
    timer.onCommandsArrived();
  };
  const answer = (atMs: number, count: number): void => {
    nowMs = atMs;
    for (let left = count; left > 0; left--) queue.shift();
    timer.onRepliesSent();
  };
  const buckets = () =>
    [...histogram.counts].flatMap((count, at) => (count > 0 ? [[LATENCY_BUCKETS_MS[at], count]] : []));
  return { histogram, send, answer, buckets };
}

test('each command of overlapping pipelines waits from its own arrival', () => {
  const { histogram, send, answer, buckets } = timed();
  send(0, 'GET a', 'GET b', 'GET c');
  answer(1, 1);
  send(90, 'GET d');
  answer(100, 3);
  expect(buckets()).toEqual([
    [1, 1],
    [10, 1],
    [100, 2],
  ]);
  expect(histogram.totalMs).toBe(211);
});

test('blocking commands and those behind them are no waits', () => {
  const { send, answer, buckets } = timed();
  send(0, 'XREAD BLOCK 0 STREAMS s $');
  send(1, 'GET a');
  answer(5000, 2);
  send(5000, 'GET a');
  answer(5001, 1);
  expect(buckets()).toEqual([[1, 1]]);
});

test('commands are counted also when their arrivals are too many to keep', () => {
  const { send, answer, buckets } = timed();
  for (let count = 0; count < 3000; count++) send(0, 'GET a');
  answer(5, 500);
  for (let count = 0; count < 3000; count++) send(5, 'GET a');
  answer(20, 5500);
  expect(buckets()).toEqual([
    [5, 500],
    [25, 5500],
  ]);
});
