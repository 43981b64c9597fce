/** Single commands of an operator that must not leave a group of `vedette serve` down or without a spare. */
import { expect, test } from 'vitest';
import { ServedClient } from '../../../src/simulator/serve/served-client.js';
import { findLostWrite } from '../../../src/simulator/serve/served-rules.js';
import { DIRECTORY, PASSWORD, type ServedWorld } from '../../../src/simulator/serve/served-world.js';
import { call, connect, formed, THREE, untilReady } from '../../support/served-calls.js';

function expectSpare(world: ServedWorld): void {
  untilReady(world, THREE.members);
  expect(call(world, 'a', 'INFO', 'replication')).toContain('durable_survives_failure:1');
}

test.each([
  [6379, 'CLIENT PAUSE 600000 WRITE'],
  [6379, 'CLIENT PAUSE 600000 ALL'],
  [6379, 'CONFIG SET min-replicas-to-acknowledge 5'],
  [6379, 'CONFIG SET min-replicas-to-acknowledge 0'],
  [6379, 'ACL DELUSER vedette-member vedette-replica vedette-sentinel vedette-proxy'],
  [6379, 'ACL SETUSER vedette-member -@all'],
  [26379, 'SENTINEL REMOVE mymaster'],
])('at port %i the group gets over %s, also twice', (port, command) => {
  const world = formed();
  const client = new ServedClient(world, 'b', () => ['b']);
  for (let round = 0; round < 2; round++) {
    world.advance(500);
    const ask = connect(world, 'a', port);
    ask('AUTH', PASSWORD);
    expect(['OK', 4]).toContain(ask(...command.split(' ')));
    world.advance(20_000);
    expectSpare(world);
    expect(call(world, 'c', 'INCR', 'n')).toBe(round + 1);
  }
  expect(findLostWrite(world, client, () => false)).toBeNull();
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
