/**
 * A burst is up to 16 faults within a few round trips, at the bare servers of a durable group. They interrupt elections,
 * synchronizations and changes of members, which the few faults of a simulated run seldom do.
 */
import * as fc from 'fast-check';

const ACTIONS = [
  'kill',
  'power',
  'stop',
  'restart',
  'blackout',
  'start',
  'start-all',
  'pause',
  'cut',
  'isolate',
  'hang-disk',
  'fix',
  'hand-over',
  'promote',
  'rewrite',
  'switch-fsync',
  'restart-decider',
  'large-write',
  'join',
  'back-up',
  'restore',
  'lose-disk',
] as const;

const steps = fc.record({
  action: fc.constantFrom(...ACTIONS, 'start-all', 'start-all', 'fix'),
  target: fc.constantFrom('master', 'candidate', 0, 1, 2, 3, 4),
  /** A time in milliseconds, or a state of any server. */
  until: fc.constantFrom(0, 2, 5, 12, 30, 100, 600, 1600, 'campaign', 'victory', 'discard', 'change'),
});

export const bursts = fc.record({
  seed: fc.noShrink(fc.nat()),
  /** Up to `five` the servers have a timer and `durable-peers`, and in `unlisted` only the timer. The others have neither. */
  shape: fc.constantFrom(
    'three',
    'three',
    'witness',
    'witness',
    'five',
    'unlisted',
    'directed',
    'sentinels',
    'shard',
  ),
  fsync: fc.constantFrom('always', 'everysec'),
  slowestSyncMs: fc.constantFrom(2, 40),
  /** The server with `replica-priority 0`. There is none beside a witness. */
  barred: fc.constantFrom(null, null, null, 'a', 'b'),
  steps: fc.array(steps, { minLength: 1, maxLength: 16, size: 'max' }),
  /** The first voter of the minority that stays away after the burst. */
  absent: fc.nat(4),
});

export type Burst = typeof bursts extends fc.Arbitrary<infer Value> ? Value : never;
export type Step = Burst['steps'][number];
