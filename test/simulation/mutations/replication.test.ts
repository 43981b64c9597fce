/** Deliberate faults in replication, snapshots and the log. */
import { AofAppender } from '../../../src/engine/persistence/aof/aof-appender.js';
import { CommandBuffer } from '../../../src/engine/persistence/aof/command-buffer.js';
import { KeyspaceLoader } from '../../../src/engine/persistence/loading/keyspace-loader.js';
import { SnapshotWalk } from '../../../src/engine/persistence/snapshot/snapshot-walk.js';
import { FileSystem } from '../../../src/base/platform/virtual/disk/file-system.js';
import { Replication } from '../../../src/replication/replication.js';
import { History } from '../../../src/replication/stream/history.js';
import { ReplicaSession } from '../../../src/replication/master/replica-session.js';
import { Dispatcher } from '../../../src/engine/server/dispatch/dispatcher.js';
import { at, replicationScenario, sentinelScenario } from '../../simulator/scenarios/scenarios.js';
import type { Plan } from '../../simulator/plan/plan.js';
import { testMutations } from './mutation.js';
import { all, patch } from './patch.js';

/** INCR is often the last command in the replica's log. Most other commands have the same result when they are repeated. */
const REPLICA_DIES_AFTER_INCR = [2000, 3000, 4000].flatMap((ms) => [
  at(ms, 0, { kind: 'command', target: 'server-1', args: ['INCR', 'counter'] }),
  at(ms + 3, 300, { kind: 'kill', target: 'server-2' }),
]);
const SNAPSHOT = at(3000, 0, { kind: 'command', target: 'server-1', args: ['BGSAVE'] });

/** The plan with many changes of the same keys, also while a snapshot is taken. */
function amidChanges<Kind extends Plan>(plan: Kind): Kind {
  return { ...plan, workload: { ...plan.workload, mixShare: 1 }, keySaveDelayMicroseconds: 5000 };
}

testMutations([
  {
    name: 'a partial resynchronization leaves out what the replica has missed',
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
    timings: 3,
    rules: ['stream-prefix', 'liveness', 'wait-promise'],
  },
  {
    name: 'a promoted replica keeps its history, but not its keys',
    apply: () =>
      patch(
        Replication,
        'promote',
        (original) =>
          function (this: Replication) {
            this['server'].keyspace.databases[0].flush();
            original.call(this);
          },
      ),
    // The former master returns empty, so no other dataset shows the loss.
    plan: (seed) =>
      sentinelScenario(seed, [at(1000, 4000, { kind: 'replacement', target: 'server-1' })], {
        replicas: 1,
        upstreams: ['server-1'],
      }),
    rules: ['acknowledged-writes'],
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
    timings: 2,
    rules: ['wait-promise'],
  },
  {
    name: 'a save is reported before the file is durable',
    apply: () => patch(FileSystem, 'sync', () => () => undefined),
    plan: (seed) => replicationScenario(seed, [SNAPSHOT], { persistence: 'rdb' }),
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
    rules: ['recovery'],
  },
  {
    name: 'a snapshot contains later changes',
    apply: () => patch(SnapshotWalk, 'beforeChange', () => () => undefined),
    plan: (seed) =>
      amidChanges(replicationScenario(seed, [at(3000, 500, { kind: 'replacement', target: 'server-2' })])),
    timings: 3,
    rules: ['stream-prefix'],
  },
  {
    name: 'the log omits one command',
    apply: () =>
      patch(
        AofAppender,
        'append',
        (original) =>
          function (this: AofAppender, databaseIndex, bytes, start, end, shared) {
            if (!bytes.subarray(start, end).includes('\r\nZADD\r\n'))
              original.call(this, databaseIndex, bytes, start, end, shared);
          },
      ),
    plan: (seed) =>
      amidChanges(replicationScenario(seed, [at(5000, 500, { kind: 'kill', target: 'server-1' })])),
    timings: 3,
    rules: ['recovery'],
  },
  {
    name: 'the log names the position before its last command',
    apply: () => {
      const lengths = new WeakMap<CommandBuffer, number>();
      return all(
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
            function (this: CommandBuffer, position, annotations) {
              const bytes = lengths.get(this) ?? 0;
              original.call(this, position && { ...position, offset: position.offset - bytes }, annotations);
            },
        ),
      );
    },
    plan: (seed) => replicationScenario(seed, REPLICA_DIES_AFTER_INCR),
    timings: 3,
    rules: ['log-position'],
  },
  {
    name: 'replicas repeat the random choices of a command',
    apply: () => patch(Dispatcher, 'propagateAs', () => () => null),
    plan: (seed) => amidChanges(replicationScenario(seed, [])),
    timings: 3,
    rules: ['stream-prefix'],
  },
]);
