/** Faults in the rules that keep an empty, older or cloned dataset from standing in for the real one. */
import { ManagedDatasetIdentity } from '../../../src/instance/administration/managed-dataset-identity.js';
import { VolumeRollbackDetector } from '../../../src/member/admission/volume-rollback-detector.js';
import { DatasetIdentityController } from '../../../src/member/controllers/dataset-identity-controller.js';
import { MarkerFile } from '../../../src/member/directory/marker-file.js';
import { MemberDirectory } from '../../../src/member/directory/member-directory.js';
import { SidecarDatasetFile } from '../../../src/member/directory/sidecar-dataset-file.js';
import { SidecarProxy } from '../../../src/member/sidecar-proxy.js';
import { StrayDataFiles } from '../../../src/member/repair/stray-data-files.js';
import { foundingLabel } from '../../../src/replication/dataset/identity.js';
import { History } from '../../../src/replication/stream/history.js';
import { advance } from '../../../src/replication/ids-and-offsets.js';
import {
  runVolumePlan,
  type VolumePlan,
  type VolumeStep,
} from '../../simulator/serve/operator/volume-operator.js';
import { testMutationsWith } from './mutation.js';
import { overwrite, patch, patchGetter, wrapGetter } from './patch.js';

const planOf =
  (step: VolumeStep, evidence: VolumePlan['evidence'] = 'sidecar') =>
  (seed: string): VolumePlan => ({ seed, evidence, steps: [step] });
const UNMOUNTED = 'boot without volumes, and mount them again';

testMutationsWith(runVolumePlan, [
  {
    name: 'an empty group serves although its backup location has data',
    apply: () => patch(ManagedDatasetIdentity, 'refusal', () => () => null),
    plan: planOf(UNMOUNTED, 'backup'),
    rules: ['known-dataset'],
  },
  {
    name: 'an empty group serves its own clients although a sidecar has served another dataset',
    apply: () => patchGetter(DatasetIdentityController, 'awaitedDatasets', () => []),
    plan: planOf(UNMOUNTED),
    rules: ['known-dataset'],
  },
  {
    name: 'a member does not remember its group outside its volume',
    apply: () => patch(MarkerFile, 'remember', () => () => undefined),
    plan: planOf(UNMOUNTED, 'marker'),
    rules: ['known-dataset'],
  },
  {
    name: 'a sidecar follows any group',
    apply: () =>
      patch(
        SidecarProxy,
        'start',
        (original) =>
          function (this: SidecarProxy) {
            overwrite(this['settings'], ({ isEphemeral }) => isEphemeral, true);
            original.call(this);
          },
      ),
    plan: planOf(UNMOUNTED),
    rules: ['known-dataset'],
  },
  {
    name: 'a sidecar forgets its group at a restart',
    apply: () => patch(SidecarDatasetFile, 'read', () => () => null),
    plan: planOf(UNMOUNTED),
    timings: 6,
    rules: ['known-dataset'],
  },
  {
    name: 'a member whose volume was rolled back votes as an intact one',
    apply: () => patch(VolumeRollbackDetector, 'isRolledBack', () => () => false),
    plan: planOf('roll one volume back while the master is down'),
    rules: ['known-dataset'],
  },
  {
    name: 'a server ignores a snapshot that it has not written',
    apply: () => patch(StrayDataFiles, 'allowsStart', () => () => true),
    plan: planOf('put an old snapshot beside the AOF'),
    rules: ['kept-file'],
  },
  {
    name: 'a separated clone keeps the label of its original',
    apply: () =>
      patchGetter(MemberDirectory, 'identity', () => ({ label: foundingLabel('f'), replaces: [] })),
    plan: planOf('clone, separate and flush'),
    timings: 6,
    rules: ['true-comparison'],
  },
  {
    name: 'a history does not end where the next one begins',
    apply: () =>
      wrapGetter(History, 'lineage', (lineage) =>
        lineage.map(({ replid, end }) => ({ replid, end: advance(end, 1e9) })),
      ),
    plan: planOf('roll all volumes back'),
    rules: ['true-comparison'],
  },
]);
