/** When a member gives up a password that it has heard of, and that no report has. */
import { expect, test } from 'vitest';
import { NodeHashing } from '../../../../src/base/platform/node/hashing.js';
import type { Clock } from '../../../../src/base/platform/platform.js';
import type { ConfigLedger } from '../../../../src/member/access/config-ledger.js';
import { Passwords } from '../../../../src/member/access/passwords.js';
import type { GroupView } from '../../../../src/member/decisions/group-view.js';
import type { PasswordRecord } from '../../../../src/member/model/config-ledger-messages.js';
import { passwordHash } from '../../../../src/member/model/internal-users.js';

const hash = new NodeHashing();
const [OLD, NEW] = ['old', 'new'].map((password) => passwordHash(hash, password));

/** The record of a new password has come through a third member. Returns a reconciliation, which gives the hashes that it gives up. */
function memberWithRecord(): (atMs: number, hashesOfSecond: string[]) => string[] {
  let nowMs = 0;
  let noted: readonly PasswordRecord[] = [];
  const ledger = {
    passwords: [OLD, NEW].map((each) => ({ hash: each, version: 1 })),
    recordPasswords: (records: readonly PasswordRecord[]) => (noted = records),
  };
  const clock = { monotonicMs: () => nowMs } as Clock;
  const passwords = new Passwords(
    { hash, clock },
    { passwords: () => ['old'] },
    ledger as unknown as ConfigLedger,
  );
  return (atMs, hashesOfSecond) => {
    nowMs = atMs;
    const all = [[OLD], hashesOfSecond, [OLD]].map((passwordHashes, index) => ({
      name: `node-${index + 1}`,
      passwordHashes,
    }));
    passwords.learn({
      all,
      others: all.slice(1),
      list: { names: all.map(({ name }) => name) },
      reportOf: (name: string) => all.find((each) => each.name === name),
      hasMajority: true,
      hasProbedAll: true,
    } as unknown as GroupView);
    return noted.map((record) => record.hash);
  };
}

test('a new password stays if the report of its member arrives after its record', () => {
  const reconcile = memberWithRecord();
  expect([reconcile(0, [OLD]), reconcile(1000, [NEW, OLD]), reconcile(10_000, [NEW, OLD])]).toEqual([
    [],
    [],
    [],
  ]);
});

test('it is given up if no report has it for some seconds', () => {
  const reconcile = memberWithRecord();
  expect([reconcile(0, [OLD]), reconcile(5000, [OLD])]).toEqual([[], [NEW]]);
});
