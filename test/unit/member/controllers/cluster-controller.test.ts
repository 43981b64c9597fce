/** The layout of `vedette serve --cluster`, in virtual time. */
import { expect, test } from 'vitest';
import { shortName } from '../../../../src/member/model/member-list.js';
import { runVedetteIn } from '../../../support/virtual-commands.js';
import { MEMBERS_PATH, PASSWORD, type ServedWorld } from '../../../simulator/serve/served-world.js';
import { formed, LIMIT_MS, untilReady } from '../../../support/served-calls.js';

const NINE = [...'abcdefghi'];
const TWELVE = [...NINE, ...'jkl'];
const optionsFor = (members: string[]) => ({ members, isCluster: true, hasMembersFile: true });
const layoutAt = (world: ServedWorld, host: string) => world.machine(host).member!.report.group!.layout!;

function giveList(world: ServedWorld, members: string[]): void {
  for (const host of members) world.virtualWorld.host(host).disk.put(MEMBERS_PATH, members.join());
}

test('a member with an empty disk does not drop an unlisted shard that still has slots', () => {
  const world = formed(optionsFor(TWELVE));
  giveList(world, NINE);
  world.advance(3000);
  world.loseDisk('a');
  world.advance(3000);
  world.start('a', optionsFor(NINE));
  untilReady(world, ['a']);
  world.advance(8000);
  expect(TWELVE.map((host) => layoutAt(world, host).shards.length)).toEqual(TWELVE.map(() => 4));
  expect(TWELVE.filter((host) => !world.isReady(host))).toEqual([]);
});

test('half of the members can stop together when their shards have no slots', () => {
  const [added, all] = [[...'jklmnopqr'], [...'abcdefghijklmnopqr']];
  const world = formed(optionsFor(NINE));
  for (const host of added) world.start(host, optionsFor(all));
  giveList(world, all);
  world.until(() => layoutAt(world, 'a').shards.length === 6, LIMIT_MS);
  for (const host of added) world.kill(host);
  giveList(world, NINE);
  world.until(() => NINE.every((host) => layoutAt(world, host).shards.length === 3), LIMIT_MS);
});

test('the first member is replaced while it runs with the former list', () => {
  const next = [...NINE.slice(1), 'j'];
  const world = formed(optionsFor(NINE));
  world.start('j', optionsFor(next));
  giveList(world, next);
  world.until(() => world.machine('a').member!.report.phase === 'retired', LIMIT_MS);
  untilReady(world, next);
  expect(layoutAt(world, 'j').voters?.map(({ name }) => shortName(name))).toEqual(next);
});

test('after the loss of most members the layout waits for accept-loss', async () => {
  const [lost, added] = [[...'bcefh'], [...'jklmn']];
  const next = NINE.map((host) => added[lost.indexOf(host)] ?? host);
  const world = formed(optionsFor(NINE));
  for (const host of lost) world.loseDisk(host);
  for (const host of added) world.start(host, optionsFor(next));
  giveList(world, next);
  world.until(
    () => next.some((host) => world.conditionsOf(host).join().includes('The layout cannot change')),
    LIMIT_MS,
  );
  expect(layoutAt(world, 'a').version).toBe(1);
  for (const host of 'ad') {
    const args = ['group', 'accept-loss', host, '--password', PASSWORD];
    expect(await runVedetteIn(world.virtualWorld, args)).toMatchObject({ status: 0 });
  }
  untilReady(world, next);
});

test('new members find the master of their shard after it has lost its place', () => {
  const next = [...'abcfghijk'];
  const world = formed(optionsFor(NINE));
  expect(world.masters).toContain('d');
  const resumptions = [...'de'].map((host) => world.freeze(host));
  giveList(world, next);
  world.advance(5000);
  for (const host of 'jk') world.start(host, optionsFor(next));
  world.until(() => layoutAt(world, 'a').version > 1, LIMIT_MS);
  for (const resume of resumptions) resume();
  untilReady(world, next);
});
