/**
 * Loads the snapshot file at start, and holds the state in which the server replies -LOADING. A replica that loads its
 * master's dataset is in this state, too.
 */

import { DatasetLoadError } from './errors.js';
import { isSystemError } from '../../base/platform/system-errors.js';
import type { Gate } from '../server/dispatch/command-gates.js';
import { GateRank } from '../server/dispatch/command-gates.js';
import type { Server } from '../server/server.js';
import type { LoadingProgress } from '../server/persistence-status.js';
import { ProgressTracker } from '../server/progress-tracker.js';
import { MAX_BLOCK_BYTES } from './loading/file-block-reader.js';
import { SnapshotFileLoad, loadFileSync } from './loading/snapshot-file-load.js';
import { KeyspaceLoader, type LoadOptions, type SnapshotFacts } from './loading/keyspace-loader.js';
import type { Keyspace } from '../../data/keyspace/keyspace.js';
import { expectGrowth } from '../../data/keyspace/store/block-allocator.js';
import { RdbError } from '../../data/rdb/errors.js';

type ServerParts = Pick<
  Server,
  'config' | 'expiryClock' | 'gates' | 'keyspace' | 'log' | 'persistenceStatus' | 'platform'
>;

export const LOADING = 'LOADING Redis is loading the dataset in memory';

/** A dataset's memory is about this multiple of its file's size. */
const USUAL_EXPANSION = 1.5;

export class Loading {
  private progress: (LoadingProgress & { readonly tracker: ProgressTracker }) | null = null;
  private readonly gate: Gate = {
    rank: GateRank.Loading,
    refusal: (client, command) => {
      const queued = command.name === 'exec' ? client.transaction : null;
      const isRefused =
        this.progress?.isAsync === true
          ? command.deniedWhileAsyncLoading
          : !command.allowedWhileLoading || queued?.allowedWhileLoading === false;
      return isRefused ? LOADING : null;
    },
  };

  constructor(private readonly server: ServerParts) {}

  /** With `isAsync` the dataset is loaded beside the old one, which clients still see. */
  begin(totalBytes: number, isAsync: boolean): void {
    const { server } = this;
    const { clock } = server.platform;
    const tracker = new ProgressTracker(clock, server.log, 'Loading the dataset');
    this.progress = { startedAtMs: clock.nowMs(), totalBytes, loadedBytes: 0, tracker, isAsync };
    server.persistenceStatus.loading = this.progress;
    server.gates.add(this.gate);
    if (totalBytes > 0) expectGrowth(USUAL_EXPANSION * totalBytes);
  }

  setLoadedBytes(bytes: number): void {
    const { progress } = this;
    if (progress === null) return;
    progress.loadedBytes = bytes;
    progress.tracker.update(bytes, progress.totalBytes);
  }

  end(): void {
    this.progress = null;
    this.server.persistenceStatus.loading = null;
    this.server.gates.remove(this.gate);
    expectGrowth(0);
  }

  newLoader(keyspace: Keyspace, dropsExpired: boolean, overrides: Partial<LoadOptions> = {}): KeyspaceLoader {
    const { config, expiryClock, log } = this.server;
    const options: LoadOptions = {
      verifyChecksum: config.values.rdbchecksum,
      dropsExpired,
      nowMs: expiryClock.nowMs(),
      replacesExisting: false,
      evictionPolicy: config.values['maxmemory-policy'],
      keyDelayMicroseconds: config.values['key-load-delay'],
      ...overrides,
    };
    return new KeyspaceLoader(keyspace, options, log);
  }

  recordResult(loader: KeyspaceLoader): void {
    const { persistenceStatus: status } = this.server;
    status.lastLoadKeysLoaded = loader.keysLoaded;
    status.lastLoadKeysExpired = loader.keysExpired;
  }

  /**
   * Loads a snapshot file into the server's keyspace, which has to be empty. The server is in the loading state
   * meanwhile. A small file is loaded before this function returns, so that no client sees the server without its
   * dataset.
   * @param done called with the facts of the snapshot, or with the problem; the keyspace then holds a part of the
   * dataset
   * @returns the running load, which can be stopped, or null when it is complete
   */
  loadFile(
    path: string,
    dropsExpired: boolean,
    done: (problem: DatasetLoadError | null, facts: SnapshotFacts | null) => void,
  ): SnapshotFileLoad | null {
    const { server } = this;
    const { config, platform, keyspace } = server;
    const sizeBytes = platform.disk.statusSync(path)?.sizeBytes ?? 0;
    const loader = this.newLoader(keyspace, dropsExpired);
    this.begin(sizeBytes, false);
    const ended = (error: Error | null): void => {
      this.end();
      this.recordResult(loader);
      if (error === null) done(null, loader.facts);
      else done(new DatasetLoadError(path, error), null);
    };
    const blockBytes = config.values['loading-process-events-interval-bytes'];
    const isSmall = sizeBytes <= Math.min(blockBytes, MAX_BLOCK_BYTES);
    if (isSmall && config.values['key-load-delay'] === 0) {
      ended(attempt(() => loadFileSync(platform, loader, path)));
      return null;
    }
    const onProgress = (bytes: number): void => this.setLoadedBytes(bytes);
    return new SnapshotFileLoad(platform, loader, { path, blockBytes, onProgress }, ended);
  }
}

/** Runs the function and returns its error if the snapshot or the disk caused it, otherwise null. */
function attempt(work: () => void): Error | null {
  try {
    work();
    return null;
  } catch (error) {
    if (error instanceof RdbError || isSystemError(error)) return error;
    throw error;
  }
}
