/** The ledger of users and settings, its file and its exchange, without whole members. */
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { filesOf } from '../../../compatibility/release-archives.ts';
import { SEED } from '../../../support/fixed-seeds.js';
import { configFollowsModel, LEDGER_PATH, Ledgers, ledgersConverge } from '../../../support/ledgers.js';

function withUsers(...names: string[]): Ledgers {
  const group = new Ledgers();
  for (const name of names) {
    group.set(0, name, 'on');
    group.settle();
  }
  return group;
}

test('one answer brings all changes, and no deleted user returns, after any losses of power and restored disks', async () => {
  await fc.assert(ledgersConverge, { seed: SEED, numRuns: 150 });
});

test('the rule for --config holds for every sequence of commands, edits and restarts', async () => {
  await fc.assert(configFollowsModel, { seed: SEED, numRuns: 100 });
});

test('a member that returns gets only the last changes, also after all have restarted and have forgotten deleted users', () => {
  const group = withUsers(...Array.from({ length: 50 }, (_, index) => `user${index}`));
  group.set(0, 'user0');
  group.settle();
  group.members[0].ledger.purgeTombstones(Math.floor(group.members[0].platform.clock.nowMs()), () => false);
  group.set(0, 'missed', 'on');
  group.settle([0, 1]);
  for (const index of [0, 1, 2]) group.powerCycle(index);
  expect([group.fetch(0, 2), group.fetch(2, 0), group.fetch(2, 1)]).toEqual([0, 1, 0]);
  expect(group.members[2].ledger.changes.all().list).toHaveLength(50);
});

test('a reader that has seen changes which a crash then took gets the next ones', () => {
  const group = withUsers('saved');
  group.set(0, 'lost', 'on');
  group.fetch(1, 0);
  group.powerCycle(0);
  group.set(0, 'next', 'on');
  expect(group.fetch(1, 0)).toBe(1);
  expect(Object.keys(group.users(1))).toEqual(['saved', 'lost', 'next']);
});

test('members agree again after a line was taken out of a file', () => {
  const group = withUsers('x', 'y', 'z');
  group.powerCycle(
    2,
    group
      .disk(2)
      .text(LEDGER_PATH)!
      .replace(/.*user y.*\n/, ''),
  );
  expect(group.users(2)).not.toHaveProperty('y');
  group.settle();
  expect(group.users(2)).toEqual(group.users(0));
});

test('a file that ends anywhere in its last line keeps the lines before, and takes further ones', () => {
  const group = withUsers('x', 'y', 'z');
  const text = group.disk(0).text(LEDGER_PATH)!;
  const cuts = [2, 3, 50, 120].flatMap((count) => [text.slice(0, -count), `${text.slice(0, -count)}\0\0\n`]);
  for (const cut of cuts) {
    group.powerCycle(0, cut);
    group.set(0, 'next', 'on');
    group.settle([0]);
    group.powerCycle(0);
    expect(Object.keys(group.users(0))).toEqual(['x', 'y', 'next']);
  }
});

test.each(['x', 'y', 'z'])(
  'a file with other damage, in the line of %s, does not count as a copy',
  (name) => {
    const group = withUsers('x', 'y', 'z');
    group.powerCycle(0, group.disk(0).text(LEDGER_PATH)!.replace(`user ${name}`, '"'));
    expect(group.users(0)).toEqual({});
  },
);

test.each(['open', 'write', 'sync'] as const)(
  'a change counts as saved only after a failed %s was made good',
  (operation) => {
    const group = withUsers('x');
    const repair = group.disk(0).faults.add({ operation, code: 'EIO' });
    group.set(0, 'y', 'on');
    group.settle([0]);
    expect(group.members[0].ledger.isSaved).toBe(false);
    repair();
    group.world.advance(2000);
    expect(group.members[0].ledger.isSaved).toBe(true);
    group.powerCycle(0);
    expect(group.users(0)).toEqual({ x: 'on', y: 'on' });
  },
);

test('the file stays small while one user changes again and again', () => {
  const group = new Ledgers();
  for (let count = 0; count < 100; count++) {
    group.set(0, 'x', String(count).padEnd(5000));
    group.settle([0]);
  }
  expect(group.disk(0).text(LEDGER_PATH)!.length).toBeLessThan(80_000);
});

test('a file of 0.3.0 opens, and keeps its changes', () => {
  const text = readFileSync(`${filesOf('0.3.0-6676e4c5')}/members/1/member/changes.json`, 'utf8');
  const released = JSON.parse(text) as { changes: { list: object[] } };
  const group = new Ledgers();
  group.powerCycle(0, text);
  group.set(0, 'x', 'on');
  group.settle();
  group.powerCycle(0);
  group.settle();
  released.changes.list.push({ subject: 'user x' });
  expect(group.members[0].ledger.changes.all()).toMatchObject(released.changes);
});
