/** Changes of the secret with which the members of `vedette serve` know each other, in virtual time. */
import { describe, expect, test } from 'vitest';
import { ServedClient } from '../../../simulator/serve/served-client.js';
import { DIRECTORY, type ServedWorld } from '../../../simulator/serve/served-world.js';
import { call, formed, LIMIT_MS, restart, THREE, untilReady } from '../../../support/served-calls.js';

const NINE = { members: 'abcdefghi'.split(''), isCluster: true };

describe('the secret of the members', () => {
  const secretOf = (world: ServedWorld, host: string): string =>
    (
      JSON.parse(world.virtualWorld.host(host).disk.text(`${DIRECTORY}/member/member.json`)!) as {
        secret: string;
      }
    ).secret;

  test.each([[THREE], [{ members: ['a', 'b'], witnesses: ['c'] }], [NINE]])(
    'changes on command without an error or a pause in %j',
    (options) => {
      const world = formed(options);
      const front = 'isCluster' in options ? null : world.startSidecarProxy('front', options);
      world.advance(1000);
      const client = new ServedClient(world, 'list', () => [front === null ? 'b' : 'front']);
      world.advance(500);
      const before = secretOf(world, 'a');
      expect(world.adminCommand('b', 'rotate-secret')).toBeNull();
      world.advance(5000);
      expect([client.errors, client.maxPauseMs < 50]).toEqual([[], true]);
      expect(new Set([before, ...[...world.machines.keys()].map((host) => secretOf(world, host))]).size).toBe(
        2,
      );
      world.kill('a');
      world.advance(6000);
      const count = client.acknowledged.size;
      world.start('a');
      untilReady(world, options.members);
      world.advance(200);
      expect(client.acknowledged.size).toBeGreaterThan(count);
      if (front !== null) expect(client.errors).toEqual([]);
    },
  );

  test('reaches a member that was stopped or cut off', () => {
    const world = formed();
    for (const away of [
      () => (world.kill('c'), () => world.start('c')),
      () => world.virtualWorld.network.partition(['c'], ['a', 'b']),
    ]) {
      const bringBack = away();
      world.advance(3000);
      expect(world.adminCommand('a', 'rotate-secret')).toBeNull();
      world.advance(5000);
      bringBack();
      world.advance(4000);
      untilReady(world, THREE.members);
      expect(secretOf(world, 'c')).toBe(secretOf(world, 'a'));
    }
    world.kill('a');
    expect(call(world, 'c', 'INCR', 'n')).toBe(1);
  });

  /** No member runs, and c has the former secret. */
  function afterMissedChange(): ServedWorld {
    const world = formed();
    world.kill('c');
    world.advance(3000);
    expect(world.adminCommand('a', 'rotate-secret')).toBeNull();
    world.advance(5000);
    for (const host of ['a', 'b']) world.kill(host);
    return world;
  }

  test('reaches a member before its server, which is still starting', () => {
    const world = afterMissedChange();
    world.start('c');
    world.virtualWorld.runUntil(() => world.serverOf('c') !== null, LIMIT_MS);
    world.virtualWorld.process('c/server')!.stall(400);
    world.start('b');
    untilReady(world, ['b', 'c']);
  });

  test.each([0, 50, 100, 300])(
    'reaches the parts of a member that has missed it, if another member starts %i ms later',
    (laterMs) => {
      const world = afterMissedChange();
      const started: string[] = [];
      world.onSpawn = (_kind, { name }) => started.push(name);
      world.start('c');
      world.advance(laterMs);
      world.start('b');
      const beganMs = world.nowMs;
      world.until(() => call(world, 'c', 'SET', 'key', 'value') === 'OK', LIMIT_MS);
      expect(world.nowMs - beganMs).toBeLessThan(2000);
      untilReady(world, ['b', 'c']);
      expect(started.sort()).toEqual(['b/server', 'c/server']);
    },
  );

  test.each(['has left', 'was dead'])(
    'changes when a member %s, which then stays out until it is listed again',
    (how) => {
      const world = formed();
      world.advance(1000);
      if (how === 'was dead') world.kill('c');
      const kept = { members: ['a', 'b', 'd'] };
      world.start('d', kept);
      untilReady(world, ['d']);
      for (const host of ['a', 'b']) restart(world, host, kept);
      world.advance(12_000);
      world.kill('c');
      expect(secretOf(world, 'a')).not.toBe(secretOf(world, 'c'));
      world.start('c');
      world.advance(5000);
      expect([world.serverOf('c'), world.conditionsOf('c')]).toEqual([
        null,
        [expect.stringContaining('c:6379 is out of the group')],
      ]);
      const again = { members: ['a', 'b', 'c'] };
      restart(world, 'a', again);
      world.advance(5000);
      expect(world.serverOf('c')).toBeNull();
      restart(world, 'b', again);
      untilReady(world, again.members);
    },
  );
});
