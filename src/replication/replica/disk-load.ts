/**
 * Loads a snapshot through the disk: checks it while it is written to a temporary file, then loads that file.
 *
 * The old dataset is kept until the whole snapshot has passed the check and is durable. The old files are kept until it is
 * loaded, so a replica whose load fails can still start from them. An empty replica has the memory to keep the values that it
 * checks, so it does not read the file. The file then becomes the base of the append-only log, or without a log the snapshot file.
 */
import { dirname } from 'node:path';
import type { DatasetLoadError } from '../../engine/persistence/errors.js';
import type { SnapshotFacts } from '../../engine/persistence/loading/keyspace-loader.js';
import type { SnapshotFileLoad } from '../../engine/persistence/loading/snapshot-file-load.js';
import { refusalOf, SnapshotCheck } from '../../engine/persistence/loading/snapshot-check.js';
import { SYNC_INTERVAL_BYTES, syncWhileWriting } from '../../engine/persistence/snapshot/snapshot-file.js';
import { RdbError } from '../../data/rdb/errors.js';
import type { TemporaryFile } from '../../engine/persistence/temporary-files.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import type { SnapshotLoad, SnapshotLoadListener } from './snapshot-load.js';
import type { ProgressTracker } from '../../engine/server/progress-tracker.js';
import {
  discardDataset,
  announceDataset,
  StagingDataset,
  newTransferProgress,
  SHUTTING_DOWN,
  type SnapshotLoadContext,
} from './dataset-replacement.js';

const BLOCK_BYTES = 256 * 1024;

export class DiskLoad implements SnapshotLoad {
  readonly tracker: ProgressTracker;
  /** The temporary file; null if it could not be created. */
  private readonly file: TemporaryFile | null = null;
  private readonly check: Pick<SnapshotCheck, 'push' | 'end'>;
  private readonly reading: Pick<SnapshotCheck, 'reader' | 'keysLoaded' | 'keysAnnounced'>;
  private readonly staging: StagingDataset | null;
  private state: 'receiving' | 'loading' | 'over' = 'receiving';
  /** The block that is being filled for the next write. `spareBlocks` has those of finished writes. */
  private block: Buffer = Buffer.allocUnsafeSlow(BLOCK_BYTES);
  private filledBytes = 0;
  private readonly spareBlocks: Buffer[] = [];
  private receivedBytes = 0;
  private unwrittenBytes = 0;
  private unsyncedBytes = 0;
  private isPaused = false;
  private fileLoad: SnapshotFileLoad | null = null;

  constructor(
    private readonly context: SnapshotLoadContext,
    private readonly listener: SnapshotLoadListener,
  ) {
    const { server, persistence } = context;
    this.tracker = newTransferProgress(server);
    // `key-load-delay` lengthens the time in which the server replies -LOADING, which only the load of the file has.
    const loadsIntoStaging = server.keyspace.size === 0 && server.config.values['key-load-delay'] === 0;
    this.staging = loadsIntoStaging ? new StagingDataset(context) : null;
    if (this.staging === null) this.check = this.reading = new SnapshotCheck(server);
    else {
      this.check = checkByLoading(this.staging, context);
      this.reading = this.staging.loader;
    }
    try {
      this.file = persistence.temporaries.create('snapshot');
    } catch (error) {
      server.platform.timers.endOfTurn(() =>
        this.fail('Opening the temp file needed for MASTER <-> REPLICA synchronization', error),
      );
    }
  }

  push(bytes: Buffer): void {
    if (this.state !== 'receiving' || this.file === null) return;
    const refusal = this.check.push(bytes);
    if (refusal !== null) return this.refuse(refusal);
    this.receivedBytes += bytes.length;
    this.tracker.update(this.reading.keysLoaded, this.reading.keysAnnounced);
    for (let at = 0; at < bytes.length;) {
      const copied = bytes.copy(this.block, this.filledBytes, at);
      at += copied;
      this.filledBytes += copied;
      if (this.filledBytes === BLOCK_BYTES) this.writeBlock(this.file);
    }
  }

  finish(): void {
    const { file } = this;
    if (this.state !== 'receiving' || file === null) return;
    const refusal = this.check.end();
    if (refusal !== null) return this.refuse(refusal);
    this.writeBlock(file);
    file.handle.sync((error) => {
      if (error !== null) {
        this.fail('Failed trying to sync the temp DB to disk in MASTER <-> REPLICA synchronization', error);
      } else if (this.state === 'receiving') this.load(file);
    });
  }

  abandon(): void {
    const { state, fileLoad } = this;
    const { server, persistence } = this.context;
    if (state === 'over') return;
    this.state = 'over';
    this.file?.discard();
    this.staging?.discard();
    if (state !== 'loading' || this.staging !== null) return;
    fileLoad?.stop();
    persistence.loading.end();
    for (const database of server.keyspace.databases) database.flush();
    if (server.persistenceStatus.isDatasetLost) {
      server.log.warning(
        'This replica has lost its dataset, because the load did not finish. Its files are unchanged. ' +
          'It does not offer itself for promotion until it has synchronized.',
      );
    }
  }

  private writeBlock({ handle }: TemporaryFile): void {
    const { block, filledBytes } = this;
    this.block = this.spareBlocks.pop() ?? Buffer.allocUnsafeSlow(BLOCK_BYTES);
    this.filledBytes = 0;
    this.unwrittenBytes += filledBytes;
    handle.write(block.subarray(0, filledBytes), (error) => {
      this.spareBlocks.push(block);
      this.written(filledBytes, error);
    });
    // The last fsync delays the load, so it should have little to do.
    this.unsyncedBytes += filledBytes;
    if (this.unsyncedBytes >= SYNC_INTERVAL_BYTES) {
      this.unsyncedBytes = 0;
      syncWhileWriting(handle, (error) => this.written(0, error));
    }
    if (!this.isPaused && this.unwrittenBytes > this.context.server.knobs.snapshotUnwrittenBytes)
      this.setPaused(true);
  }

  private written(bytes: number, error: Error | null): void {
    if (error !== null) {
      return this.fail(
        'Write error or short write writing to the DB dump file needed for MASTER <-> REPLICA synchronization',
        error,
      );
    }
    this.unwrittenBytes -= bytes;
    if (this.isPaused && this.unwrittenBytes < this.context.server.knobs.snapshotUnwrittenBytes / 2)
      this.setPaused(false);
  }

  private setPaused(isPaused: boolean): void {
    this.isPaused = isPaused;
    if (this.state === 'receiving') this.listener.onBackpressure(isPaused);
  }

  private load(file: TemporaryFile): void {
    const { server, persistence } = this.context;
    if (server.shutdown.isFinishing) {
      this.abandon();
      return this.listener.onFailed(SHUTTING_DOWN);
    }
    this.state = 'loading';
    discardDataset(this.context);
    server.log.notice('MASTER <-> REPLICA sync: Loading DB in memory');
    if (this.staging !== null) return this.complete(file, this.staging.loader.facts);
    this.fileLoad = persistence.loading.loadFile(file.path, false, (problem, facts) => {
      if (facts === null) this.loadFailed(problem);
      else this.complete(file, facts);
    });
  }

  private complete(file: TemporaryFile, facts: SnapshotFacts): void {
    const refusal = this.context.persistence.snapshots.installFunctions(facts.functions);
    if (refusal !== null) return this.refuse(refusal);
    this.state = 'over';
    this.staging?.install();
    const { appendonly } = this.context.server.config.values;
    if (appendonly) this.renewSnapshot();
    else this.keep(file);
    announceDataset(this.context);
    const { version, offset } = this.reading.reader;
    // In an AOF any bytes after the end of the snapshot would be read as commands.
    const received = appendonly && offset === this.receivedBytes ? { file, facts, version } : undefined;
    this.listener.onLoaded({ streamDatabase: facts.streamDatabase, term: facts.replication?.term, received });
    file.discard();
  }

  /** The snapshot file has the former dataset. Without save points nothing would keep a new one current, so a member removes it. */
  private renewSnapshot(): void {
    const { config, platform, log, persistenceStatus } = this.context.server;
    const { administration } = this.context.server.ports;
    const { saving } = this.context.persistence;
    const { path } = saving;
    // In a member's directory it may be an operator's file, unless this process has saved it.
    if (administration.policy.isSupervised && persistenceStatus.saves === 0) return;
    if (config.values.save.length > 0) return saving.schedule();
    try {
      if (platform.disk.statusSync(path)?.isFile !== true) return;
      // Another server may share the file, and have no other.
      if (!administration.policy.isSupervised) saving.schedule();
      else platform.disk.unlinkSync(path);
    } catch (error) {
      log.warning(`Can't remove the outdated ${path}: ${systemErrorText(error)}`);
    }
  }

  private loadFailed(problem: DatasetLoadError | null): void {
    if (problem?.cause instanceof RdbError) this.refuse(problem.cause.message);
    else this.fail('Failed trying to load the MASTER synchronization DB from disk', problem?.cause);
  }

  /** Makes the loaded file the snapshot file. If that fails, the old one stays until the next save. */
  private keep(file: TemporaryFile): void {
    const { server, persistence } = this.context;
    const { disk } = server.platform;
    const { values } = server.config;
    const { path } = persistence.saving;
    const warn = (what: string, error: unknown): void => {
      if (error === null) return;
      server.log.warning(
        `Failed trying to ${what} in MASTER <-> REPLICA synchronization: ${systemErrorText(error)}`,
      );
    };
    try {
      file.replace(path);
      if (values['rdb-del-sync-files'] && values.save.length === 0) {
        server.log.notice(
          'Removing the RDB file obtained from the master. This replica has persistence disabled',
        );
        disk.unlinkSync(path);
      }
      disk.syncDirectory(dirname(path), (error) => warn('sync the directory', error));
    } catch (error) {
      warn(`rename the temp DB into ${path}`, error);
    }
  }

  private refuse(reason: string): void {
    this.abandon();
    this.listener.onRefused(reason);
  }

  private fail(what: string, error: unknown): void {
    if (this.state === 'over') return;
    this.abandon();
    this.context.persistence.rescuedFiles.releaseAfter(error);
    this.listener.onFailed(`${what}: ${systemErrorText(error)}`);
  }
}

function checkByLoading(
  { loader }: StagingDataset,
  { server }: SnapshotLoadContext,
): Pick<SnapshotCheck, 'push' | 'end'> {
  const { reader } = loader;
  return {
    push: (bytes) => (reader.isComplete ? null : refusalOf(() => reader.push(bytes))),
    end: () =>
      refusalOf(() => reader.end()) ??
      server.ports.scripting.functions?.check(loader.facts.functions) ??
      null,
  };
}
