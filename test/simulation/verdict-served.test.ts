/** After each mistake at members of `vedette serve`, the status names the cause, and its verdict comes true. */
import { describe, expect, test } from 'vitest';
import { ROTATION_MS } from '../../src/member/timeouts.js';
import { CLIENT_MISTAKES, type ClientMistakeName } from '../simulator/serve/client-mistakes.js';
import { MISTAKES, type MistakeName } from '../simulator/serve/mistakes.js';
import { PASSWORD } from '../simulator/serve/served-world.js';
import { call, formed } from '../support/served-calls.js';
import { clientContradictions, servedContradictions, statusAt } from './verdict/served-experiment.js';

describe.each(['master', 'replica'] as const)('at the %s', (at) => {
  test.each(Object.keys(MISTAKES) as MistakeName[])(
    'the status and the outcome agree after: %s',
    async (name) => {
      expect(await servedContradictions(name, at)).toEqual([]);
    },
  );

  test.each(Object.keys(CLIENT_MISTAKES) as ClientMistakeName[])(
    'the status and the outcome agree after a client: %s',
    async (name) => {
      expect(await clientContradictions(name, at)).toEqual([]);
    },
  );
});

test('the status names password files that stay different, and a member that nobody lists', async () => {
  const world = formed();
  const seen = async () => {
    const { health, causes } = await statusAt(world, 'a');
    return [health, ...causes.map(({ title, reason }) => `${title} ${reason}`)].join('\n');
  };
  world.machine('c').passwords = ['mistyped'];
  world.advance(1000);
  expect(await seen()).toMatch(/^healthy.*a different password/s);
  world.start('d', { members: ['a', 'b', 'd'] });
  world.advance(ROTATION_MS);
  expect(await seen()).toMatch(/^at-risk.*one file at a\S* b\S* another at c/s);
  world.machine('c').passwords = [PASSWORD];
  world.advance(1000);
  expect(await seen()).toMatch(/^healthy.*^d\S* takes part in the group, but no other member lists it/ms);
});

test('the status says why a member does not start its server', async () => {
  const world = formed({ members: ['a'] });
  world.kill('a');
  world.start('a', { members: ['a', 'b', 'c'] });
  world.advance(10_000);
  const reasons = (await statusAt(world, 'a')).causes.map(({ reason }) => reason).join('\n');
  expect(reasons).toContain('was the master, and waits for most members to confirm that.');
  expect(reasons).not.toContain('restarts a component');
});

test('a user without any password is no risk', async () => {
  const world = formed();
  expect(call(world, 'a', 'ACL', 'SETUSER', 'unused', 'on')).toBe('OK');
  world.advance(1000);
  expect((await statusAt(world, 'a')).health).toBe('healthy');
});

test('beside a witness a stale copy is not named as the successor', async () => {
  const world = formed({ members: ['a', 'b'], witnesses: ['c'] });
  world.kill('b');
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  world.losePower('a');
  world.start('b');
  world.advance(7000);
  const { health, groups } = await statusAt(world, 'b');
  expect(health).toBe('down');
  expect(groups.map(({ verdict }) => verdict.successor)).toEqual([null]);
  expect(groups[0].verdict.text).toContain('an acknowledged write may be only at a)');
});
