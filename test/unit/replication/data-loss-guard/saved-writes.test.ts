/** The files in which a former master without durable mode keeps what a failover discards. The time is virtual. */
import { expect, test } from 'vitest';
import { encodeRequest } from '../../../support/resp.js';
import { SentinelWorld } from '../../../support/sentinel-world.js';

const SNAPSHOTS = ['save 3600 1', 'rdbcompression no'];
const SMALL_BACKLOG = 'repl-backlog-size 16kb';

/** The replica has missed the commands, and is a master now. */
function failedOver(directives: readonly string[], commands: readonly string[], database = 0): SentinelWorld {
  const group = new SentinelWorld();
  group.startServer('server-1', null, directives);
  group.startServer('server-2', 'server-1', directives);
  group.advance(10);
  untilLinked(group, 'server-2');
  const send = (lines: readonly string[]): unknown =>
    group.callInOrder(
      'server-1',
      [`SELECT ${database}`, ...lines].map((line) => line.split(' ')),
    );
  send(['SET shared value']);
  group.advance(100);
  group.call('server-2', 'REPLICAOF', 'NO', 'ONE');
  send(commands);
  return group;
}

function untilLinked(group: SentinelWorld, name = 'server-1'): void {
  group.until(() => group.service(name).replication.asReplica?.link.isUp === true, 20_000);
}

function demote(group: SentinelWorld): void {
  const order = ['REPLICAOF', group.address('server-2'), '6379'];
  expect(group.callInOrder('server-1', [['CLIENT', 'SETNAME', 'sentinel-0123abcd-cmd'], order])).toBe('OK');
}

function filesAfterDemotion(group: SentinelWorld): [name: string, text: string | null][] {
  demote(group);
  untilLinked(group);
  expect(group.call('server-2', 'INFO', 'stats')).toContain('sync_full:1\r');
  return savedFiles(group);
}

function savedFiles(group: SentinelWorld): [name: string, text: string | null][] {
  const { disk } = group.virtualWorld.host('server-1');
  return disk
    .list('/server-1')
    .filter((name) => /^(lost|rewound|replaced|temp)-/.test(name))
    .map((name) => [name.split('-', 3).join('-'), disk.durableText(`/server-1/${name}`)]);
}

function encoded(...commands: readonly string[]): string {
  return commands.map((command) => encodeRequest(command.split(' ')).toString('latin1')).join('');
}

test('the tail has exactly the discarded writes, in their database and without messages', () => {
  const group = failedOver(
    SNAPSHOTS,
    ['INCR a', 'PUBLISH channel text', 'MULTI', 'INCR b', 'INCR c', 'EXEC'],
    3,
  );
  expect(filesAfterDemotion(group)).toEqual([
    ['rewound-writes-1', encoded('SELECT 3', 'INCR a', 'MULTI', 'INCR b', 'INCR c', 'EXEC')],
  ]);
});

test('the tail comes from the AOF after a restart', () => {
  const large = `SET large ${'x'.repeat(400_000)}`;
  const group = failedOver(['appendonly yes', 'appendfsync always', SMALL_BACKLOG], ['INCR a', large], 3);
  group.kill('server-1');
  group.restart('server-1');
  group.advance(1000);
  expect(filesAfterDemotion(group)).toEqual([['rewound-writes-1', encoded('SELECT 3', 'INCR a', large)]]);
});

test.each([
  ['is longer than the backlog', ['SET only here', `SET large ${'x'.repeat(40_000)}`]],
  ['begins in an unknown database', ['SET only here', 'SELECT 1', 'INCR a']],
])('a snapshot is saved if the tail %s', (_, commands) => {
  expect(filesAfterDemotion(failedOver([...SNAPSHOTS, SMALL_BACKLOG], commands))).toEqual([
    ['rewound-data-1', expect.stringContaining('only')],
  ]);
});

test.each([
  ['a tail of messages', SNAPSHOTS, ['PUBLISH channel text']],
  ['a server that writes no data to disk', ['save ""', 'repl-diskless-load swapdb'], ['INCR a']],
  ['a server without the guards', [...SNAPSHOTS, 'data-loss-guards no'], ['INCR a']],
])('there is no file for %s', (_, directives, commands) => {
  expect(filesAfterDemotion(failedOver(directives, commands))).toEqual([]);
});

test('the tail is saved if the server gets save points during the transfer', () => {
  const group = failedOver(['save ""', 'rdb-key-save-delay 500000', 'repl-diskless-load swapdb'], ['INCR a']);
  demote(group);
  group.until(() => group.service('server-1').replication.asReplica?.link.stateName === 'sync', 20_000);
  expect(group.call('server-1', 'CONFIG', 'SET', 'save', '3600 1')).toBe('OK');
  untilLinked(group);
  expect(savedFiles(group)).toEqual([['rewound-writes-1', encoded('SELECT 0', 'INCR a')]]);
});

test('new tails displace old ones, and no file of an incident', () => {
  const group = failedOver(SNAPSHOTS, ['INCR a']);
  const { disk } = group.virtualWorld.host('server-1');
  for (let i = 1; i <= 10; i++) disk.put(`/server-1/rewound-writes-${i}-0.aof`, '');
  disk.put('/server-1/lost-data-1-a.rdb', '');
  const names = filesAfterDemotion(group).map(([name]) => name);
  expect(names).toHaveLength(11);
  expect(names).toEqual(expect.arrayContaining(['lost-data-1', 'rewound-writes-2', 'rewound-writes-11']));
});

test('a server with a full disk logs that it cannot save the tail, and follows', () => {
  const group = failedOver([...SNAPSHOTS, 'repl-diskless-load swapdb'], ['INCR a']);
  group.virtualWorld.host('server-1').disk.faults.add({ operation: 'write', code: 'ENOSPC' });
  expect(filesAfterDemotion(group)).toEqual([]);
  expect(group.linesOf('server-1').join('')).toMatch(/No space left on device.*discarded, as in Redis/);
});

test.each(['write', 'sync', 'rename'] as const)(
  'a server whose disk fails to %s keeps the tail until it has saved it in a routine file',
  (operation) => {
    const group = failedOver([...SNAPSHOTS, 'repl-diskless-load swapdb'], ['INCR a']);
    const repair = group.virtualWorld.host('server-1').disk.faults.add({ operation, code: 'EIO' });
    demote(group);
    group.advance(20_000);
    expect(group.call('server-1', 'INFO', 'replication')).toContain('resync_blocked:cannot-save');
    repair();
    untilLinked(group);
    expect(savedFiles(group)).toEqual([['rewound-writes-1', encoded('SELECT 0', 'INCR a')]]);
    expect(group.call('server-1', 'INFO', 'replication')).not.toContain('cannot-save');
  },
);
