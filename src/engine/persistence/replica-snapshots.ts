/**
 * Makes snapshots for replicas: in the snapshot file, or as a stream. Replication decides when they are made and which
 * replicas get them. It receives complete RDBs, with header and trailer.
 */

import type { WritableRdbVersion } from '../../data/rdb/format.js';
import type { BackLengthForm } from '../../data/rdb/listpack-size.js';
import type { Server } from '../server/server.js';
import type { Saving } from './saving.js';
import type { StreamPosition } from './snapshot/snapshot-frame.js';
import type { SnapshotReceiver, SnapshotWalk } from './snapshot/snapshot-walk.js';
import {
  configuredBackLengths,
  type Reader,
  type SnapshotFormat,
  type UnwritableData,
} from './snapshot/rdb-version-choice.js';
import type { Snapshots } from './snapshots.js';

export interface SnapshotContents {
  readonly data: boolean;
  readonly functions: boolean;
}

/** Receives the bytes of a complete RDB, beginning in a later turn of the event loop. */
export interface RdbReceiver {
  /** The bytes do not change before the receiver calls `release`, which it need not do. */
  onBytes(bytes: Buffer, release: () => void): void;
  /** The snapshot is complete (null), or it has failed. */
  onEnd(error: Error | null): void;
}

export interface SnapshotJob {
  /** Nothing is called back afterwards. */
  abort(): void;
  pause(): void;
  resume(): void;
}

export class ReplicaSnapshots {
  constructor(
    private readonly server: Pick<Server, 'config' | 'persistenceStatus' | 'platform' | 'statistics'>,
    private readonly snapshots: Snapshots,
    private readonly saving: Saving,
  ) {}

  /** Whether a snapshot is running. Another one cannot begin meanwhile. */
  get isBusy(): boolean {
    return this.saving.isBusy;
  }

  /** The file that {@link saveFile} replaces. */
  get filePath(): string {
    return this.saving.path;
  }

  get preferredVersion(): WritableRdbVersion {
    return this.snapshots.preferredVersion;
  }

  versionFor(reader: Reader): WritableRdbVersion | UnwritableData {
    return this.snapshots.versionFor(reader);
  }

  backLengths(isRecent?: boolean): BackLengthForm {
    return configuredBackLengths(this.server.config, isRecent);
  }

  /** Whether the snapshot file is written in this version. */
  isFileVersion(version: WritableRdbVersion): boolean {
    return version === this.snapshots.fileVersion;
  }

  /** The sources of the function libraries. */
  get functions(): readonly string[] {
    return this.snapshots.functions;
  }

  onIdle(callback: () => void): void {
    this.snapshots.idleListeners.push(callback);
    this.saving.idleListeners.push(callback);
  }

  saveFile(
    format: SnapshotFormat,
    position: StreamPosition | null,
    done: (error: Error | null) => void,
  ): SnapshotJob {
    let isWanted = true;
    const walk = this.saving.begin(
      (error) => {
        if (isWanted) done(error);
        isWanted = false;
      },
      position,
      format,
    );
    return {
      abort: () => {
        if (!isWanted) return;
        isWanted = false;
        this.saving.abort('no replica needs it any more');
      },
      pause: () => walk.pause(),
      resume: () => walk.resume(),
    };
  }

  stream(
    { version, backLengths }: SnapshotFormat,
    position: StreamPosition | null,
    contents: SnapshotContents,
    receiver: RdbReceiver,
  ): SnapshotJob {
    const { server, snapshots } = this;
    const frame = snapshots.newFrame(version, position, contents.functions);
    let isWanted = true;
    const give = (bytes: Buffer, release = (): void => undefined): void => {
      if (isWanted) receiver.onBytes(bytes, release);
    };
    const status = server.persistenceStatus;
    const end = (error: Error | null): void => {
      status.backgroundSaveInProgress = false;
      if (isWanted) receiver.onEnd(error);
      isWanted = false;
    };
    let isBegun = false;
    const begin = (): void => {
      if (!isBegun) give(frame.header());
      isBegun = true;
    };
    const body: SnapshotReceiver = {
      onBytes: (bytes, from) => {
        begin();
        frame.body(bytes);
        give(bytes, () => from.recycle(bytes));
      },
      onComplete: () => {
        begin();
        give(frame.trailer());
        end(null);
      },
      onAborted: (reason) => end(new Error(reason)),
    };
    server.statistics.totalForks++;
    status.backgroundSaveInProgress = true;
    let walk: SnapshotWalk | null = null;
    if (contents.data) walk = snapshots.begin(body, version, backLengths);
    else server.platform.timers.endOfTurn(() => body.onComplete());
    return {
      abort: () => {
        isWanted = false;
        walk?.abort('no replica needs it any more');
      },
      pause: () => walk?.pause(),
      resume: () => walk?.resume(),
    };
  }
}
