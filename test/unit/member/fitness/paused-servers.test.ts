/** A process that does not run is no fault of the network. */
import { expect, test } from 'vitest';
import { formed, THREE } from '../../../support/served-calls.js';
import { DEFAULT_TIMES } from '../../../support/silent-machines.js';

test.each([
  [300, 430],
  [600, 170],
])('an idle server that is frozen for %i ms, every %i ms, has no unreliable network', (pauseMs, runMs) => {
  const world = formed({ ...THREE, ...DEFAULT_TIMES });
  world.advance(15_000);
  const [, server] = world.virtualWorld.host('a').processes;
  const notes = new Set<string>();
  for (const endMs = world.nowMs + 45_000; world.nowMs < endMs;) {
    server.pause();
    world.advance(pauseMs);
    server.resume();
    world.advance(runMs);
    for (const host of THREE.members) for (const note of world.conditionsOf(host)) notes.add(note);
  }
  expect([...notes].filter((note) => note.includes('unreliable'))).toEqual([]);
  expect(world.masters).toEqual(['a']);
});
