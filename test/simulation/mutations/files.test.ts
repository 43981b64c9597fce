/** Deliberate faults in the handling of files and of snapshots that a replica cannot load. */
import { Eligibility } from '../../../src/cluster/eligibility.js';
import { DatasetLoss } from '../../../src/persistence/dataset-loss.js';
import {
  TemporaryFile,
  TemporaryFiles,
  type TemporaryKind,
} from '../../../src/persistence/temporary-files.js';
import type { Disk } from '../../../src/platform/platform.js';
import type { Server } from '../../../src/server/server.js';
import { SNAPSHOTTING } from '../../../src/simulator/faults/fault.js';
import type { Plan } from '../../../src/simulator/plan/plan.js';
import {
  at,
  clusterScenario,
  replicationScenario,
  sentinelScenario,
} from '../../../src/simulator/scenarios/scenarios.js';
import { testMutations } from './mutation.js';
import { patch, type Patch } from './patch.js';

/** All attempts use one name for each kind of file, and an aborted attempt removes its file in the background. */
function shareTemporaryNames(): Patch[] {
  return patch(
    TemporaryFiles,
    'create',
    () =>
      function (this: TemporaryFiles, kind: TemporaryKind) {
        const { disk } = (this as unknown as { server: Server }).server.platform;
        const careless: Disk = Object.assign(Object.create(disk) as Disk, {
          openSync: (path: string) => disk.openSync(path, 'write'),
          unlinkSync: (path: string) => disk.unlink(path, () => undefined),
        });
        return new TemporaryFile(careless, disk.absolutePath(`temp-${kind}`), () => undefined);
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

testMutations([
  {
    name: 'the last save at a shutdown has the temporary name of the save that it aborts',
    apply: shareTemporaryNames,
    plan: stoppedDuringSave,
    rules: ['one-writer'],
  },
  {
    name: 'a replica does not say that it has lost its dataset',
    apply: () => patch(DatasetLoss, 'begin', () => () => undefined),
    plan: preferredLosesData,
    rules: ['lost-replica'],
  },
  {
    name: 'a cluster replica that has lost its dataset stands for election',
    apply: () => patch(Eligibility, 'obstacle', () => () => null),
    plan: onlyReplicaLosesData,
    rules: ['lost-replica'],
  },
]);
