/** Deliberate faults in shards that elect by themselves. */
import { PERMANENT, MOVE_SOURCE, type Fault } from '../../simulator/faults/fault.js';
import { asDurable } from '../../simulator/scenarios/durable-scenarios.js';
import { at, clusterScenario, MOVED_SLOT } from '../../simulator/scenarios/scenarios.js';
import { servedScenario } from '../../simulator/scenarios/served-scenarios.js';
import { CommittedSlots } from '../../../src/cluster/shard-elections/committed-slots.js';
import { ShardRole } from '../../../src/cluster/shard-elections/shard-role.js';
import { Candidacy } from '../../../src/failover/durable/candidacy.js';
import type { VoterState } from '../../../src/failover/durable/voter-state.js';
import { Poller } from '../../../src/failover/durable/member-poll.js';
import { NO_TERM } from '../../../src/failover/durable/term.js';
import { MemberAddressSearch } from '../../../src/failover/durable/member-address-search.js';
import { PendingOwnershipTransfer } from '../../../src/cluster/slot-migration/pending-ownership-transfer.js';
import { SlotOwnership } from '../../../src/cluster/slots/slot-ownership.js';
import { applyClaims } from '../../../src/cluster/rules/slot-claims.js';
import { Shutdown } from '../../../src/engine/server/shutdown.js';
import { NO_EPOCH } from '../../../src/failover/epoch.js';
import { testMutations, type Mutation } from './mutation.js';
import { all, patch, patchGetter, patchPrivate, type Patch } from './patch.js';

const NOTHING = (): void => undefined;

const MOVE = at(500, 0, { kind: 'whole-slot-move', slot: MOVED_SLOT, count: 1, target: 'm2' });
/** Each question of m1 to m2 takes 100 ms, so that a fault can come between two steps of a move. */
const SLOW_MOVE = [
  at(400, 1000, { kind: 'slow-link', left: ['m1'], right: ['m2'], minMs: 50, maxMs: 50 }),
  MOVE,
];
/** m2 takes the slot, and m1 does not learn that. */
const IN_DOUBT_MS = 1080;

function planOf(faults: readonly Fault[], overrides = {}, acknowledgements = 1): Mutation['plan'] {
  const topology = { replicas: [2, 2, 2], nodeTimeoutMs: 500, requiresFullCoverage: false, ...overrides };
  return (seed) =>
    asDurable(
      { ...clusterScenario(seed, faults, topology), latency: 0.5, syncLatency: 1, hasShardElections: true },
      acknowledgements,
    );
}

function shardedPlanOf(shardCount: number, faults: readonly Fault[]): Mutation['plan'] {
  return (seed) => {
    const plan = servedScenario(seed, faults, { shardCount });
    return { ...plan, proxyClients: 1, workload: { ...plan.workload, thinkMs: 200 } };
  };
}

const sourceDiesInDoubt = planOf([
  ...SLOW_MOVE,
  at(900, 3000, { kind: 'partition', left: ['r1-1', 'r1-2'], right: ['m2'] }),
  at(IN_DOUBT_MS, 3000, { kind: 'kill', target: 'm1' }),
  // Each further election raises the epoch of the claim in doubt.
  at(2000, 0, { kind: 'manual-failover', target: 'r1-1', how: '' }),
  at(2400, 0, { kind: 'manual-failover', target: 'r1-2', how: '' }),
]);

function skipPromises(): Patch[] {
  return patch(
    Poller,
    'begin',
    (original) =>
      function (this: Poller, step, addresses, _term, writes) {
        return original.call(this, step, addresses, NO_TERM, writes);
      },
  );
}

/** The second vote is in the name of the other replica. */
function voteTwice(): Patch[] {
  let candidate: VoterState | null = null;
  return all(
    patch(
      Candidacy,
      'advance',
      (original) =>
        function (this: Candidacy, step) {
          candidate = this['member'];
          const outcome = original.call(this, step);
          candidate = null;
          return outcome;
        },
    ),
    patch(
      Poller,
      'begin',
      (original) =>
        function (this: Poller, step, ...rest) {
          const poll = original.call(this, step, ...rest);
          if (candidate === null) return poll;
          const own = candidate.describe(step.facts);
          const other = own.record!.members.find(({ id }) => id !== own.id && id !== own.record!.master)!;
          poll.responses.push({ address: other, status: { ...own, id: other.id, isMaster: false } });
          return poll;
        },
    ),
  );
}

testMutations([
  {
    name: 'a shard needs the votes of other masters',
    apply: () => patch(CommittedSlots, 'recordElectionMode', () => NOTHING),
    plan: (seed) =>
      servedScenario(
        seed,
        [1, 4, 5, 6].map((number) => at(500, PERMANENT, { kind: 'kill', target: `node-${number}` })),
        { shape: 'cluster' },
      ),
    rules: ['majority-serves'],
  },
  {
    name: 'a candidate counts answers without a promise as votes',
    apply: skipPromises,
    plan: planOf([at(500, 1500, { kind: 'kill', target: 'm1' })]),
    rules: ['shard-leaders'],
  },
  {
    name: 'a candidate of --shards counts answers without a promise as votes',
    apply: skipPromises,
    plan: shardedPlanOf(2, [at(300, 1000, { kind: 'kill', target: 'node-1' })]),
    rules: ['shard-leaders'],
  },
  {
    name: 'a candidate counts its own vote twice',
    apply: voteTwice,
    plan: planOf([
      at(500, 2500, { kind: 'partition', left: ['r1-1'], right: ['m1', 'r1-2'] }),
      at(1200, 0, { kind: 'manual-failover', target: 'r1-1', how: 'FORCE' }),
    ]),
    rules: ['shard-leaders'],
  },
  {
    name: 'a master does not record that it has given a slot away',
    apply: () => patch(CommittedSlots, 'record', () => NOTHING),
    plan: planOf([MOVE, at(1000, 1500, { kind: 'kill', target: 'm1' })]),
    rules: ['one-serving-shard', 'durable-writes'],
  },
  {
    name: 'a master that has lost all but its nodes.conf ignores its successor',
    apply: () =>
      patchPrivate(
        ShardRole,
        (self) => self['isReplacedBy'],
        () => () => false,
      ),
    plan: planOf([at(500, 3400, { kind: 'replacement', target: 'm1' })]),
    rules: ['liveness'],
  },
  {
    name: 'the only replica asks a master that has moved at its former address alone',
    apply: () => patch(MemberAddressSearch, 'collectHints', () => () => false),
    plan: planOf([at(500, 600, { kind: 'relocation', target: 'm1', keepsDisk: true })], {
      replicas: [1, 1, 1],
      persistence: 'aof-everysec',
    }),
    timings: 3,
    rules: ['availability', 'liveness'],
  },
  {
    name: 'during a change of the setting, replicas search for a moved master only if the new setting needs it',
    apply: () =>
      patch(
        MemberAddressSearch,
        'lacksMembers',
        (original) =>
          function (this: MemberAddressSearch, answers) {
            const { record } = this;
            this.record = { ...record, former: null };
            const result = original.call(this, answers);
            this.record = record;
            return result;
          },
      ),
    plan: planOf(
      [
        at(500, 1500, { kind: 'pause', target: 'r1-1' }),
        at(700, 0, {
          kind: 'setting',
          name: 'min-replicas-to-acknowledge',
          value: '1',
          targets: ['r1-2', 'r1-1', 'm1'],
          gapMs: 10,
        }),
        at(1500, 100, { kind: 'relocation', target: 'm1', keepsDisk: true }),
      ],
      { persistence: 'none' },
      2,
    ),
    timings: 3,
    rules: ['availability', 'liveness'],
  },
  {
    name: 'a winner keeps the epoch of its predecessor',
    apply: () => patch(CommittedSlots, 'reserveNext', () => () => NO_EPOCH),
    plan: planOf(
      ['r1-1', 'r1-2'].map((target, index) =>
        at(500 + 1000 * index, 0, { kind: 'manual-failover', target, how: '' }),
      ),
    ),
    rules: ['shard-leaders'],
  },
  {
    name: 'a shard of --shards needs the votes of other masters',
    apply: () => patch(CommittedSlots, 'recordElectionMode', () => NOTHING),
    plan: shardedPlanOf(2, [at(300, PERMANENT, { kind: 'power-loss', target: 'node-1', torn: true })]),
    rules: ['majority-serves'],
  },
  {
    name: 'a source forgets a resharding with its machine',
    apply: () =>
      patch(
        CommittedSlots,
        'record',
        (original) =>
          function (this: CommittedSlots) {
            if (this['context'].view.myself.slots.size > (this['recorded'].owned?.slots.size ?? 0))
              original.call(this);
          },
      ),
    plan: shardedPlanOf(2, [
      at(300, 0, { kind: 'layout-change', shardCount: 1, machines: ['node-1', 'node-2', 'node-3'] }),
      { ...at(300, 1500, { kind: 'kill', target: MOVE_SOURCE }), afterMoveMs: 180 },
    ]),
    rules: ['one-serving-shard', 'durable-writes'],
  },
  {
    name: 'a successor serves a slot in doubt',
    apply: () => patch(PendingOwnershipTransfer, 'inherit', () => NOTHING),
    plan: planOf([
      ...SLOW_MOVE,
      at(IN_DOUBT_MS, 2000, { kind: 'kill', target: 'm1' }),
      at(900, 2000, {
        kind: 'partition',
        left: ['m2'],
        right: ['r1-1', 'r1-2', 'client-1', 'client-2', 'client-3'],
      }),
    ]),
    rules: ['one-serving-shard'],
  },
  {
    name: 'a greater epoch takes a slot and its keys from their new owner',
    apply: () =>
      patch(
        SlotOwnership,
        'handleUpdate',
        (original) =>
          function (this: SlotOwnership, update) {
            const { context, openSlots, slotDeletion } = this['dependencies'];
            const { view } = context;
            const owner = view.find(update.owner);
            if (owner !== undefined && view.slotsInDoubt === null) {
              const { lost } = applyClaims(view, owner, update.configEpoch, update.slots);
              for (const slot of lost) view.changedMoves.add(slot);
              openSlots.record();
              slotDeletion.begin(lost);
            }
            original.call(this, update);
          },
      ),
    plan: sourceDiesInDoubt,
    timings: 3,
    rules: ['availability', 'liveness', 'durable-writes', 'linearizable'],
  },
  {
    name: 'a target denies a slot that it has passed on',
    apply: () => patch(CommittedSlots, 'hasAcquired', () => () => false),
    plan: planOf([
      ...SLOW_MOVE,
      at(IN_DOUBT_MS, 2500, { kind: 'kill', target: 'm1' }),
      at(IN_DOUBT_MS, 1500, { kind: 'partition', left: ['r1-1'], right: ['r1-2'] }),
      at(1600, 0, { kind: 'whole-slot-move', slot: MOVED_SLOT, count: 1, target: 'm3' }),
    ]),
    rules: ['one-serving-shard'],
  },
  {
    name: 'a replica campaigns during its shutdown',
    apply: () => patchGetter(Shutdown, 'isInProgress', () => false),
    // The last fsync of r1-1 outlasts the election, and r1-2 may only vote.
    plan: planOf(
      [
        at(500, 0, {
          kind: 'command',
          target: 'r1-2',
          args: ['CONFIG', 'SET', 'cluster-replica-no-failover', 'yes'],
        }),
        at(1000, 1200, { kind: 'disk-hang', target: 'r1-1', path: 'appendonly' }),
        at(1010, 1500, { kind: 'shutdown', target: 'r1-1', how: 'SIGTERM' }),
        at(1020, 2000, { kind: 'partition', left: ['m1'], right: null }),
      ],
      { persistence: 'aof-everysec' },
    ),
    timings: 3,
    rules: ['stopping-candidate'],
  },
  {
    name: 'replicas keep shard elections after their durable mode is switched off',
    apply: () =>
      patch(
        CommittedSlots,
        'setElectionMode',
        (original) =>
          function (this: CommittedSlots, isWanted) {
            if (isWanted) original.call(this, isWanted);
          },
      ),
    plan: planOf([
      at(500, 2000, { kind: 'kill', target: 'm1' }),
      at(499, 0, {
        kind: 'setting',
        targets: ['r1-1', 'r1-2'],
        name: 'min-replicas-to-acknowledge',
        value: '0',
        gapMs: 0,
      }),
    ]),
    rules: ['shard-leaders'],
  },
]);
