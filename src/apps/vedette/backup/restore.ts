/** `vedette restore`: runs a restore, and prints its progress and its result. */
import type { Command } from 'commander';
import { BackupError } from '../../../operations/backup/errors.js';
import { ARCHIVE_NAME } from '../../../operations/backup/format/object-names.js';
import { MARKER_KEY } from '../../../operations/backup/format/incomplete-restore-marker.js';
import { withPrivateKeys } from '../../../operations/backup/encryption-keys.js';
import { formatRestorePoint } from '../../../operations/backup/listing/restore-point-overview.js';
import { openLocation } from '../../../operations/backup/backup-location.js';
import { abandonRestore } from '../../../operations/backup/restoring/abandoned-restore.js';
import { archiveSource } from '../../../operations/backup/restoring/archive-source.js';
import type { Source } from '../../../operations/backup/restoring/dataset.js';
import type { Contents } from '../../../operations/backup/format/snapshot-walk.js';
import { RestoreError } from '../../../operations/backup/restoring/errors.js';
import { restoreToFile } from '../../../operations/backup/restoring/file-restore.js';
import { plainFiles } from '../../../operations/backup/restoring/rdb-file-source.js';
import type {
  RestoreObserver,
  RestoreRequest,
  RestoreResult,
} from '../../../operations/backup/restoring/request.js';
import { ServerRestore } from '../../../operations/backup/restoring/server-restore.js';
import { SlotRestore } from '../../../operations/backup/restoring/slot-restore.js';
import { withoutPasswords } from '../../../base/config/password-redaction.js';
import { counted, formatBytes, formatDuration, listed } from '../../../base/text/format.js';
import { withStorage } from '../../../base/platform/node/storage/index.js';
import type { Platform } from '../../../base/platform/platform.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import type { OutputPrinter } from '../output-printer.js';
import { accessFields, printAccess } from './restored-users-output.js';
import type { RestoreFlags } from './restore-flags.js';
import { serversFrom } from './server-flags.js';

const PROGRESS_INTERVAL_MS = 200;

/** @returns the exit status */
export async function restore(
  platform: Platform,
  screen: OutputPrinter,
  flags: RestoreFlags,
  command: Command,
): Promise<number> {
  const targets = [command.args.at(0), flags.server, flags.sentinel, flags.cluster, flags.toFile];
  if (targets.filter((target) => target !== undefined).length !== 1)
    command.error('error: one of a member, --server, --sentinel, --cluster or --to-file must be given');
  if (flags.toFile === '-')
    command.error('error: --to-file needs a file, and cannot write to standard output');
  const { from } = flags;
  const needsBackup =
    (flags.discard ?? flags.serveIncomplete) === undefined || (flags.dryRun ?? flags.match) !== undefined;
  if (from === undefined && needsBackup)
    command.error("error: required option '--from <location>' not specified");
  const startMs = platform.clock.monotonicMs();
  const observer = observerFor(platform, screen);
  let intoServers: ServerRestore | SlotRestore | null = null;
  let source: Source | null = null;
  try {
    if (from === undefined) return await abandon(platform, screen, flags, command);
    const pattern = flags.match === undefined ? null : bytesFromText(flags.match);
    source = await sourceAt(platform, from, flags, pattern, observer);
    const request: RestoreRequest = {
      source,
      untilMs: flags.until ?? null,
      pattern,
      slots: flags.slots,
      replaces: flags.replace ?? false,
      isDryRun: flags.dryRun ?? false,
      allowsIncomplete: flags.allowIncomplete ?? false,
      servesIncomplete: flags.serveIncomplete ?? false,
      access: flags.replaceUsers ? 'replace' : flags.dataOnly && 'skip',
    };
    if (!screen.isJson) screen.footer('reading the backup');
    let result: RestoreResult;
    if (flags.toFile === undefined) {
      const { machine, servers } = await serversFrom(platform, flags, command);
      intoServers =
        flags.slots === undefined
          ? new ServerRestore(machine, servers, request, observer)
          : new SlotRestore(machine, servers, flags.slots, request, observer);
      result = await intoServers.run();
    } else result = await restoreToFile(withStorage(platform), flags.toFile, request, observer);
    screen.footer('');
    for (const name of result.contents.skippedModules)
      observer.onWarning(`The data that the module ${name} keeps outside of keys are not restored.`);
    if (result.contents.hasMarker)
      observer.onWarning('This backup was taken during an incomplete restore, so keys may be missing.');
    print(screen, result, request.isDryRun, platform.clock.monotonicMs() - startMs);
    printAccess(screen, result.access);
    return 0;
  } catch (error) {
    screen.footer('');
    if (!(error instanceof RestoreError || error instanceof BackupError)) throw error;
    const isGuarded = intoServers?.guard?.isActive === true;
    const isChanged = isGuarded || intoServers?.hasWritten === true;
    if (screen.isJson)
      screen.json({ ok: false, error: error.message, code: error.code, targetChanged: isChanged });
    screen.error(`vedette: ${error.message}`);
    const mark = intoServers?.isMarked === true ? `, and the key ${MARKER_KEY} marks it` : '';
    if (isGuarded)
      screen.error(
        'The restore is incomplete, so clients get errors for its keys. Run the same command again, or give up with --discard or --serve-incomplete in place of --from.',
      );
    else if (intoServers?.guard?.isComplete === true)
      screen.error('The keys are restored, and clients are served.');
    else if (isChanged)
      screen.error(
        `The restore is incomplete${mark}. Run the same command again. Until then the target serves incomplete data.`,
      );
    else if (from !== undefined) screen.error('The target is unchanged.');
    return 1;
  } finally {
    await source?.close?.();
  }
}

async function abandon(
  platform: Platform,
  screen: OutputPrinter,
  flags: RestoreFlags,
  command: Command,
): Promise<number> {
  const { machine, servers } = await serversFrom(platform, flags, command);
  const outcome = flags.discard ? 'discard' : 'serve';
  const { targets, deletedKeys } = await abandonRestore(machine, { ...servers, slots: flags.slots }, outcome);
  if (screen.isJson) screen.json({ ok: true, targets, deletedKeys });
  else
    screen.line(
      `Gave up the restore into ${listed(targets, 6)}, and deleted ${counted(deletedKeys, 'key')}.`,
    );
  return 0;
}

async function sourceAt(
  platform: Platform,
  from: readonly string[],
  { dryRun, identity }: RestoreFlags,
  pattern: string | null,
  observer: RestoreObserver,
): Promise<Source> {
  const { disk } = platform;
  const location = from.find(
    (text) => text !== '-' && (text.includes('://') || disk.statusSync(text)?.isDirectory === true),
  );
  const encrypted = from.find((text) => text !== location && text.endsWith('.rdb.age'));
  if (encrypted !== undefined)
    throw new RestoreError(
      'SOURCE',
      `${encrypted} is encrypted. Pass its backup location to --from, or pipe the output of \`age -d -i KEYS\` to --from -.`,
    );
  if (location === undefined) return plainFiles(withStorage(platform), from, pattern);
  if (from.length > 1)
    throw new RestoreError(
      'SOURCE',
      `only RDB files can be merged, and ${withoutPasswords(location)} is a backup location. Export it to a file with --to-file.`,
    );
  const has = (name: string): boolean => disk.statusSync(`${location}/${name}`) !== null;
  if (!location.includes('://') && has('manifest.json') && !has(ARCHIVE_NAME))
    throw new RestoreError(
      'SOURCE',
      `${location} is a single backup inside a backup location. Pass the directory that contains ${ARCHIVE_NAME} to --from, and the ID of the backup to --until.`,
    );
  const storing = withStorage(platform);
  return archiveSource(
    platform,
    await withPrivateKeys(storing, await openLocation(storing, location), identity),
    (text) => observer.onWarning(text),
    dryRun !== true,
  );
}

function observerFor({ clock }: Platform, screen: OutputPrinter): RestoreObserver {
  let shownAtMs = clock.monotonicMs();
  return {
    onProgress(done: Contents, total: Contents | null) {
      if (screen.isJson || clock.monotonicMs() - shownAtMs < PROGRESS_INTERVAL_MS) return;
      shownAtMs = clock.monotonicMs();
      const amount = total === null ? `checking: ${done.keys}` : `restoring: ${done.keys} of ${total.keys}`;
      screen.footer(`${amount} keys, ${formatBytes(done.sizeBytes)}`);
    },
    onWarning(text) {
      screen.footer('');
      screen.error(`vedette: ${text}`);
    },
  };
}

function print(screen: OutputPrinter, result: RestoreResult, isDryRun: boolean, durationMs: number): void {
  const { contents, targets, replacedKeys, keptKeys, timeMs } = result;
  const { expiredKeys, sizeBytes } = contents;
  const keys = contents.keys - (keptKeys ?? 0);
  const time = timeMs === null ? null : formatRestorePoint(timeMs);
  const databases = [...contents.databases].sort((a, b) => a - b);
  const libraries = contents.functions.size;
  if (screen.isJson) {
    const amounts = { keys, expiredKeys, replacedKeys, keptKeys, databases, libraries, sizeBytes };
    return screen.json({
      ok: true,
      dryRun: isDryRun,
      time,
      timeMs,
      targets,
      ...amounts,
      ...accessFields(result.access),
      durationMs: Math.round(durationMs),
    });
  }
  const duration = isDryRun ? '' : ` in ${formatDuration(durationMs)}`;
  const amount = keys < contents.keys ? `${keys} of ${counted(contents.keys, 'key')}` : counted(keys, 'key');
  screen.line(`${isDryRun ? 'Would restore' : 'Restored'} ${amount} (${formatBytes(sizeBytes)})${duration}`);
  if (time !== null) screen.field('as of', time);
  screen.field('into', listed(targets, 6));
  if (databases.some((index) => index > 0)) screen.field('databases', databases.join(', '));
  if (libraries > 0) screen.field('functions', libraries === 1 ? '1 library' : `${libraries} libraries`);
  if (expiredKeys > 0) screen.field('skipped', `${counted(expiredKeys, 'key')} already expired`);
  if (keptKeys !== undefined && keptKeys > 0)
    screen.field(isDryRun ? 'keeps' : 'kept', `${counted(keptKeys, 'key')} that the target already had`);
  if (replacedKeys > 0)
    screen.field(isDryRun ? 'deletes' : 'deleted', `${counted(replacedKeys, 'key')} of the target`);
  if (result.isRepeated) screen.field('repeats', 'a restore that was interrupted');
}
