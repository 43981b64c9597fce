/** The user's preferences, from the prompt and from a file. */
import { expect, test } from 'vitest';
import { Preferences } from '../../../../src/apps/vedette-cli/preferences.js';
import { VirtualWorld } from '../../../../src/base/platform/virtual/index.js';

test('hints can be disabled and enabled', () => {
  const preferences = new Preferences();
  expect(preferences.showsHints).toBe(true);
  expect(preferences.apply([':SET', 'nohints'])).toBeNull();
  expect(preferences.showsHints).toBe(false);
  expect(preferences.apply([':set', 'hints'])).toBeNull();
  expect(preferences.showsHints).toBe(true);
});

test('an unknown preference is reported', () => {
  const preferences = new Preferences();
  expect(preferences.apply([':set', 'colors'])).toBe("unknown vedette-cli preference 'colors'");
  expect(preferences.apply([':get'])).toBe("unknown vedette-cli internal command ':get'");
});

test('a file sets the preferences of every session', () => {
  const platform = new VirtualWorld().createProcess('cli');
  const surroundings = {
    disk: platform.disk,
    processes: { ...platform.processes, environment: { HOME: '/cli' } },
  };
  const complaints: string[] = [];
  const preferences = new Preferences();
  preferences.load(surroundings, (problem) => complaints.push(problem));
  expect(preferences.showsHints).toBe(true);
  platform.disk.writeFileSync('/cli/.redisclirc', Buffer.from(':set nohints\n\n:set x\n'));
  preferences.load(surroundings, (problem) => complaints.push(problem));
  expect(preferences.showsHints).toBe(false);
  expect(complaints).toEqual([".redisclirc: unknown vedette-cli preference 'x'"]);
});
