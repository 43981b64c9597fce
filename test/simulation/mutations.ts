/** Deliberate faults in the product that the simulator must find. Each one patches a method of a class. */
import { ReplyError } from '../../src/client/reply.js';
import { Lineage } from '../../src/cluster/lineage.js';
import { ServingState } from '../../src/cluster/rules/serving-state.js';
import { EndedImports } from '../../src/cluster/rules/ended-imports.js';
import { SlotImports } from '../../src/cluster/slot-migration/slot-imports.js';
import { SlotStream } from '../../src/cluster/slot-migration/slot-stream.js';
import { WritePause } from '../../src/cluster/slot-migration/write-pause.js';
import { ClusterView } from '../../src/cluster/view/cluster-view.js';
import { NodesStore } from '../../src/cluster/nodes-file/store.js';
import { Agreement } from '../../src/failover/agreement.js';
import { Election } from '../../src/failover/election.js';
import { Leadership } from '../../src/failover/leadership.js';
import { VoteLedger } from '../../src/failover/vote-ledger.js';
import { AbandonedLinks } from '../../src/migration/abandoned-links.js';
import { KeyTransfer } from '../../src/migration/key-transfer.js';
import { AppendLog } from '../../src/persistence/aof/append-log.js';
import { CommandBuffer } from '../../src/persistence/aof/command-buffer.js';
import { KeyspaceLoader } from '../../src/persistence/loading/keyspace-loader.js';
import { DetachedValue, TypeCode } from '../../src/keyspace/value.js';
import { setText } from '../../src/value-types/string/string.js';
import { DumpEncoder } from '../../src/persistence/rdb/dump-payload.js';
import { SnapshotWalk } from '../../src/persistence/snapshot/snapshot-walk.js';
import { FileSystem } from '../../src/platform/virtual/disk/file-system.js';
import { History } from '../../src/replication/history.js';
import { ReplicaSession } from '../../src/replication/master/replica-session.js';
import { Dispatcher } from '../../src/server/dispatch/dispatcher.js';
import { GroupLineage } from '../../src/sentinel/instances/group-lineage.js';
import { ConfigurationStore } from '../../src/sentinel/configuration/configuration-store.js';
import {
  at,
  clusterScenario,
  LATE_MOVE,
  MOVED_SLOT,
  OUTBID_MOVE,
  REPLICA_MOVES,
  REPLACED_TARGET,
  replicationScenario,
  sentinelScenario,
  SLOW_MOVE,
  otherGroupScenario,
  WHOLE_MOVE,
} from '../../src/simulator/scenarios/scenarios.js';
import type { Plan } from '../../src/simulator/plan/plan.js';
import { patch, type Mutation } from './mutation.js';

const MASTER_DIES = at(2000, 6000, { kind: 'kill', target: 'server-1' });
const ON_MOUNTS = [1, 2, 3].map((number) => at(0, 60_000, { kind: 'mount', target: `sentinel-${number}` }));
/** INCR is often the last command in the replica's log. Most other commands have the same result when they are repeated. */
const REPLICA_DIES_AFTER_INCR = [2000, 3000, 4000].flatMap((ms) => [
  at(ms, 0, { kind: 'command', target: 'server-1', args: ['INCR', 'counter'] }),
  at(ms + 3, 300, { kind: 'kill', target: 'server-2' }),
]);
const SNAPSHOT = at(3000, 0, { kind: 'command', target: 'server-1', args: ['BGSAVE'] });
const NODE_DIES = at(2000, 6000, { kind: 'kill', target: 'm1' });

/** A plan in which several sentinels stand for election in the same epoch, because of the slow network. */
function rivalCandidates(seed: string): Plan {
  const plan = sentinelScenario(seed, [MASTER_DIES], { sentinels: 5, quorum: 2 });
  return { ...plan, latency: { minMs: 20, maxMs: 80 } };
}

/** The plan with many changes of the same keys, also while a snapshot is taken. */
function amidChanges<Kind extends Plan>(plan: Kind): Kind {
  return { ...plan, workload: { ...plan.workload, mixShare: 1 }, keySaveDelayMicroseconds: 5000 };
}

export const mutations: readonly Mutation[] = [
  {
    name: 'a voter grants every vote request',
    apply: () =>
      patch(
        VoteLedger,
        'request',
        (original) =>
          function (this: VoteLedger, subject, epoch, candidate) {
            const answer = original.call(this, subject, epoch, candidate);
            return answer.vote.epoch === epoch
              ? { ...answer, granted: true, vote: { epoch, candidate } }
              : answer;
          },
      ),
    plan: rivalCandidates,
    seeds: 5,
    rules: ['one-vote-per-epoch', 'one-leader-per-epoch'],
  },
  {
    name: 'a sentinel does not save its vote',
    apply: () =>
      patch(
        ConfigurationStore,
        'save',
        () =>
          function (callback = null) {
            callback?.(true);
          },
      ),
    plan: (seed) => sentinelScenario(seed, [MASTER_DIES]),
    seeds: 1,
    rules: ['durable-votes'],
  },
  {
    name: 'replacing the text of a mounted file changes only its length',
    apply: () =>
      patch(
        FileSystem,
        'change',
        (original) =>
          function (this: FileSystem, path, change) {
            if (change.kind === 'truncate') original.call(this, path, change);
          },
      ),
    plan: (seed) => sentinelScenario(seed, [...ON_MOUNTS, MASTER_DIES]),
    seeds: 1,
    rules: ['durable-votes'],
  },
  {
    name: 'a cluster node sends its vote before the vote is on disk',
    apply: () =>
      patch(
        NodesStore,
        'whenBindingSaved',
        () =>
          function (run) {
            run();
          },
      ),
    plan: (seed) => clusterScenario(seed, [NODE_DIES]),
    seeds: 1,
    rules: ['durable-votes'],
  },
  {
    name: 'an election does not begin a new epoch',
    apply: () =>
      patch(
        VoteLedger,
        'stand',
        (original) =>
          function (this: VoteLedger, subject, self) {
            const { epoch } = this.voteOn(subject);
            return epoch > 0n ? epoch : original.call(this, subject, self);
          },
      ),
    plan: (seed) =>
      sentinelScenario(seed, [MASTER_DIES, at(14_000, 6000, { kind: 'kill', target: '@master' })]),
    seeds: 5,
    rules: ['one-vote-per-epoch', 'one-leader-per-epoch', 'election-majority', 'config-epochs', 'liveness'],
  },
  {
    name: 'a single sentinel confirms that a master is down',
    apply: () =>
      patch(
        Agreement,
        'weigh',
        (original) =>
          function (this: Agreement, nowMs, suspected, agreeing) {
            return original.call(this, nowMs, suspected, agreeing, 1);
          },
      ),
    plan: (seed) =>
      sentinelScenario(seed, [
        at(1000, 4000, { kind: 'partition', left: ['sentinel-1'], right: ['server-1'] }),
      ]),
    seeds: 1,
    rules: ['agreement-quorum'],
  },
  {
    name: 'a candidate counts itself as the whole electorate',
    apply: () =>
      patch(
        Election,
        'step',
        (original) =>
          function (this: Election, input, nowMs, around) {
            return original.call(this, input, nowMs, { ...around, peers: [], quorum: 1 });
          },
      ),
    plan: (seed) => sentinelScenario(seed, [MASTER_DIES]),
    seeds: 1,
    rules: ['election-majority', 'one-leader-per-epoch'],
  },
  {
    name: 'the replica with the least data is promoted',
    apply: () =>
      patch(
        Leadership,
        'step',
        (original) =>
          function (this: Leadership, input, nowMs, around) {
            const replicas = around.replicas.map((replica) => ({ ...replica, offset: -replica.offset }));
            return original.call(this, input, nowMs, { ...around, replicas });
          },
      ),
    plan: (seed) =>
      sentinelScenario(seed, [
        at(1000, 8000, { kind: 'partition', left: ['server-1'], right: ['server-3'] }),
        at(3000, 6000, { kind: 'kill', target: 'server-1' }),
      ]),
    seeds: 3,
    rules: ['best-replica'],
  },
  {
    name: 'a leader takes the replica with the least data for one that has taken over',
    apply: () =>
      patch(
        Leadership,
        'step',
        (original) =>
          function (this: Leadership, input, nowMs, around) {
            const successor =
              around.replicas.toSorted((a, b) => Number(a.offset - b.offset)).at(0)?.name ?? null;
            return original.call(this, input, nowMs, { ...around, successor });
          },
      ),
    plan: (seed) =>
      sentinelScenario(seed, [
        at(1000, 8000, { kind: 'partition', left: ['server-1'], right: ['server-3'] }),
        at(3000, 6000, { kind: 'kill', target: 'server-1' }),
      ]),
    seeds: 3,
    rules: ['best-replica'],
  },
  {
    name: 'a replica does not notice that it belongs to another shard',
    apply: () => patch(Lineage, 'beforeFollowing', () => () => false),
    plan: (seed) => clusterScenario(seed, REPLICA_MOVES, { validityFactor: 0 }),
    seeds: 3,
    rules: ['shard-data'],
  },
  {
    name: 'a sentinel does not distinguish the data of different groups',
    apply: () => patch(GroupLineage, 'generationOf', () => () => 1),
    plan: otherGroupScenario,
    seeds: 3,
    rules: ['best-replica'],
  },
  {
    name: 'the old owner of slots stays in the view',
    apply: () =>
      patch(
        ClusterView,
        'setOwnerOfAll',
        (original) =>
          function (this: ClusterView, slots, owner) {
            for (const [former, share] of this.byOwner(slots)) {
              if (former === null || owner === null || owner === this.myself)
                original.call(this, share, owner);
            }
          },
      ),
    plan: (seed) => clusterScenario(seed, [NODE_DIES]),
    seeds: 1,
    isSlow: true,
    rules: ['liveness', 'slot-owners', 'unexpected-error'],
  },
  {
    name: 'a partial resynchronisation leaves out what the replica has missed',
    apply: () =>
      patch(
        History,
        'decide',
        (original) =>
          function (this: History, request) {
            return original.call(this, { ...request, offset: Math.max(request.offset, this.offset + 1) });
          },
      ),
    plan: (seed) =>
      replicationScenario(seed, [
        at(2000, 1000, { kind: 'partition', left: ['server-1'], right: ['server-2'] }),
        at(2900, 0, { kind: 'cut', left: ['server-1'], right: ['server-2'] }),
      ]),
    seeds: 3,
    rules: ['stream-prefix', 'liveness', 'wait-promise'],
  },
  {
    name: 'WAIT counts replicas that have acknowledged nothing',
    apply: () => patch(ReplicaSession, 'hasApplied', () => () => true),
    plan: (seed) =>
      replicationScenario(seed, [
        at(1000, 6000, {
          kind: 'slow-link',
          left: ['server-1'],
          right: ['server-2', 'server-3'],
          minMs: 300,
          maxMs: 600,
        }),
      ]),
    seeds: 2,
    rules: ['wait-promise'],
  },
  {
    name: 'a save is reported before the file is durable',
    apply: () => patch(FileSystem, 'sync', () => () => undefined),
    plan: (seed) => replicationScenario(seed, [SNAPSHOT], { persistence: 'rdb' }),
    seeds: 1,
    rules: ['recovery'],
  },
  {
    name: 'some keys of a snapshot are not loaded',
    apply: () =>
      patch(
        KeyspaceLoader,
        'onEntry',
        (original) =>
          function (this: KeyspaceLoader, entry) {
            if (!entry.key.endsWith('7')) original.call(this, entry);
          },
      ),
    plan: (seed) =>
      replicationScenario(seed, [SNAPSHOT, at(5000, 500, { kind: 'kill', target: 'server-1' })], {
        persistence: 'rdb',
      }),
    seeds: 1,
    rules: ['recovery'],
  },
  {
    name: 'MIGRATE deletes keys although the connection broke before the replies',
    apply: () =>
      patch(
        KeyTransfer,
        'onFailed',
        (original) =>
          function (this: KeyTransfer, failure) {
            this.onReplies(Array.from({ length: this['sender'].unansweredCount }, () => 'OK'));
            original.call(this, failure);
          },
      ),
    plan: (seed) =>
      clusterScenario(seed, [...SLOW_MOVE, at(3950, 0, { kind: 'cut', left: ['m1'], right: ['m2'] })]),
    seeds: 2,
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
    seeds: 2,
    rules: ['migrated-keys'],
  },
  {
    name: 'the new owner of whole slots does not get the changes that clients make during the move',
    apply: () => patch(SlotStream, 'append', () => () => undefined),
    plan: (seed) => clusterScenario(seed, WHOLE_MOVE),
    seeds: 3,
    rules: ['whole-slots'],
  },
  {
    name: 'clients write on while another node takes whole slots',
    apply: () => patch(WritePause, 'begin', () => () => undefined),
    plan: (seed) => clusterScenario(seed, WHOLE_MOVE),
    seeds: 3,
    rules: ['whole-slots'],
  },
  {
    name: 'a node takes whole slots with an epoch that outbids its own grant of others',
    apply: () => patch(SlotImports, 'wouldTakeBack' as never, () => (() => false) as never),
    plan: (seed) =>
      clusterScenario(seed, [
        // The slow link makes the two grants overlap.
        at(900, 1500, { kind: 'slow-link', left: ['m1'], right: ['m2'], minMs: 20, maxMs: 40 }),
        at(1000, 0, { kind: 'whole-slot-move', slot: 0, count: 1, target: 'm2' }),
        at(1000, 0, { kind: 'whole-slot-move', slot: 6000, count: 1, target: 'm1' }),
      ]),
    seeds: 10,
    rules: ['whole-slots'],
  },
  {
    name: 'the target of a slot gives it up when its source outbids it',
    apply: () => patch(EndedImports, 'reopenOutbid', () => () => 0),
    plan: (seed) => clusterScenario(seed, OUTBID_MOVE),
    seeds: 3,
    rules: ['migrated-keys'],
  },
  {
    name: 'a node continues as before after a standstill',
    apply: () => patch(ServingState, 'countAsCutOff', () => () => undefined),
    plan: (seed) => clusterScenario(seed, REPLACED_TARGET),
    seeds: 2,
    rules: ['standstill'],
  },
  {
    name: 'the keys of an abandoned MIGRATE may still arrive',
    apply: () => patch(AbandonedLinks, 'at', () => () => []),
    plan: (seed) => clusterScenario(seed, LATE_MOVE),
    seeds: 2,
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
    seeds: 1,
    isSlow: true,
    rules: ['migrated-keys'],
  },
  {
    name: 'a snapshot contains later changes',
    apply: () => patch(SnapshotWalk, 'beforeChange', () => () => undefined),
    plan: (seed) =>
      amidChanges(replicationScenario(seed, [at(3000, 500, { kind: 'replacement', target: 'server-2' })])),
    seeds: 3,
    rules: ['stream-prefix'],
  },
  {
    name: 'the log omits one command',
    apply: () =>
      patch(
        AppendLog,
        'append',
        (original) =>
          function (this: AppendLog, databaseIndex, bytes, start, end) {
            if (!bytes.subarray(start, end).includes('\r\nZADD\r\n'))
              original.call(this, databaseIndex, bytes, start, end);
          },
      ),
    plan: (seed) =>
      amidChanges(replicationScenario(seed, [at(5000, 500, { kind: 'kill', target: 'server-1' })])),
    seeds: 3,
    rules: ['recovery'],
  },
  {
    name: 'the log names the position before its last command',
    apply: () => {
      const lengths = new WeakMap<CommandBuffer, number>();
      const remove = [
        patch(
          CommandBuffer,
          'add',
          (original) =>
            function (this: CommandBuffer, databaseIndex, bytes, start = 0, end = bytes.length) {
              lengths.set(this, end - start);
              original.call(this, databaseIndex, bytes, start, end);
            },
        ),
        patch(
          CommandBuffer,
          'mark',
          (original) =>
            function (this: CommandBuffer, position) {
              const bytes = lengths.get(this) ?? 0;
              original.call(this, position && { ...position, offset: position.offset - bytes });
            },
        ),
      ];
      return () => remove.forEach((undo) => undo());
    },
    plan: (seed) => replicationScenario(seed, REPLICA_DIES_AFTER_INCR),
    seeds: 3,
    rules: ['log-position'],
  },
  {
    name: 'replicas repeat the random choices of a command',
    apply: () => patch(Dispatcher, 'propagateAs', () => () => null),
    plan: (seed) => amidChanges(replicationScenario(seed, [])),
    seeds: 3,
    rules: ['stream-prefix'],
  },
];
