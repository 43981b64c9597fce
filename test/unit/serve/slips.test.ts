/** Single commands of an operator that must not leave a group of `vedette serve` down or without a spare. */
import { expect, test } from 'vitest';
import { DIRECTORY, PASSWORD, ServedWorld } from '../../../src/simulator/serve/served-world.js';
import { call, connect, formed, THREE, untilReady } from '../../support/served-calls.js';

test.each([
  [6379, 'CLIENT PAUSE 600000 WRITE'],
  [6379, 'CLIENT PAUSE 600000 ALL'],
])('at port %i the group gets over %s', (port, command) => {
  const world = formed();
  call(world, 'b', 'INCR', 'n');
  const ask = connect(world, 'a', port);
  ask('AUTH', PASSWORD);
  expect(ask(...command.split(' '))).toBe('OK');
  world.advance(9000);
  untilReady(world, THREE.members);
  expect(call(world, 'c', 'INCR', 'n')).toBe(2);
  expect(call(world, 'a', 'INFO', 'replication')).toContain('durable_survives_failure:1');
});

test('commands that would break the group are refused', () => {
  const world = formed();
  const refused = {
    6379: [
      'REPLICAOF stranger 7000',
      'SLAVEOF stranger 7000',
      'CONFIG SET port 0',
      'CONFIG SET timeout 5 bind 127.0.0.1',
      'CONFIG SET requirepass wrong',
      'CONFIG SET primaryauth wrong',
      'CONFIG SET appendonly no',
      'CONFIG SET replica-read-only no',
      'CONFIG SET min-replicas-to-acknowledge 5',
      'CONFIG SET min-replicas-to-acknowledge 0',
      'ACL SETUSER default off',
      'ACL DELUSER nobody vedette-member vedette-replica vedette-sentinel vedette-proxy',
      'ACL SETUSER vedette-member -@all',
    ],
    16379: ['REPLCONF PREPARE 9', 'MEMBER WAIT 0', 'PSYNC ? -1 FAILOVER'],
    26379: ['SENTINEL REMOVE mymaster', 'SENTINEL SET mymaster quorum 9', 'ACL SETUSER default off'],
  };
  for (const [port, commands] of Object.entries(refused)) {
    const ask = connect(world, 'a', Number(port));
    ask('AUTH', PASSWORD);
    expect(commands.filter((command) => ask(...command.split(' ')) !== 'ERR')).toEqual([]);
  }
  expect(call(world, 'b', 'CONFIG', 'SET', 'appendonly', 'yes')).toBe('OK');
  world.advance(9000);
  expect(THREE.members.filter((host) => !world.isReady(host))).toEqual([]);
  expect(call(world, 'c', 'INCR', 'n')).toBe(1);
  expect(call(world, 'a', 'INFO', 'replication')).toContain('durable_survives_failure:1');
});

test.each([6379, 26379])('after SHUTDOWN at port %i the member starts that part again', (port) => {
  const world = formed(THREE, new ServedWorld({}, 'notice'));
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  const log: string[] = [];
  world.virtualWorld.onLogLine = (_process, line) => log.push(line);
  const ask = connect(world, 'a', port);
  ask('AUTH', PASSWORD);
  ask('SHUTDOWN');
  world.advance(5000);
  expect(log.join()).toContain(`The ${port === 6379 ? 'server' : 'sentinel'} has ended`);
  untilReady(world, THREE.members);
  expect(call(world, 'c', 'INCR', 'n')).toBe(2);
});

test('a member whose files are deleted asks for a restart, which mends it', () => {
  const world = formed();
  call(world, 'a', 'SET', 'key', 'kept');
  world.virtualWorld.host('a').disk.removeTree(DIRECTORY);
  world.advance(6000);
  expect(world.notesOf('b')).toContainEqual(
    expect.stringMatching(/a:6379 .* were deleted.* Restart this member/),
  );
  world.kill('a');
  world.start('a');
  untilReady(world, THREE.members);
  expect(call(world, 'a', 'GET', 'key')).toBe('kept');
});
