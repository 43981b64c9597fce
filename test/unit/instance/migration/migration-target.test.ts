import { expect, test } from 'vitest';
import { SimulatedSentinels } from '../../../simulator/world/simulated-sentinels.js';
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
  return { world, call, update };
}

test('a migrating target refuses writes, also those of scripts, until it is opened', () => {
  const { call, update } = target();
  for (const line of ['SET a 1', 'FLUSHALL', 'FUNCTION FLUSH', "EVAL return(redis.call('del','a')) 0"])
    expect(call(line)).toContain('MIGRATING');
  update({}, { phase: 'complete' });
  expect(call('SET a 1')).toBe('OK');
});

test.each([
  ['its AOF', 'PING', ['appendonly yes']],
  ['a rewritten AOF', 'BGREWRITEAOF', ['appendonly yes']],
  ['an AOF of commands', 'BGREWRITEAOF', ['appendonly yes', 'aof-use-rdb-preamble no']],
  ['a snapshot', 'SAVE', []],
])('it keeps its record and expired keys over a restart from %s', (_, command, directives) => {
  const { world, call, update } = target(...directives);
  call(command);
  world.advance(2000);
  world.kill('a');
  world.restart('a');
  world.advance(2000);
  expect([call('GET expired'), call('SET a 1')]).toEqual(['null', expect.stringContaining('MIGRATING')]);
  expect(update({ batch: '1' }, {}, 'PERSIST expired')).toBe('OK');
  expect(call('GET expired')).toBe('1');
});

test.each(['disabled', 'swapdb'])('a new replica gets the record with repl-diskless-load %s', (mode) => {
  const { world, call } = target();
  world.startServer('b', 'a', [`repl-diskless-load ${mode}`]);
  world.advance(3000);
  call('REPLICAOF NO ONE', 'b');
  expect(call('SET a 1', 'b')).toContain('MIGRATING');
});

test('a batch is applied only after its predecessor, and a failed one leaves its reason instead of its position', () => {
  const { call, update } = target();
  expect(update({ batch: '0' }, { batch: '1' }, 'INCR n')).toContain('CONFLICT');
  expect(update({ batch: '1' }, { batch: '2' }, 'INCR n', 'LPUSH n x', 'INCR n')).toContain(
    'LPUSH of the key "n": WRONGTYPE',
  );
  expect([call('GET n'), JSON.parse(call('MIGRATION STATE'))]).toMatchObject([
    '1',
    { batch: '1', failure: expect.stringContaining('WRONGTYPE') },
  ]);
});

test('a sweep retains and restores all keys, also the expired ones and those of other databases', () => {
  const { world, call, update } = target();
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
  expect([call('GET expired'), call('GET {x}2')]).toEqual(['1', 'null']);
  sweep('delete-others');
  sweep('restore');
  expect(digest()).toBe(before);
  expect(call('MIGRATION SWEEP {"retained":"other"} {} retain')).toContain('CONFLICT');
});

test('the rest of a batch is not applied without its parts', () => {
  const { call, update } = target();
  expect(update({ parts: '1' }, {}, 'SET a 1')).toContain('CONFLICT');
  expect(call('GET a')).toBe('null');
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
