/**
 * Chooses the file that a start loads. `CONFIG SET appendonly` changes which of the AOF and the snapshot is newer, and the configuration
 * file may not show that. So from then on the server keeps a record (file-order-record.ts). Without evidence `appendonly` decides, as in
 * Redis.
 *
 * The record lies in the AOF's directory, so that it is moved and deleted together with the AOF.
 */
import { crc32 } from '../../base/platform/node/crc32.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import type { Server } from '../server/server.js';
import type { Aof } from './aof/aof.js';
import { ManifestError, parseManifest } from './aof/manifest.js';
import type { FileLocks } from './file-locks.js';
import {
  ANY_SNAPSHOT,
  formatRecord,
  MISSING,
  newerFile,
  NONE,
  parseRecord,
  type FileOrderRecord,
} from './file-order-record.js';
import type { Saving } from './saving.js';

type ServerParts = Pick<Server, 'config' | 'keyspace' | 'log' | 'platform' | 'ports' | 'role' | 'shutdown'>;

/** A snapshot begins with its time and position, and ends with its checksum. */
const SAMPLE_BYTES = 4096;

export type StartFile =
  { readonly loads: 'aof' | 'snapshot' } | { readonly loads: 'nothing'; readonly problem: string };

export class FileOrder {
  /** `current`: the AOF gets the dataset's writes. `behind`: the dataset has gone on from it. `unloaded`: the dataset does not come from it. */
  #relation: 'current' | 'behind' | 'unloaded' = 'unloaded';
  /** Whether this process has switched the AOF on or off, so that the next start may have another `appendonly`. */
  #isSwitched = false;
  /** A replica gets its data from its master, so its snapshots say nothing about an AOF that it has not loaded. */
  #hasStartedAsMaster = false;
  /** The save that is running, by whether the AOF has all its writes. */
  #save: 'older' | 'newer' | null = null;
  #record: FileOrderRecord | null = null;

  constructor(
    private readonly server: ServerParts,
    private readonly aof: Aof,
    private readonly saving: Saving,
    private readonly locks: FileLocks,
  ) {
    saving.beginListeners.push(() => this.#onSaveBegin());
    saving.endListeners.push((isSaved) => this.#onSaveEnd(isSaved));
    aof.switchListeners.push(() => this.#onSwitch());
  }

  /** Called once, before anything reads the AOF. */
  chooseAtStart(): StartFile {
    const { config, role } = this.server;
    this.#hasStartedAsMaster = role === 'master';
    try {
      const choice = this.#choose();
      if (choice.loads === 'aof' && config.values.appendonly) {
        this.#relation = 'current';
        this.#remove();
      }
      return choice;
    } catch (error) {
      if (!isSystemError(error)) throw error;
      const files = `${this.saving.path} and the AOF in ${this.aof.path}`;
      return { loads: 'nothing', problem: `Can't compare ${files}: ${systemErrorText(error)}` };
    }
  }

  #choose(): StartFile {
    const { server, aof } = this;
    const { appendonly, save } = server.config.values;
    const configured: StartFile = { loads: appendonly ? 'aof' : 'snapshot' };
    if (this.locks.isHeldByOther('appenddirname')) return configured;
    this.#migrateMarker();
    if (!aof.unloaded.isGuarded || !aof.unloaded.hasAof) return configured;
    const record = (this.#record = this.#read());
    if (appendonly && (record === null || record.aof === 'on')) return configured;
    const snapshotId = record === null ? MISSING : this.#snapshotId();
    const newer = record === null ? 'unknown' : newerFile(record, snapshotId, this.#aofEnd());
    const { replication, administration } = server.ports;
    // The AOF wins against a newer snapshot if other servers rely on it, or if the supervisor supplies the missing writes.
    const prefersAof = replication.reliesOnAof() || administration.policy.repairsFiles;
    if (appendonly) {
      if (newer === 'aof' || newer === 'unknown') return configured;
      if (prefersAof) aof.unloaded.setAsideSnapshot();
      else if (newer === 'snapshot') return this.#chooseSnapshot();
      else if (this.#hasStartedAsMaster) return this.#refuse('may each have writes that the other lacks');
      return configured;
    }
    if (record !== null && record.aof !== 'unloaded' && newer !== 'diverged' && !prefersAof) {
      // The operator has switched off all persistence, so the AOF would return at every start.
      const keepsNothing = record.aof === 'off' && snapshotId === MISSING && save.length === 0;
      if (newer === 'aof' && !keepsNothing) return this.#chooseAof(record, snapshotId);
      if (snapshotId !== MISSING) {
        this.#relation = 'behind';
        return configured;
      }
      this.#remove();
    }
    server.log.warning(
      `The AOF in ${aof.path} is not loaded, because appendonly is no. If it has your data, restart with appendonly yes.`,
    );
    return configured;
  }

  #chooseSnapshot(): StartFile {
    this.#relation = 'behind';
    this.server.log.warning(
      `Loading ${this.saving.path} although appendonly is yes, because it is from after the AOF in ${this.aof.path} was switched off.`,
    );
    return { loads: 'snapshot' };
  }

  #chooseAof(record: FileOrderRecord, snapshotId: string): StartFile {
    const { platform, log } = this.server;
    const modifiedMs = (path: string): number => platform.disk.timesSync?.(path)?.modifiedMs ?? 0;
    const isAnyOlder = record.olderSnapshot === ANY_SNAPSHOT;
    if (!isAnyOlder && modifiedMs(this.saving.path) > modifiedMs(this.#path))
      return this.#refuse('differ: the snapshot has older data, but was copied there later');
    if (isAnyOlder || record.aof === 'on') this.#write('off', snapshotId);
    this.#relation = 'behind';
    log.warning(
      `Loading the AOF in ${this.aof.path} although appendonly is no, because it is newer than ${snapshotId === MISSING ? 'any snapshot' : this.saving.path}. ` +
        'The AOF stays off. To start without it, move that directory away.',
    );
    return { loads: 'aof' };
  }

  #refuse(reason: string): StartFile {
    const [snapshot, directory] = [this.saving.path, this.aof.path];
    return {
      loads: 'nothing',
      problem:
        `${snapshot} and the AOF in ${directory} ${reason}. To load the snapshot, move ${directory} away. ` +
        `To load the AOF, move ${snapshot} away, and start with appendonly yes.`,
    };
  }

  #onSwitch(): void {
    this.#isSwitched = true;
    if (this.server.config.values.appendonly || this.#relation !== 'current') return;
    this.#relation = 'behind';
    this.#recordSnapshotAsOlder();
  }

  /** @param isSavedSince a save has begun after the base's point in time */
  onNewBase(isSavedSince: boolean): void {
    const { appendonly } = this.server.config.values;
    if (this.#relation === 'current') return;
    const isCurrent = appendonly && this.aof.isOpen;
    this.#relation = isCurrent ? 'current' : 'behind';
    if (!isCurrent && isSavedSince) return;
    if (this.#save !== null) this.#save = 'older';
    this.#recordSnapshotAsOlder();
  }

  /** The record precedes the new file, so that it is right after a crash at any point. */
  #onSaveBegin(): void {
    this.#save = this.#relation === 'current' ? 'older' : 'newer';
    if (this.#relation === 'current') {
      if (this.#isSwitched) this.#recordSnapshotAsOlder();
    } else if (this.#relation === 'behind') {
      if (this.#record === null) this.#write('off', null);
    } else if (this.#record?.aof !== 'unloaded' && this.#hasStartedAsMaster && this.#hasOwnWrites) {
      this.#write('unloaded', null);
    }
  }

  #onSaveEnd(isSaved: boolean): void {
    const save = this.#save;
    this.#save = null;
    if (save === 'newer') {
      if (isSaved && this.#relation === 'behind')
        this.#write('off', NONE, () => (this.aof.isClosing ? NONE : this.#aofEnd()));
    } else if (this.#relation !== 'current') this.#recordSnapshotAsOlder();
    else if (!this.#isSwitched) return;
    // The final snapshot is as new as the AOF.
    else if (isSaved && this.server.shutdown.isFinishing) this.#write('on', NONE);
    else this.#recordSnapshotAsOlder();
  }

  /** Whether a master that has not loaded the AOF beside its snapshot has changed its data. */
  get #hasOwnWrites(): boolean {
    const { config, keyspace } = this.server;
    return !config.values.appendonly && keyspace.dirty > 0 && this.aof.unloaded.hasAof;
  }

  #recordSnapshotAsOlder(): void {
    const isCurrent = this.#relation === 'current';
    if (isCurrent && !this.#isSwitched) this.#attempt(() => this.#remove());
    else this.#write(isCurrent ? 'on' : 'off', this.#save === 'older' ? ANY_SNAPSHOT : null);
  }

  /**
   * Replaces the record immediately, and syncs it in the background, because a running server must not wait for the disk.
   * @param olderSnapshot null for the snapshot that is in place
   */
  #write(state: FileOrderRecord['aof'], olderSnapshot: string | null, aofEnd = (): string => NONE): void {
    const { aof, server } = this;
    const { disk } = server.platform;
    if (this.locks.isHeldByOther('appenddirname')) return;
    const isWritten =
      aof.unloaded.isGuarded &&
      this.#attempt(() => {
        const record = {
          aof: state,
          olderSnapshot: olderSnapshot ?? this.#snapshotId(),
          aofEnd: aofEnd(),
        };
        disk.makeDirectorySync(aof.path);
        const file = aof.directory.temporaries.create('manifest');
        try {
          file.handle.writeSync(Buffer.from(formatRecord(record), 'latin1'));
          file.replace(this.#path);
          this.#record = record;
          file.handle.sync((error) => {
            if (error !== null) this.#warn(error);
            else disk.syncDirectory(aof.path, (syncError) => syncError && this.#warn(syncError));
          });
        } finally {
          file.discard();
        }
      });
    // An outdated record is worse than none.
    if (!isWritten) this.#attempt(() => this.#remove());
  }

  #read(): FileOrderRecord | null {
    const { disk } = this.server.platform;
    return disk.statusSync(this.#path) && parseRecord(disk.readFileSync(this.#path).latin1Slice());
  }

  #remove(): void {
    const { disk } = this.server.platform;
    this.#record = null;
    if (disk.statusSync(this.#path) === null) return;
    disk.unlinkSync(this.#path);
    disk.syncDirectory(this.aof.path, (error) => error && this.#warn(error));
  }

  /** 0.7.0 has marked a switched-off or unloaded AOF by a file beside its directory. */
  #migrateMarker(): void {
    const { disk } = this.server.platform;
    const path = `${this.aof.path}.unused`;
    if (disk.statusSync(path) === null) return;
    if (this.aof.unloaded.hasAof) this.#write('unloaded', NONE);
    this.#attempt(() => disk.unlinkSync(path));
  }

  #snapshotId(): string {
    const { disk } = this.server.platform;
    const { path } = this.saving;
    const status = disk.statusSync(path);
    if (status?.isFile !== true) return MISSING;
    const samples = [0, Math.max(0, status.sizeBytes - SAMPLE_BYTES)].map((offset) =>
      crc32(disk.readPartSync(path, offset, SAMPLE_BYTES), 0).toString(16),
    );
    return `${status.sizeBytes}-${samples.join('-')}`;
  }

  /** The sequence number and the size of the last increment. */
  #aofEnd(): string {
    const { directory } = this.aof;
    const { disk } = this.server.platform;
    if (disk.statusSync(directory.manifestPath) === null) return NONE;
    try {
      const last = parseManifest(disk.readFileSync(directory.manifestPath).latin1Slice()).increments.at(-1);
      return last === undefined ? 'base' : `${last.sequence}-${directory.sizeOf(last.name) ?? 0}`;
    } catch (error) {
      // A corrupt manifest is reported by the start that needs it.
      if (error instanceof ManifestError) return NONE;
      throw error;
    }
  }

  get #path(): string {
    const { directory } = this.aof;
    return directory.pathOf(`${directory.baseName}.order`);
  }

  #attempt(work: () => void): boolean {
    try {
      work();
      return true;
    } catch (error) {
      if (!isSystemError(error)) throw error;
      this.#warn(error);
      return false;
    }
  }

  #warn(error: unknown): void {
    this.server.log.warning(`Can't update ${this.#path}: ${systemErrorText(error)}`);
  }
}
