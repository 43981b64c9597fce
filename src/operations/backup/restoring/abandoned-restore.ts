/** Ends a target's incomplete restores without using their backups. */
import type { Platform } from '../../../base/platform/platform.js';
import { isEntireDataset, type RestoreMark } from '../../../instance/migration/incomplete-restore-markers.js';
import { MARKER_KEY } from '../format/incomplete-restore-marker.js';
import { findMasters } from '../taking/source-masters.js';
import { slotSetOf } from '../slot-owners.js';
import { closing } from './restore-retries.js';
import { RestoreError } from './errors.js';
import { TargetMasters, type Master, type RestoreTarget } from './target-masters.js';
import { STAGING_PREFIX } from './missing-key-sender.js';
import { waitForReplicas } from './replica-wait.js';
import { countKeys, scanKeys } from './target-checks.js';
import { marksOf, setMarks } from './target-access-guard.js';
import { textOf } from './target-link.js';

export interface Abandonment {
  readonly targets: readonly string[];
  readonly deletedKeys: number;
}

/**
 * @param outcome `discard` deletes only keys that no client could write since the restore began
 * @throws RestoreError, BackupError
 */
export async function abandonRestore(
  platform: Platform,
  target: RestoreTarget,
  outcome: 'discard' | 'serve',
): Promise<Abandonment> {
  return await closing(await findMasters(platform, target), async (finder) =>
    closing(await TargetMasters.open(finder, target), async (masters) => {
      const marks = marksOf(masters);
      const markerLink = target.slots === undefined ? masters.linkOf(MARKER_KEY) : null;
      if (marks.length === 0) {
        if (textOf(await markerLink?.call('GET', MARKER_KEY)) === '')
          throw new RestoreError('REFUSED', 'the target has no incomplete restore.');
        if (outcome === 'discard')
          throw new RestoreError(
            'REFUSED',
            'the target has served clients since the restore was interrupted, so it may have their writes. Restore with --replace, or use --serve-incomplete.',
          );
      }
      const isDiscarded = (mark: RestoreMark): boolean =>
        outcome === 'discard' &&
        !mark.keepsKeys &&
        !marks.some(({ id, isComplete }) => id === mark.id && isComplete);
      const counts = await masters.each(async (master) => {
        let count = 0;
        for (const mark of master.marks.filter(isDiscarded)) count += await deleteKeys(master, mark);
        if (master.marks.some(({ slots }) => slots !== null))
          await unlinkAll(master, `${STAGING_PREFIX}*`, null);
        return count;
      });
      await markerLink?.call('DEL', MARKER_KEY);
      await masters.each(async (master) => {
        if (master.marks.length > 0) await setMarks(master, []);
        await waitForReplicas(platform, master);
      });
      return {
        targets: masters.all.map(({ link }) => link.name),
        deletedKeys: counts.reduce((a, b) => a + b),
      };
    }),
  );
}

async function deleteKeys(master: Master, mark: RestoreMark): Promise<number> {
  if (!isEntireDataset(mark)) return await unlinkAll(master, mark.pattern ?? '*', mark.slots);
  const { link } = master;
  const hasMarker = textOf(await link.request(['EXISTS', MARKER_KEY])) === '1';
  const count = (await countKeys(link)) - Number(hasMarker);
  await link.call('FLUSHALL', 'ASYNC');
  await link.call('FUNCTION', 'FLUSH');
  return count;
}

async function unlinkAll({ link }: Master, pattern: string, slots: RestoreMark['slots']): Promise<number> {
  let count = 0;
  const unlink = (keys: readonly string[]): void => {
    for (const key of keys) link.send(['UNLINK', key]);
    count += keys.length;
  };
  await scanKeys(link, pattern, unlink, slots === null ? undefined : slotSetOf(slots));
  return count;
}
