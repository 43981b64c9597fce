/** A process that does not run is no fault of the network. */
import { expect, test } from 'vitest';
import { formed, THREE } from '../../../support/served-calls.js';
import { DEFAULT_TIMES } from '../../../support/silent-machines.js';

/** The idle server's cron ticks once a second, so it may notice none of these pauses. */
const PAUSES_MS = [260, 420, 310, 530, 370];

test('an idle member that is frozen again and again has no unreliable network', () => {
  const world = formed({ ...THREE, ...DEFAULT_TIMES });
  world.advance(8000);
  const notes = new Set<string>();
  for (let round = 0; round < 80; round++) {
    const resume = world.freeze('c');
    world.advance(PAUSES_MS[round % PAUSES_MS.length]);
    resume();
    world.advance(170);
    for (const host of THREE.members) for (const note of world.conditionsOf(host)) notes.add(note);
  }
  expect([...notes].filter((note) => note.includes('unreliable'))).toEqual([]);
});
