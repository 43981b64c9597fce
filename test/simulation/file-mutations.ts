/** Deliberate faults in the handling of files and of snapshots that a replica cannot load. */
import { TemporaryFile, TemporaryFiles, type TemporaryKind } from '../../src/persistence/temporary-files.js';
import type { Disk } from '../../src/platform/platform.js';
import type { Server } from '../../src/server/server.js';
import { SNAPSHOTTING } from '../../src/simulator/faults/fault.js';
import type { Plan } from '../../src/simulator/plan/plan.js';
import { at, replicationScenario } from '../../src/simulator/scenarios/scenarios.js';
import { patch, type Mutation } from './mutation.js';

/** All attempts use one name for each kind of file, and an aborted attempt removes its file in the background. */
function shareTemporaryNames(): () => void {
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

export const fileMutations: readonly Mutation[] = [
  {
    name: 'the last save at a shutdown has the temporary name of the save that it aborts',
    apply: shareTemporaryNames,
    plan: stoppedDuringSave,
    seeds: 1,
    rules: ['one-writer'],
  },
];
