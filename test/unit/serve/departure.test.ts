/** A member that the others do not list any more says that it has left only when they can do without its vote. */
import { expect, test } from 'vitest';
import { ServedWorld } from '../../../src/simulator/serve/served-world.js';
import { patientStop } from '../../../src/tool/serve/patient-stop.js';
import { call, formed, LIMIT_MS, restart, THREE, untilReady } from '../../support/served-calls.js';

const STAYING = ['a', 'b', 'd'];

/** Replaces c by d, up to the moment at which c is about to end its parts. */
function withReplacedMember(): ServedWorld {
  const world = formed(THREE, new ServedWorld({}, 'notice'));
  world.start('d', { members: STAYING });
  untilReady(world, ['d']);
  for (const host of ['a', 'b']) restart(world, host, { members: STAYING });
  return world;
}

function hasLeft(world: ServedWorld, host = 'c'): boolean {
  return world.machine(host).process.output.some((line) => line.includes('It can be stopped.'));
}

test('a member whose parts end only after the change of the secret says that it has left', () => {
  const world = withReplacedMember();
  world.until(() => world.machine('c').member!.report.phase === 'retired', LIMIT_MS);
  world.virtualWorld.process('c/server')?.stall(5000);
  world.until(() => hasLeft(world), LIMIT_MS);
});

test('a member does not return while the master is another one that leaves', () => {
  const world = formed({ members: ['a', 'b', 'c', 'd', 'e'] }, new ServedWorld({}, 'notice'));
  const shorter = ['b', 'd', 'e'];
  for (const host of shorter) restart(world, host, { members: shorter });
  expect(world.masters).toEqual(['a']);
  world.until(() => hasLeft(world) && hasLeft(world, 'a'), LIMIT_MS);
  expect(world.machine('c').process.output.join()).not.toContain('so it returns');
});

test('a member returns with its vote if the master dies as it leaves, and leaves later', () => {
  const world = withReplacedMember();
  const member = world.machine('c').member!;
  const master = (): string | undefined => world.masters.find((host) => host !== 'c');
  world.until(() => member.report.phase === 'retired' && master() !== undefined, LIMIT_MS);
  const dead = master()!;
  world.kill(dead);
  expect([member.isDeparting, hasLeft(world)]).toEqual([true, false]);
  expect(
    call(
      world,
      STAYING.find((host) => host !== dead)!,
      'SET',
      'key',
      '1',
    ),
  ).toBe('OK');
  world.start(dead);
  world.until(() => hasLeft(world), LIMIT_MS);
  expect(member.isDeparting).toBe(false);
});

test('--stop-wait keeps a leaving member until the others can do without its vote', () => {
  const world = withReplacedMember();
  const { process, member } = world.machine('c');
  world.until(() => member!.report.phase === 'retired', LIMIT_MS);
  const log = { notice: () => undefined, warning: () => undefined };
  const departingAtStop: boolean[] = [];
  expect(member!.isDeparting).toBe(true);
  patientStop(process, member!, log as never, 3_600_000, () => departingAtStop.push(member!.isDeparting))();
  world.until(() => departingAtStop.length > 0, LIMIT_MS);
  expect(departingAtStop).toEqual([false]);
});
