/**
 * Begins snapshots, of which only one can run at a time: for the snapshot file, for replicas, or for the base of an AOF. Adds the header
 * fields that come from the configuration and the server's state.
 */

import { REDIS_VERSION } from '../../base/config/version.js';
import type { RestorePolicy } from '../server/function-libraries.js';
import type { Server } from '../server/server.js';
import { accessReader } from './lru-lfu-conversion.js';
import { NEWEST_REDIS_VERSION } from '../../data/rdb/dialect.js';
import type { WritableRdbVersion } from '../../data/rdb/format.js';
import type { BackLengthForm } from '../../data/rdb/listpack-size.js';
import { auxFields, SnapshotFrame, type StreamPosition } from './snapshot/snapshot-frame.js';
import { SnapshotWalk, type SnapshotOptions, type SnapshotReceiver } from './snapshot/snapshot-walk.js';
import {
  configuredBackLengths,
  configuredReader,
  newestExtendedKey,
  UnwritableData,
  versionOfKey,
  type Reader,
} from './snapshot/rdb-version-choice.js';
import type { PersistencePorts } from './ports.js';
import { FingerprintWalk } from './fingerprint/fingerprint-walk.js';
import type { Fingerprint } from './fingerprint/fingerprint.js';

type ServerParts = Pick<
  Server,
  'config' | 'cronTasks' | 'keyspace' | 'log' | 'persistenceStatus' | 'platform' | 'ports'
>;

export class Snapshots {
  /** False after DEBUG SET-SKIP-CHECKSUM-VALIDATION: RESTORE then accepts payloads with a wrong checksum. */
  verifiesChecksums = true;
  /** The function libraries of a server that cannot run functions. Its snapshots still include them. */
  private keptFunctions: readonly string[] = [];
  /** Functions that return the auxiliary fields for state that travels with the dataset, by field name. An empty field is left out. */
  readonly auxFields = new Map<string, () => string>();
  /** Functions that return the commands that represent the auxiliary fields in an AOF base of commands. */
  readonly baseCommands: (() => readonly (readonly string[])[])[] = [];
  readonly beginListeners: (() => void)[] = [];
  readonly idleListeners: (() => void)[] = [];

  private walk: SnapshotWalk | null = null;
  private fingerprintWalk: FingerprintWalk | null = null;

  constructor(
    private readonly server: ServerParts,
    private readonly ports: Readonly<PersistencePorts>,
  ) {
    server.cronTasks.push(() => this.reportProgress());
    server.config.follow(['rdb-key-save-delay'], (values) =>
      this.walk?.changeKeyDelay(values['rdb-key-save-delay']),
    );
  }

  streamPosition(): StreamPosition | null {
    return this.ports.replication.position();
  }

  filePosition(): StreamPosition | null {
    return this.ports.replication.filePosition();
  }

  get isRunning(): boolean {
    return this.walk !== null;
  }

  get isFingerprinting(): boolean {
    return this.fingerprintWalk?.state === 'running';
  }

  /** The sources of the function libraries, which are part of each snapshot. */
  get functions(): readonly string[] {
    return this.server.ports.scripting.functions?.sources() ?? this.keptFunctions;
  }

  /** Installs the function libraries of a loaded snapshot. Returns the error text, or null. */
  installFunctions(sources: readonly string[], policy: RestorePolicy = 'flush'): string | null {
    const { server } = this;
    const { functions } = server.ports.scripting;
    if (functions === null) {
      this.keptFunctions = sources;
      return null;
    }
    const problem = functions.restore(sources, policy);
    if (problem !== null) server.log.warning(`Failed loading the functions of a snapshot: ${problem}`);
    return problem;
  }

  newFrame(
    version: WritableRdbVersion,
    position: StreamPosition | null,
    withFunctions = true,
  ): SnapshotFrame {
    return this.frame(version, position, withFunctions, 'transfer');
  }

  newBaseFrame(version: WritableRdbVersion, position: StreamPosition | null = null): SnapshotFrame {
    return this.frame(version, position, true, 'base');
  }

  newFileFrame(version: WritableRdbVersion, position: StreamPosition | null): SnapshotFrame {
    return this.frame(version, position, true, 'file');
  }

  /** `rdb-version`: the version for data without extensions. */
  get classicVersion(): WritableRdbVersion {
    return this.server.config.values['rdb-version'] === 11 ? 11 : 10;
  }

  versionFor(reader: Reader): WritableRdbVersion | UnwritableData {
    const found = newestExtendedKey(this.server.keyspace);
    return found === null ? this.classicVersion : versionOfKey(found, reader);
  }

  /** The version of a file with the current dataset, by `rdb-dialect`. */
  get fileVersion(): WritableRdbVersion | UnwritableData {
    return this.versionFor(configuredReader(this.server.config.values['rdb-dialect']));
  }

  /** A version that can hold the current dataset: that of the snapshot file, if possible. */
  get preferredVersion(): WritableRdbVersion {
    const version = this.fileVersion;
    return version instanceof UnwritableData ? NEWEST_REDIS_VERSION : version;
  }

  private frame(
    version: WritableRdbVersion,
    position: StreamPosition | null,
    withFunctions: boolean,
    purpose: 'transfer' | 'base' | 'file',
  ): SnapshotFrame {
    const { server } = this;
    const aux = auxFields({
      redisVersion: REDIS_VERSION,
      nowMs: server.platform.clock.nowMs(),
      usedMemoryBytes: server.platform.memory.heapUsedBytes(),
      position,
      isAofBase: purpose === 'base',
    });
    if (purpose === 'file') for (const mark of server.ports.administration.snapshotMarks) aux.push(mark);
    for (const [name, read] of this.auxFields) {
      const value = read();
      if (value !== '') aux.push([name, value]);
    }
    return new SnapshotFrame({
      version,
      aux,
      functions: withFunctions ? this.functions : [],
      checksum: server.config.values.rdbchecksum,
    });
  }

  /**
   * Begins a snapshot of the current dataset. The caller does this between two execution units, and only if no snapshot
   * is running. The receiver gets the first bytes in the next turn of the event loop.
   */
  begin(
    receiver: SnapshotReceiver,
    version: WritableRdbVersion,
    backLengths = configuredBackLengths(this.server.config),
  ): SnapshotWalk {
    const { keyspace, platform } = this.server;
    this.fingerprintWalk?.abort();
    const walk = new SnapshotWalk(
      keyspace,
      platform.timers,
      this.options(version, backLengths),
      receiver,
      () => {
        this.server.persistenceStatus.lastSaveCopiedBytes = walk.copiedBytes;
        this.walk = null;
        this.reportProgress();
        for (const listener of this.idleListeners) listener();
      },
    );
    this.walk = walk;
    this.reportProgress();
    for (const listener of this.beginListeners) listener();
    return walk;
  }

  /** Begins to hash the current dataset, under the same conditions as {@link begin}. A snapshot that begins meanwhile aborts it. */
  beginFingerprint(fingerprint: Fingerprint): FingerprintWalk {
    const { keyspace, platform } = this.server;
    return (this.fingerprintWalk = new FingerprintWalk(keyspace, platform, this.functions, fingerprint));
  }

  abort(reason: string): void {
    this.walk?.abort(reason);
  }

  private options(version: WritableRdbVersion, backLengths: BackLengthForm): SnapshotOptions {
    const { values } = this.server.config;
    return {
      version,
      backLengths,
      compression: values.rdbcompression,
      keyDelayMicroseconds: values['rdb-key-save-delay'],
      accessOf: accessReader(values['maxmemory-policy'], this.server.keyspace.accessMark),
    };
  }

  private reportProgress(): void {
    const status = this.server.persistenceStatus;
    status.saveKeysProcessed = this.walk?.processedKeys ?? 0;
    status.saveKeysTotal = this.walk?.totalKeys ?? 0;
    status.saveCopiedBytes = this.walk?.copiedBytes ?? 0;
  }
}
