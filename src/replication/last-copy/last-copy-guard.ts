/**
 * Saves a dataset to an RDB file before it is replaced or dropped, unless another server is known to have its acknowledged writes.
 * It guards the servers of members and of durable groups. Any other server obeys its operator, as Redis does.
 */
import type { Timer } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import type { Persistence } from '../../engine/persistence/persistence.js';
import { SnapshotFile } from '../../engine/persistence/snapshot/snapshot-file.js';
import type { SnapshotWalk } from '../../engine/persistence/snapshot/snapshot-walk.js';
import type { Server } from '../../engine/server/server.js';
import { coverageOf, type Coverage, type DatasetPlace } from './coverage.js';

type Doubt = Exclude<Coverage, 'covered'>;

/** Each kind has its own limit, so that routine files never displace those of an incident. */
const FILES: Readonly<Record<Doubt, { readonly prefix: string; readonly maxCount: number }>> = {
  doubtful: { prefix: 'lost-data', maxCount: 3 },
  unknown: { prefix: 'replaced-data', maxCount: 1 },
};
const BUSY_RETRY_MS = 100;
const FAILURE_RETRY_MS = 5000;

export interface LastCopyContext {
  readonly server: Server;
  readonly persistence: Persistence;
  readonly isDurable: () => boolean;
  /** The term of the dataset. Unlike its position, it outlasts the server's membership in the group. */
  readonly term: () => string | undefined;
  /** The place of a log that the server has not loaded; null if its dataset is in memory. */
  readonly unloadedPlace: () => DatasetPlace | null;
  /** The link to the master may connect again. */
  readonly onIdle: () => void;
}

export class LastCopyGuard {
  /** A save is running, or is waiting for its turn. Each attempt to synchronize would cost the master a snapshot. */
  holdsLink = false;
  /** The count of changes at which the dataset was saved, or was known to be on a live master. */
  private securedAtChange: number | null = null;
  private timer: Timer | null = null;

  constructor(private readonly context: LastCopyContext) {
    context.server.closeListeners.push(() => this.timer?.cancel());
  }

  /** Whether a snapshot from this source may replace the dataset now. If not, the dataset is being saved. */
  allowsReplacement(source: DatasetPlace): boolean {
    const { persistence, term, unloadedPlace } = this.context;
    const unloaded = unloadedPlace();
    // After a refusal the server loads its log, and the next attempt saves it.
    if (unloaded !== null) return coverageOf(unloaded, source) === 'covered';
    const coverage = coverageOf({ ...persistence.snapshots.streamPosition(), term: term() }, source);
    return coverage === 'covered' || this.secure(coverage);
  }

  /** The same for a cluster node that leaves its shard. @param isFollowing its master is alive, and so has all of its data */
  allowsLeaving(isFollowing: boolean): boolean {
    if (isFollowing) this.securedAtChange = this.context.server.keyspace.dirty;
    return this.secure('doubtful');
  }

  onDatasetReplaced(): void {
    this.securedAtChange = null;
  }

  private secure(doubt: Doubt): boolean {
    const { server, isDurable, term } = this.context;
    const isGuarded = server.administration !== null || (isDurable() && term() !== undefined);
    if (!isGuarded || server.keyspace.size === 0 || this.securedAtChange === server.keyspace.dirty)
      return true;
    if (!this.holdsLink) this.after(0, () => this.save(doubt));
    this.holdsLink = true;
    return false;
  }

  private save(doubt: Doubt): void {
    const { server, persistence } = this.context;
    const { snapshots, saving, temporaries } = persistence;
    const { keyspace, log } = server;
    if (saving.isBusy || server.suspension.isActive || server.persistenceStatus.loading !== null)
      return this.after(BUSY_RETRY_MS, () => this.save(doubt));
    const { dirty, size } = keyspace;
    const path = this.directory + this.nameFor(doubt);
    const end = (problem: string | null): void => {
      if (problem !== null) {
        log.warning(`The data cannot be saved to ${path}: ${problem}. This server keeps them, and waits.`);
        return this.after(FAILURE_RETRY_MS, () => this.release());
      }
      log.warning(
        `This server's ${size} keys are about to be replaced, and may have acknowledged writes that no other server has. ` +
          `They are kept in ${path}.`,
      );
      this.securedAtChange = dirty;
      this.removeOldFiles(doubt, path);
      this.release();
    };
    let isWalking = true;
    const version = snapshots.ownVersion;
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
  private nameFor(doubt: Doubt): string {
    const { server, persistence } = this.context;
    const position = persistence.snapshots.streamPosition();
    const identity =
      position === null ? server.runId.slice(0, 8) : `${position.replid.slice(0, 8)}-${position.offset}`;
    const files = this.filesOf(doubt);
    const same = position === null ? undefined : files.find(({ name }) => name.endsWith(`-${identity}.rdb`));
    return same?.name ?? `${FILES[doubt].prefix}-${(files.at(0)?.number ?? 0) + 1}-${identity}.rdb`;
  }

  /** The newest comes first. */
  private filesOf(doubt: Doubt): { readonly name: string; readonly number: number }[] {
    const pattern = new RegExp(`^${FILES[doubt].prefix}-(\\d+)-[\\w-]+\\.rdb$`);
    const names = this.attempt('list', () =>
      this.context.server.platform.disk.listDirectorySync(this.directory),
    );
    return (names ?? [])
      .filter((name) => pattern.test(name))
      .map((name) => ({ name, number: Number(pattern.exec(name)?.[1]) }))
      .sort((a, b) => b.number - a.number);
  }

  private removeOldFiles(doubt: Doubt, savedPath: string): void {
    const { platform, log } = this.context.server;
    const others = this.filesOf(doubt)
      .map(({ name }) => this.directory + name)
      .filter((path) => path !== savedPath);
    for (const path of others.slice(FILES[doubt].maxCount - 1)) {
      log.warning(`Deleting ${path}, because the limit for such files is ${FILES[doubt].maxCount}.`);
      this.attempt('remove', () => platform.disk.unlinkSync(path));
    }
  }

  private attempt<Result>(verb: string, work: () => Result): Result | null {
    try {
      return work();
    } catch (error) {
      if (!isSystemError(error)) throw error;
      this.context.server.log.warning(`Cannot ${verb} files in ${this.directory}: ${systemErrorText(error)}`);
      return null;
    }
  }

  private get directory(): string {
    return this.context.persistence.aof.directory.inDataDirectory('');
  }

  private after(delayMs: number, work: () => void): void {
    this.timer = this.context.server.platform.timers.after(delayMs, work);
  }

  private release(): void {
    this.holdsLink = false;
    this.context.server.beginTurn();
    this.context.onIdle();
  }
}
