/** An RDB file as the source of a restore. */
import { fileBlocks } from '../../check/file-blocks.js';
import type { Disk } from '../../platform/platform.js';
import { isSystemError, systemErrorText } from '../../platform/system-errors.js';
import type { Source } from './dataset.js';
import { RestoreError } from './errors.js';

/** @throws RestoreError */
export function plainFile(disk: Disk, path: string): Source {
  const version = disk.versionSync(path);
  if (version === null) throw new RestoreError('SOURCE', `${path}: No such file or directory`);
  async function* read(): AsyncIterable<Buffer> {
    // A server replaces its file at each save. The second pass must read the file that was checked.
    if (disk.versionSync(path) !== version)
      throw new RestoreError('SOURCE', `${path} has changed during the restore`);
    try {
      yield* fileBlocks(disk, path);
    } catch (error) {
      throw isSystemError(error) ? new RestoreError('SOURCE', `${path}: ${systemErrorText(error)}`) : error;
    }
  }
  return {
    name: disk.absolutePath(path),
    open: (untilMs) =>
      untilMs === null
        ? Promise.resolve({
            identity: version,
            timeMs: null,
            parts: [{ name: path, slots: null, isChecked: false, read }],
          })
        : Promise.reject(new RestoreError('SOURCE', `${path} holds one moment only. Leave out --until.`)),
  };
}
