/** Where a server finds the files of its member. The configuration is in `member/`, or for a shard in `shard-N/member/`. */
import { basename, dirname, join } from 'node:path';
import type { Disk } from '../../base/platform/platform.js';

export const STATE_FILE = 'member.json';
export const SHARD_DIRECTORY = /^shard-\d+$/;

/** The directory with the member's state, its ledger and its addresses. */
export function sharedDirectoryOf(configPath: string, disk: Disk): string {
  const configDirectory = dirname(configPath);
  // The name `shard-N` is not enough, because an operator may have given it to the data directory of a whole member.
  const isShard =
    SHARD_DIRECTORY.test(basename(dirname(configDirectory))) &&
    disk.versionSync(join(configDirectory, STATE_FILE)) === null;
  return isShard ? join(configDirectory, '..', '..', basename(configDirectory)) : configDirectory;
}
