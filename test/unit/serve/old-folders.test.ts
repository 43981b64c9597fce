/** Members that come back with less than they had, beside a copy that does not count. */
import { describe, expect, test } from 'vitest';
import { damageFiles, readFiles, writeFiles } from '../../../src/simulator/serve/damage.js';
import type { ServedWorld } from '../../../src/simulator/serve/served-world.js';
import { call, formed, THREE, untilReady } from '../../support/served-calls.js';

const ALL = /./;
const LOG = /appendonlydir/;

function restore(world: ServedWorld, host: string, files: ReadonlyMap<string, string>): void {
  world.loseDisk(host);
  writeFiles(world, host, files);
}

test('two folders from a time when the third member was away wait for that member', () => {
  const world = formed();
  world.kill('c');
  world.advance(3000);
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  const backups = ['a', 'b'].map((host) => ({ host, files: readFiles(world, host, ALL) }));
  world.start('c');
  untilReady(world, THREE.members);
  expect(call(world, 'a', 'INCR', 'n')).toBe(2);
  world.advance(100);
  world.kill('c');
  for (const { host, files } of backups) restore(world, host, files);
  for (const { host } of backups) world.start(host);
  world.advance(8000);
  expect(world.masters).toEqual([]);
  world.start('c');
  untilReady(world, THREE.members);
  expect(call(world, 'a', 'GET', 'n')).toBe('2');
});

describe.each(['without its log', 'with an old folder'])(
  'if the only copy beside a witness returns %s',
  (how) => {
    function waitingGroup(): { world: ServedWorld; latest: Map<string, string> } {
      const world = formed({ members: ['a', 'b'], witnesses: ['c'] });
      expect(call(world, 'a', 'INCR', 'n')).toBe(1);
      const old = readFiles(world, 'a', ALL);
      expect(call(world, 'a', 'INCR', 'n')).toBe(2);
      world.kill('b');
      expect(call(world, 'a', 'INCR', 'n')).toBe(3);
      world.kill('a');
      const latest = readFiles(world, 'a', ALL);
      if (how === 'without its log') damageFiles(world, 'a', LOG, 'removed');
      else restore(world, 'a', old);
      for (const host of 'ab') world.start(host);
      world.advance(12_000);
      expect(world.masters).toEqual([]);
      return { world, latest };
    }

    test('the stale copy leads only after accept-loss', () => {
      const { world } = waitingGroup();
      expect(world.notesOf('b')).toContainEqual(expect.stringContaining('accept-loss b:6379'));
      expect(world.order('b', 'accept-loss')).toBeNull();
      untilReady(world, ['a', 'b', 'c']);
      expect(call(world, 'a', 'GET', 'n')).toBe('2');
    });

    test('nothing is lost when its files are put back', () => {
      const { world, latest } = waitingGroup();
      restore(world, 'a', latest);
      world.start('a');
      untilReady(world, ['a', 'b', 'c']);
      expect(call(world, 'b', 'GET', 'n')).toBe('3');
    });
  },
);
