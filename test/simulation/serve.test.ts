/** Members of `vedette serve` under random faults, and deliberate faults in them that the rules must find. */
import { describe, expect, test } from 'vitest';
import { GroupKeeper } from '../../src/serve/keepers/group-keeper.js';
import type { KeeperContext } from '../../src/serve/keepers/keeper.js';
import { Peers, type Contacts, type PeersOwner } from '../../src/serve/peers/peers.js';
import { runServed, SERVED_EVENTS, type ServedChoice } from '../../src/simulator/serve/served-run.js';
import { patch } from './mutation.js';

const CHOICES: readonly ServedChoice[] = [
  { shape: 'three', events: SERVED_EVENTS },
  { shape: 'five', events: ['other size', 'fault'] },
  { shape: 'witness', events: ['fault', 'lost disk', 'all lose power', 'replacement'] },
  { shape: 'cluster', events: ['fault', 'lost disk', 'two lost disks'] },
];

test.each(CHOICES)('all rules hold for a group of the shape $shape', (choice) => {
  const { violation, coverage } = runServed('1', {}, choice);
  expect(violation).toBeNull();
  expect(choice.events!.filter((event) => !coverage.has(event))).toEqual([]);
});

/** The first rule that a run with one of the first seeds breaks. */
function firstBroken(choice: ServedChoice): string | undefined {
  for (let seed = 1; seed <= 10; seed++) {
    const { violation } = runServed(`mutation-${seed}`, {}, choice);
    if (violation !== null) return violation.rule;
  }
  return undefined;
}

describe('the simulator finds a violation if', () => {
  test('an empty member takes a member that has a group for one that agrees to a new group', ({
    onTestFinished,
  }) => {
    const original = Object.getOwnPropertyDescriptor(Peers.prototype, 'contacts')!;
    onTestFinished(() => void Object.defineProperty(Peers.prototype, 'contacts', original));
    Object.defineProperty(Peers.prototype, 'contacts', {
      get(this: Peers): Contacts {
        const contacts = new Map(original.get!.call(this) as Contacts);
        const reports = [...contacts.values()].flatMap((contact) =>
          contact.kind === 'answered' ? [contact.report] : [],
        );
        const emptyRoster = reports.find(({ group }) => group === null)?.roster;
        const ownGroup = (this as unknown as { owner: PeersOwner }).owner.request().groupToken;
        // The first member founds a group, so the fault shows only while that one has none.
        const hasFirstGroup = reports.some(({ name, group }) => name.startsWith('m1:') && group !== null);
        if (ownGroup !== null || hasFirstGroup) return contacts;
        for (const report of reports.filter(({ group }) => group !== null)) {
          const agreeing = { ...report, group: null, hasData: false, roster: emptyRoster ?? null };
          contacts.set(report.name, { kind: 'answered', secret: null, report: agreeing });
        }
        return contacts;
      },
    });
    expect(firstBroken({ shape: 'three', events: ['two lost disks'] })).toBe('one-group');
  });

  test('an empty member starts as the master when the group has none', ({ onTestFinished }) => {
    onTestFinished(
      patch(
        GroupKeeper,
        'look',
        (original) =>
          function (this: GroupKeeper, outlook) {
            const { folder } = (this as unknown as { context: KeeperContext }).context;
            const [first] = outlook.all
              .filter(({ hasData }) => !hasData)
              .map(({ name }) => name)
              .sort();
            if (
              first === outlook.own.name &&
              outlook.others.every(({ server }) => server?.isLeading !== true) &&
              outlook.others.some(({ server }) => server !== null)
            )
              folder.state = { ...folder.state, isFounding: true };
            return original.call(this, outlook);
          },
      ),
    );
    expect(['kept-data', 'liveness']).toContain(firstBroken({ shape: 'three', events: ['two lost disks'] }));
  });
});
