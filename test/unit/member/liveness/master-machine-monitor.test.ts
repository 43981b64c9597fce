/** A silent machine is replaced in half a second, and a busy server is not. The time is virtual. */
import { describe, expect, test } from 'vitest';
import { AdaptiveHeartbeatTimeout } from '../../../../src/member/liveness/adaptive-heartbeat-timeout.js';
import type { ServedOptions, ServedWorld } from '../../../simulator/serve/served-world.js';
import { statusAt } from '../../../simulation/verdict/served-experiment.js';
import { formed, LIMIT_MS, THREE, untilReady } from '../../../support/served-calls.js';
import { Counter, DEFAULT_TIMES, termAt } from '../../../support/silent-machines.js';

const MINUTE_MS = 60_000;
const SHAPES = {
  three: THREE,
  five: { members: [...'abcde'] },
  witness: { members: ['a', 'b'], witnesses: ['c'] },
  cluster: { members: [...'abcdefghi'], isCluster: true },
};
const FAULTS = {
  'loses power': (world: ServedWorld) => {
    world.losePower('a');
    world.virtualWorld.host('a').switchOff();
  },
  freezes: (world: ServedWorld) => world.freeze('a'),
  'is cut off': (world: ServedWorld) => world.virtualWorld.network.partition(['a'], null),
};

function used(shape: ServedOptions = THREE): { world: ServedWorld; counters: Counter[] } {
  const options = { ...DEFAULT_TIMES, ...shape };
  const world = formed(options);
  const front = world.startSidecarProxy('front', options);
  world.until(() => front.isReady, LIMIT_MS);
  if (shape.isCluster === true) world.advance(2000);
  const counters = [
    new Counter(world, 'b', shape.isCluster === true ? 7379 : 6379),
    new Counter(world, 'front'),
  ];
  world.advance(1100);
  return { world, counters };
}

function expectServed(counters: readonly Counter[], limitMs: number): void {
  for (const { problem, maxLatencyMs } of counters) {
    expect(problem).toBeNull();
    expect(maxLatencyMs).toBeLessThan(limitMs);
  }
}

function freeze(world: ServedWorld, hosts: readonly string[], ms: number): void {
  const thaws = hosts.map((host) => world.freeze(host));
  world.advance(ms);
  for (const thaw of thaws) thaw();
}

test.each([
  ['three', 'loses power'],
  ['three', 'freezes'],
  ['five', 'is cut off'],
  ['witness', 'freezes'],
  ['cluster', 'loses power'],
] as const)("%s: clients wait half a second when the master's machine %s", (shape, fault) => {
  const { world, counters } = used(SHAPES[shape]);
  FAULTS[fault](world);
  world.advance(4000);
  expectServed(counters, 600);
});

test.each([
  ['three', 'b'],
  ['three', 'c'],
  ['cluster', 'b'],
  ['cluster', 'c'],
] as const)('%s: the election follows at once when %s notices the silence later', (shape, host) => {
  const { world, counters } = used(SHAPES[shape]);
  world.virtualWorld.network.links.setLatency(host, `${host}/server`, 20);
  world.freeze('a');
  world.advance(1500);
  expectServed(counters.slice(1), 700);
});

test('a command that comes just after the silence has begun waits no longer at a proxy that had no clients', () => {
  const world = formed({ ...DEFAULT_TIMES, ...THREE });
  world.advance(6100);
  world.freeze('a');
  const counter = new Counter(world, 'b');
  world.advance(2000);
  expectServed([counter], 600);
});

test("beside a witness writes wait half a second when the replica's machine is silent, and its copy counts again after that", () => {
  const { world, counters } = used(SHAPES.witness);
  freeze(world, ['b'], 4000);
  world.advance(3000);
  expect(world.masters).toEqual(['a']);
  world.freeze('a');
  world.advance(2000);
  expectServed(counters.slice(1), 600);
});

test('beside a witness a replica that is only busy for a second stays a copy', () => {
  const { world } = used(SHAPES.witness);
  world.virtualWorld.process('b/server')!.pause();
  world.advance(1000);
  expect(world.serverOf('a')!.replication.group.record!.away).toEqual([]);
});

test('a busy server has three seconds', () => {
  const { world } = used();
  world.virtualWorld.process('a/server')!.pause();
  world.advance(2800);
  expect(world.masters).toEqual(['a']);
  world.advance(1000);
  expect(world.masters).toHaveLength(2);
});

test('with --down-after a silent machine has that time too', () => {
  const { world } = used({ ...THREE, watchesMachines: false });
  freeze(world, ['a'], 2800);
  expect(world.masters).toEqual(['a']);
});

test.each(['three', 'cluster'] as const)('%s: an idle master stays while only its member hangs', (shape) => {
  const world = formed({ ...DEFAULT_TIMES, ...SHAPES[shape] });
  world.advance(1000);
  const term = termAt(world, 'b');
  world.machine('a').process.pause();
  world.advance(4000);
  expect(termAt(world, 'b')).toBe(term);
});

test('members that have stood still with their master give it the whole time after that', () => {
  const { world } = used();
  const thaw = world.freeze('a');
  freeze(world, ['b', 'c'], 1000);
  world.advance(300);
  thaw();
  world.advance(1000);
  expect(world.masters).toEqual(['a']);
});

test.each(['three', 'cluster'] as const)(
  '%s: only the first of several pauses causes a failover, and no client gets an error',
  (shape) => {
    const { world, counters } = used(SHAPES[shape]);
    counters.push(new Counter(world, 'a', shape === 'cluster' ? 7379 : 6379));
    const term = termAt(world, 'b');
    for (let pauses = 0; pauses < 3; pauses++) {
      world.advance(1000);
      freeze(world, world.masters.slice(0, 1), 800);
      world.advance(500);
      untilReady(world, THREE.members);
    }
    expect(termAt(world, 'b')).toBe(term + 1);
    expectServed(counters, 1300);
  },
);

test('the status has the time in force', async () => {
  const world = formed({ ...DEFAULT_TIMES, ...THREE });
  world.advance(1500);
  const verdict = async () => (await statusAt(world, 'b')).groups[0].verdict;
  expect((await verdict()).text).toContain('about 500 ms, 3.1 s if only its server hangs, or 100 ms');
  freeze(world, ['a'], 1000);
  world.advance(3000);
  expect((await verdict()).takesMs).toBeGreaterThan(1500);
  expect((await verdict()).takesMs).toBeLessThan(2000);
});

describe('the limit of a silence', () => {
  test('grows with the round trip, but not with one slow answer', () => {
    const heartbeatTimeout = new AdaptiveHeartbeatTimeout(3000);
    expect(heartbeatTimeout.at(0)).toBe(400);
    for (const ms of [60, 900]) heartbeatTimeout.recordRoundTrip(ms);
    expect(heartbeatTimeout.at(0)).toBe(580);
  });

  test('stays above a silence for a quarter of an hour, and then shrinks', () => {
    const heartbeatTimeout = new AdaptiveHeartbeatTimeout(3000);
    heartbeatTimeout.recordSilence(0, 1000);
    heartbeatTimeout.recordSilence(10 * MINUTE_MS, 260);
    expect([0, 15, 16, 17].map((minutes) => heartbeatTimeout.at(minutes * MINUTE_MS))).toEqual([
      1500, 1500, 750, 400,
    ]);
  });

  test('stays while similar silences come again, and never exceeds the timeout', () => {
    const heartbeatTimeout = new AdaptiveHeartbeatTimeout(3000);
    heartbeatTimeout.recordSilence(0, 2500);
    heartbeatTimeout.recordSilence(10 * MINUTE_MS, 2000);
    expect(heartbeatTimeout.at(25 * MINUTE_MS)).toBe(3000);
  });
});
