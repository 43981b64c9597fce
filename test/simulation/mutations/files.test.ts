/** Deliberate faults in the handling of files and of snapshots that a replica cannot load. */
import { FailoverEligibility } from '../../../src/cluster/elections/failover-eligibility.js';
import { RewriteScheduler } from '../../../src/engine/persistence/aof/rewrite-scheduler.js';
import { DiscardedDatasetState } from '../../../src/engine/persistence/discarded-dataset-state.js';
import { FileOrder } from '../../../src/engine/persistence/file-order.js';
import { Saving } from '../../../src/engine/persistence/saving.js';
import {
  TemporaryFile,
  TemporaryFiles,
  type TemporaryKind,
} from '../../../src/engine/persistence/temporary-files.js';
import type { Disk } from '../../../src/base/platform/platform.js';
import { encodeCommands } from '../../../src/base/resp/command-writer.js';
import { SNAPSHOTTING } from '../../simulator/faults/fault.js';
import type { Plan } from '../../simulator/plan/plan.js';
import {
  at,
  clusterScenario,
  replicationScenario,
  sentinelScenario,
  switchedOffLogScenario,
} from '../../simulator/scenarios/scenarios.js';
import { testMutations } from './mutation.js';
import { patch, patchPrivate, type Patch } from './patch.js';

/** All attempts use one name for each kind of file, and an aborted attempt removes its file in the background. */
function shareTemporaryNames(): Patch[] {
  return patch(
    TemporaryFiles,
    'create',
    () =>
      function (this: TemporaryFiles, kind: TemporaryKind) {
        const { disk } = this['server'].platform;
        const careless = Object.create(disk) as Disk;
        careless.openSync = (path) => disk.openSync(path, 'write');
        careless.unlinkSync = (path) => disk.unlink(path, () => undefined);
        return new TemporaryFile(careless, disk.absolutePath(`temp-${kind}`), 0o600, () => undefined);
      },
  );
}

function stoppedDuringSave(seed: string): Plan {
  const faults = [
    {
      ...at(900, 500, { kind: 'shutdown', target: SNAPSHOTTING, how: 'SHUTDOWN SAVE NOW' }),
      afterSnapshotMs: 1,
    },
    at(1000, 0, { kind: 'command', target: 'server-2', args: ['BGSAVE'] }),
  ];
  return { ...replicationScenario(seed, faults, { persistence: 'rdb' }), keySaveDelayMicroseconds: 1000 };
}

/** The replica that the sentinels prefer loses its dataset, and the master dies. */
function preferredLosesData(seed: string): Plan {
  return sentinelScenario(seed, [
    at(500, 0, { kind: 'command', target: 'server-2', args: ['CONFIG', 'SET', 'replica-priority', '1'] }),
    at(1000, 5000, { kind: 'failed-load', target: 'server-2' }),
    at(2000, 4000, { kind: 'kill', target: 'server-1' }),
  ]);
}

/** The only replica of a shard loses its dataset, and its master dies. */
function onlyReplicaLosesData(seed: string): Plan {
  return clusterScenario(seed, [
    at(1000, 5000, { kind: 'failed-load', target: 'r1-1' }),
    at(2000, 4000, { kind: 'kill', target: 'm1' }),
  ]);
}

/** A replica copies the data to a new disk, and then loses power. */
function losesPowerAfterCopy(seed: string): Plan {
  const faults = [
    at(500, 100, { kind: 'replacement', target: 'server-2' }),
    at(2000, 100, { kind: 'power-loss', target: 'server-2', torn: false }),
  ];
  return replicationScenario(seed, faults, { persistence: 'aof-always' });
}

testMutations([
  {
    name: 'a received snapshot becomes the base of the log without an fsync',
    apply: () =>
      patch(
        TemporaryFiles,
        'create',
        (create) =>
          function (this: TemporaryFiles, kind) {
            const file = create.call(this, kind);
            if (kind === 'snapshot') file.handle.sync = (done) => file.handle.write(Buffer.alloc(0), done);
            return file;
          },
      ),
    plan: losesPowerAfterCopy,
    // The server may also refuse to start.
    rules: ['log-position', 'recovery'],
  },
  {
    name: 'a received snapshot becomes the base of the log with a command after its end',
    apply: () =>
      patch(
        RewriteScheduler,
        'beginWith',
        (begin) =>
          function (this: RewriteScheduler, received) {
            received?.handle.writeSync(encodeCommands([['SET', 'stray', '1']]));
            received?.handle.sync(() => undefined);
            begin.call(this, received);
          },
      ),
    plan: losesPowerAfterCopy,
    rules: ['log-position'],
  },
  {
    name: 'the last save at a shutdown has the temporary name of the save that it aborts',
    apply: shareTemporaryNames,
    plan: stoppedDuringSave,
    rules: ['one-writer'],
  },
  {
    name: 'a shutdown takes the save that it aborts for the final one',
    apply: () =>
      patchPrivate(
        Saving,
        (self) => self['finish'],
        (finish) =>
          function (this: Saving, options) {
            return finish.call(this, this.isRunning ? { ...options, save: 'nosave' } : options);
          },
      ),
    plan: stoppedDuringSave,
    rules: ['clean-shutdown'],
  },
  {
    name: 'a server loads an AOF that was switched off before its last save',
    apply: () =>
      patch(
        FileOrder,
        'chooseAtStart',
        (choose) =>
          function (this: FileOrder) {
            choose.call(this);
            return { loads: 'aof' };
          },
      ),
    plan: (seed) => switchedOffLogScenario(seed, 5000),
    rules: ['recovery'],
  },
  {
    name: 'a replica does not say that it has lost its dataset',
    apply: () => patch(DiscardedDatasetState, 'begin', () => () => undefined),
    plan: preferredLosesData,
    rules: ['lost-replica'],
  },
  {
    name: 'a cluster replica that has lost its dataset stands for election',
    apply: () => patch(FailoverEligibility, 'blocker', () => () => null),
    plan: onlyReplicaLosesData,
    rules: ['lost-replica'],
  },
]);
