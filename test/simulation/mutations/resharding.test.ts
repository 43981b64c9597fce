/** Deliberate faults in slot moves that show when one end of the move fails. */
import { ReplacedMasterSlots } from '../../../src/cluster/slots/replaced-master-slots.js';
import { OpenSlots } from '../../../src/cluster/open-slots/open-slots.js';
import { DuplicateKeyTracker } from '../../../src/cluster/open-slots/duplicate-key-tracker.js';
import { UnownedSlotKeys } from '../../../src/cluster/slot-migration/unowned-slot-keys.js';
import { PendingOwnershipTransfer } from '../../../src/cluster/slot-migration/pending-ownership-transfer.js';
import { SlotImports } from '../../../src/cluster/slot-migration/slot-imports.js';
import type { Slot } from '../../../src/cluster/view/slots.js';
import { WriteQuorumWait } from '../../../src/replication/group/write-quorum-wait.js';
import type { Fault } from '../../simulator/faults/fault.js';
import type { Plan } from '../../simulator/plan/plan.js';
import { ALL_STEPS, SlotOperator } from '../../simulator/run/slot-move.js';
import { asDurable } from '../../simulator/scenarios/durable-scenarios.js';
import { at, clusterScenario, MOVED_SLOT } from '../../simulator/scenarios/scenarios.js';
import { testMutations, type Mutation } from './mutation.js';
import { all, patch } from './patch.js';

const RULES = ['moved-keys', 'durable-writes', 'linearizable'];
const NOTHING = (): void => undefined;
const FIX = at(3000, 0, { kind: 'slot-fix' });
/** The keys are moved, and the slot stays open. */
const OPEN_MOVE = at(500, 0, { kind: 'slot-move', slot: MOVED_SLOT, target: 'm2', steps: 3 });
const WHOLE_MOVE = at(500, 0, { kind: 'whole-slot-move', slot: MOVED_SLOT, count: 1, target: 'm2' });
/** Each question of m1 to m2 takes 100 ms, so that a fault can come between two steps of a move. */
const SLOW_LINK = at(400, 1000, { kind: 'slow-link', left: ['m1'], right: ['m2'], minMs: 50, maxMs: 50 });

function planOf(seed: string, replicas: readonly number[], faults: readonly Fault[]): Plan {
  const topology = {
    replicas,
    nodeTimeoutMs: 500,
    requiresFullCoverage: false,
    persistence: 'none',
  } as const;
  const plan = clusterScenario(seed, [...faults, FIX], { ...topology, electionDelay: 'fast' });
  return { ...plan, latency: 0.5, syncLatency: 1, chaosMs: FIX.atMs + 100 };
}

function durable(faults: readonly Fault[]): Mutation['plan'] {
  return (seed) => asDurable(planOf(seed, [2, 1, 0], faults), 1);
}

/** m2 has stored all keys, and m1 dies before it gets the replies. */
const sourceDiesInMigrate = durable([
  SLOW_LINK,
  at(500, 0, { kind: 'slot-move', slot: MOVED_SLOT, target: 'm2', steps: 4 }),
  at(790, 2000, { kind: 'kill', target: 'm1' }),
]);

testMutations([
  {
    name: 'a source that has come back empty grants its slots without a replica',
    apply: () =>
      patch(
        WriteQuorumWait,
        'hasReached',
        () =>
          function (this: WriteQuorumWait, offset) {
            return this.group.isLeading && this.reachedOffset >= offset;
          },
      ),
    plan: durable([
      at(450, 400, { kind: 'partition', left: ['m1'], right: ['r1-1', 'r1-2'] }),
      at(460, 10, { kind: 'replacement', target: 'm1' }),
      { ...WHOLE_MOVE, atMs: 600 },
    ]),
    rules: RULES,
  },
  {
    name: 'a successor leaves the latest slot with its former master',
    apply: () => patch(ReplacedMasterSlots, 'handle', () => NOTHING),
    plan: (seed) => {
      const faults = [
        at(100, 0, { kind: 'command', target: 'm2', args: ['CLUSTER', 'BUMPEPOCH'] }),
        at(100, 0, {
          kind: 'command',
          target: 'r2-2',
          args: ['CONFIG', 'SET', 'cluster-replica-no-failover', 'yes'],
        }),
        at(450, 1000, { kind: 'partition', left: ['r2-1'], right: null }),
        at(600, 0, { kind: 'slot-move', slot: MOVED_SLOT, target: 'm2', steps: ALL_STEPS }),
        at(1400, 6000, { kind: 'partition', left: ['m2'], right: null }),
      ];
      return asDurable({ ...planOf(seed, [2, 2, 0], faults), chaosMs: 7500 }, 1);
    },
    rules: ['availability'],
  },
  {
    name: 'the successor of a source does not know that its slot is open',
    apply: () => patch(OpenSlots, 'takeOver', () => NOTHING),
    plan: durable([OPEN_MOVE, at(700, 2000, { kind: 'kill', target: 'm1' })]),
    rules: RULES,
  },
  {
    name: 'the successor of a target takes imported keys for the remains of a slot that was given away',
    apply: () =>
      all(
        patch(OpenSlots, 'takeOver', () => NOTHING),
        patch(
          UnownedSlotKeys,
          'keepUntrackedKeys',
          () =>
            function (this: UnownedSlotKeys) {
              this['dependencies'].context.view.givenAway.add(MOVED_SLOT as Slot);
            },
        ),
      ),
    plan: (seed) =>
      asDurable(planOf(seed, [2, 2, 0], [OPEN_MOVE, at(700, 2000, { kind: 'kill', target: 'm2' })]), 1),
    timings: 2,
    rules: RULES,
  },
  {
    name: 'a repair closes a slot whose keys are at the target',
    apply: () =>
      patch(
        SlotOperator,
        'move',
        (original) =>
          function (this: SlotOperator, source, target, then) {
            if (this['options'].steps < ALL_STEPS) original.call(this, source, target, then);
            else for (const name of [source, target]) this.setSlot(name, ['STABLE']);
          },
      ),
    plan: durable([OPEN_MOVE]),
    rules: RULES,
  },
  {
    name: 'a source sends clients to the old copy of a key that they have deleted',
    apply: () => patch(DuplicateKeyTracker, 'onKeyChanged', () => NOTHING),
    plan: sourceDiesInMigrate,
    timings: 3,
    rules: ['moved-keys'],
  },
  {
    name: 'a successor keeps the keys of a slot that its shard has given away',
    apply: () => patch(UnownedSlotKeys, 'dropInherited', () => NOTHING),
    plan: (seed) =>
      planOf(
        seed,
        [1, 0, 0],
        [
          at(490, 400, { kind: 'partition', left: ['m1'], right: ['r1-1'] }),
          WHOLE_MOVE,
          at(600, 0, { kind: 'cut', left: ['m1'], right: ['r1-1'] }),
          at(700, 2000, { kind: 'kill', target: 'm1' }),
        ],
      ),
    timings: 2,
    rules: ['moved-keys'],
  },
  {
    name: 'a target opens a slot that is arriving as a whole',
    apply: () => patch(SlotImports, 'isReceiving', () => () => false),
    plan: durable([
      SLOW_LINK,
      WHOLE_MOVE,
      at(850, 0, { kind: 'slot-move', slot: MOVED_SLOT, target: 'm2', steps: 1 }),
    ]),
    rules: ['liveness'],
  },
  {
    name: 'a successor serves slots that its master has granted to another one',
    apply: () => patch(PendingOwnershipTransfer, 'inherit', () => NOTHING),
    plan: durable([
      SLOW_LINK,
      WHOLE_MOVE,
      at(900, 600, { kind: 'partition', left: ['r1-1', 'r1-2'], right: ['m2', 'r2-1', 'm3'] }),
      at(1080, 2000, { kind: 'kill', target: 'm1' }),
      at(1100, 0, { kind: 'manual-failover', target: 'r1-1', how: 'TAKEOVER' }),
    ]),
    timings: 2,
    rules: RULES,
  },
]);
