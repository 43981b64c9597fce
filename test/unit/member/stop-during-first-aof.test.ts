/** A server refuses SIGTERM while it writes its first log, as after the load of a snapshot. The time is virtual. */
import { expect, test } from 'vitest';
import { formed } from '../../support/served-calls.js';

test('a member repeats SIGTERM until its server has ended', () => {
  const world = formed({ members: ['a'] });
  let refusals = 0;
  world.serverOf('a')!.server.shutdown.addParticipant({ finish: (_options, done) => done(refusals++ > 0) });
  world.terminate('a');
  world.advance(5000);
  expect([refusals, world.isRunning('a')]).toEqual([2, false]);
});
