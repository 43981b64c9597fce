/** A directory as backup storage. An object is written in `unfinished/`, synced, and then gets its name. */
import { link, mkdir, open, readdir, rename, rmdir, stat, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Platform } from '../../platform.js';
import {
  PRIVATE_FILE_MODE,
  PRIVATE_DIRECTORY_MODE,
  StorageError,
  UNLISTED,
  type ByteRange,
  type Storage,
} from '../../backup-storage.js';
import { codeOf, isDiskFull, systemErrorText, ignoringErrors } from '../../system-errors.js';
import { machineName } from '../machine.js';
import { chownToOwnerOf } from '../file-ownership.js';

const UNFINISHED = 'unfinished';
const LAST_NAME = '\uffff';
const READ_BYTES = 1024 * 1024;
const WRITE_BYTES = 512 * 1024;
/**
 * An unfinished file that is unchanged for this long is abandoned, because a writer gives up when its source has been silent for a minute.
 */
const MAX_WRITER_PAUSE_MS = 10 * 60_000;

export class DirectoryStorage implements Storage {
  constructor(
    readonly description: string,
    private readonly platform: Pick<Platform, 'clock' | 'random' | 'processes'>,
  ) {}

  async list(directory: string, after = '', through = LAST_NAME): Promise<string[]> {
    try {
      return (await this.namesIn(directory, after, through)).sort();
    } catch (error) {
      throw this.failure(directory, error);
    }
  }

  async *read(name: string, range?: ByteRange): AsyncIterable<Buffer> {
    try {
      const file = await open(this.pathOf(name), 'r');
      try {
        let at = range?.start ?? 0;
        const end = Math.min((await file.stat()).size, at + (range?.length ?? Infinity));
        while (at < end) {
          const buffer = Buffer.allocUnsafe(Math.min(READ_BYTES, end - at));
          const { bytesRead } = await file.read(buffer, 0, buffer.length, at);
          if (bytesRead === 0) return;
          at += bytesRead;
          yield buffer.subarray(0, bytesRead);
        }
      } finally {
        await file.close();
      }
    } catch (error) {
      if (codeOf(error) === 'ENOENT') throw new StorageError('missing', `${this.pathOf(name)} is missing.`);
      throw this.failure(name, error);
    }
  }

  create(name: string, bytes: Buffer): Promise<boolean> {
    return this.store(name, [bytes]);
  }

  async upload(name: string, bytes: AsyncIterable<Buffer>): Promise<void> {
    if (!(await this.store(name, inBlocks(bytes))))
      throw new StorageError('failed', `${this.pathOf(name)} exists.`);
  }

  async remove(name: string): Promise<void> {
    try {
      await unlink(this.pathOf(name)).catch(ignoringErrors('ENOENT'));
      // The directory of a snapshot or of an hour is removed with its last file.
      if (name.split('/').length > 2)
        await rmdir(dirname(this.pathOf(name))).catch(ignoringErrors('ENOENT', 'ENOTEMPTY', 'EEXIST'));
    } catch (error) {
      throw this.failure(name, error);
    }
  }

  async removeAbandoned(_directory: string, beforeMs: number): Promise<void> {
    const { clock, processes } = this.platform;
    for (const name of await this.list(`${UNFINISHED}/`)) {
      const [, pid, machine] = /^\w+\/[0-9a-f]+-(\d+)-(.*)$/.exec(name) ?? [];
      const hasEnded = machine === machineName() && !processes.isRunning(Number(pid));
      try {
        const status = await stat(this.pathOf(name)).catch(ignoringErrors('ENOENT'));
        if (
          status !== null &&
          (hasEnded || status.mtimeMs < Math.max(beforeMs, clock.nowMs() - MAX_WRITER_PAUSE_MS))
        )
          await this.remove(name);
      } catch (error) {
        throw this.failure(name, error);
      }
    }
  }

  private async namesIn(directory: string, after: string, through: string): Promise<string[]> {
    const entries = await readdir(this.pathOf(directory), { withFileTypes: true }).catch(
      ignoringErrors('ENOENT'),
    );
    const names: string[][] = [];
    for (const entry of entries ?? []) {
      const name = directory + entry.name;
      if (name > through) continue;
      if (!entry.isDirectory()) names.push(name > after ? [name] : []);
      else if (`${name}/${LAST_NAME}` > after)
        names.push(
          (await this.namesIn(`${name}/`, after, through).catch(ignoringErrors('EACCES'))) ?? [
            `${name}/${UNLISTED}`,
          ],
        );
    }
    return names.flat();
  }

  private async store(name: string, bytes: Iterable<Buffer> | AsyncIterable<Buffer>): Promise<boolean> {
    const { random, processes } = this.platform;
    const temporary = this.pathOf(`${UNFINISHED}/${random.hex(16)}-${processes.pid}-${machineName()}`);
    const path = this.pathOf(name);
    try {
      await this.makeDirectory(dirname(temporary));
      try {
        await writeDurably(temporary, bytes);
        await this.makeDirectory(dirname(path));
        await chownToOwnerOf(this.description, temporary);
        if (!(await publish(temporary, path))) return false;
      } finally {
        await unlink(temporary).catch(ignoringErrors('ENOENT'));
      }
      await syncDirectory(dirname(path));
      return true;
    } catch (error) {
      throw this.failure(name, error);
    }
  }

  private async makeDirectory(path: string): Promise<void> {
    const first = await mkdir(path, { recursive: true, mode: PRIVATE_DIRECTORY_MODE });
    if (first === undefined) return;
    for (let made = path; made.length >= first.length; made = dirname(made))
      await chownToOwnerOf(this.description, made);
    await syncDirectory(dirname(first));
    await syncDirectory(dirname(path));
  }

  private pathOf(name: string): string {
    return join(this.description, name);
  }

  /** Wraps system errors. Other errors come from the source of an upload, and are passed on unchanged. */
  private failure(name: string, error: unknown): unknown {
    if ((error as NodeJS.ErrnoException).syscall === undefined) return error;
    return new StorageError(
      isDiskFull(error) ? 'full' : 'failed',
      `${this.pathOf(name)}: ${systemErrorText(error)}`,
    );
  }
}

/** Collects chunks into blocks, because a copy costs less than a write for each small chunk. All blocks share one buffer. */
async function* inBlocks(bytes: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  const block = Buffer.allocUnsafe(WRITE_BYTES);
  let filled = 0;
  for await (const chunk of bytes) {
    for (let at = 0; at < chunk.length;) {
      const copied = chunk.copy(block, filled, at);
      at += copied;
      filled = (filled + copied) % WRITE_BYTES;
      if (filled === 0) yield block;
    }
  }
  yield block.subarray(0, filled);
}

async function writeDurably(path: string, bytes: Iterable<Buffer> | AsyncIterable<Buffer>): Promise<void> {
  const file = await open(path, 'wx', PRIVATE_FILE_MODE);
  try {
    for await (const chunk of bytes) await file.writeFile(chunk);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Returns false if the name exists. A link cannot replace a file, but some file systems have no links. */
async function publish(temporary: string, path: string): Promise<boolean> {
  try {
    await link(temporary, path);
    return true;
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false;
    if (!['EPERM', 'ENOTSUP', 'ENOSYS'].includes(codeOf(error))) throw error;
  }
  if ((await stat(path).catch(ignoringErrors('ENOENT'))) !== null) return false;
  await rename(temporary, path);
  return true;
}

/** Windows and some network file systems cannot sync a directory. */
async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, 'r').catch(ignoringErrors('EISDIR', 'EPERM', 'EACCES'));
  try {
    await directory?.sync().catch(ignoringErrors('EINVAL', 'EPERM', 'ENOTSUP'));
  } finally {
    await directory?.close();
  }
}
