/** The place of a member on a real machine. */
import { expect, test } from 'vitest';
import type { Logger } from '../../../src/log/logger.js';
import { createNodePlatform } from '../../../src/platform/node/index.js';
import { checkedList, parseMemberName } from '../../../src/serve/member-list.js';
import { findPlace } from '../../../src/tool/serve/own-place.js';
import type { ServeFlags } from '../../../src/tool/serve/serve-command.js';

test.each([
  [['192.0.2.1', '192.0.2.2'], [expect.stringContaining('other machines cannot reach this one')]],
  [['127.0.0.1:7001', '127.0.0.1:7002'], []],
])('a member of %j with --bind on loopback warns if that hides it', async (members, expected) => {
  const warnings: string[] = [];
  const log = { warning: (text: string) => void warnings.push(text) } as Logger;
  const flags = { self: members[0], bind: '127.0.0.1', port: 6379, dir: 'no-such-folder' } as ServeFlags;
  const names = members.map((member) => parseMemberName(member, 6379));
  await findPlace(createNodePlatform(), flags, checkedList(names, [], false), log);
  expect(warnings).toEqual(expected);
});
