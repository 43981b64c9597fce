/** The files in a member's folder. The time is virtual. */
import { expect, test } from 'vitest';
import { formed } from '../../../support/served-calls.js';

test('two writes of a configuration take turns, and the later one stays', () => {
  const world = formed({ members: ['a'] });
  const folder = world.machine('a').member!['components'].memberDirectory;
  const events: unknown[] = [];
  world.virtualWorld.onSecondWriter = (text) => events.push(text);
  for (const epoch of [1, 2])
    folder.writeConfig('sentinel', [`sentinel current-epoch ${epoch}`], (error) =>
      events.push(error ?? epoch),
    );
  world.advance(100);
  expect(events).toEqual([1, 2]);
  expect(folder.savedConfig('sentinel')).toEqual([['sentinel', 'current-epoch', '2']]);
});
