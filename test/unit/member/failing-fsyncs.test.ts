/** Disks that accept each write, and report their errors only at the fsync. */
import { expect, test } from 'vitest';
import { PASSWORD, type ServedOptions, type ServedWorld } from '../../simulator/serve/served-world.js';
import { call, connect, formed, LIMIT_MS, THREE, untilReady } from '../../support/served-calls.js';

const ONE = { members: ['a'] };
const SHARDED = { ...THREE, shardCount: 2 };

/** Returns the function that repairs the disk. */
function failFsyncs(world: ServedWorld, host: string, code: string, path = ''): () => void {
  return world.virtualWorld.host(host).disk.faults.add({ operation: 'sync', code, path });
}

/** Each write makes a server that has restarted fail again. */
function writeFor(world: ServedWorld, host: string, durationMs: number): void {
  for (const endMs = world.nowMs + durationMs; world.nowMs < endMs; world.advance(500)) {
    const ask = connect(world, host, 6379, 500);
    ask('AUTH', PASSWORD);
    ask('INCR', 'other');
    ask.close();
  }
}

function expectRecovery(world: ServedWorld, { members }: ServedOptions): void {
  expect(members.map((host) => world.machine(host).failure)).toEqual(members.map(() => null));
  world.until(() => members.every((host) => world.isReady(host)), 2 * LIMIT_MS);
  expect(call(world, 'a', 'INCR', 'n')).toBe(2);
}

test.each([
  ['ENOSPC', '', ONE],
  ['EIO', '', THREE],
  ['ENOSPC', '.incr.aof', THREE],
  ['EIO', '', SHARDED],
])('a member outlasts %s at the fsyncs of the files "%s" in %j', (code, path, options) => {
  const world = formed(options);
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  const repair = failFsyncs(world, 'a', code, path);
  writeFor(world, 'a', 15_000);
  if (path === '')
    expect(world.conditionsOf('a')).toContainEqual(expect.stringMatching(/\ba cannot write to/));
  if (options !== ONE) expect(call(world, 'a', 'GET', 'n')).toBe('1');
  repair();
  expectRecovery(world, options);
});

test.each([
  ['', THREE],
  ['server.conf', THREE],
  ['durable-group.json', THREE],
  ['nodes.conf', SHARDED],
])(
  'a member that starts while the fsyncs of the files "%s" fail serves its clients in %j',
  (path, options) => {
    const world = formed(options);
    expect(call(world, 'a', 'INCR', 'n')).toBe(1);
    world.kill('a');
    const repair = failFsyncs(world, 'a', 'EIO', path);
    world.start('a', options);
    world.advance(12_000);
    expect(call(world, 'a', 'GET', 'n')).toBe('1');
    repair();
    untilReady(world, options.members);
    expectRecovery(world, options);
  },
);
