/** Releases up to 0.6.0 could start a group as a replica. The recorded member had `counter` at 4, and was stopped before its take-over. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DIRECTORY, ServedWorld } from '../simulator/serve/served-world.js';
import { call, untilReady } from '../support/served-calls.js';
import { filesIn } from './recorded-members.js';
import { filesOf } from './release-archives.ts';

const HOSTS = ['a', 'b', 'c'];

test('the directory of an unfinished take-over opens, and forms a group only after the operator gives up its source', () => {
  const world = new ServedWorld();
  const [copyHolder, other] = [HOSTS[1], HOSTS[0]];
  const recorded = join(filesOf('0.6.0-939b20ac'), 'unfinished-take-over');
  const { disk } = world.virtualWorld.host(copyHolder);
  for (const name of filesIn(recorded))
    disk.put(join(DIRECTORY, name), readFileSync(join(recorded, name), 'latin1'));
  for (const host of HOSTS) world.start(host, { members: HOSTS });
  world.advance(5000);
  expect(world.masters).toEqual([]);
  for (const host of HOSTS)
    expect(world.conditionsOf(host)).toEqual([
      expect.stringMatching(/later writes.*vedette migrate.*server\.conf/),
    ]);

  disk.unlink(join(DIRECTORY, 'member', 'server.conf'));
  untilReady(world, HOSTS);
  expect(call(world, other, 'INCR', 'counter')).toBe(5);
});
