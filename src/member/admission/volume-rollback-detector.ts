/**
 * Detects that this member's volume was rolled back. A snapshot of a block device preserves every file's identity, so the files look
 * intact, and their server would vote as if it had all writes that it has acknowledged.
 *
 * So a member counts the *generations* of its volume: one more for each heartbeat interval in which its servers have stored writes or
 * votes. It announces a generation only when that is on disk, and its peers store the highest that they have seen. If a peer remembers a
 * higher generation than the volume has, the volume has lost data. A crash cannot cause a false alarm.
 */
import { dirname, join } from 'node:path';
import { maxOf } from '../../base/platform/arrays.js';
import type { Logger } from '../../base/log/logger.js';
import type { Platform } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import type { MemberDirectory } from '../directory/member-directory.js';
import type { Contacts } from '../model/peer-contact.js';
import { VolumeGenerationsFile, type Generations } from './volume-generations-file.js';

const FILE = 'generations.txt';
/** Departed members are forgotten when more than this many members are known. */
const MAX_MEMBERS = 1000;
/** After a rollback the generation jumps by this much, so that a later one that an absent peer remembers causes no second alarm. */
const GENERATION_JUMP = 1_000_000_000;

export class VolumeRollbackDetector {
  /** The generation that heartbeats announce. It is 0 until this process has written the file, which may have been unsynced before. */
  localGeneration = 0;
  /** The generations on disk. Null if the file is corrupt, which is not treated as a rollback. */
  private saved: Generations | null;
  private readonly known: Map<string, number>;
  private readonly file: VolumeGenerationsFile;
  private activity: string | null = null;
  private isDirty = false;
  private isWriting = false;
  private hasFailed = false;

  constructor(
    platform: Pick<Platform, 'disk' | 'hash'>,
    private readonly memberDirectory: MemberDirectory,
    private readonly log: Logger,
  ) {
    this.file = new VolumeGenerationsFile(platform, join(dirname(memberDirectory.statePath), FILE));
    this.saved = this.read();
    this.known = new Map(Object.entries(this.saved ?? {}));
  }

  /** The highest generation seen of a member's volume, for the response to that member. */
  generationOf(memberId: string | undefined): number | undefined {
    return memberId === undefined ? undefined : this.known.get(memberId);
  }

  /** Whether a peer remembers a later generation of this volume than the volume itself has. */
  isRolledBack(contacts: Contacts): boolean {
    return (
      this.saved !== null && this.rememberedBy(contacts) > (this.saved[this.memberDirectory.state.id] ?? 0)
    );
  }

  /**
   * Marks the servers' files as copied, so that the servers vote as recovering ones at their next start. They must not be running.
   * @throws the system's error
   */
  distrustFiles(contacts: Contacts): void {
    const { memberDirectory } = this;
    for (const files of [
      memberDirectory,
      ...(memberDirectory.state.shards ?? []).map((shard) => memberDirectory.filesOf(shard)),
    ])
      files.markVotesAsCopied();
    this.raise(memberDirectory.state.id, this.rememberedBy(contacts) + GENERATION_JUMP);
    const generations = Object.fromEntries(this.known);
    this.file.writeSync(generations);
    this.onSaved(generations);
    this.log.warning(
      'The data directory is older than this member has been, as after a rollback of its volume. Its data are treated as incomplete until it has caught up.',
    );
  }

  /**
   * Called every `HEARTBEAT_MS`.
   * @param activity changes with the writes and votes of this member's servers; null while none of them takes part in a working shard
   */
  heartbeat(contacts: Contacts, activity: string | null): void {
    const { id } = this.memberDirectory.state;
    for (const contact of contacts.values())
      if (contact.kind === 'answered' && contact.report.id !== id)
        this.raise(contact.report.id, contact.generation ?? 0);
    if (this.saved === null) this.raise(id, this.rememberedBy(contacts) + GENERATION_JUMP);
    if (activity !== null && activity !== this.activity && !this.isRolledBack(contacts)) {
      this.activity = activity;
      this.raise(id, (this.known.get(id) ?? 0) + 1);
    }
    if (this.isDirty && !this.isWriting) this.write();
  }

  /** Whether no write is in progress. {@link distrustFiles} must wait for that, because the write could replace its file. */
  get isIdle(): boolean {
    return !this.isWriting;
  }

  private rememberedBy(contacts: Contacts): number {
    const answered = [...contacts.values()].filter((contact) => contact.kind === 'answered');
    const generations = answered.map((contact) => contact.rememberedGeneration ?? 0);
    return maxOf(generations, 0);
  }

  private raise(memberId: string, generation: number): void {
    const { known } = this;
    if (generation <= (known.get(memberId) ?? 0)) return;
    known.delete(memberId);
    known.set(memberId, generation);
    if (known.size > MAX_MEMBERS)
      known.delete([...known.keys()].find((id) => id !== this.memberDirectory.state.id) ?? '');
    this.isDirty = true;
  }

  private write(): void {
    const generations = Object.fromEntries(this.known);
    this.isDirty = false;
    this.isWriting = true;
    this.file.write(generations, (error) => {
      this.isWriting = false;
      this.isDirty ||= error !== null;
      if (error === null) this.onSaved(generations);
      else if (!this.hasFailed) this.log.verbose(`Cannot write ${this.file.path}: ${systemErrorText(error)}`);
      this.hasFailed = error !== null;
    });
  }

  private onSaved(generations: Generations): void {
    this.saved = generations;
    this.localGeneration = generations[this.memberDirectory.state.id] ?? 0;
  }

  private read(): Generations | null {
    try {
      return this.file.read();
    } catch (error) {
      if (!isSystemError(error)) throw error;
      this.log.warning(`Cannot read ${this.file.path}: ${systemErrorText(error)}`);
      return null;
    }
  }
}
