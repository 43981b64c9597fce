/**
 * Migrates directories of earlier versions, whose servers wrote no append-only log: the newest snapshot becomes the
 * base file of the master's log. It may be a replica's snapshot, because a replica keeps the one that it received from
 * its master.
 */
import type { Disk } from '../../../base/platform/platform.js';

const SNAPSHOT = 'dump.rdb';
const LOG_DIRECTORY = 'appendonlydir';
const BASE = 'appendonly.aof.1.base.rdb';
const MANIFEST = `file ${BASE} seq 1 type b\n`;
/** The creation time is among the first fields of a snapshot. */
const HEAD_BYTES = 1024;
const CREATION_TIME = Buffer.from('\x05ctime\xc2', 'latin1');

/** Does nothing if the master has a log. @param master the master's directory */
export async function makeLogFromSnapshot(
  disk: Disk,
  master: string,
  replicas: readonly string[],
): Promise<void> {
  const log = `${master}/${LOG_DIRECTORY}`;
  if (disk.statusSync(log) !== null) return;
  // The log appears by a single rename. After an interruption the next start continues with the existing files.
  const unfinished = `${log}.new`;
  if (disk.statusSync(`${unfinished}/${BASE}`) === null) {
    const newest = await newestSnapshot(disk, [master, ...replicas]);
    if (newest === null) return;
    disk.makeDirectorySync(unfinished);
    disk.writeFileSync(`${unfinished}/appendonly.aof.manifest`, Buffer.from(MANIFEST));
    disk.renameSync(newest, `${unfinished}/${BASE}`);
  }
  disk.renameSync(unfinished, log);
}

async function newestSnapshot(disk: Disk, directories: readonly string[]): Promise<string | null> {
  let newest: { readonly path: string; readonly createdAt: number } | null = null;
  for (const directory of directories) {
    const path = `${directory}/${SNAPSHOT}`;
    if (disk.statusSync(path) === null) continue;
    const head = await readHead(disk, path);
    const place = head.indexOf(CREATION_TIME);
    const createdAt = place === -1 ? 0 : head.readUInt32LE(place + CREATION_TIME.length);
    if (newest === null || createdAt > newest.createdAt) newest = { path, createdAt };
  }
  return newest?.path ?? null;
}

function readHead(disk: Disk, path: string): Promise<Buffer> {
  const file = disk.openSync(path, 'read');
  return new Promise((resolve, reject) => {
    file.read(HEAD_BYTES, (error, bytes) => {
      const head = Buffer.from(bytes);
      file.close(() => (error === null ? resolve(head) : reject(error)));
    });
  });
}
