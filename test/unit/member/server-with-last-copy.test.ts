/** A server that returns with writes which its new master lacks. The time is virtual. */
import { expect, test } from 'vitest';
import type { ServedWorld } from '../../simulator/serve/served-world.js';
import { call, formed, LIMIT_MS, untilReady } from '../../support/served-calls.js';

/** Only a has the key `rare`, in the base of its log, so that no rewind can save it. Then an operator accepts its loss. */
function afterAcceptedLoss(): ServedWorld {
  const world = formed();
  expect(call(world, 'a', 'SET', 'common', '1')).toBe('OK');
  world.advance(1500);
  world.kill('c');
  expect(call(world, 'a', 'SET', 'rare', 'acknowledged')).toBe('OK');
  world.serverOf('a')!.persistence.aof.rewrites.schedule();
  world.advance(3000);
  world.kill('a');
  world.kill('b');
  world.loseDisk('b');
  for (const host of ['b', 'c']) world.start(host);
  world.advance(8000);
  expect(world.adminCommand('c', 'accept-loss')).toBeNull();
  untilReady(world, ['b', 'c']);
  return world;
}

function savedFiles(world: ServedWorld, host: string): string[] {
  const { disk } = world.virtualWorld.host(host);
  const { dir } = world.serverOf(host)!.server.config.values;
  return disk
    .list(dir)
    .filter((name) => /^(lost|replaced)-data/.test(name))
    .map((name) => `${name} ${disk.durableText(`${dir}/${name}`)}`);
}

test('it saves its data before a full resynchronization, and waits while it cannot', () => {
  const world = afterAcceptedLoss();
  const { faults } = world.virtualWorld.host('a').disk;
  const repair = faults.add({ operation: 'write', path: 'temp-dump', code: 'ENOSPC' });
  world.start('a');
  world.advance(12_000);
  expect([world.isReady('a'), world.serverOf('a')!.server.keyspace.size]).toEqual([false, 2]);
  repair();
  world.until(() => world.isReady('a'), LIMIT_MS);
  expect(call(world, 'a', 'MGET', 'common', 'rare')).toEqual(['1', null]);
  expect(savedFiles(world, 'a')).toEqual([expect.stringMatching(/^lost-data-1-[^]*acknowledged/)]);
  expect(savedFiles(world, 'b')).toEqual([]);
});
