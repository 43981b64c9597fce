/** Measures the snapshot of the dataset and writes it to a rescued file, whenever no other snapshot or load is running. */
import type { Timer } from '../../../base/platform/platform.js';
import type { Server } from '../../server/server.js';
import { EMPTY_CHECKSUM, extendChecksum, formatChecksum } from '../aof/checksum.js';
import { SnapshotFile } from '../snapshot/snapshot-file.js';
import type { SnapshotWalk } from '../snapshot/snapshot-walk.js';
import { problemOf, type SaveProblem, type Written } from './save-problem.js';
import type { Snapshots } from '../snapshots.js';
import type { TemporaryFiles } from '../temporary-files.js';

type ServerParts = Pick<
  Server,
  'closeListeners' | 'config' | 'keyspace' | 'persistenceStatus' | 'platform' | 'suspension'
>;

const BUSY_RETRY_MS = 100;

export class DatasetWriter {
  private timer: Timer | null = null;
  private measured = { version: '', bytes: 0 };

  constructor(
    private readonly server: ServerParts,
    private readonly snapshots: Snapshots,
    private readonly temporaries: TemporaryFiles,
    private readonly isSaving: () => boolean,
  ) {
    server.closeListeners.push(() => this.timer?.cancel());
  }

  /** The stream position, which names the dataset across restarts. Null without one, and if a replica may have writes of its own. */
  get identity(): string | null {
    const position = this.snapshots.streamPosition();
    if (position === null || !this.server.config.values['replica-read-only']) return null;
    return `${position.replid.slice(0, 8)}-${position.offset}`;
  }

  /** The size of the snapshot; null unless it was measured since the last change. */
  get measuredBytes(): number | null {
    return this.measured.version === this.version ? this.measured.bytes : null;
  }

  whenIdle(work: () => void, delayMs = 0): void {
    const { server } = this;
    this.timer = server.platform.timers.after(delayMs, () => {
      const isBusy =
        this.isSaving() || server.suspension.isActive || server.persistenceStatus.loading !== null;
      if (isBusy) this.whenIdle(work, BUSY_RETRY_MS);
      else work();
    });
  }

  /** Serializes the dataset without writing it. The result is kept, so a server that waits for space does this once. */
  measure(done: (bytes: number) => void): void {
    const { snapshots } = this;
    if (this.measuredBytes !== null) return done(this.measuredBytes);
    this.whenIdle(() => {
      const format = snapshots.preferredVersion;
      const measured = { version: this.version, bytes: snapshots.newFrame(format, null).header().length };
      const onBytes = (bytes: Buffer, walk: SnapshotWalk): void => {
        measured.bytes += bytes.length;
        walk.recycle(bytes);
      };
      const onComplete = (): void => done((this.measured = measured).bytes);
      snapshots.begin({ onBytes, onComplete, onAborted: () => this.measure(done) }, format);
    });
  }

  /** @param pathOf gets the {@link identity}, or else the checksum of the keys. It is called late, because other servers add files too. */
  write(pathOf: (identity: string) => string, done: Written): void {
    const { snapshots, temporaries } = this;
    this.whenIdle(() => {
      const { identity } = this;
      const format = snapshots.preferredVersion;
      const target = { path: '', createTemporary: () => temporaries.create('snapshot') };
      let checksum = EMPTY_CHECKSUM;
      let problem: SaveProblem | null = null;
      const file = new SnapshotFile(this.server.platform, target, snapshots.newFrame(format, null), true, {
        onBackpressure: (isBehind) => (isBehind ? walk.pause() : walk.resume()),
        onDone: (error) => {
          problem = problemOf(error);
          if (problem !== null && target.path === '') walk.abort(problem.text);
          else done(problem, target.path);
        },
      });
      const walk: SnapshotWalk = snapshots.begin(
        {
          onBytes: (bytes, from) => {
            if (identity === null) checksum = extendChecksum(checksum, bytes);
            file.onBytes(bytes, from);
          },
          onComplete: () => {
            target.path = pathOf(identity ?? formatChecksum(checksum));
            file.onComplete();
          },
          onAborted: (reason) => {
            file.onAborted();
            done(problem ?? problemOf(reason));
          },
        },
        format,
      );
    });
  }

  private get version(): string {
    const { dirty, memoryBytes } = this.server.keyspace;
    return `${dirty} ${memoryBytes}`;
  }
}
