/** `vedette group accept-loss` before a member that gives prepared reports. */
import { expect, it } from 'vitest';
import { createNodePlatform } from '../../../src/platform/node/index.js';
import type { MemberName } from '../../../src/serve/member-list.js';
import type { Screen } from '../../../src/tool/screen.js';
import type { MemberAccess } from '../../../src/tool/serve/member-access.js';
import { acceptLoss } from '../../../src/tool/serve/orders.js';

const WAITING = { master: 'b:6379', isLeading: false, counts: true, term: 9 };

it.each([
  ['a:6379', { master: null, isLeading: true, counts: false, term: 10 }],
  ['c:6379', { master: 'c:6379', isLeading: false, counts: true, term: 11 }],
])('ends when %s leads in a later term', async (master, last) => {
  const servers = [WAITING, WAITING, WAITING, last];
  const access = { machine: createNodePlatform(), ask: () => Promise.resolve({ server: servers.shift() }) };
  const lines: string[] = [];
  const screen = { line: (text: string) => lines.push(text) };
  await acceptLoss(access as unknown as MemberAccess, screen as unknown as Screen, 'a:6379' as MemberName);
  expect(servers).toEqual([]);
  expect(lines).toEqual([`${master} is the master. Members without data copy it.`]);
});
