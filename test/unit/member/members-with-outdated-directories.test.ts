/** Members that come back with less than they had, beside a copy that does not count. */
import { describe, expect, test } from 'vitest';
import { corruptFiles, readFiles, writeFiles } from '../../simulator/serve/file-corruption.js';
import type { ServedWorld } from '../../simulator/serve/served-world.js';
import { statusAt } from '../../simulation/verdict/served-experiment.js';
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
      if (how === 'without its log') corruptFiles(world, 'a', LOG, 'removed');
      else restore(world, 'a', old);
      for (const host of 'ab') world.start(host);
      world.advance(12_000);
      expect(world.masters).toEqual([]);
      return { world, latest };
    }

    test('the stale copy leads only after accept-loss', () => {
      const { world } = waitingGroup();
      expect(world.conditionsOf('b')).toContainEqual(expect.stringContaining('accept-loss b:6379'));
      expect(world.adminCommand('b', 'accept-loss')).toBeNull();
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

describe.each([
  { how: 'a folder that is later than the stale copy', started: 'ab', best: 'a', left: '3' },
  { how: 'that folder while the stale copy is away', started: 'a', best: 'a', left: '3' },
  { how: 'a log that ends with an earlier write', started: 'ab', best: 'a', left: '3' },
  { how: 'a log that is shorter than the stale copy', started: 'ab', best: 'b', left: '2' },
])('if the witness finds that the only copy has returned with $how', ({ how, started, best, left }) => {
  function waitingGroup(): { world: ServedWorld; latest: Map<string, string> } {
    const world = formed({ members: ['a', 'b'], witnesses: ['c'] });
    const isFolder = how.includes('folder');
    const write = (): Map<string, string> => {
      call(world, 'a', 'INCR', 'n');
      return readFiles(world, 'a', isFolder ? ALL : LOG);
    };
    const [first] = [write(), write()];
    world.kill('b');
    const [third] = [write(), write()];
    world.advance(2500);
    world.kill('a');
    const latest = readFiles(world, 'a', ALL);
    (isFolder ? restore : writeFiles)(world, 'a', best === 'a' ? third : first);
    for (const host of started) world.start(host);
    world.advance(12_000);
    expect(world.masters).toEqual([]);
    return { world, latest };
  }

  test('the longest copy leads after accept-loss', async () => {
    const { world } = waitingGroup();
    expect(world.conditionsOf('a')).toContainEqual(
      expect.stringContaining('The files of a are outdated or truncated'),
    );
    const causes = JSON.stringify((await statusAt(world, 'c')).causes);
    expect(causes).toContain('The files of a are outdated or truncated');
    expect(causes).toContain(`accept-loss ${best}`);
    expect(world.adminCommand(best, 'accept-loss')).toBeNull();
    untilReady(world, [...started, 'c']);
    expect(call(world, 'a', 'GET', 'n')).toBe(left);
  });

  test('nothing is lost when its files are put back', () => {
    const { world, latest } = waitingGroup();
    restore(world, 'a', latest);
    for (const host of 'ab') if (!world.isRunning(host)) world.start(host);
    untilReady(world, ['a', 'b', 'c']);
    expect(call(world, 'a', 'INCR', 'n')).toBe(5);
  });
});
