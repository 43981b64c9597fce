/** Migrations between groups of `vedette serve`, whose datasets have labels. */
import { expect, test } from 'vitest';
import { copyDirectory } from '../../simulator/serve/mistakes.js';
import { PASSWORD, type ServedWorld } from '../../simulator/serve/served-world.js';
import { call, connect, formed, THREE, untilReady } from '../../support/served-calls.js';
import { runVedetteIn } from '../../support/virtual-commands.js';

/** From the group of `a` to that of `t`. A follower has the status null. Resolves to the output. */
async function run(world: ServedWorld, expected: number | null, line: string, to = 't'): Promise<string> {
  const sides = ['--from', `redis://:${PASSWORD}@a`, '--to', `redis://:${PASSWORD}@${to}`];
  const args = ['migrate', ...line.split(' '), ...sides];
  const { status, output } = await runVedetteIn(world.virtualWorld, args, /^Following/m);
  expect(status, output).toBe(expected);
  return output;
}

async function following(): Promise<ServedWorld> {
  const world = formed({ members: ['t'] }, formed(THREE));
  call(world, 'a', 'SET', 'key', '1');
  call(world, 'a', 'ACL', 'SETUSER', 'shop', 'on', '>word', '~*', '+@all');
  await run(world, null, 'follow');
  return world;
}

function separate(world: ServedWorld, host: string): void {
  world.advance(2500);
  copyDirectory(world, 't', host);
  world.start(host, { members: [host] });
  world.advance(1000);
  expect(world.adminCommand(host, 'separate')).toBeNull();
  untilReady(world, [host]);
  world.advance(2000);
}

test('a fenced group refuses reads at every member until the rollback', async () => {
  const world = await following();
  expect((await run(world, 0, 'cutover')).match(/^Warning: .*?\./gm)).toEqual([
    'Warning: these clients are still connected to the source.',
  ]);
  world.kill('a');
  world.start('a');
  world.advance(8000);
  expect(THREE.members.map((host) => call(world, host, 'GET', 'key'))).toEqual([
    'NOPERM',
    'NOPERM',
    'NOPERM',
  ]);
  call(world, 't', 'INCR', 'key');
  call(world, 't', 'ACL', 'DELUSER', 'shop');
  await run(world, 0, 'rollback --yes');
  expect([call(world, 'b', 'GET', 'key'), String(call(world, 'c', 'ACL', 'USERS'))]).toEqual([
    '2',
    expect.not.stringMatching(/shop|unfenced/),
  ]);
  await run(world, 0, 'abort --yes');
});

test('the clients of the target are forwarded to a group, through its failover and both switches', async () => {
  const world = await following();
  await run(world, 0, 'forward');
  const client = connect(world, 't');
  client('AUTH', PASSWORD);
  expect([client('INCR', 'key'), call(world, 'b', 'GET', 'key')]).toEqual([2, '2']);
  world.killComponent(
    world.masters.find((host) => host !== 't')!,
    'server',
  );
  expect(client('INCR', 'key')).toBe(3);
  world.advance(3000);
  await run(world, null, 'follow');
  await run(world, 0, 'cutover');
  expect(client('INCR', 'key')).toBe(4);
  await run(world, 0, 'rollback --yes');
  expect([client('INCR', 'key'), call(world, 'c', 'GET', 'key')]).toEqual([5, '5']);
});

test('a group that was separated from the target has no migration', async () => {
  const world = await following();
  separate(world, 'x');
  expect(call(world, 'x', 'INCR', 'key')).toBe(2);
  expect(await run(world, 1, 'cutover', 'x')).toContain('no migration');
  expect(await run(world, 2, 'follow', 'x')).toContain('needs an empty one');
  await run(world, 0, 'cutover');
  separate(world, 'y');
  expect(await run(world, 1, 'rollback --yes --replace-source', 'y')).toContain('No migration');
  await run(world, 0, 'rollback --yes');
  call(world, 'x', 'FLUSHALL');
  await run(world, null, 'follow', 'x');
  expect(call(world, 'x', 'INCR', 'key')).toBe('MIGRATING');
});
