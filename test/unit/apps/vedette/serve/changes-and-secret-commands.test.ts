/** `vedette group changes` before a member that gives a prepared report. */
import { expect, it } from 'vitest';
import type { MemberName } from '../../../../../src/member/model/member-list.js';
import type { OutputPrinter } from '../../../../../src/apps/vedette/output-printer.js';
import { changes } from '../../../../../src/apps/vedette/serve/changes-and-secret-commands.js';
import type { MemberClient } from '../../../../../src/apps/vedette/serve/member-client.js';

it.each([
  { reached: ['b:6379'], isInformed: true, warns: false },
  { reached: [], isInformed: true, warns: true },
  { reached: ['unlisted:6379'], isInformed: true, warns: true },
  { reached: ['b:6379'], isInformed: false, warns: true },
])('warns if the member may lack changes: %j', async ({ reached, isInformed, warns }) => {
  const report = {
    list: { names: ['a:6379', 'b:6379', 'c:6379'] },
    reachedRuns: reached.map((name) => ({ name })),
    access: { isInformed },
  };
  const access = { ask: () => Promise.resolve(report), request: () => Promise.resolve({ report }) };
  const lines: string[] = [];
  const screen = { line: (text: string) => lines.push(text) };
  await changes(
    access as unknown as MemberClient,
    screen as unknown as OutputPrinter,
    'a:6379' as MemberName,
    {},
  );
  expect(lines.slice(1)).toEqual(warns ? [expect.stringContaining('may be incomplete')] : []);
});
