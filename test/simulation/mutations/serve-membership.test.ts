/** Deliberate faults in the way that members of `vedette serve` form a group, join it and leave it. */
import { expect, test } from 'vitest';
import type { MembershipFacts, Voters } from '../../../src/failover/durable/membership-change.js';
import { VOTER_POLICY } from '../../../src/failover/durable/policies/voter-policy.js';
import { WitnessTracker } from '../../../src/failover/durable/witness-tracker.js';
import { MemberRemovalController } from '../../../src/member/controllers/member-removal-controller.js';
import { GroupController } from '../../../src/member/controllers/group-controller.js';
import { isAwaitedVoter } from '../../../src/member/decisions/member-removal.js';
import { Peers } from '../../../src/member/peers/peers.js';
import { MasterAnnouncer } from '../../../src/member/sentinel-port/master-announcer.js';
import type { ServedPlan } from '../../simulator/plan/plan.js';
import { at } from '../../simulator/scenarios/scenarios.js';
import {
  servedScenario,
  slowReplacementInCluster,
  witnessChange,
} from '../../simulator/scenarios/served-scenarios.js';
import { simulate, testMutations } from './mutation.js';
import { all, patch, patchPrivate, wrapGetter, type Patch } from './patch.js';
import { withProcedure } from './served-plans.js';

function twoLostDisks(seed: string): ServedPlan {
  return servedScenario(
    seed,
    ['node-1', 'node-2'].map((target) => at(1000, 100, { kind: 'replacement', target })),
  );
}

/** The last copy lets the first empty member join, and goes before its server could stop an empty master. */
function twoLostDisksAndAbsentCopy(seed: string): ServedPlan {
  return servedScenario(seed, [
    at(1000, 100, { kind: 'replacement', target: 'node-1' }),
    at(1000, 400, { kind: 'replacement', target: 'node-2' }),
    at(1200, 5000, { kind: 'pause', target: 'node-3' }),
  ]);
}

/** An empty member takes the members that have a group for ones that agree to a new group. */
function withFalseAgreement(): Patch[] {
  return wrapGetter(Peers, 'contacts', (original, peers) => {
    const contacts = new Map(original);
    const reports = [...contacts.values()].flatMap((contact) =>
      contact.kind === 'answered' ? [contact.report] : [],
    );
    const emptyRoster = reports.find(({ group }) => group === null)?.roster;
    const ownGroup = peers['owner'].request(reports[0]?.name).groupToken;
    // The first member founds a group, so the fault shows only while that one has none.
    const hasFirstGroup = reports.some(({ name, group }) => name.startsWith('node-1:') && group !== null);
    if (ownGroup !== null || hasFirstGroup) return contacts;
    for (const report of reports.filter(({ group }) => group !== null)) {
      const agreeing = {
        ...report,
        group: null,
        servers: [{ ...report.servers[0], hasData: false }],
        roster: emptyRoster ?? null,
      };
      contacts.set(report.name, { kind: 'answered', secret: null, report: agreeing, round: 0 });
    }
    return contacts;
  });
}

function patchVoters(change: (chosen: Voters, facts: MembershipFacts) => Voters): Patch[] {
  return patch(
    { prototype: VOTER_POLICY },
    'choice',
    (original) => (server, answers) => (record, facts) =>
      change(original(server, answers)(record, facts), facts),
  );
}

/** A member does not wait for a committed record without it. */
function leaveWhenOthersAreReady(): Patch[] {
  return patch(
    MemberRemovalController,
    'reconcile',
    (original) =>
      function (this: MemberRemovalController, groupView, controller) {
        original.call(this, groupView, controller);
        if (this.isUnderWay && groupView.successors?.every(({ isReady }) => isReady) === true)
          this.successors = groupView.successors.map(({ name }) => name);
        return this.successors.length > 0;
      },
  );
}

function stayAwayWhenAwaited(): Patch[] {
  return patch(
    MemberRemovalController,
    'blocksStart',
    (original) =>
      function (this: MemberRemovalController, groupView) {
        return (this.successors.length > 0 && isAwaitedVoter(groupView)) || original.call(this, groupView);
      },
  );
}

testMutations([
  {
    name: 'without durable mode the former master starts as the master, and not the named one',
    apply: () => {
      let former: MasterAnnouncer['current'] | undefined;
      return patch(
        MasterAnnouncer,
        'follow',
        (original) =>
          function (this: MasterAnnouncer, groupView) {
            original.call(this, groupView);
            const { localMember, list, group } = groupView;
            if (list.names.length === 1 && localMember.servers[0].view?.master === this.current.master)
              former = this.current;
            if (former !== undefined && list.names.length === 2 && group.size.acknowledgements === 0)
              this.current = { ...this.current, master: former.master };
          },
      );
    },
    plan: withProcedure('one member and back'),
    // If a report with the former name is sent first, the run ends before a write is lost.
    rules: ['durable-writes', 'named-master'],
  },
  {
    name: 'five voters acknowledge as three do',
    apply: () => patchVoters((chosen) => ({ ...chosen, acknowledgements: 1 })),
    plan: withProcedure('two failures while growing'),
    rules: ['majority-serves'],
  },
  {
    name: 'a member that has left keeps its vote, and does not return for it',
    apply: () =>
      all(
        patchVoters((chosen) =>
          chosen.list?.dismissed.length ? { ...chosen, list: { ...chosen.list, dismissed: [] } } : chosen,
        ),
        leaveWhenOthersAreReady(),
        stayAwayWhenAwaited(),
      ),
    plan: withProcedure('a failure as a member leaves'),
    rules: ['majority-serves'],
  },
  {
    name: 'a master asks only the witness of its own list',
    apply: () =>
      patch(
        WitnessTracker,
        'observe',
        (original) =>
          function (this: WitnessTracker, record, configured, poll) {
            original.call(this, { ...record, witnesses: [] }, configured, poll);
          },
      ),
    plan: witnessChange,
    timings: 12,
    rules: ['majority-serves'],
  },
  {
    name: 'a copy gives up its vote as soon as it is started as the witness',
    apply: () =>
      patchPrivate(
        GroupController,
        (self) => self['reconcileFormerDataServer'],
        () => () => undefined,
      ),
    plan: (seed) => witnessChange(seed, 'three'),
    // The seed also draws the new witness and the member that dies, and few draws need that vote.
    timings: 24,
    rules: ['majority-serves'],
  },
  {
    name: 'a member of a cluster leaves while its successor copies the data',
    apply: leaveWhenOthersAreReady,
    plan: slowReplacementInCluster,
    timings: 4,
    rules: ['replaced-first'],
  },
  {
    name: 'a new member takes the vote of a dead one that all still list',
    apply: () =>
      patchVoters((chosen, { absentMs }) =>
        chosen.members.length > 3
          ? { ...chosen, members: chosen.members.filter(({ id }) => !absentMs.has(id)) }
          : chosen,
      ),
    plan: withProcedure('growth without a dead member'),
    rules: ['declared-votes'],
  },
  {
    name: 'the wish of one new member changes the list',
    apply: () =>
      patch({ prototype: VOTER_POLICY }, 'choice', (original) => (server, answers) => {
        const own = server.declaration!;
        const other = answers.find(({ declaration }) => !own.wish.names.includes(declaration!.name));
        const wish = other ? { ...other.declaration!.wish, version: 1 } : own.wish;
        return original({ ...server, declaration: { ...own, wish } }, answers);
      }),
    plan: withProcedure('replacement'),
    timings: 4,
    rules: ['declared-votes'],
  },
  {
    name: 'an empty member takes a member that has a group for one that agrees to a new group',
    apply: withFalseAgreement,
    plan: twoLostDisks,
    timings: 3,
    rules: ['one-group'],
  },
  {
    name: 'an empty member starts as the master when the group has none',
    apply: () =>
      patch(
        GroupController,
        'reconcile',
        (original) =>
          function (this: GroupController, local) {
            const { memberDirectory } = this['context'];
            const [first] = local.shard.servers
              .filter(({ hasData }) => !hasData)
              .map(({ name }) => name)
              .sort();
            if (
              first === local.localServer.name &&
              local.others.every(({ view }) => view?.isLeading !== true) &&
              local.others.some(({ view }) => view !== null)
            )
              memberDirectory.state = { ...memberDirectory.state, isFounding: true };
            return original.call(this, local);
          },
      ),
    plan: twoLostDisksAndAbsentCopy,
    timings: 3,
    rules: ['durable-writes', 'accept-loss', 'liveness'],
  },
]);

// In about one timing of four the last hand-over fails, or a member that has left still answers when the other one returns.
test.each([2, 3, 4, 5, 6, 7, 8])(
  'a group shrinks to one member and grows again, in timing %i',
  async (timing) => {
    expect(
      (await simulate(withProcedure('one member and back')(`mutation-${timing}`)))?.report,
    ).toBeUndefined();
  },
);
