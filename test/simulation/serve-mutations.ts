/** Deliberate faults in the members of `vedette serve`. */
import { GroupKeeper } from '../../src/serve/keepers/group-keeper.js';
import type { KeeperContext } from '../../src/serve/keepers/keeper.js';
import { Peers, type Contacts, type PeersOwner } from '../../src/serve/peers/peers.js';
import type { ServedPlan } from '../../src/simulator/plan/plan.js';
import { at } from '../../src/simulator/scenarios/scenarios.js';
import { servedScenario } from '../../src/simulator/scenarios/served-scenarios.js';
import { patch, type Mutation } from './mutation.js';

function twoLostDisks(seed: string): ServedPlan {
  return servedScenario(
    seed,
    ['node-1', 'node-2'].map((target) => at(1000, 100, { kind: 'replacement', target })),
  );
}

/** An empty member takes the members that have a group for ones that agree to a new group. */
function withFalseAgreement(): () => void {
  const original = Object.getOwnPropertyDescriptor(Peers.prototype, 'contacts')!;
  Object.defineProperty(Peers.prototype, 'contacts', {
    get(this: Peers): Contacts {
      const contacts = new Map(original.get!.call(this) as Contacts);
      const reports = [...contacts.values()].flatMap((contact) =>
        contact.kind === 'answered' ? [contact.report] : [],
      );
      const emptyRoster = reports.find(({ group }) => group === null)?.roster;
      const ownGroup = (this as unknown as { owner: PeersOwner }).owner.request().groupToken;
      // The first member founds a group, so the fault shows only while that one has none.
      const hasFirstGroup = reports.some(({ name, group }) => name.startsWith('node-1:') && group !== null);
      if (ownGroup !== null || hasFirstGroup) return contacts;
      for (const report of reports.filter(({ group }) => group !== null)) {
        const agreeing = { ...report, group: null, hasData: false, roster: emptyRoster ?? null };
        contacts.set(report.name, { kind: 'answered', secret: null, report: agreeing });
      }
      return contacts;
    },
  });
  return () => Object.defineProperty(Peers.prototype, 'contacts', original);
}

export const serveMutations: readonly Mutation[] = [
  {
    name: 'an empty member takes a member that has a group for one that agrees to a new group',
    apply: withFalseAgreement,
    plan: twoLostDisks,
    seeds: 3,
    rules: ['one-group'],
  },
  {
    name: 'an empty member starts as the master when the group has none',
    apply: () =>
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
    plan: twoLostDisks,
    seeds: 3,
    rules: ['durable-writes', 'accept-loss', 'liveness'],
  },
];
