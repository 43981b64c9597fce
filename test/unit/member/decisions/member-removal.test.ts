/** A member that the others do not list any more says that it has left only when they can do without its vote. */
import { expect, test } from 'vitest';
import { GroupView } from '../../../../src/member/decisions/group-view.js';
import { isAwaitedVoter } from '../../../../src/member/decisions/member-removal.js';
import { ServedWorld } from '../../../simulator/serve/served-world.js';
import { gracefulStop } from '../../../../src/apps/vedette/serve/graceful-stop.js';
import { reportOf } from '../../../support/reports.js';
import { call, formed, LIMIT_MS, restart, THREE } from '../../../support/served-calls.js';

const STAYING = ['a', 'b', 'd'];

/** Replaces c by d, up to the moment at which c knows that. The new member has no vote yet. */
function withReplacedMember(): ServedWorld {
  const world = formed(THREE, new ServedWorld({}, 'notice'));
  for (const host of ['a', 'b']) restart(world, host, { members: STAYING });
  world.start('d', { members: STAYING });
  world.until(() => world.machine('c').member!.isDeparting, LIMIT_MS);
  return world;
}

function hasLeft(world: ServedWorld, host = 'c'): boolean {
  return world.machine(host).process.output.some((line) => line.includes('It can be stopped.'));
}

function votersOf(world: ServedWorld): readonly string[] | undefined {
  return world.machine(world.masters[0]).member!.report.servers[0].view?.committed?.voters;
}

test('a master that leaves hands over, and no member returns meanwhile', () => {
  const world = formed({ members: ['a', 'b', 'c', 'd', 'e'] }, new ServedWorld({}, 'notice'));
  const shorter = ['b', 'd', 'e'];
  expect(world.masters).toEqual(['a']);
  for (const host of shorter) restart(world, host, { members: shorter });
  world.until(() => hasLeft(world) && hasLeft(world, 'a'), LIMIT_MS);
  expect(votersOf(world)).toEqual(['b:6379', 'd:6379', 'e:6379']);
  expect(world.machine('c').process.output.join()).not.toContain('so it returns');
});

test('a member keeps its vote if the master dies before its successor has one, and leaves later', () => {
  const world = withReplacedMember();
  const dead = world.masters.find((host) => host !== 'c') ?? 'a';
  world.kill(dead);
  expect(call(world, dead === 'a' ? 'b' : 'a', 'SET', 'key', '1')).toBe('OK');
  world.advance(3000);
  expect(votersOf(world)).toContain('c:6379');
  expect(hasLeft(world)).toBe(false);
  world.start(dead);
  world.until(() => hasLeft(world), LIMIT_MS);
  expect(votersOf(world)).toEqual(['a:6379', 'b:6379', 'd:6379']);
});

test('--stop-wait keeps a leaving member until the others can do without its vote', () => {
  const world = withReplacedMember();
  const { process, member } = world.machine('c');
  const log = { notice: () => undefined, warning: () => undefined };
  const departingAtStop: boolean[] = [];
  expect(member!.isDeparting).toBe(true);
  gracefulStop(process, member!, log as never, 3_600_000, () => departingAtStop.push(member!.isDeparting))();
  world.until(() => departingAtStop.length > 0, LIMIT_MS);
  expect(departingAtStop).toEqual([false]);
});

const withVote = { master: 'c', term: 5, recorded: [...STAYING, 'c'] };
const withoutVote = { master: 'd', term: 4, recorded: STAYING };

test.each([
  ['the newest record has its vote', true, withoutVote, withVote],
  ['only an older record has its vote', false, { ...withoutVote, term: 6 }, withVote],
  ['no record has its vote', false, withoutVote, withoutVote],
  ['the group has a master', false, { ...withVote, master: null, isLeading: true, term: 6 }, withVote],
  ['durable mode is off', false, null, { ...withVote, acknowledgements: 0 }],
])('if %s, the return of a member that has left is %s', (_, returns, a, b) => {
  const groupView = GroupView.of([reportOf('c', null), reportOf('a', a), reportOf('b', b)])!;
  expect(isAwaitedVoter(groupView)).toBe(returns);
});
