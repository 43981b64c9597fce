/** Writes the files in which a server keeps data that it is about to discard, and limits their number. */
import type { Timer } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import type { Persistence } from '../../engine/persistence/persistence.js';
import { SnapshotFile } from '../../engine/persistence/snapshot/snapshot-file.js';
import type { SnapshotWalk } from '../../engine/persistence/snapshot/snapshot-walk.js';
import type { Server } from '../../engine/server/server.js';
import { nextRewoundWritesName, removeOldFiles as removeOldTails } from '../rewind/rewound-writes.js';
import { BacklogTailExport, type TailSource } from './backlog-tail-export.js';

/**
 * Why data are saved before they are discarded. `doubtful`: an incident. `diverged`: a failover has left writes behind. `unknown`: no
 * evidence either way.
 */
export type SaveReason = 'doubtful' | 'diverged' | 'unknown';

/** Each kind has its own limit, so that routine files never displace those of an incident. */
const FILES: Readonly<Record<SaveReason, { readonly prefix: string; readonly maxCount: number }>> = {
  doubtful: { prefix: 'lost-data', maxCount: 3 },
  diverged: { prefix: 'rewound-data', maxCount: 2 },
  unknown: { prefix: 'replaced-data', maxCount: 1 },
};
const BUSY_RETRY_MS = 100;

type Done = (problem: string | null) => void;

export class DiscardedDataFiles {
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
  saveTail(source: TailSource, offset: number, done: Done): void {
    const { server, persistence, directory } = this;
    const name = nextRewoundWritesName(this.fileNames, offset);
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
