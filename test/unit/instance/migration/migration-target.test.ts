import { expect, test } from 'vitest';
import { SimulatedSentinels } from '../../../simulator/world/simulated-sentinels.js';
import { ClientConnection } from '../../../../src/client/connection.js';
import type { Reply } from '../../../../src/client/reply.js';
import { encodeCommands } from '../../../../src/base/resp/command-writer.js';
import { updateCommand, type MigrationRecord } from '../../../../src/instance/migration/migration-record.js';

function target(...directives: string[]) {
  const world = new SimulatedSentinels();
  world.startServer('a', null, ['repl-diskless-sync-delay 0', ...directives]);
  world.advance(200);
  const call = (line: string, name = 'a'): string => String(world.call(name, ...line.split(' ')));
  const update = (expected: MigrationRecord, changes: MigrationRecord, ...lines: string[]): string =>
    String(
      world.call(
        'a',
        ...updateCommand(expected, changes),
        encodeCommands(lines.map((line) => line.split(' '))).latin1Slice(),
      ),
    );
  expect(update({ keys: '0' }, { phase: 'importing', batch: '1' }, 'SET expired 1 PXAT 1')).toBe('OK');
  /** Sends a command on a connection that may read the copy. */
  const read = (line: string): string => {
    const link = new ClientConnection(world.virtualWorld.createProcess(`reader-${world.nowMs}`), {
      address: { host: world.member('a').address, port: world.member('a').port },
    });
    const replies: Reply[] = [];
    for (const each of ['MIGRATION READ', line]) link.ask(each.split(' '), (_, reply) => replies.push(reply));
    world.until(() => replies.length === 2);
    return String(replies[1]);
  };
  return { world, call, update, read };
}

test('a migrating target refuses writes, also those of scripts, until it is opened', () => {
  const { call, update } = target();
  for (const line of ['SET a 1', 'FLUSHALL', 'FUNCTION FLUSH', "EVAL return(redis.call('del','a')) 0"])
    expect(call(line)).toContain('MIGRATING');
  update({}, { phase: 'complete' });
  expect(call('SET a 1')).toBe('OK');
});

test.each(['importing', 'exporting', 'rolled-back'] as const)(
  'in the phase %s it refuses reads and messages, except on a connection that asks for the copy',
  (phase) => {
    const { call, update, read } = target();
    update({}, { phase }, 'SET a 1');
    const lines = ['GET a', 'DBSIZE', 'SCAN 0', 'WATCH a', 'EVAL_RO return(1) 0', 'EVAL return(1) 0'];
    for (const line of [...lines, 'PUBLISH news 1', 'SUBSCRIBE news', 'PSUBSCRIBE *'])
      expect(call(line), line).toContain('MIGRATING');
    expect([call('PING'), call('PUBLISH __sentinel__:hello 1')]).toEqual(['PONG', '0']);
    expect([read('GET a'), read('SET a 2')]).toEqual(['1', expect.stringContaining('MIGRATING')]);
  },
);

test('a rollback dismisses the clients that wait for an entry or a message', () => {
  const { world, call, update } = target();
  update({}, { phase: 'complete' });
  const replies: string[] = [];
  world.send('a', ['XREAD', 'BLOCK', 0, 'STREAMS', 's', '$'], (reply) => void replies.push(String(reply)));
  const subscriber = new ClientConnection(world.virtualWorld.createProcess('subscriber'), {
    address: { host: world.member('a').address, port: world.member('a').port },
  });
  subscriber.subscribe(['news']);
  world.until(() => call('PUBLISH news 1') === '1');
  update({}, { phase: 'exporting' });
  world.advance(20);
  expect([replies, subscriber.isClosed]).toEqual([[expect.stringContaining('MIGRATING')], true]);
});

test.each([
  ['its AOF', 'PING', ['appendonly yes']],
  ['a rewritten AOF', 'BGREWRITEAOF', ['appendonly yes']],
  ['an AOF of commands', 'BGREWRITEAOF', ['appendonly yes', 'aof-use-rdb-preamble no']],
  ['a snapshot', 'SAVE', []],
])('it keeps its record and expired keys over a restart from %s', (_, command, directives) => {
  const { world, call, update, read } = target(...directives);
  call(command);
  world.advance(2000);
  world.kill('a');
  world.restart('a');
  world.advance(2000);
  expect([read('GET expired'), call('SET a 1')]).toEqual(['null', expect.stringContaining('MIGRATING')]);
  expect(update({ batch: '1' }, {}, 'PERSIST expired')).toBe('OK');
  expect(read('GET expired')).toBe('1');
});

test.each(['disabled', 'swapdb'])('a new replica gets the record with repl-diskless-load %s', (mode) => {
  const { world, call } = target();
  world.startServer('b', 'a', [`repl-diskless-load ${mode}`]);
  world.advance(3000);
  call('REPLICAOF NO ONE', 'b');
  expect(call('SET a 1', 'b')).toContain('MIGRATING');
});

test('a batch is applied only after its predecessor, and a failed one leaves its reason instead of its position', () => {
  const { call, update, read } = target();
  expect(update({ batch: '0' }, { batch: '1' }, 'INCR n')).toContain('CONFLICT');
  expect(update({ batch: '1' }, { batch: '2' }, 'INCR n', 'LPUSH n x', 'INCR n')).toContain(
    'LPUSH of the key "n": WRONGTYPE',
  );
  expect([read('GET n'), JSON.parse(call('MIGRATION STATE'))]).toMatchObject([
    '1',
    { batch: '1', failure: expect.stringContaining('WRONGTYPE') },
  ]);
});

test('a sweep retains and restores all keys, also the expired ones and those of other databases', () => {
  const { world, call, update, read } = target();
  const many = Array.from({ length: 2500 }, (_, number) => `SET {x}${number} ${number}`);
  update({}, { retained: 'id' }, ...many, 'SELECT 3', 'SET other 1');
  const sweep = (action: string): void => {
    for (let reply = '0'; reply !== '1'; reply = call(`MIGRATION SWEEP {} {"retention":"saved"} ${action}`))
      expect(reply).toBe('0');
  };
  const digest = (): string => String(world.service('a').server.keyspace.size) + call('DEBUG DIGEST');
  const before = digest();
  sweep('retain');
  update({}, {}, 'INCR expired', 'SET {x}1 new');
  expect([read('GET expired'), read('GET {x}2')]).toEqual(['1', 'null']);
  sweep('delete-others');
  sweep('restore');
  expect(digest()).toBe(before);
  expect(call('MIGRATION SWEEP {"retained":"other"} {} retain')).toContain('CONFLICT');
});

test('the rest of a batch is not applied without its parts', () => {
  const { read, update } = target();
  expect(update({ parts: '1' }, {}, 'SET a 1')).toContain('CONFLICT');
  expect(read('GET a')).toBe('null');
});

test('a batch has only writes that its user may send', () => {
  const { call, update } = target('user default on nopass ~e* &* +@all');
  for (const line of ['SHUTDOWN', 'JSON.SET e $ 1', 'SET e', 'MIGRATION UPDATE {} {}'])
    expect(update({}, {}, line)).toContain('does not support');
  expect(update({}, {}, 'SET other 1')).toContain('NOPERM');
  expect([call('MIGRATION UPDATE {} {} *1'), call('MIGRATION UPDATE 1 {}')]).toEqual([
    expect.stringContaining('malformed'),
    expect.stringContaining('syntax'),
  ]);
});
