/** Writes a dataset as one RDB file, in the oldest version that holds its types. The file appears only when it is whole. */
import { dirname } from 'node:path';
import { RawWriter } from '../../persistence/rdb/raw-writer.js';
import { writeFunction } from '../../persistence/rdb/writer.js';
import { giveToOwnerOf, PRIVATE_FILE_MODE } from '../../platform/node/owners.js';
import type { FileHandle, Platform } from '../../platform/platform.js';
import { isSystemError, systemErrorText } from '../../platform/system-errors.js';
import {
  removeLeftovers,
  replacementPrefix,
  temporaryPath,
  UNIQUE_DIGITS,
} from '../../platform/temporary-paths.js';
import { dialectOf } from '../../rdb/dialect.js';
import { DEFAULT_RDB_VERSION } from '../../rdb/format.js';
import { magicOf } from '../../rdb/magic.js';
import { versionOf } from '../../persistence/rdb/conversion.js';
import { asChecked, Contents, walk, type Dataset, type Selection, type Visitor } from './dataset.js';
import { RestoreError } from './errors.js';
import {
  refuseIncomplete,
  type RestoreObserver,
  type RestoreRequest,
  type RestoreResult,
} from './request.js';
import { decode } from './target-checks.js';

/** @throws RestoreError */
export async function restoreToFile(
  platform: Platform,
  path: string,
  request: RestoreRequest,
  observer: RestoreObserver,
): Promise<RestoreResult> {
  if (!request.replaces && platform.disk.statusSync(path) !== null)
    throw new RestoreError('NOT_EMPTY', `${path} exists. With --replace it is overwritten.`);
  const dataset = await request.source.open(request.untilMs);
  // The file keeps expired keys. The server that loads it decides by its own clock.
  const selection = { pattern: request.pattern, nowMs: -Infinity };
  const contents = new Contents();
  const version = await checkVersion(dataset, selection, contents, observer);
  refuseIncomplete(request, contents);
  if (!request.isDryRun) {
    await publish(platform, path, async (file) => {
      const [written, writer] = [new Contents(), new RawWriter()];
      writer.output.rawText(magicOf(version));
      for (const source of contents.functions.values()) writeFunction(writer.output, source);
      const afterChunk = (): Promise<void> => {
        file.writeSync(writer.take());
        return Promise.resolve(observer.onProgress(written, contents));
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

/** Reads the whole dataset, and returns the version that it needs. */
async function checkVersion(
  dataset: Dataset,
  selection: Selection,
  contents: Contents,
  observer: RestoreObserver,
): Promise<number> {
  const versions = new Set<number>([DEFAULT_RDB_VERSION]);
  const visitor: Visitor = {
    onEntry: (entry) => void versions.add(versionOf(entry)),
    afterChunk: () => Promise.resolve(observer.onProgress(contents, null)),
  };
  await walk(dataset, selection, visitor, contents);
  if (!contents.hasChecksums) await walk(dataset, selection, { onEntry: decode });
  const dialects = [...versions].map(dialectOf);
  if (dialects.includes('redis') && dialects.includes('valkey'))
    throw new RestoreError(
      'UNFIT',
      'the backup has types of both Redis and Valkey, which no file holds. Restore it into a server.',
    );
  return [...versions].reduce((a, b) => Math.max(a, b));
}

async function publish(
  platform: Platform,
  path: string,
  write: (file: FileHandle) => Promise<void>,
): Promise<void> {
  const { disk, processes, random } = platform;
  const prefix = replacementPrefix(path);
  const temporary = temporaryPath(prefix, processes.pid, random.hex(UNIQUE_DIGITS));
  try {
    removeLeftovers(platform, prefix);
    const file = disk.openSync(temporary, 'create', PRIVATE_FILE_MODE);
    try {
      await write(file);
    } finally {
      await new Promise<void>((resolve, reject) =>
        file.close((error) => (error === null ? resolve() : reject(error))),
      );
    }
    await giveToOwnerOf(dirname(path), temporary);
    disk.publishFileSync(temporary, path);
  } catch (error) {
    if (disk.statusSync(temporary) !== null) disk.unlinkSync(temporary);
    throw isSystemError(error) ? new RestoreError('REFUSED', `${path}: ${systemErrorText(error)}`) : error;
  }
}
