/**
 * One rewrite of an AOF: a new base with the dataset at one point in time, and a new increment for the commands after that point.
 *
 * 1. The new increment is opened. If the AOF is in use, the manifest names it.
 * 2. Between two execution units the AOF continues in the new increment and the snapshot begins. An AOF that was just switched on does so
 *    immediately, unless another snapshot is running: after a full resynchronization, the commands that a replica applies have to reach the
 *    disk through the increment, not as part of the base.
 * 3. The snapshot becomes the new base and is made durable. Then the manifest names it. Then the replaced files are deleted.
 *
 * After a full resynchronization the received snapshot is used instead of a local one (replica-snapshot-base.ts).
 *
 * At all times the manifest on disk names files that hold the whole dataset. The rewrite can be aborted until its base is in place.
 */
import { isError } from '../../../base/platform/is-error.js';
import type { FileHandle } from '../../../base/platform/platform.js';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import type { WritableRdbVersion } from '../../../data/rdb/format.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import type { Server } from '../../server/server.js';
import { SnapshotFile } from '../snapshot/snapshot-file.js';
import type { SnapshotWalk } from '../snapshot/snapshot-walk.js';
import { UnwritableData } from '../snapshot/rdb-version-choice.js';
import type { Snapshots } from '../snapshots.js';
import type { TemporaryFile } from '../temporary-files.js';
import { CommandBase, CommandFrame } from './base-file.js';
import type { AofDirectory } from './aof-directory.js';
import { nextBase, nextIncrement, withBase, withIncrement, type AofFile } from './manifest.js';

type ServerParts = Pick<
  Server,
  'config' | 'keyspace' | 'log' | 'nowMs' | 'persistenceStatus' | 'platform' | 'propagation' | 'suspension'
>;

/**
 * The effect of a rewrite on the AOF. `continue`: the AOF continues in another file. `begin`: the AOF was just switched on, and its first
 * file becomes part of it together with the base. `base only`: there is no AOF, and only a base is written.
 */
export type RewriteMode = 'continue' | 'begin' | 'base only';

export interface RewriteOwner {
  /**
   * Called at the moment of the snapshot: commands go to this file from now on. Returns false when that is impossible.
   */
  switchLogTo(handle: FileHandle): boolean;
  /**
   * Called as soon as a restart would load the new base.
   * @param isSavedSince a save has begun after that base's point in time
   */
  readonly onNewBase: (isSavedSince: boolean) => void;
  /** After an error the old base is still in use. Not called after {@link Rewrite.abort}. */
  onDone(error: Error | null): void;
}

type State = 'preparing' | 'waiting' | 'writing' | 'committing' | 'over';

export class Rewrite {
  private state: State = 'preparing';
  /** The new increment, until the AOF continues in it. */
  private handle: FileHandle | null = null;
  /** The increment of an AOF that was just switched on. It gets its name together with the base. */
  private firstIncrement: TemporaryFile | null = null;
  private walk: SnapshotWalk | null = null;
  private file: SnapshotFile | null = null;
  private isBehind = false;
  private isConverting = false;
  /** The number of saves before the base's point in time. */
  private earlierSaves = 0;

  constructor(
    private readonly server: ServerParts,
    private readonly snapshots: Snapshots,
    private readonly directory: AofDirectory,
    private readonly mode: RewriteMode,
    private readonly owner: RewriteOwner,
    /** A snapshot received from the master, only in the mode `begin`. It is used before {@link begin} returns. */
    private readonly received: TemporaryFile | null,
  ) {}

  /** The caller makes sure that no other rewrite is running. */
  begin(): void {
    try {
      this.directory.make();
      this.directory.loadEarlier();
    } catch (error) {
      const { appenddirname } = this.server.config.values;
      return this.fail(error, `Can't open or create append-only dir ${appenddirname}`);
    }
    if (this.mode === 'base only') this.beginWhenIdle();
    else if (this.mode === 'begin') this.openFirstIncrement();
    else this.openIncrement();
  }

  /** Begins a rewrite that was waiting for another snapshot to end. */
  onSnapshotIdle(): void {
    // The snapshot may have ended in the middle of an execution unit.
    this.server.platform.timers.endOfTurn(() => {
      if (this.state === 'waiting') this.beginWhenIdle();
    });
  }

  /** Returns false if it is too late, and the rewrite will complete. */
  abort(): boolean {
    if (this.state === 'committing') return false;
    if (this.state === 'over') return true;
    this.state = 'over';
    this.walk?.abort('the rewrite of the append-only log was aborted');
    this.file?.onAborted();
    this.discardIncrement();
    return true;
  }

  private openFirstIncrement(): void {
    const { server, directory } = this;
    const { name } = nextIncrement(directory.manifest, directory.baseName);
    try {
      this.firstIncrement = directory.temporaries.create('increment');
    } catch (error) {
      return this.fail(error, `Can't open the append-only file ${name}`);
    }
    this.handle = this.firstIncrement.handle;
    server.log.notice(`Creating AOF incr file ${name} on background rewrite`);
    if (this.received === null) this.beginWhenIdle();
    else this.adopt(this.received, this.handle);
  }

  /** The manifest on disk has no file of the new name, so the old AOF stays valid until the commit. */
  private adopt(received: TemporaryFile, increment: FileHandle): void {
    const { server, directory } = this;
    const base = nextBase(directory.manifest, directory.baseName, 'rdb');
    const problem = "Can't make the snapshot of the master the AOF base file";
    if (!this.switchLogTo(increment)) return;
    try {
      received.replace(directory.pathOf(base.name));
    } catch (error) {
      return this.fail(error, problem);
    }
    server.log.notice(`The snapshot of the master becomes the AOF base file ${textFromBytes(base.name)}`);
    server.platform.disk.syncDirectory(directory.path, (error) => {
      if (error !== null) this.fail(error, problem);
      else if (this.state !== 'over') this.commit(base);
    });
  }

  private openIncrement(): void {
    const { server, directory } = this;
    directory.update(
      (manifest) => {
        if (this.state === 'over') return null;
        const file = nextIncrement(manifest, directory.baseName);
        this.handle = directory.create(file.name);
        server.log.notice(`Creating AOF incr file ${file.name} on background rewrite`);
        return withIncrement(manifest, file);
      },
      (error) => {
        if (error === null) this.beginWhenIdle();
        else
          this.fail(
            error,
            this.handle === null ? "Can't open the append-only file" : "Can't write the manifest",
          );
      },
    );
  }

  private beginWhenIdle(): void {
    const { snapshots, handle } = this;
    if (this.state === 'over') return;
    this.state = 'waiting';
    if (snapshots.isRunning) return;
    // The base must not contain half of a script.
    const { suspension } = this.server;
    if (suspension.isActive) return suspension.afterwards(() => this.onSnapshotIdle());
    const version = snapshots.fileVersion;
    if (version instanceof UnwritableData) return this.fail(version, "Can't rewrite the append-only log");
    if (this.switchLogTo(handle)) this.write(version);
  }

  /** Returns false if the rewrite has failed. */
  private switchLogTo(handle: FileHandle | null): boolean {
    const { server, owner } = this;
    // Changes made outside of commands (expired keys) are propagated before the snapshot begins.
    server.propagation.endUnit(true);
    this.handle = null;
    if (handle !== null && !owner.switchLogTo(handle)) {
      handle.close(() => undefined);
      this.fail(new Error('the log could not be written'), "Can't continue the log in another file");
      return false;
    }
    this.state = 'writing';
    this.earlierSaves = server.persistenceStatus.saves;
    return true;
  }

  private write(version: WritableRdbVersion): void {
    const { server, snapshots, directory } = this;
    const { values } = server.config;
    const base = nextBase(
      directory.manifest,
      directory.baseName,
      values['aof-use-rdb-preamble'] ? 'rdb' : 'aof',
    );
    const timestamp = values['aof-timestamp-enabled'] ? Math.floor(server.nowMs / 1000) : null;
    const position = snapshots.filePosition();
    const frame = values['aof-use-rdb-preamble']
      ? snapshots.newBaseFrame(version, position)
      : new CommandFrame(
          snapshots.functions,
          timestamp,
          position,
          snapshots.baseCommands.flatMap((commands) => commands()),
          values['aof-checksum'],
        );
    const file = new SnapshotFile(
      server.platform,
      { createTemporary: () => directory.temporaries.create('base'), path: directory.pathOf(base.name) },
      frame,
      values['aof-rewrite-incremental-fsync'],
      {
        onBackpressure: (isBehind) => {
          this.isBehind = isBehind;
          this.updatePace();
        },
        onDone: (error) => {
          if (this.state === 'over') return;
          if (error !== null) return this.fail(error, 'Write error writing append only file on disk');
          server.log.notice('Successfully created the temporary AOF base file');
          server.log.notice('Background AOF rewrite terminated with success');
          server.log.notice(
            `Successfully renamed the temporary AOF base file into ${textFromBytes(base.name)}`,
          );
          this.commit(base);
        },
      },
    );
    this.file = file;
    const receiver = values['aof-use-rdb-preamble']
      ? file
      : new CommandBase(file, server.platform.timers, server.keyspace.limits, version, (isHeld) => {
          this.isConverting = isHeld;
          this.updatePace();
        });
    this.walk = snapshots.begin(
      {
        onBytes: (bytes, walk) => receiver.onBytes(bytes, walk),
        onComplete: () => receiver.onComplete(),
        onAborted: (reason) => {
          receiver.onAborted();
          this.fail(new Error(reason), 'The snapshot for the rewrite was aborted');
        },
      },
      version,
    );
  }

  private updatePace(): void {
    if (this.isBehind || this.isConverting) this.walk?.pause();
    else this.walk?.resume();
  }

  private commit(base: AofFile): void {
    const { server, directory, owner, mode, firstIncrement } = this;
    this.state = 'committing';
    directory.update(
      (manifest) => {
        if (firstIncrement === null) return withBase(manifest, base, mode === 'continue' ? 1 : 0);
        const increment = nextIncrement(manifest, directory.baseName);
        firstIncrement.replace(directory.pathOf(increment.name));
        server.log.notice(`Successfully renamed the temporary AOF incr file into ${increment.name}`);
        return withBase(withIncrement(manifest, increment), base, 1);
      },
      (error) => {
        if (error !== null) return this.fail(error, "Can't write the manifest");
        directory.deleteHistory(() => {
          this.state = 'over';
          owner.onDone(null);
        });
      },
      () => owner.onNewBase(server.persistenceStatus.saves > this.earlierSaves),
    );
  }

  private fail(error: unknown, what: string): void {
    if (this.state === 'over') return;
    this.state = 'over';
    this.walk?.abort(what);
    this.discardIncrement();
    this.server.log.warning(`${what}: ${systemErrorText(error)}`);
    this.owner.onDone(isError(error) ? error : new Error(String(error)));
  }

  /**
   * A first increment is removed, because it cannot be loaded without its base. Another one that holds no commands is closed. If the
   * manifest names it already, the AOF continues in it after a restart.
   */
  private discardIncrement(): void {
    this.firstIncrement?.remove();
    this.handle?.close(() => undefined);
    this.handle = null;
  }
}
