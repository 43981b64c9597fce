/** Runs `vedette backup` and prints its progress. */
import type { Command } from 'commander';
import { BackupError } from '../../../operations/backup/errors.js';
import { openArchive } from '../../../operations/backup/format/catalog.js';
import { snapshotName } from '../../../operations/backup/format/object-names.js';
import { isMidRestore } from '../../../operations/backup/format/snapshots.js';
import { withPublicKeys } from '../../../operations/backup/encryption-keys.js';
import {
  formatRestorePoint,
  keysOf,
  MID_RESTORE_TEXT,
} from '../../../operations/backup/listing/restore-point-overview.js';
import { openLocation, type BackupLocation } from '../../../operations/backup/backup-location.js';
import { findMasters, type Masters } from '../../../operations/backup/taking/source-masters.js';
import { takeBackup } from '../../../operations/backup/taking/take-backup.js';
import { namedLogin } from '../../../client/credentials.js';
import { counted, formatBytes, formatDuration, listed } from '../../../base/text/format.js';
import { observerNameIn } from '../../../operations/monitoring/reading/topology-survey.js';
import { machineName } from '../../../base/platform/node/machine.js';
import { withStorage } from '../../../base/platform/node/storage/index.js';
import type { Platform } from '../../../base/platform/platform.js';
import type { OutputPrinter } from '../output-printer.js';
import { onTerminationSignal, statusOfSignal } from '../signals.js';
import type { BackupFlags } from './backup-flags.js';
import { eventText, isWarning } from './backup-event-messages.js';
import { memberLogin } from './member-login.js';
import { serversFrom } from './server-flags.js';

const PROGRESS_INTERVAL_MS = 200;
/** A long timeout, because a timeout costs a one-shot backup all its work, and a server that forks for a snapshot replies late. */
const ONE_SHOT_TIMEOUT_MS = 10_000;

interface Run {
  readonly machine: Platform;
  readonly masters: Masters;
  readonly location: BackupLocation;
  readonly screen: OutputPrinter;
  readonly flags: BackupFlags;
  readonly signal: AbortSignal;
}

/** Resolves to the exit status. */
export async function backup(
  platform: Platform,
  screen: OutputPrinter,
  flags: BackupFlags,
  command: Command,
): Promise<number> {
  const { machine, servers } = await serversFrom(platform, flags, command);
  const isPatient = flags.follow === undefined && command.getOptionValueSource('timeout') === 'default';
  const ending = new AbortController();
  let failure = 1;
  const stopListening = onTerminationSignal(platform, (signal) => {
    failure = statusOfSignal(signal);
    // A second signal exits immediately, without waiting for storage that hangs.
    if (ending.signal.aborted) platform.processes.exit(failure);
    ending.abort();
  });
  let masters: Masters | null = null;
  try {
    const storing = withStorage(platform);
    const location = await withPublicKeys(
      storing,
      await openLocation(storing, flags.to, ending.signal),
      flags.encryptTo,
    );
    const timeoutMs = isPatient ? ONE_SHOT_TIMEOUT_MS : servers.timeoutMs;
    const serverCredentials = namedLogin(
      memberLogin(platform) ?? servers.serverCredentials,
      flags.clientName ?? observerNameIn(servers),
    );
    masters = await findMasters(machine, { ...servers, serverCredentials, timeoutMs }, machineName());
    const run = { machine, masters, location, screen, flags, signal: ending.signal };
    if (!flags.follow) return await backupOnce(run);
    await follow(run);
    return 0;
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    screen.footer('');
    if (screen.isJson) screen.json({ error: error.message, code: error.code });
    screen.error(`vedette: ${error.message}`);
    return failure;
  } finally {
    masters?.close();
    stopListening();
  }
}

/** Resolves to the exit status. */
async function backupOnce({ machine, masters, location, screen, flags, signal }: Run): Promise<number> {
  const { clock } = machine;
  const startedAtMs = clock.monotonicMs();
  let shownAtMs = -Infinity;
  const show = (text: string): void => screen.footer(screen.isJson ? '' : text);
  const onProgress = (bytes: number): void => {
    if (clock.monotonicMs() - shownAtMs < PROGRESS_INTERVAL_MS) return;
    shownAtMs = clock.monotonicMs();
    show(`Copying: ${formatBytes(bytes)}`);
  };
  const onWarning = (text: string): void => {
    show('');
    screen.error(`vedette: ${text}`);
  };
  show('Waiting for the snapshot');
  const { manifest, servers, deletedCount } = await takeBackup(
    { machine, masters, location, takesOver: flags.takeOver },
    flags.keep ?? null,
    { onProgress, onWarning },
    signal,
  );
  show('');
  const { id, atMs } = manifest;
  const keys = keysOf(manifest);
  const durationMs = Math.round(clock.monotonicMs() - startedAtMs);
  const sizeBytes = manifest.files.reduce((sum, file) => sum + file.sizeBytes, 0);
  if (screen.isJson) {
    const files = manifest.files.map(({ name, sizeBytes, sha256, crc64 }) => ({
      name: snapshotName(id, name),
      sizeBytes,
      sha256,
      crc64,
    }));
    screen.json({
      place: location.description,
      id,
      time: formatRestorePoint(atMs),
      atMs,
      keys,
      incomplete: isMidRestore(manifest),
      sizeBytes,
      durationMs,
      servers,
      files,
    });
  } else {
    screen.line(
      `Backed up the data as of ${formatRestorePoint(atMs)} from ${listed(servers)} in ${formatDuration(durationMs)}:`,
    );
    screen.line(
      `  ${keys === null ? '' : `${counted(keys, 'key')}, `}${counted(manifest.files.length, 'file')}, ${formatBytes(sizeBytes)}, in ${location.description}/${snapshotName(id, '')}`,
    );
  }
  if (deletedCount > 0 && !screen.isJson) screen.line(`Deleted ${counted(deletedCount, 'older backup')}.`);
  if (!isMidRestore(manifest)) return 0;
  onWarning(`This backup ${MID_RESTORE_TEXT}.`);
  return 1;
}

async function follow({ machine, masters, location, screen, flags, signal }: Run): Promise<void> {
  const { ContinuousBackup, followerSettings, ContinuousBackupReporter } =
    await import('../../../operations/backup/following/index.js');
  const { clock, timers } = machine;
  // A wrong address or login fails the command at the start. Later errors are retried.
  await masters.readResponding();
  const { archive } = await openArchive(machine, location, masters.description);
  const notes = new ContinuousBackupReporter((event) => {
    const line = `${screen.timeOfDay(clock.nowMs())}  ${eventText(event)}`;
    if (screen.isJson) screen.json({ time: formatRestorePoint(clock.nowMs()), ...event });
    else screen.line(isWarning(event) ? screen.colors.yellow(line) : line);
  });
  let shown = '';
  const showProgress = (): void => {
    const { progress, newestMs } = notes;
    if (JSON.stringify(progress) === shown) return;
    shown = JSON.stringify(progress);
    if (screen.isJson) screen.json(progress);
    else screen.footer(newestMs === null ? '' : `Restorable up to ${formatRestorePoint(newestMs)}`);
  };
  const progress = timers.every(PROGRESS_INTERVAL_MS, showProgress);
  try {
    const settings = followerSettings(flags.bufferMb, flags.keep, flags.snapshotEvery);
    const isStored = await new ContinuousBackup({
      ...settings,
      machine,
      masters,
      location,
      archive,
      notes,
    }).run(signal);
    if (!isStored)
      throw new BackupError('PLACE', `The last writes could not be stored in ${location.description}.`);
  } finally {
    progress.cancel();
    showProgress();
    screen.footer('');
  }
}
