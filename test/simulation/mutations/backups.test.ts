/** Deliberate faults in backups and restores. The seeds in ../backups/ are the controls. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { ManagedDatasetIdentity } from '../../../src/instance/administration/managed-dataset-identity.js';
import { ServerRestore } from '../../../src/operations/backup/restoring/server-restore.js';
import { CarelessBackups } from '../backups/careless-backups.js';
import { overwrite, patch, type Patch } from './patch.js';

const MAX_SEEDS = 12;

const faults = vi.hoisted(() => ({ mistaken: null as string | null, ignoresLabels: false }));

vi.mock(import('../../../src/replication/dataset/dataset-comparison.js'), async (importOriginal) => {
  const original = await importOriginal();
  const compareDatasets: typeof original.compareDatasets = (candidate, known) => {
    const result = original.compareDatasets(candidate, known);
    return result.relation === faults.mistaken ? { ...result, relation: 'contains' } : result;
  };
  const isSameGroup: typeof original.isSameGroup = (candidate, known) =>
    faults.ignoresLabels || original.isSameGroup(candidate, known);
  return { ...original, compareDatasets, isSameGroup };
});

function withFaults(changes: Partial<typeof faults>): Patch[] {
  Object.assign(faults, changes);
  onTestFinished(() => void Object.assign(faults, { mistaken: null, ignoresLabels: false }));
  return [];
}

const MUTATIONS: Record<string, [rule: string, apply: () => Patch[]]> = {
  'the backups of a new group replace those of a lost one': [
    'last-copy',
    () => withFaults({ mistaken: 'unrelated', ignoresLabels: true }),
  ],
  'backups after a restore replace those before it': [
    'last-copy',
    () => withFaults({ mistaken: 'lacks-writes' }),
  ],
  'a clone has the roles of its original': ['owner', () => withFaults({ ignoresLabels: true })],
  'a restore starts no branch': [
    'last-copy',
    () =>
      patch(ManagedDatasetIdentity, 'requestBranch' as 'refusal', () => (client) => {
        client.reply.ok();
        return null;
      }),
  ],
  'a restore replaces data without consent': [
    'last-copy',
    () =>
      patch(
        ServerRestore,
        'run',
        (original) =>
          function (this: ServerRestore) {
            overwrite(this['request'], ({ replaces }) => replaces, true);
            return original.call(this);
          },
      ),
  ],
};

test.each(Object.entries(MUTATIONS))('the checker finds a violation if %s', async (_, [rule, apply]) => {
  for (const each of apply()) onTestFinished(() => each.remove());
  const violations: string[] = [];
  for (let seed = 1; seed <= MAX_SEEDS && !violations.includes(rule); seed++)
    await new CarelessBackups(seed)
      .run()
      .catch(({ message }: Error) => violations.push(message.split(' ')[0]));
  expect(violations).toContain(rule);
});
