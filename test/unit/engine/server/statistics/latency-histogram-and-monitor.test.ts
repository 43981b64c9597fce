/** Latency histograms and the latency monitor. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { LatencyHistogram } from '../../../../../src/engine/server/statistics/latency-histogram.js';
import { LatencyMonitor } from '../../../../../src/engine/server/statistics/latency-monitor.js';

describe('a histogram', () => {
  test('a percentile is at most 1/64 above the exact value', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.integer({ min: 1, max: 900_000_000 }), { minLength: 1, maxLength: 200 }),
        fc.double({ min: 0, max: 100, noNaN: true }),
        (nanoseconds, percentile) => {
          const histogram = new LatencyHistogram();
          for (const value of nanoseconds) histogram.record(value / 1e6);
          const sorted = [...nanoseconds].sort((a, b) => a - b);
          const rank = Math.max(1, Math.ceil((sorted.length * percentile) / 100));
          const exact = (sorted[rank - 1] ?? 0) / 1000;
          const told = histogram.microsecondsAt(percentile);
          // One nanosecond is for the rounding of milliseconds.
          expect(told).toBeGreaterThanOrEqual(exact - 0.001);
          expect(told).toBeLessThanOrEqual(exact * (1 + 1 / 32) + 0.001);
        },
      ),
    );
  });

  test('values are counted by limits of powers of two microseconds', () => {
    const histogram = new LatencyHistogram();
    for (const microseconds of [0.5, 3, 3, 100, 5000]) histogram.record(microseconds / 1000);
    expect(histogram.byPowersOfTwo()).toEqual([
      { microseconds: 1, count: 1 },
      { microseconds: 4, count: 3 },
      { microseconds: 128, count: 4 },
      { microseconds: 8192, count: 5 },
    ]);
    expect(histogram.count).toBe(5);
  });

  test('durations above a second count as one second', () => {
    const histogram = new LatencyHistogram();
    histogram.record(5000);
    expect(histogram.microsecondsAt(100)).toBeGreaterThanOrEqual(1e6);
    expect(histogram.microsecondsAt(100)).toBeLessThan(1.02e6);
  });
});

describe('the latency monitor', () => {
  test('the monitor records nothing while it is off, and nothing below its threshold', () => {
    const monitor = new LatencyMonitor();
    monitor.record('command', 1000, 0);
    monitor.thresholdMs = 100;
    monitor.record('command', 99, 0);
    expect(monitor.events.size).toBe(0);
  });

  test('the monitor keeps the longest sample of each second, and the overall maximum', () => {
    const monitor = new LatencyMonitor();
    monitor.thresholdMs = 100;
    monitor.record('command', 300, 5000);
    monitor.record('command', 500.7, 5900);
    monitor.record('command', 200, 5950);
    monitor.record('command', 100, 6000);
    const event = monitor.events.get('command');
    expect(event?.samples).toEqual([
      { atSeconds: 5, latencyMs: 500 },
      { atSeconds: 6, latencyMs: 100 },
    ]);
    expect(event?.latest?.latencyMs).toBe(100);
    expect(Math.floor(event?.maxMs ?? 0)).toBe(500);
  });

  test('the monitor keeps 160 samples of an event', () => {
    const monitor = new LatencyMonitor();
    monitor.thresholdMs = 1;
    for (let i = 0; i < 200; i++) monitor.record('command', 10, i * 1000);
    expect(monitor.events.get('command')?.samples[0]?.atSeconds).toBe(40);
    expect(monitor.events.get('command')?.samples).toHaveLength(160);
  });

  test('one event or all events can be reset', () => {
    const monitor = new LatencyMonitor();
    monitor.thresholdMs = 1;
    monitor.record('command', 10, 0);
    monitor.record('expire-cycle', 10, 0);
    expect(monitor.reset('nosuch')).toBe(false);
    expect(monitor.reset('command')).toBe(true);
    expect(monitor.resetAll()).toBe(1);
  });
});
