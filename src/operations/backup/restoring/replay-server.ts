/**
 * A server in this process that loads a snapshot and applies a stream as a replica does: no key expires unless the stream
 * deletes it. It runs on the virtual platform, so no command of a stream reaches the disk or the network.
 */
import { ServerConfig } from '../../../base/config/server-config.js';
import type { Entry } from '../../../data/keyspace/entry.js';
import { freePostponedBlocks } from '../../../data/keyspace/store/block-allocator.js';
import type { Logger } from '../../../base/log/logger.js';
import { CommandReader } from '../../../engine/persistence/aof/command-reader.js';
import { Replay } from '../../../engine/persistence/aof/replay.js';
import { Persistence } from '../../../engine/persistence/persistence.js';
import { beginValue, runToEnd } from '../../../engine/persistence/rdb/value-writing.js';
import { SnapshotFrame } from '../../../engine/persistence/snapshot/snapshot-frame.js';
import { newestExtendedKey } from '../../../engine/persistence/snapshot/rdb-version-choice.js';
import type { Randomness } from '../../../base/platform/platform.js';
import { VirtualWorld } from '../../../base/platform/virtual/index.js';
import {
  dialectOf,
  NEWEST_CLASSIC_VERSION,
  NEWEST_REDIS_VERSION,
  versionFor,
} from '../../../data/rdb/dialect.js';
import { RdbError } from '../../../data/rdb/errors.js';
import { DEFAULT_RDB_VERSION, Opcode, type WritableRdbVersion } from '../../../data/rdb/format.js';
import { MAGIC_BYTES, parseMagic } from '../../../data/rdb/magic.js';
import { RdbOutput } from '../../../data/rdb/output.js';
import { requestOf } from '../../../base/resp/command-writer.js';
import { Server } from '../../../engine/server/server.js';
import { RestoreError } from './errors.js';
import { UndecodableValues } from './undecodable-values.js';
import { replayedCommands } from './replayable-commands.js';
import { installScripting } from '../../../engine/scripting/install-scripting.js';

/** A generous number of databases, because a backup does not record the `databases` of its server. */
const DATABASES = 1024;
const KEYS_PER_STEP = 64;
const CHUNK_BYTES = 256 * 1024;

export class ReplayServer {
  /** The number of commands that met other data than they expected, and the first such error. */
  errorCount = 0;
  firstError = '';
  private readonly server: Server;
  private readonly persistence: Persistence;
  private readonly replay: Replay;
  private snapshotVersion = 0;
  private foreign: UndecodableValues | null = null;
  private readonly uniqueText: string;

  /**
   * @param name the name of the snapshot, for errors
   * @param timeMs the time at which the server's clock is frozen
   */
  constructor(
    private readonly name: string,
    timeMs: number,
    random: Randomness,
  ) {
    this.uniqueText = random.hex(32);
    const platform = new VirtualWorld({ seed: random.integer(2 ** 31), startMs: timeMs }).createProcess(
      'replay',
    );
    const config = new ServerConfig(platform.processes);
    config.assign('databases', DATABASES);
    config.assign('save', []);
    const skip = (): void => undefined;
    const warning = (text: string): void => {
      if (this.errorCount++ === 0) this.firstError = text.replace(/^== CRITICAL ==[^']*/, '');
    };
    const log: Logger = { debug: skip, verbose: skip, notice: skip, warning, isEnabled: () => false };
    const exit = (): never => {
      throw new Error('a replay cannot shut down its server');
    };
    this.server = new Server({ platform, config, log, mode: 'standalone', exit });
    this.server.commands.register(replayedCommands);
    installScripting(this.server);
    this.persistence = new Persistence(this.server);
    this.replay = new Replay(this.server);
  }

  async load(read: () => AsyncIterable<Buffer>): Promise<void> {
    const loader = this.persistence.loading.newLoader(this.server.keyspace, false);
    let magic = '';
    try {
      for await (const chunk of this.foreign?.takeFrom(read()) ?? read()) {
        magic += chunk.toString('latin1', 0, MAGIC_BYTES - magic.length);
        loader.reader.push(chunk);
      }
      loader.reader.end();
    } catch (error) {
      if (!(error instanceof RdbError)) throw error;
      if (error.code === 'unsupported' && this.foreign === null) {
        this.deleteAll();
        this.foreign = new UndecodableValues(this.uniqueText);
        return await this.load(read);
      }
      const verdict = error.code === 'unsupported' ? 'cannot be loaded for a replay' : 'is corrupt';
      throw new RestoreError('SOURCE', `${this.name} ${verdict}: ${error.message}`);
    }
    this.snapshotVersion = Number(parseMagic(magic));
    const { functions, streamDatabase } = loader.facts;
    const problem = this.persistence.snapshots.installFunctions(functions);
    if (problem !== null) throw new RestoreError('SOURCE', `${this.name}: ${problem}`);
    this.replay.within(() => this.replay.execute(requestOf(['SELECT', String(streamDatabase)])));
    this.errorCount = 0;
  }

  /**
   * An unfinished transaction is left out.
   * @throws RestoreError
   */
  async apply(stream: AsyncIterable<Buffer>): Promise<void> {
    const { replay } = this;
    const commands = new CommandReader();
    for await (const chunk of stream) {
      commands.feed(chunk);
      replay.within(() => {
        while (replay.failure === null && commands.next() === 'command') replay.execute(commands.request);
      });
      const reason = replay.failure?.text ?? commands.malformation?.reason;
      if (reason !== undefined)
        throw new RestoreError('SOURCE', `the stream after ${this.name} cannot be replayed: ${reason}`);
      this.freeDeleted();
    }
    replay.discardTransaction();
  }

  /** The data as a snapshot, in the dialect of the loaded one. */
  snapshot(): Iterable<Buffer> | AsyncIterable<Buffer> {
    return this.foreign?.putInto(this.nativeSnapshot()) ?? this.nativeSnapshot();
  }

  private *nativeSnapshot(): Iterable<Buffer> {
    const { keyspace } = this.server;
    const { functions } = this.server.ports.scripting;
    const version = this.chooseVersion();
    const frame = new SnapshotFrame({
      version,
      aux: [],
      functions: functions?.sources() ?? [],
      checksum: false,
    });
    yield frame.header();
    const output = new RdbOutput(
      false,
      version,
      this.snapshotVersion >= NEWEST_REDIS_VERSION ? 'short' : 'long',
    );
    const write = (entry: Entry): void => {
      const { expiresAtMs } = entry;
      if (expiresAtMs !== null) {
        output.byte(Opcode.ExpiryMs);
        output.int64(expiresAtMs);
      }
      runToEnd(beginValue(output, entry.key, entry));
    };
    for (const database of keyspace.databases.filter(({ size }) => size > 0)) {
      output.byte(Opcode.SelectDatabase);
      output.lengthOf(database.index);
      let cursor = 0;
      do {
        cursor = database.scan(cursor, KEYS_PER_STEP, write);
        if (output.length >= CHUNK_BYTES) yield output.take();
      } while (cursor !== 0);
    }
    yield output.take();
    yield frame.trailer();
  }

  close(): void {
    this.deleteAll();
    this.server.close();
  }

  private deleteAll(): void {
    for (const database of this.server.keyspace.databases) if (database.size > 0) database.flush();
    this.freeDeleted();
  }

  private chooseVersion(): WritableRdbVersion {
    const extended = newestExtendedKey(this.server.keyspace);
    if (extended === null)
      return this.snapshotVersion > DEFAULT_RDB_VERSION ? NEWEST_CLASSIC_VERSION : DEFAULT_RDB_VERSION;
    const { extension } = extended;
    return (
      versionFor(extension, dialectOf(this.snapshotVersion)) ??
      versionFor(extension, 'redis') ??
      NEWEST_REDIS_VERSION
    );
  }

  private freeDeleted(): void {
    while (this.server.keyspace.freeDiscarded(Infinity) || freePostponedBlocks(Infinity));
  }
}
