/** Writes a dataset as one RDB file, in the oldest version that holds its types. The file appears only when it is complete. */
import { dirname } from 'node:path';
import { RawWriter } from '../../../engine/persistence/rdb/raw-writer.js';
import { writeFunction } from '../../../engine/persistence/rdb/writer.js';
import { maxOf } from '../../../base/platform/arrays.js';
import type { FileHandle } from '../../../base/platform/platform.js';
import { PRIVATE_FILE_MODE, type StoragePlatform } from '../../../base/platform/backup-storage.js';
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import {
  removeLeftovers,
  replacementPrefix,
  temporaryPath,
  UNIQUE_DIGITS,
} from '../../../base/platform/temporary-paths.js';
import { dialectOf } from '../../../data/rdb/dialect.js';
import { DEFAULT_RDB_VERSION } from '../../../data/rdb/format.js';
import { magicOf } from '../../../data/rdb/magic.js';
import { versionOf } from '../../../engine/persistence/rdb/value-conversion.js';
import { asChecked } from './dataset.js';
import { Contents, walk } from '../format/snapshot-walk.js';
import { RestoreError, unfit } from './errors.js';
import type { RestoreObserver, RestoreRequest, RestoreResult } from './request.js';
import { checkDataset } from './target-checks.js';

export async function restoreToFile(
  platform: StoragePlatform,
  path: string,
  request: RestoreRequest,
  observer: RestoreObserver,
): Promise<RestoreResult> {
  const status = platform.disk.statusSync(path);
  // The rename would replace a pipe or a device, and its reader would get nothing.
  if (status?.isFile === false) throw new RestoreError('REFUSED', `${path} is not a regular file.`);
  if (!request.replaces && status !== null)
    throw new RestoreError('NOT_EMPTY', `${path} exists. Add --replace to overwrite it.`);
  const dataset = await request.source.open(request.untilMs, request.slots);
  // The file keeps expired keys. The server that loads it decides by its own clock.
  const selection = { pattern: request.pattern, slots: request.slots, nowMs: -Infinity };
  const versions = new Set<number>([DEFAULT_RDB_VERSION]);
  const contents = await checkDataset(request, observer, dataset, selection, (entry) =>
    versions.add(versionOf(entry)),
  );
  const dialects = [...versions].map(dialectOf);
  if (dialects.includes('redis') && dialects.includes('valkey'))
    unfit('the backup has types of both Redis and Valkey, which no file holds. Restore it into a server.');
  if (request.isDryRun) await publish(platform, path, null);
  else {
    await publish(platform, path, async (file) => {
      const [written, writer] = [new Contents(), new RawWriter()];
      writer.output.rawText(magicOf(maxOf(versions)));
      for (const source of contents.functions.values()) writeFunction(writer.output, source);
      const afterChunk = (): void => {
        file.writeSync(writer.take());
        observer.onProgress(written, contents);
      };
      await walk(
        asChecked(dataset),
        selection,
        { onEntry: (entry) => writer.copy(entry), afterChunk },
        written,
      );
      file.writeSync(writer.end());
    });
  }
  return { timeMs: dataset.timeMs, contents, targets: [path], replacedKeys: 0, isRepeated: false };
}

/** @param write null only tests whether a file can be created there */
async function publish(
  platform: StoragePlatform,
  name: string,
  write: ((file: FileHandle) => Promise<void>) | null,
): Promise<void> {
  const { disk, processes, random } = platform;
  const explain = (error: unknown): never => {
    throw isSystemError(error) ? new RestoreError('REFUSED', `${name}: ${systemErrorText(error)}`) : error;
  };
  const path = await platform.storage.realPath(name).catch(explain);
  const prefix = replacementPrefix(path);
  const temporary = temporaryPath(prefix, processes.pid, random.hex(UNIQUE_DIGITS));
  try {
    if (write !== null) removeLeftovers(platform, prefix);
    const file = disk.openSync(temporary, 'create', PRIVATE_FILE_MODE);
    try {
      await write?.(file);
    } finally {
      await new Promise<void>((resolve, reject) =>
        file.close((error) => (error === null ? resolve() : reject(error))),
      );
    }
    if (write === null) return disk.unlinkSync(temporary);
    await platform.storage.chownToOwnerOf(dirname(path), temporary);
    disk.publishFileSync(temporary, path);
  } catch (error) {
    if (disk.statusSync(temporary) !== null) disk.unlinkSync(temporary);
    explain(error);
  }
}
