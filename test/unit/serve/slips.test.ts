/** Single commands of an operator that must not leave a group of `vedette serve` down or without a spare. */
import { expect, test } from 'vitest';
import { DIRECTORY, PASSWORD } from '../../../src/simulator/serve/served-world.js';
import { call, connect, formed, THREE, untilReady } from '../../support/served-calls.js';

test.each([
  [6379, 'CLIENT PAUSE 600000 WRITE'],
  [6379, 'CLIENT PAUSE 600000 ALL'],
  [6379, 'CONFIG SET min-replicas-to-acknowledge 5'],
  [6379, 'CONFIG SET min-replicas-to-acknowledge 0'],
  [6379, 'ACL DELUSER vedette-member vedette-replica vedette-sentinel vedette-proxy'],
  [6379, 'ACL SETUSER vedette-member -@all'],
  [26379, 'SENTINEL REMOVE mymaster'],
])('at port %i the group gets over %s', (port, command) => {
  const world = formed();
  call(world, 'b', 'INCR', 'n');
  const ask = connect(world, 'a', port);
  ask('AUTH', PASSWORD);
  expect(['OK', 4]).toContain(ask(...command.split(' ')));
  world.advance(9000);
  untilReady(world, THREE.members);
  expect(call(world, 'c', 'INCR', 'n')).toBe(2);
  expect(call(world, 'a', 'INFO', 'replication')).toContain('durable_survives_failure:1');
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
