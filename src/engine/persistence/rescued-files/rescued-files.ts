/** Writes the files in which a server keeps data that it is about to discard, and limits their number. */
import type { Timer } from '../../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import type { Persistence } from '../persistence.js';
import { SnapshotFile } from '../snapshot/snapshot-file.js';
import type { SnapshotWalk } from '../snapshot/snapshot-walk.js';
import type { Server } from '../../server/server.js';
import { BacklogTailExport, type TailSource } from './backlog-tail-export.js';

/**
 * Why data are saved before they are discarded. `lost`: an incident. `diverged`: a failover has left writes behind. `unknown`: no
 * evidence either way.
 */
export type SaveReason = 'lost' | 'diverged' | 'unknown';

/** Each kind has its own limit, so that routine files never displace those of an incident. */
const FILES: Readonly<Record<SaveReason, { readonly prefix: string; readonly maxCount: number }>> = {
  lost: { prefix: 'lost-data', maxCount: 3 },
  diverged: { prefix: 'rewound-data', maxCount: 2 },
  unknown: { prefix: 'replaced-data', maxCount: 1 },
};
const BUSY_RETRY_MS = 100;
const MAX_REWOUND_FILES = 10;
const MAX_REWOUND_BYTES = 256 * 1024 * 1024;
const ROUTINE_FILE = /^rewound-writes-(\d+)-\d+\.aof$/;

type Done = (problem: string | null) => void;

export class RescuedFiles {
  private timer: Timer | null = null;
  private tailCopy: BacklogTailExport | null = null;

  constructor(
    private readonly server: Server,
    private readonly persistence: Persistence,
  ) {
    server.closeListeners.push(() => {
      this.timer?.cancel();
      this.tailCopy?.cancel();
    });
  }

  /** @param offset the last offset before the writes to save */
  saveTail(reason: 'lost' | 'diverged', source: TailSource, offset: number, done: Done): void {
    const { server, persistence, directory } = this;
    const routineName = nextRewoundWritesName(this.fileNames, offset);
    const name = reason === 'lost' ? `lost-writes-${server.nowMs}-${offset}.aof` : routineName;
    this.tailCopy = new BacklogTailExport(
      server,
      persistence.temporaries,
      source,
      directory + name,
      (result) => {
        this.tailCopy = null;
        if ('problem' in result) return done(result.problem);
        if (result.writeCount > 0) {
          server.log.warning(
            `The master lacks this server's last ${result.writeCount} writes. They are kept in ${directory}${name}.`,
          );
          removeOldTails(server, directory, name);
        }
        done(null);
      },
    );
  }

  saveSnapshot(saveReason: SaveReason, done: Done, delayMs = 0): void {
    const { server, persistence } = this;
    this.timer = server.platform.timers.after(delayMs, () => {
      if (
        persistence.saving.isBusy ||
        server.suspension.isActive ||
        server.persistenceStatus.loading !== null
      )
        this.saveSnapshot(saveReason, done, BUSY_RETRY_MS);
      else this.writeSnapshot(saveReason, done);
    });
  }

  private writeSnapshot(saveReason: SaveReason, done: Done): void {
    const { server } = this;
    const { snapshots, temporaries } = this.persistence;
    const { size } = server.keyspace;
    const path = this.directory + this.nameFor(saveReason);
    const end = (problem: string | null): void => {
      if (problem !== null) return done(`The data cannot be saved to ${path}: ${problem}`);
      server.log.warning(
        `This server's ${size} keys are about to be replaced, and may have acknowledged writes that no other server has. ` +
          `They are kept in ${path}.`,
      );
      this.removeOldFiles(saveReason, path);
      done(null);
    };
    let isWalking = true;
    const version = snapshots.preferredVersion;
    const file = new SnapshotFile(
      server.platform,
      { path, createTemporary: () => temporaries.create('snapshot') },
      snapshots.newFrame(version, null),
      true,
      {
        onBackpressure: (isBehind) => (isBehind ? walk.pause() : walk.resume()),
        onDone: (error) => {
          const problem = error && systemErrorText(error);
          if (problem !== null && isWalking) walk.abort(problem);
          else end(problem);
        },
      },
    );
    const walk: SnapshotWalk = snapshots.begin(
      {
        onBytes: (bytes, from) => file.onBytes(bytes, from),
        onComplete: () => {
          isWalking = false;
          file.onComplete();
        },
        onAborted: (reason) => {
          file.onAborted();
          end(reason);
        },
      },
      version,
    );
  }

  /** A dataset that is saved again after a restart gets its former name, so that it displaces no other one. */
  private nameFor(saveReason: SaveReason): string {
    const { server, persistence } = this;
    const position = persistence.snapshots.streamPosition();
    const identity =
      position === null ? server.runId.slice(0, 8) : `${position.replid.slice(0, 8)}-${position.offset}`;
    const files = this.filesOf(saveReason);
    const same = position === null ? undefined : files.find(({ name }) => name.endsWith(`-${identity}.rdb`));
    return same?.name ?? `${FILES[saveReason].prefix}-${(files.at(0)?.number ?? 0) + 1}-${identity}.rdb`;
  }

  /** The existing files of one kind, the newest first. */
  private filesOf(saveReason: SaveReason): { readonly name: string; readonly number: number }[] {
    const pattern = new RegExp(`^${FILES[saveReason].prefix}-(\\d+)-[\\w-]+\\.rdb$`);
    return this.fileNames
      .filter((name) => pattern.test(name))
      .map((name) => ({ name, number: Number(pattern.exec(name)?.[1]) }))
      .sort((a, b) => b.number - a.number);
  }

  private removeOldFiles(saveReason: SaveReason, savedPath: string): void {
    const { platform, log } = this.server;
    const others = this.filesOf(saveReason)
      .map(({ name }) => this.directory + name)
      .filter((path) => path !== savedPath);
    for (const path of others.slice(FILES[saveReason].maxCount - 1)) {
      log.warning(`Deleting ${path}, because the limit for such files is ${FILES[saveReason].maxCount}.`);
      this.attempt('remove', () => platform.disk.unlinkSync(path));
    }
  }

  private attempt<Result>(verb: string, work: () => Result): Result | null {
    try {
      return work();
    } catch (error) {
      if (!isSystemError(error)) throw error;
      this.server.log.warning(`Cannot ${verb} files in ${this.directory}: ${systemErrorText(error)}`);
      return null;
    }
  }

  private get fileNames(): readonly string[] {
    return this.attempt('list', () => this.server.platform.disk.listDirectorySync(this.directory)) ?? [];
  }

  private get directory(): string {
    return this.persistence.aof.directory.inDataDirectory('');
  }
}

/** Outside a durable group there are no terms, so the files are numbered. */
export function nextRewoundWritesName(names: readonly string[], offset: number): string {
  const last = names.reduce((max, name) => Math.max(max, Number(ROUTINE_FILE.exec(name)?.[1] ?? 0)), 0);
  return `rewound-writes-${last + 1}-${offset}.aof`;
}

export function removeOldTails({ platform: { disk }, log }: Server, directory: string, newest: string): void {
  const ageRank = (name: string): number =>
    name === newest ? -Infinity : -Number(ROUTINE_FILE.exec(name)?.[1]);
  try {
    const names = disk.listDirectorySync(directory).filter((name) => ROUTINE_FILE.test(name));
    let totalBytes = 0;
    for (const [index, name] of names.sort((a, b) => ageRank(a) - ageRank(b)).entries()) {
      totalBytes += disk.statusSync(directory + name)?.sizeBytes ?? 0;
      if (index > 0 && (index >= MAX_REWOUND_FILES || totalBytes > MAX_REWOUND_BYTES))
        disk.unlinkSync(directory + name);
    }
  } catch (error) {
    if (!isSystemError(error)) throw error;
    log.warning(`Cannot remove old rewound-writes files: ${systemErrorText(error)}`);
  }
}
