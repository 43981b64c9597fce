/** `vedette status` finds out what is at an address before it names it. */
import { expect, test } from 'vitest';
import { advanceWithPromises, CommandLine } from '../../../simulator/commands/command-line.js';
import { SentinelWorld } from '../../../support/sentinel-world.js';

async function statusOf(world: SentinelWorld, ...args: string[]): Promise<string> {
  const command = (await CommandLine.open(world.virtualWorld, {})).start(['status', ...args]);
  await advanceWithPromises(world.virtualWorld, 8000);
  await command.ended;
  return command.output.replace(/\s+/g, ' ');
}

test('a host with a sentinel and without a server is no member of `vedette serve`', async () => {
  const output = await statusOf(SentinelWorld.of(2, 3), 'sentinel-1');
  expect(output).toMatch(/^HEALTHY.*sentinel up/);
  expect(output).not.toMatch(/vedette serve|member/);
});

test('a wrong password is called wrong, and a missing one missing', async () => {
  const world = new SentinelWorld();
  world.startServer('server-1', null, ['requirepass word']);
  world.startSentinel('sentinel-1', { lines: ['requirepass word'] });
  for (const target of [['server-1:6379'], ['--sentinel', 'sentinel-1']]) {
    expect(await statusOf(world, ...target)).toContain('needs a password');
    expect(await statusOf(world, ...target, '--password', 'former')).toContain(
      'The password or the user is wrong',
    );
  }
});
