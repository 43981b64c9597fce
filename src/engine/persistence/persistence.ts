/**
 * Composes the persistence of a server: snapshots, saving, loading and the append-only file (AOF), with their commands. Replication uses
 * the same components to send datasets to replicas and to load those of masters.
 */

import { replacementPrefix } from '../../base/platform/temporary-paths.js';
import { PortTable } from '../server/port-table.js';
import type { Server } from '../server/server.js';
import { Aof } from './aof/aof.js';
import { aofCommands, aofDebugSubcommands } from './aof/commands.js';
import { persistenceCommands, persistenceDebugSubcommands } from './commands.js';
import { DiscardedDatasetState } from './discarded-dataset-state.js';
import { hasOnlyCopy } from './last-data-copy-check.js';
import { FileLocks } from './file-locks.js';
import { FileOrder, type StartFile } from './file-order.js';
import { followFreeSpace } from './free-space.js';
import { Loading } from './loading.js';
import type { SnapshotFacts } from './loading/keyspace-loader.js';
import { type PersistencePorts, ABSENT_PORTS } from './ports.js';
import { decodeFunctionsPayload, DumpEncoder, encodeFunctionsPayload } from './rdb/dump-payload.js';
import { ReplicaSnapshots } from './replica-snapshots.js';
import { RescuedFiles } from './rescued-files/rescued-files.js';
import { Saving } from './saving.js';
import type { StreamPosition } from './snapshot/snapshot-frame.js';
import { Snapshots } from './snapshots.js';
import { TemporaryFiles } from './temporary-files.js';

export class Persistence {
  readonly portTable: PortTable<PersistencePorts>;
  readonly snapshots: Snapshots;
  readonly saving: Saving;
  readonly loading: Loading;
  readonly aof: Aof;
  readonly temporaries: TemporaryFiles;
  readonly locks: FileLocks;
  readonly datasetLoss: DiscardedDatasetState;
  readonly replicaSnapshots: ReplicaSnapshots;
  readonly rescuedFiles: RescuedFiles;
  private readonly order: FileOrder;
  private startFile: StartFile | null = null;
  /** Whether `appendonly` is yes only until the start has loaded the AOF. */
  private isAofOnlyLoaded = false;

  constructor(private readonly server: Server) {
    this.portTable = new PortTable(server, ABSENT_PORTS);
    const { ports } = this.portTable;
    this.snapshots = new Snapshots(server, ports);
    this.loading = new Loading(server);
    this.temporaries = new TemporaryFiles(server);
    this.locks = new FileLocks(server);
    this.rescuedFiles = new RescuedFiles(server, this.snapshots, this.temporaries, () => this.saving);
    // The AOF is created before Saving, so that a shutdown makes the AOF durable before it takes a last snapshot.
    this.aof = new Aof(
      server,
      ports,
      this.snapshots,
      this.loading,
      this.temporaries,
      this.locks,
      this.rescuedFiles,
      (isSavedSince) => this.order.onNewBase(isSavedSince),
    );
    this.saving = new Saving(server, this.snapshots, this.temporaries, this.rescuedFiles);
    this.order = new FileOrder(server, this.aof, this.saving, this.locks);
    this.datasetLoss = new DiscardedDatasetState(server, () => this.saving.path);
    this.replicaSnapshots = new ReplicaSnapshots(server, this.snapshots, this.saving);
    const status = server.persistenceStatus;
    followFreeSpace(
      server,
      () => this.aof.path,
      () => status.aofEnabled,
      (bytes) => (status.aofDiskFreeBytes = bytes),
    );
    server.portTable.install('persistence', {
      payloadOf: (value) =>
        new DumpEncoder({ compression: false }).complete(value, server.config.values['rdb-dialect']),
      functionPayloads: {
        encode: encodeFunctionsPayload,
        decode: (payload, mayExpand) => {
          const decoded = decodeFunctionsPayload(
            Buffer.from(payload, 'latin1'),
            this.snapshots.verifiesChecksums,
            mayExpand,
          );
          if (decoded.ok) return decoded.content;
          if (decoded.problem === 'memory') return 'too-large';
          return decoded.problem === 'footer' ? null : 'broken';
        },
      },
    });
    server.commands.register([...persistenceCommands(this), ...aofCommands(this.aof)]);
    for (const [name, handler] of [...persistenceDebugSubcommands(this), ...aofDebugSubcommands(this.aof)]) {
      server.debugSubcommands.set(name, handler);
    }
  }

  /** Whether the server has started with an AOF that it had written before. An empty AOF then means that the data were deleted. */
  hasFoundLog = false;

  get temporaryPrefixes(): string[] {
    return [...this.temporaries.prefixes, replacementPrefix(this.datasetLoss.path)];
  }

  /** Whether clients get MISCONF for writes, because the data cannot be written to disk. */
  get refusesWrites(): boolean {
    return this.saving.refusesWrites || !this.server.persistenceStatus.aofLastWriteOk;
  }

  /** Whether all data have been written to disk so far. An AOF that could not be restarted does not cause writes to be refused. */
  get worksOnDisk(): boolean {
    const { config, fsyncStall } = this.server;
    return !this.refusesWrites && !fsyncStall.isOverdue && (!config.values.appendonly || this.aof.isComplete);
  }

  /** The position is always needed if other servers rely on the AOF, because it shows which acknowledged writes this server has. */
  private get resumesFromLog(): boolean {
    const { values } = this.server.config;
    return values['aof-resume-replication'] || this.server.ports.replication.reliesOnAof();
  }

  /**
   * Decides between the AOF and the snapshot, at its first call. That precedes the checks and repairs of the AOF, which need `appendonly`.
   * @returns the reason why the server must not start, or null
   */
  chooseStartFile(): string | null {
    const { config } = this.server;
    const choice = (this.startFile ??= this.order.chooseAtStart());
    if (choice.loads === 'nothing') return choice.problem;
    if (choice.loads === 'aof' && !config.values.appendonly) {
      this.isAofOnlyLoaded = this.aof.directory.mayReplaceFiles = true;
      config.assign('appendonly', true);
      return this.locks.tryAcquire('appenddirname');
    }
    return null;
  }

  /**
   * Loads the dataset when the server starts, from the file of {@link chooseStartFile} if it exists. An enabled AOF that is missing or older
   * is written from the snapshot. Clients get -LOADING meanwhile.
   * @param done called with the text of the error, or with null and the facts of the snapshot; these are null without a file, and for an
   * AOF whose position in the replication stream is unknown or not to be used
   */
  loadAtStart(done: (problem: string | null, facts: SnapshotFacts | null) => void): void {
    const { server, aof } = this;
    const conflict = this.chooseStartFile();
    if (conflict !== null) return done(conflict, null);
    const { appendonly } = server.config.values;
    const isOnlyCopy = appendonly && hasOnlyCopy(server) && !server.ports.administration.policy.repairsFiles;
    const loss = isOnlyCopy ? aof.unloaded.lostManifestProblem : null;
    if (loss !== null) return done(loss, null);
    if (!appendonly) {
      this.loadSnapshot(done);
    } else if (this.beginsLogFromSnapshot) {
      this.loadSnapshot((problem, facts) => {
        // The AOF's base needs the position in the replication stream, which the server takes from the facts.
        done(problem, facts);
        if (problem === null) aof.beginFromSnapshot();
      });
    } else {
      aof.loadAtStart((problem, position) => {
        done(problem, position !== null && this.resumesFromLog ? factsOf(position) : null);
        if (problem === null && this.isAofOnlyLoaded) this.closeLoadedAof();
      });
      this.hasFoundLog = !aof.isNew;
    }
  }

  /** A replica or cluster node whose supervisor repairs its files gets its data from other servers instead. */
  private get beginsLogFromSnapshot(): boolean {
    const { config, role } = this.server;
    const { administration } = this.server.ports;
    const { unloaded } = this.aof;
    if (this.startFile?.loads === 'snapshot') return true;
    if (administration.policy.repairsFiles && (role === 'replica' || config.values['cluster-enabled']))
      return false;
    return unloaded.isGuarded && !unloaded.hasAof && unloaded.hasSnapshot;
  }

  private closeLoadedAof(): void {
    const { config } = this.server;
    config.assign('appendonly', false);
    // The AOF may be that of another server in this directory.
    this.aof.close(() => {
      if (!config.values.appendonly && !this.aof.rewrites.isRunning) this.locks.release('appenddirname');
    });
  }

  private loadSnapshot(done: (problem: string | null, facts: SnapshotFacts | null) => void): void {
    const { server, saving, loading, snapshots } = this;
    const { path } = saving;
    if (server.config.values.dbfilename === '' || server.platform.disk.statusSync(path) === null) {
      done(null, null);
      return;
    }
    const startedAtMs = server.platform.clock.monotonicMs();
    loading.loadFile(path, server.role === 'master', (problem, facts) => {
      if (problem !== null || facts === null) {
        done(problem?.logText ?? null, null);
        return;
      }
      const functionProblem = snapshots.installFunctions(facts.functions);
      if (functionProblem !== null) {
        done(functionProblem, null);
        return;
      }
      const seconds = (server.platform.clock.monotonicMs() - startedAtMs) / 1000;
      server.log.notice(`DB loaded from disk: ${seconds.toFixed(3)} seconds`);
      done(null, facts);
    });
  }
}

/** The facts of a dataset that was loaded from the AOF. */
function factsOf({ replid, offset, streamDatabase, term }: StreamPosition): SnapshotFacts {
  return { replication: { id: replid, offset, term }, streamDatabase, functions: [], expiredKeys: [] };
}
