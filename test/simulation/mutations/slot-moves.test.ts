/** Deliberate faults in the moves of slots, key by key and as a whole. */
import { ReplyError } from '../../../src/client/reply.js';
import { ClusterStateEvaluator } from '../../../src/cluster/rules/cluster-state-evaluator.js';
import { OpenSlots } from '../../../src/cluster/open-slots/open-slots.js';
import { CompletedSlotImports } from '../../../src/cluster/rules/completed-slot-imports.js';
import { SlotImports } from '../../../src/cluster/slot-migration/slot-imports.js';
import { SlotStream } from '../../../src/cluster/slot-migration/slot-stream.js';
import { WritePause } from '../../../src/cluster/slot-migration/write-pause.js';
import { AbandonedLinks } from '../../../src/engine/key-transfer/abandoned-links.js';
import { KeyTransfer } from '../../../src/engine/key-transfer/key-transfer.js';
import { DetachedValue, TypeCode } from '../../../src/data/keyspace/value.js';
import { setText } from '../../../src/data/value-types/string/string.js';
import { DumpEncoder } from '../../../src/engine/persistence/rdb/dump-payload.js';
import {
  at,
  clusterScenario,
  LATE_MOVE,
  MOVED_SLOT,
  OUTBID_MOVE,
  REPLACED_TARGET,
  SLOW_MOVE,
  ATOMIC_MOVE,
} from '../../simulator/scenarios/scenarios.js';
import { testMutations } from './mutation.js';
import { all, patch, patchPrivate } from './patch.js';

testMutations([
  {
    name: 'MIGRATE deletes keys although the connection broke before the replies',
    apply: () =>
      patch(
        KeyTransfer,
        'onFailed',
        (original) =>
          function (this: KeyTransfer, failure) {
            this.onReplies(Array.from({ length: this['sender'].pendingCount }, () => 'OK'));
            original.call(this, failure);
          },
      ),
    plan: (seed) =>
      clusterScenario(seed, [...SLOW_MOVE, at(3950, 0, { kind: 'cut', left: ['m1'], right: ['m2'] })]),
    timings: 2,
    rules: ['migrated-keys'],
  },
  {
    name: 'MIGRATE deletes keys that the target refused',
    apply: () =>
      patch(
        KeyTransfer,
        'onReplies',
        (original) =>
          function (this: KeyTransfer, replies) {
            original.call(
              this,
              replies.map((reply) => (reply instanceof ReplyError ? 'OK' : reply)),
            );
          },
      ),
    plan: (seed) =>
      clusterScenario(seed, [
        ...SLOW_MOVE,
        at(3950, 0, {
          kind: 'command',
          target: 'm2',
          args: ['CLUSTER', 'SETSLOT', String(MOVED_SLOT), 'STABLE'],
        }),
      ]),
    timings: 2,
    rules: ['migrated-keys'],
  },
  {
    name: 'the new owner of whole slots does not get the changes that clients make during the move',
    apply: () => patch(SlotStream, 'append', () => () => undefined),
    plan: (seed) => clusterScenario(seed, ATOMIC_MOVE),
    timings: 3,
    rules: ['whole-slots'],
  },
  {
    name: 'clients write on while another node takes whole slots',
    apply: () => patch(WritePause, 'begin', () => () => undefined),
    plan: (seed) => clusterScenario(seed, ATOMIC_MOVE),
    timings: 3,
    rules: ['whole-slots'],
  },
  {
    name: 'a node takes whole slots with an epoch that outbids its own grant of others',
    apply: () =>
      patchPrivate(
        SlotImports,
        (self) => self['wouldTakeBack'],
        () => () => false,
      ),
    plan: (seed) =>
      clusterScenario(seed, [
        // The slow link makes the two grants overlap.
        at(900, 1500, { kind: 'slow-link', left: ['m1'], right: ['m2'], minMs: 20, maxMs: 40 }),
        at(1000, 0, { kind: 'whole-slot-move', slot: 0, count: 1, target: 'm2' }),
        at(1000, 0, { kind: 'whole-slot-move', slot: 6000, count: 1, target: 'm1' }),
      ]),
    timings: 10,
    rules: ['whole-slots'],
  },
  {
    name: 'the target of a slot gives it up when its source outbids it',
    apply: () =>
      all(
        patch(CompletedSlotImports, 'reopenOutbid', () => () => 0),
        patch(OpenSlots, 'keepUnmovedKeys', () => () => undefined),
      ),
    plan: (seed) => clusterScenario(seed, OUTBID_MOVE),
    timings: 3,
    rules: ['migrated-keys'],
  },
  {
    name: 'a node continues as before after a standstill',
    apply: () => patch(ClusterStateEvaluator, 'countAsCutOff', () => () => undefined),
    plan: (seed) => clusterScenario(seed, REPLACED_TARGET),
    timings: 2,
    rules: ['standstill'],
  },
  {
    name: 'the keys of an abandoned MIGRATE may still arrive',
    apply: () => patch(AbandonedLinks, 'add', () => () => undefined),
    plan: (seed) => clusterScenario(seed, LATE_MOVE),
    timings: 2,
    rules: ['migrated-keys'],
  },
  {
    name: 'MIGRATE sends other values',
    apply: () =>
      patch(
        DumpEncoder,
        'prepare',
        (original) =>
          function (this: DumpEncoder, value) {
            const other = new DetachedValue(TypeCode.String, value.limits);
            setText(other, 'another value');
            return original.call(this, other);
          },
      ),
    plan: (seed) => clusterScenario(seed, SLOW_MOVE),
    rules: ['migrated-keys'],
  },
]);
