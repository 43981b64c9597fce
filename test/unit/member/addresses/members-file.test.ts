/** A cluster of `vedette serve` that gets its list from a file, in virtual time. */
import { expect, test } from 'vitest';
import { readMembersFile, watchMembersFile } from '../../../../src/member/addresses/members-file.js';
import { parseMemberName } from '../../../../src/member/model/member-list.js';
import { MEMBERS_PATH, ServedWorld } from '../../../simulator/serve/served-world.js';
import { formed, LIMIT_MS, untilReady } from '../../../support/served-calls.js';

const NINE = [...'abcdefghi'];
const ADDED = [...'jkl'];
const TWELVE = [...NINE, ...ADDED];
const optionsFor = (members: string[]) => ({ members, isCluster: true, hasMembersFile: true });

test('a shard comes and goes while the other members and their servers keep running', () => {
  const world = formed(optionsFor(NINE));
  const servers = NINE.map((host) => world.serverOf(host));
  const reportOf = (host: string) => world.machine(host).member!.report;
  const changeTo = (members: string[]): void => {
    for (const host of TWELVE) {
      world.virtualWorld.host(host).disk.put(MEMBERS_PATH, members.join('\n'));
      world.advance(200);
    }
    world.until(() => {
      expect(NINE.filter((host) => !world.isReady(host))).toEqual([]);
      return members
        .map(reportOf)
        .every(
          ({ group, servers, agreedNames }) =>
            group?.layout?.shards.length === members.length / 3 &&
            servers[0].view?.isInSync &&
            agreedNames?.length === members.length,
        );
    }, LIMIT_MS);
    untilReady(world, members);
  };

  for (const host of ADDED) world.start(host, optionsFor(TWELVE));
  changeTo(TWELVE);
  // Kubernetes may stop a pod before or after the file reaches the others.
  for (const host of 'jk') world.terminate(host);
  changeTo(NINE);
  world.until(() => NINE.every((host) => world.conditionsOf(host).length === 0), LIMIT_MS);
  world.until(() => reportOf('l').phase === 'retired', LIMIT_MS);
  expect(NINE.filter((host, index) => world.serverOf(host) !== servers[index])).toEqual([]);
});

test.each([
  ['', 'has no data member'],
  ['a,b,c', 'needs 9 members'],
  [`${NINE.join()},b`, 'b:6379 twice'],
  [`${NINE.join()},j:x`, 'is not HOST'],
  [TWELVE.slice(1).join(), 'does not list this member'],
])('a member keeps its list when the file becomes "%s"', (text, reason) => {
  const { disk, host } = new ServedWorld().virtualWorld.createProcess('a');
  expect(() => readMembersFile(disk, MEMBERS_PATH)).toThrow(MEMBERS_PATH);
  host.disk.put(MEMBERS_PATH, NINE.join());
  const warnings: string[] = [];
  const log = { notice: () => undefined, warning: (line: string) => void warnings.push(line) };
  const present = watchMembersFile(
    disk,
    log,
    MEMBERS_PATH,
    parseMemberName('a'),
    readMembersFile(disk, MEMBERS_PATH),
  );
  host.disk.put(MEMBERS_PATH, text);
  expect([present(), present()].map(({ names }) => names.length)).toEqual([9, 9]);
  expect(warnings).toEqual([expect.stringContaining(reason)]);
  host.disk.put(MEMBERS_PATH, TWELVE.join(' '));
  expect(present().names).toHaveLength(12);
});
