/** `vedette backups`: lists the restore points in a backup location, its gaps and its flushes. */
import { readRestorable, type Catalog } from '../../../operations/backup/format/catalog.js';
import { deleteLost } from '../../../operations/backup/following/lost-dataset-backup-deletion.js';
import type { Loss } from '../../../operations/backup/format/dataset-lineage.js';
import {
  describeLost,
  formatSlots,
  keyCountOf,
  optionsFor,
} from '../../../operations/backup/listing/datasets.js';
import { isMidRestore, recipientsOf } from '../../../operations/backup/format/snapshots.js';
import type { Gap, Window } from '../../../operations/backup/format/restore-point-timeline.js';
import type { Manifest } from '../../../operations/backup/format/types.js';
import {
  emptyText,
  formatRestorePoint,
  keysOf,
  overviewOf,
  sourceChanges,
  suddenlyEmpty,
  unownedSlotsText,
  type Flush,
  type Overview,
  type Restore,
} from '../../../operations/backup/listing/restore-point-overview.js';
import { Verification } from '../../../operations/backup/listing/verification.js';
import { withPrivateKeys } from '../../../operations/backup/encryption-keys.js';
import { openLocation, type BackupLocation } from '../../../operations/backup/backup-location.js';
import { counted, formatBytes, formatDuration } from '../../../base/text/format.js';
import { withStorage } from '../../../base/platform/node/storage/index.js';
import type { Platform } from '../../../base/platform/platform.js';
import type { OutputPrinter } from '../output-printer.js';
import type { ListingFlags } from './restore-flags.js';

const GAP_REASONS: Readonly<Record<Gap['kind'], string>> = {
  untimed: 'its writes are archived, but have no restore points',
  missing: 'its writes are not archived',
};

/** @returns the exit status: 1 if there is a problem, or no restore point @throws BackupError */
export async function backups(
  platform: Platform,
  screen: OutputPrinter,
  locationText: string,
  flags: ListingFlags,
): Promise<number> {
  const verifies = flags.verify ?? false;
  const storing = withStorage(platform);
  const location = await withPrivateKeys(storing, await openLocation(storing, locationText), flags.identity);
  if (flags.delete !== undefined)
    return await deleteHistory(screen, location, flags.delete, platform.clock.nowMs());
  const catalog = await readRestorable(location);
  const overview = await overviewOf(location, catalog);
  if (!screen.isJson) print(screen, location.description, catalog, overview, platform.clock.nowMs());
  const verification = new Verification(platform, location, catalog, (activity) => {
    if (!screen.isJson) screen.footer(`verifying ${activity}`);
  });
  try {
    if (verifies) await verification.run(overview);
  } finally {
    screen.footer('');
  }
  const problems = [...new Set([...overview.problems, ...verification.problems])];
  if (overview.windows.length === 0) problems.push(`${location.description} has no complete backup.`);
  const ok = problems.length === 0;
  if (screen.isJson)
    screen.json({
      ok,
      place: location.description,
      source: catalog.source,
      ...jsonOf(overview),
      verified: verifies && ok,
      checksumsOnly: verification.lacksKeys,
      problems,
    });
  else if (verifies && ok) {
    const { snapshotCount, segmentCount } = verification;
    screen.line(
      `Verified ${counted(snapshotCount, 'snapshot')} and ${counted(segmentCount, 'segment')} of the stream.`,
    );
    if (verification.lacksKeys)
      screen.line('Only the checksums of the encrypted data were verified. Add --identity to load it too.');
  }
  for (const problem of problems) screen.error(`vedette: ${problem}`);
  return ok ? 0 : 1;
}

async function deleteHistory(
  screen: OutputPrinter,
  location: BackupLocation,
  lastMs: number,
  nowMs: number,
): Promise<number> {
  const { loss, snapshots, isGone } = await deleteLost(location, lastMs, nowMs);
  const subject = `restore point of ${describeLost(loss)} at ${formatRestorePoint(lastMs)}`;
  if (screen.isJson) screen.json({ ok: true, deleted: isGone, snapshots });
  else if (isGone) screen.line(`Deleted the last ${subject}, and ${counted(snapshots, 'snapshot')}.`);
  else
    screen.line(
      `The last ${subject} is no longer spared. It expires by --keep, like the other backups of its source.`,
    );
  return 0;
}

function print(
  screen: OutputPrinter,
  name: string,
  { source }: Catalog,
  overview: Overview,
  nowMs: number,
): void {
  const { windows, gaps, marks, snapshots, manifests, streamBytes } = overview;
  const empty = suddenlyEmpty(manifests);
  const backupText = (manifest: Manifest): string => {
    const isSingle = windows.some(({ fromMs, toMs }) => fromMs === manifest.atMs && toMs === fromMs);
    const keys = keysOf(manifest);
    const size = formatBytes(manifest.files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0));
    const kind = !manifest.isWhole ? 'snapshot of a shard' : isSingle ? 'backup' : 'snapshot';
    const text = `${kind}: ${keys === null ? '' : `${counted(keys, 'key')}, `}${size}`;
    if (isMidRestore(manifest)) return screen.colors.red(`${text}; incomplete, taken during a restore`);
    if (empty.includes(manifest))
      return screen.colors.red(`${text}; ${emptyText(manifest)}, unlike the one before`);
    const unowned = unownedSlotsText(manifest.files.map(({ slots }) => slots));
    return unowned === null ? text : screen.colors.red(`${text}; ${unowned}`);
  };
  const { colors } = screen;
  const owner = source.name === null ? `a ${source.kind}` : `the group ${source.name}`;
  const snapshotBytes = snapshots.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const stream = streamBytes === 0 ? '' : `, ${formatBytes(streamBytes)} of writes`;
  screen.line(
    `${name}: backups of ${owner}, ${counted(snapshots.length, 'snapshot')} (${formatBytes(snapshotBytes)})${stream}`,
  );
  const rows = [
    ...sourceChanges(overview).map(({ atMs, master }) => ({
      atMs,
      text: colors.red(`another source from here on: ${master}`),
    })),
    ...manifests.flatMap((manifest, at) => {
      const keys = recipientsOf(manifest).join(', ');
      if (keys === (at === 0 ? '' : recipientsOf(manifests[at - 1]).join(', '))) return [];
      return {
        atMs: manifest.atMs,
        text: keys === '' ? 'not encrypted from here on' : `encrypted from here on for ${keys}`,
      };
    }),
    ...manifests.map((manifest) => ({ atMs: manifest.atMs, text: backupText(manifest) })),
    ...windows
      .filter(({ fromMs, toMs }) => fromMs < toMs)
      .map(({ fromMs, toMs }) => ({ atMs: fromMs, text: `continuous until ${formatRestorePoint(toMs)}` })),
    // The time between two one-shot backups is not a gap in a stream.
    ...gaps
      .filter(
        ({ fromMs }, at) => windows[at].fromMs < fromMs || !manifests.some(({ atMs }) => atMs === fromMs),
      )
      .map((gap) => ({ atMs: gap.fromMs, text: colors.yellow(gapText(gap)) })),
    ...overview.losses.map((loss) => ({ atMs: loss.lastMs, text: colors.red(lossText(loss)) })),
    ...overview.silences.map(({ fromMs, toMs, slots }) => ({
      atMs: fromMs,
      text: colors.yellow(`the slots ${formatSlots(slots)} do not answer until ${formatRestorePoint(toMs)}`),
    })),
    ...marks.map((mark) => ({ atMs: mark.atMs, text: colors.red(markText(mark)) })),
    ...overview.restores.map((mark) => ({ atMs: mark.atMs, text: colors.red(restoreText(mark)) })),
  ];
  for (const { atMs, text } of rows.sort((a, b) => a.atMs - b.atMs))
    screen.line(`  ${formatRestorePoint(atMs)}  ${text}`);
  if (overview.losses.length > 0)
    screen.line(
      '--keep spares the last restore point of each history that has ended. To delete one, add --delete with its time.',
    );
  const newest = windows.at(-1);
  if (newest !== undefined)
    screen.line(`The latest restore point is ${formatDuration(Math.max(0, nowMs - newest.toMs))} old.`);
}

function gapText({ fromMs, toMs, kind }: Gap): string {
  return `gap of ${formatDuration(toMs - fromMs)}: ${GAP_REASONS[kind]}`;
}

function lossText(loss: Loss): string {
  return `the history of ${describeLost(loss)} ends; before it: ${optionsFor(loss)}`;
}

function markText({ command, database, beforeMs }: Flush): string {
  const before = beforeMs === null ? '' : `; before it: --until ${formatRestorePoint(beforeMs)}`;
  return `${command}${database === null ? '' : ` ${database}`}${before}`;
}

function restoreText({ isEnd, beforeMs }: Restore): string {
  if (isEnd) return 'the restore is complete';
  const before = beforeMs === null ? '' : `; before it: --until ${formatRestorePoint(beforeMs)}`;
  return `a restore begins; restore points are incomplete until it ends${before}`;
}

function jsonOf({
  windows,
  gaps,
  marks,
  restores,
  losses,
  silences,
  snapshots,
  manifests,
  streamBytes,
}: Overview) {
  const emptyIds = suddenlyEmpty(manifests).map(({ id }) => id);
  const incompleteIds = manifests.filter(isMidRestore).map(({ id }) => id);
  const withTexts = <Span extends Window>(span: Span) => ({
    from: formatRestorePoint(span.fromMs),
    to: formatRestorePoint(span.toMs),
    ...span,
  });
  return {
    windows: windows.map(withTexts),
    gaps: gaps.map(withTexts),
    marks: marks.map(({ command, database, atMs, beforeMs }) => ({
      command,
      database,
      at: formatRestorePoint(atMs),
      atMs,
      before: beforeMs === null ? null : formatRestorePoint(beforeMs),
    })),
    restores: restores.map(({ atMs, isEnd }) => ({ at: formatRestorePoint(atMs), atMs, isEnd })),
    lostShards: losses.map((loss) => ({
      before: formatRestorePoint(loss.lastMs),
      beforeMs: loss.lastMs,
      dataset: loss.identity.label?.id ?? null,
      slots: loss.slots,
      keys: keyCountOf(loss),
      relation: loss.relation,
    })),
    silentShards: silences.map(withTexts),
    snapshots: snapshots.map(({ id, name, atMs, sizeBytes, keys, recipients }) => ({
      id,
      name,
      at: formatRestorePoint(atMs),
      atMs,
      sizeBytes,
      keys: keys ?? null,
      recipients: recipients ?? [],
      suddenlyEmpty: emptyIds.includes(id),
      incomplete: incompleteIds.includes(id),
    })),
    sourceChanges: sourceChanges({ manifests }),
    streamBytes,
  };
}
