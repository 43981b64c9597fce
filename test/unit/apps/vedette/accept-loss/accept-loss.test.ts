/** `vedette group accept-loss` before a member that gives prepared reports. */
import { expect, it } from 'vitest';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import type { MemberName } from '../../../../../src/member/model/member-list.js';
import type { OutputPrinter } from '../../../../../src/apps/vedette/output-printer.js';
import type { MemberClient } from '../../../../../src/apps/vedette/serve/member-client.js';
import { acceptLoss } from '../../../../../src/apps/vedette/accept-loss/accept-loss.js';
import { reportOf } from '../../../../support/reports.js';

const FOLLOWING = { master: 'b:6379', isLeading: false, isInSync: true, term: 9 };
const WAITING = { ...FOLLOWING, isInSync: false };

/** Resolves to the printed lines. Each request takes one of `servers`. */
async function run(servers: object[], others: readonly object[] = [], leader?: string): Promise<string[]> {
  const request = () => Promise.resolve(reportOf('a:6379', servers.shift()!));
  const isMaster = (name: string) => Promise.resolve(name === leader);
  const access = {
    machine: createNodePlatform(),
    request,
    fetchReport: request,
    isMaster,
    fetchAllReports: async () => [await request(), ...others],
  };
  const lines: string[] = [];
  const screen = { line: (text: string) => lines.push(text) };
  await acceptLoss(
    access as unknown as MemberClient,
    screen as unknown as OutputPrinter,
    'a:6379' as MemberName,
  );
  return lines;
}

it.each([
  ['a:6379', { master: null, isLeading: true, isInSync: false, term: 10 }],
  ['c:6379', { master: 'c:6379', isLeading: false, isInSync: true, term: 11 }],
])('ends when %s leads in a later term', async (master, last) => {
  const servers = [WAITING, WAITING, FOLLOWING, last];
  expect(await run(servers)).toEqual([
    'This continues with the data of a:6379, which may lack the last writes.',
    `${master} is the master. Members without data will resynchronize from it.`,
    expect.stringMatching(/^Warning: b:6379, c:6379 did not answer/),
  ]);
  expect(servers).toEqual([]);
});

it('gives no order if another member serves', async () => {
  const servers = [WAITING, WAITING];
  const master = reportOf('b:6379', { ...FOLLOWING, master: null, isLeading: true });
  await expect(run(servers, [master])).rejects.toThrow('the group is available, and b:6379 is its master');
  expect(servers).toHaveLength(1);
});

it('gives no order if the server of a silent member serves', async () => {
  const servers = [WAITING, WAITING];
  await expect(run(servers, [], 'c:6379')).rejects.toThrow('the server of c:6379 is running as master');
  expect(servers).toHaveLength(1);
});

it('gives no order while the server still follows a master', async () => {
  await expect(run([FOLLOWING])).rejects.toThrow('a:6379 still reaches the master b:6379');
});
