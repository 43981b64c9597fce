/** When a restarted master serves. There are no sentinels, and the time is virtual. */
import { describe, expect, test } from 'vitest';
import { SentinelWorld } from '../../../support/sentinel-world.js';

const AOF = ['appendonly yes', 'appendfsync always'];
const SNAPSHOTS = ['save 3600 1'];

function pair(lines: readonly string[]): SentinelWorld {
  const group = new SentinelWorld();
  group.startServer('server-1', null, lines);
  group.startServer('server-2', 'server-1', lines);
  group.advance(1000);
  group.call('server-1', 'SET', 'counter', 5000);
  // Heartbeats follow the last write.
  group.advance(25_000);
  return group;
}

function stop(group: SentinelWorld, name: string): void {
  group.send(name, ['SHUTDOWN'], () => undefined);
  group.until(() => !group.member(name).isRunning);
}

/** Starts a server, and returns how long it takes to serve. */
function msUntilServing(group: SentinelWorld, name = 'server-1'): number {
  const sinceMs = group.nowMs;
  group.restart(name);
  while (String(group.call(name, 'GET', 'counter')).includes('LOADING')) group.advance(10);
  return group.nowMs - sinceMs;
}

const filesOf = (group: SentinelWorld, name: string): string[] =>
  group.virtualWorld
    .host(name)
    .disk.list(`/${name}`)
    .filter((file) => !/\.(conf|log)$/.test(file));

describe.each([
  ['an AOF', AOF, 'appendonlydir'],
  ['snapshots', SNAPSHOTS, 'dump.rdb'],
])('with %s', (_, lines, file) => {
  test('a master that has stopped in order leaves only its data, and serves immediately', () => {
    const group = pair(lines);
    for (const name of ['server-2', 'server-1']) stop(group, name);
    expect(['server-1', 'server-2'].map((name) => filesOf(group, name))).toEqual([[file], [file]]);
    expect(msUntilServing(group)).toBeLessThan(100);
  });

  test('a crashed master that has lost nothing serves when its replica has confirmed that', () => {
    const group = pair(lines);
    if (lines === SNAPSHOTS) group.call('server-1', 'SAVE');
    group.advance(25_000);
    group.kill('server-1');
    group.advance(5000);
    expect(msUntilServing(group)).toBeLessThan(300);
    expect(group.linesOf('server-1').join('')).toContain("has confirmed this master's data");
  });

  test('a replica that has restarted too neither confirms nor refuses such a master', () => {
    const group = pair(lines);
    if (lines === SNAPSHOTS) group.call('server-1', 'SAVE');
    group.advance(25_000);
    stop(group, 'server-2');
    group.kill('server-1');
    group.restart('server-2');
    expect(msUntilServing(group)).toBeGreaterThanOrEqual(10_000);
    group.advance(2000);
    expect(group.linesOf('server-2').join('')).not.toMatch(/Not following|are kept in/);
  });

  test('a replica that has stopped in order and starts as a master waits for the window', () => {
    const group = pair(lines);
    stop(group, 'server-2');
    group.member('server-2').appendConfiguration(['replicaof no one']);
    expect(msUntilServing(group, 'server-2')).toBeGreaterThanOrEqual(10_000);
  });

  test('a crashed server that has never had replicas serves immediately', () => {
    const group = new SentinelWorld();
    group.startServer('server-1', null, lines);
    group.call('server-1', 'SET', 'counter', 1);
    group.call('server-1', 'SAVE');
    group.advance(1000);
    group.kill('server-1');
    expect(msUntilServing(group)).toBeLessThan(100);
  });
});

test('a restarted replica defends the writes of its AOF that the master has lost', () => {
  const group = pair(AOF);
  const restore = group.virtualWorld.host('server-1').disk.snapshot();
  group.call('server-1', 'INCR', 'counter');
  group.advance(25_000);
  for (const name of ['server-1', 'server-2']) group.kill(name);
  restore();
  for (const name of ['server-1', 'server-2']) group.restart(name);
  group.advance(1000);
  expect(group.call('server-2', 'INFO', 'replication')).toContain('empty_master:refused');
});

test.each([0, 30, 60, 90, 30_000])(
  'a master that is back without its volume after %i ms repeats no number',
  (ms) => {
    const group = pair([]);
    group.kill('server-1');
    group.advance(ms);
    group.member('server-1').replaceMachine();
    group.restart('server-1');
    expect(String(group.call('server-1', 'INCR', 'counter'))).toContain('LOADING');
    expect(group.call('server-1', 'INFO', 'persistence')).toContain('loading:1');
  },
);

describe('a master that has lost its data, and is made a replica,', () => {
  function demoted(masterName: string): SentinelWorld {
    const group = pair(['repl-diskless-sync-delay 5']);
    group.kill('server-1');
    group.restart('server-1');
    group.advance(1000);
    group.call('server-2', 'REPLICAOF', 'NO', 'ONE');
    group.call('server-1', 'REPLICAOF', masterName, 6379);
    return group;
  }

  /** The different replies to reads in this time, in their order. */
  function readsDuring(group: SentinelWorld, ms: number): string[] {
    const replies = new Set<string>();
    for (const endMs = group.nowMs + ms; group.nowMs < endMs; group.advance(50))
      replies.add(String(group.call('server-1', 'GET', 'counter')));
    return [...replies];
  }

  const LOADING = expect.stringContaining('LOADING');

  test('refuses reads until it has the data', () => {
    const group = demoted('server-2');
    expect(String(group.call('server-1', 'INCR', 'counter'))).toContain('READONLY');
    expect(readsDuring(group, 7000)).toEqual([LOADING, '5000']);
  });

  test('refuses reads for one window if its master does not answer, also if it gets another one', () => {
    const group = demoted('server-8');
    group.advance(5000);
    group.call('server-1', 'REPLICAOF', 'server-9', 6379);
    expect(readsDuring(group, 4500)).toEqual([LOADING]);
    group.advance(1000);
    expect(group.call('server-1', 'GET', 'counter')).toBeNull();
  });

  test('serves when it is promoted', () => {
    const group = demoted('server-8');
    group.call('server-1', 'REPLICAOF', 'NO', 'ONE');
    expect(group.call('server-1', 'INCR', 'counter')).toBe(1);
  });
});

test('a master of a group whose keys are gone does not wait for the window', () => {
  const group = pair(SNAPSHOTS);
  group.call('server-1', 'DEL', 'counter');
  group.advance(11_000);
  for (const name of ['server-1', 'server-2']) group.kill(name);
  expect(msUntilServing(group)).toBeLessThan(300);
});

test('a replica of an abandoned branch does not refuse a restarted master that has later writes', () => {
  const group = pair(SNAPSHOTS);
  group.startServer('server-3', 'server-1', SNAPSHOTS);
  group.advance(1000);
  group.call('server-2', 'REPLICAOF', 'NO', 'ONE');
  group.call('server-2', 'CONFIG', 'REWRITE');
  group.call('server-1', 'SET', 'abandoned', 1);
  group.call('server-2', 'SET', 'later', 1);
  group.advance(100);
  for (const name of ['server-3', 'server-2']) stop(group, name);
  group.member('server-3').appendConfiguration([`replicaof ${group.address('server-2')} 6379`]);
  for (const name of ['server-2', 'server-3']) group.restart(name);
  group.advance(1000);
  expect(group.call('server-3', 'MGET', 'abandoned', 'later')).toEqual([null, '1']);
  expect(filesOf(group, 'server-3')).toContainEqual(expect.stringMatching(/^rewound-/));
});

test('a replica that returns after its master has freed the backlog saves no file', () => {
  const group = pair([...SNAPSHOTS, 'repl-backlog-ttl 5']);
  stop(group, 'server-2');
  group.advance(15_000);
  expect(group.call('server-1', 'INFO', 'replication')).toContain('repl_backlog_active:0');
  group.call('server-1', 'INCR', 'counter');
  group.restart('server-2');
  group.advance(2000);
  expect(group.call('server-2', 'GET', 'counter')).toBe('5001');
  expect(filesOf(group, 'server-2')).not.toContainEqual(expect.stringContaining('-data-'));
});

test.each([
  [['dataset', 'x'], 'ERR Invalid run id'],
  [['dataset-verdict', 'refuse'], 'ERR syntax error'],
])('REPLCONF %j is refused', (args, error) => {
  expect(String(pair([]).call('server-1', 'REPLCONF', ...args))).toContain(error);
});
