/** Prepares the files of an AOF when the server starts: before they are loaded, and for new commands. */
import type { FileHandle } from '../../../base/platform/platform.js';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import type { Server } from '../../server/server.js';
import type { Snapshots } from '../snapshots.js';
import { timestampLine } from './command-buffer.js';
import type { AofDirectory } from './aof-directory.js';
import {
  isEmptyManifest,
  nextBase,
  nextIncrement,
  withBase,
  withIncrement,
  type AofFile,
  type Manifest,
} from './manifest.js';

/**
 * Reads the manifest of an AOF. If there is only the single file of an older Redis, it becomes the AOF's base.
 * @throws ManifestError, or the system's error
 */
export function readAofAtStart({ config, log }: Server, directory: AofDirectory): void {
  directory.load();
  if (!directory.upgrade()) return;
  const { appendfilename, appenddirname } = config.values;
  log.notice(
    `Successfully migrated an old-style AOF configuration (${appendfilename}) into the AOF directory (${appenddirname}).`,
  );
}

/**
 * Opens the last file of an AOF to append to it, or makes the first files. Clients are not served meanwhile.
 * @param done called with the text of the problem, or with the last increment, which is open to append to it
 */
export function openAofAtStart(
  server: Server,
  directory: AofDirectory,
  snapshots: Snapshots,
  done: (problem: string | null, handle: FileHandle | null) => void,
): void {
  const { log, platform } = server;
  const fail = (what: string, error: unknown): void => done(`${what}: ${systemErrorText(error)}`, null);
  let { manifest } = directory;
  try {
    directory.make();
    const failures = directory.failedSyncs.list();
    if (manifest.increments.some(({ sequence }) => failures.some((each) => each.sequence === sequence)))
      return done("Can't fsync the AOF files: an earlier fsync has failed", null);
    if (isEmptyManifest(manifest)) {
      manifest = withBase(manifest, makeEmptyBase(server, directory, snapshots, manifest), 0);
    }
  } catch (error) {
    return fail("Can't open or create append-only dir", error);
  }
  const existing = manifest.increments.at(-1);
  const increment = existing ?? nextIncrement(manifest, directory.baseName);
  if (existing === undefined) manifest = withIncrement(manifest, increment);
  const verb = existing === undefined ? 'Creating' : 'Opening';
  platform.disk.open(directory.pathOf(increment.name), 'append', (error, handle) => {
    if (handle === null) return fail("Can't open the append-only file", error);
    log.notice(`${verb} AOF incr file ${increment.name} on server start`);
    const save = (syncError: Error | null): void => {
      if (syncError !== null) return fail("Can't fsync the AOF files", syncError);
      directory.update(
        () => manifest,
        (saveError) =>
          saveError === null ? done(null, handle) : fail("Can't write the AOF manifest", saveError),
      );
    };
    directory.syncFiles(manifest.increments.slice(0, -1), (syncError) =>
      syncError === null ? directory.failedSyncs.sync(handle, increment.sequence, save) : save(syncError),
    );
  });
}

function makeEmptyBase(
  server: Server,
  directory: AofDirectory,
  snapshots: Snapshots,
  manifest: Manifest,
): AofFile {
  const { values } = server.config;
  const usesSnapshot = values['aof-use-rdb-preamble'];
  const base = nextBase(manifest, directory.baseName, usesSnapshot ? 'rdb' : 'aof');
  const frame = snapshots.newBaseFrame(snapshots.classicVersion);
  const timestamp = values['aof-timestamp-enabled'] ? timestampLine(Math.floor(server.nowMs / 1000)) : '';
  const bytes = usesSnapshot
    ? Buffer.concat([frame.header(), frame.trailer()])
    : Buffer.from(timestamp, 'latin1');
  const file = directory.temporaries.create('base');
  try {
    file.handle.writeSync(bytes);
    file.publishSync(directory.pathOf(base.name));
  } finally {
    file.discard();
  }
  server.log.notice(`Creating AOF base file ${base.name} on server start`);
  return base;
}
