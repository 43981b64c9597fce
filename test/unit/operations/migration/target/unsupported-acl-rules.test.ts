/** A migration does not announce users that its target would refuse. */
import { expect, test } from 'vitest';
import type { Reply } from '../../../../../src/client/reply.js';
import { accessOfSource, isGap } from '../../../../../src/operations/migration/source/users-and-settings.js';
import { withoutUnknownRules } from '../../../../../src/operations/migration/target/unsupported-acl-rules.js';
import { TestServer } from '../../../../support/test-server.js';

async function planFor(lines: string[]) {
  const target = new TestServer().connect();
  const [{ assignments, remarks }] = await withoutUnknownRules([accessOfSource([lines, []])], (requests) =>
    Promise.resolve(requests.map((words) => target.call(...words) as Reply)),
  );
  for (const [, rules] of assignments)
    expect(target.call('ACL', 'SETUSER', 'u', 'reset', ...rules!)).toBe('OK');
  expect(remarks.filter(isGap)).toEqual(remarks);
  return { subjects: assignments.map(([subject]) => subject), remarks };
}

test('the roles of Valkey 9.2 are no users, and a user with one is named', async () => {
  const { subjects, remarks } = await planFor([
    'role shop ~* resetchannels +@all',
    'user report on nopass resetchannels -@all role=shop',
    'user shop on nopass ~shop:* resetchannels +@all',
  ]);
  expect(subjects).toEqual(['user shop']);
  expect(remarks).toEqual([expect.stringMatching(/user report is not copied.*role=shop.*At the source/)]);
});

test.each(['+phset', '-@pathhash', '+acl|setrole', '(~* -@all +phget)'])(
  'a user with the rule %s is named',
  async (rule) => {
    const { subjects, remarks } = await planFor([`user a on resetchannels ${rule}`]);
    expect([subjects, remarks]).toEqual([
      [],
      [expect.stringMatching(/user a is not copied.* the rule [+-]/)],
    ]);
  },
);

test('rules that the target accepts are copied', async () => {
  const line = 'user a on resetchannels +@all -@dangerous -config|set +select|0 +vadd (~a-b -@all +get)';
  expect(await planFor([line])).toEqual({ subjects: ['user a'], remarks: [] });
});
