/**
 * This server's knowledge of its durable group and of its own place in it: its id, its promise, and the last record in its
 * data. A file keeps it over a restart.
 */
import { compareRecords, type GroupRecord } from '../../failover/durable/group-record.js';
import type { GroupAnswer } from '../../failover/durable/succession.js';
import { compareTerms, NO_TERM, type MemberId, type Term } from '../../failover/durable/term.js';
import { systemErrorText } from '../../platform/system-errors.js';
import type { Server } from '../../server/server.js';
import { GroupFile, GroupFileError, type KeptState } from './group-file.js';
import { LEASE_MS } from './lease.js';

export class GroupKnowledge {
  private id: MemberId;
  /** The id while the dataset is being replaced by a snapshot that is not complete; null at other times. */
  private temporaryId: MemberId | null = null;
  /** The id by which the present master knows this replica. */
  private introducedId: MemberId | null = null;
  private formerId: MemberId | null = null;
  private promisedTerm: Term = NO_TERM;
  private known: GroupRecord | null = null;
  private recordOffset = 0;
  /**
   * How much of the group's data was loaded at the start. Null once this server has led the group or followed its master
   * since then. Until then its offset says nothing, because a restarted master executes writes while it asks the members.
   */
  private loadedOffset: number | null = null;
  private boundUntilMs = 0;
  private readonly file: GroupFile;

  constructor(
    private readonly server: Server,
    /** How much of the stream this server has. */
    private readonly offset: () => number,
  ) {
    const { disk } = server.platform;
    const path = disk.absolutePath(server.config.values['durable-group-file']);
    this.id = this.newId();
    this.file = new GroupFile(
      disk,
      path,
      () => this.keptState,
      (error) => {
        server.log.warning(
          `Can't save ${path} (${systemErrorText(error)}). This server cannot take part in a failover before it can.`,
        );
      },
    );
  }

  get memberId(): MemberId {
    return this.id;
  }

  /** The latest term in which this server follows a master or answered a candidate. It ignores earlier masters. */
  get promised(): Term {
    return this.promisedTerm;
  }

  /** The last record in this server's data; null if it is in no group. */
  get record(): GroupRecord | null {
    return this.known;
  }

  /** The last record and the promise are on disk. */
  get isSaved(): boolean {
    return this.file.isSaved;
  }

  /** This server's data may have a history of their own, because a restarted master has not led the group yet. */
  get isDatasetApart(): boolean {
    return this.loadedOffset !== null;
  }

  /** This server has all that it has acknowledged as a member. */
  get isMember(): boolean {
    return this.temporaryId === null && this.isRecorded(this.id);
  }

  isOwn(id: MemberId): boolean {
    return id === this.id || id === this.formerId;
  }

  /** This server's description of itself for candidates, masters and replicas. */
  answer(role: Pick<GroupAnswer, 'isMaster' | 'isFollowing'>): GroupAnswer {
    const { id, temporaryId, formerId, promised, record, loadedOffset } = this;
    return {
      ...role,
      id: temporaryId ?? id,
      formerId: temporaryId === null ? formerId : id,
      promised,
      record,
      offset: loadedOffset ?? this.offset(),
      boundForMs: Math.max(0, this.boundUntilMs - this.nowMs),
    };
  }

  /**
   * Reads the file at the start of the process. Writes that were acknowledged may be missing from the loaded dataset, so
   * this server counts as a new one.
   * @param datasetOffset where the loaded dataset is in the replication stream; 0 if that is not known
   */
  load(datasetOffset: number): void {
    const kept = this.readFile();
    if (kept === null) return;
    const { id, formerId, promised, record, recordOffset } = kept;
    this.promisedTerm = promised;
    this.known = record;
    this.formerId = formerId;
    this.giveUpId(id);
    this.recordOffset = recordOffset;
    // If the dataset is from before the record, the term of the record says nothing about it.
    this.loadedOffset = datasetOffset < recordOffset ? 0 : datasetOffset;
  }

  /** Ignores all masters before this term, and calls back when the promise is on disk. */
  promise(term: Term, then?: () => void): void {
    if (compareTerms(term, this.promisedTerm) > 0) this.promisedTerm = term;
    this.file.save(then);
  }

  /** The record is in this server's data now. */
  adopt(record: GroupRecord, saved?: () => void): void {
    this.known = record;
    this.recordOffset = this.offset();
    // Until the change of members is complete, others may still wait for an answer under the former id.
    const isNeeded = record.former?.members.some(({ id }) => id === this.formerId) === true;
    if (this.isRecorded(this.id) && !isNeeded) this.formerId = null;
    this.promise(record.term, saved);
  }

  /** Forgets the group. This server is a new one for any other. */
  forget(): void {
    this.id = this.newId();
    this.formerId = null;
    this.known = null;
    this.promisedTerm = NO_TERM;
    this.file.save();
  }

  /** Forgets a group in which this server has acknowledged nothing. */
  forgetGroup(): void {
    this.known = null;
    this.promisedTerm = NO_TERM;
    this.file.save();
  }

  /** The group does not exist any more. */
  forgetRecord(): void {
    this.known = null;
    this.file.save();
  }

  /** This server tells a master its id. */
  noteIntroduction(): void {
    this.introducedId = this.temporaryId ?? this.id;
  }

  noteDatasetGivenUp(): void {
    this.temporaryId ??= this.newId();
  }

  /** The dataset is that of the master. After a snapshot it has everything up to the record that the master had before it. */
  noteSynchronised(masterRecord: GroupRecord | null): void {
    this.loadedOffset = null;
    const { id, introducedId, temporaryId } = this;
    if (temporaryId === null) return;
    this.temporaryId = null;
    // After an attempt that failed, the master was told the temporary id. It holds the former one for lost.
    if (introducedId === temporaryId) {
      this.giveUpId(id);
      this.id = temporaryId;
      this.file.save();
    }
    if (masterRecord === null) return;
    if (this.known === null || compareRecords(masterRecord, this.known) > 0) this.known = masterRecord;
  }

  /** The dataset is that of the group from now on, because this server leads it. */
  noteLeading(): void {
    this.loadedOffset = null;
  }

  /** This replica acknowledges its offset. */
  noteAcknowledgement(): void {
    this.boundUntilMs = this.nowMs + LEASE_MS;
  }

  newId(): MemberId {
    return this.server.platform.random.hex(40) as MemberId;
  }

  close(): void {
    this.file.close();
  }

  /** The others may know an id that no record here names, because the record that names it may not have reached this disk. */
  private giveUpId(id: MemberId): void {
    if (this.isRecorded(id) || this.formerId === null) this.formerId = id;
  }

  /** The last record names a member with this id. */
  private isRecorded(memberId: MemberId): boolean {
    return this.known?.members.some(({ id }) => id === memberId) === true;
  }

  private get nowMs(): number {
    return this.server.platform.clock.monotonicMs();
  }

  private get keptState(): KeptState {
    const { id, formerId, promised, record, recordOffset } = this;
    return { id, formerId, promised, record, recordOffset };
  }

  /** A server that forgot its promises could break them, so it does not start with a damaged file. */
  private readFile(): KeptState | null {
    const { log, platform } = this.server;
    try {
      return this.file.read();
    } catch (error) {
      log.warning(error instanceof GroupFileError ? error.message : systemErrorText(error));
      platform.processes.exit(1);
      return null;
    }
  }
}
