/** The place of a member on a real machine. */
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Logger } from '../../../../../src/base/log/logger.js';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import { checkedList, parseMemberName } from '../../../../../src/member/model/member-list.js';
import { DIRECTORY } from '../../../../simulator/serve/served-world.js';
import { findLocalIdentity } from '../../../../../src/apps/vedette/serve/local-identity.js';
import type { ServeFlags } from '../../../../../src/apps/vedette/serve/serve-flags.js';
import { formed, THREE } from '../../../../support/served-calls.js';

test.each([
  [['192.0.2.1', '192.0.2.2'], [expect.stringContaining('other machines cannot reach this one')]],
  [['127.0.0.1:7001', '127.0.0.1:7002'], []],
])('a member of %j with --bind on loopback warns if that hides it', async (members, expected) => {
  const warnings: string[] = [];
  const log = { warning: (text: string) => void warnings.push(text) } as Logger;
  const flags = { self: members[0], bind: '127.0.0.1', port: 6379, dir: 'no-such-folder' } as ServeFlags;
  const names = members.map((member) => parseMemberName(member, 6379));
  await findLocalIdentity(createNodePlatform(), flags, checkedList(names, [], false), log);
  expect(warnings).toEqual(expected);
});

test.each([
  [700, 'new'],
  [60_000, 'last'],
])('after a look-up of %i ms a member that has moved takes its %s address', async (delayMs, which) => {
  const world = formed();
  const { virtualWorld } = world;
  for (const host of THREE.members) world.losePower(host);
  virtualWorld.changeAddress('a');
  virtualWorld.network.names.addFault({ names: null, delayMs, fails: false });
  virtualWorld.network.names.set('a', virtualWorld.host('a').address);
  const names = THREE.members.map((member) => parseMemberName(member, 6379));
  const flags = { self: 'a', port: 6379, dir: DIRECTORY } as ServeFlags;
  const place = findLocalIdentity(
    virtualWorld.createProcess('a'),
    flags,
    checkedList(names, [], false),
    {} as Logger,
  );
  for (let step = 0; step < 30; step++) await setImmediate(world.advance(100));
  // An address that is not on the machine counts as that of a NAT.
  expect((await place).bindHosts).toEqual([which === 'new' ? virtualWorld.host('a').address : '0.0.0.0']);
});
