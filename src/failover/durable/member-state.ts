/** This server as a member of a durable group, in any role: its ids, its promise, and the last record in its history. */
import { isSameAddress } from './addresses.js';
import { MOST_VISITORS, type GroupAnswer } from './answer.js';
import {
  allMembers,
  compareRecords,
  hasMember,
  type GroupRecord,
  type MemberAddress,
} from './group-record.js';
import { mainFormerId, type PersistentState } from './persistent-state.js';
import { SaveProgress } from './save-progress.js';
import type { GroupRandom, LoadedDataset, ServerFacts } from './steps.js';
import { compareTerms, NO_TERM, type MemberId, type Term } from './term.js';
import {
  termAt,
  withStart,
  type DatasetPosition,
  type HistoryPosition,
  type TermStart,
} from './term-starts.js';

/** So many former ids are kept besides those that the record names. A later record of the master may name them. */
const KEPT_FORMER_IDS = 8;

export class MemberState {
  readonly saves = new SaveProgress();
  id: MemberId;
  /** The latest first. */
  formerIds: readonly MemberId[] = [];
  /** This server ignores masters of earlier terms. */
  promised: Term = NO_TERM;
  /** Null if this server is in no group. */
  record: GroupRecord | null = null;
  /** The master's next record, which takes effect when it is on disk. */
  proposal: GroupRecord | null = null;
  /** As in {@link GroupAnswer}, the latest first. */
  visitors: readonly MemberAddress[] = [];

  #recordOffset = 0;
  #termStarts: readonly TermStart[] = [];
  /** The place of a loaded dataset that is older than the record. */
  #olderHistory: HistoryPosition | undefined = undefined;
  #inheritedIds: readonly MemberId[] = [];
  /** The id while the dataset is discarded and its replacement is not complete; null at other times. */
  #temporaryId: MemberId | null = null;
  /**
   * The offset that this server reports while its stream is not the group's; null at other times. A master executes
   * writes during its campaign, and these must not make its history look longer.
   */
  #frozenOffset: number | null = null;
  #isRestored = false;
  #loggedFromOffset: number | null = null;
  /** The revision that has changed `loggedFromOffset` in the file. */
  #loggedRevision = 0;

  constructor(private readonly random: GroupRandom) {
    this.id = this.newId();
  }

  /** The id in this server's answers. */
  get presentId(): MemberId {
    return this.#temporaryId ?? this.id;
  }

  /** The record names this server, and it has all writes that it has acknowledged. */
  get isMember(): boolean {
    return this.record !== null && hasMember(this.record, this.presentId);
  }

  /** The dataset may have writes that the group does not have at the same offsets. */
  get mayHaveDiverged(): boolean {
    return this.#frozenOffset !== null;
  }

  /** False while the file may claim that the log has all acknowledged writes, although the next one would not be in it. */
  get mayAcknowledge(): boolean {
    return this.#loggedFromOffset !== null || this.saves.hasSaved(this.#loggedRevision);
  }

  /** The file says that the log has all acknowledged writes. */
  get isLogRecorded(): boolean {
    return this.#loggedFromOffset !== null && this.saves.hasSaved(this.#loggedRevision);
  }

  get persistent(): PersistentState {
    const { id, formerIds, promised } = this;
    const record = this.proposal ?? this.record;
    const [recordOffset, loggedFromOffset] = [this.#recordOffset, this.#loggedFromOffset];
    return {
      id,
      formerIds,
      inheritedIds: this.#inheritedIds,
      promised,
      record,
      recordOffset,
      loggedFromOffset,
      termStarts: this.#termStarts,
    };
  }

  /** The part of this server's answer that does not depend on its role. */
  describe(facts: ServerFacts): Omit<GroupAnswer, 'isMaster'> {
    const { promised, record } = this;
    const formerIds = this.#temporaryId === null ? this.formerIds : [this.id, ...this.formerIds];
    return {
      id: this.presentId,
      formerId: mainFormerId(formerIds, record),
      promised,
      isFollowing: facts.isLinkUp,
      record,
      offset: this.#frozenOffset ?? facts.offset,
      olderHistory: this.#olderHistory,
      boundForMs: facts.boundForMs,
      formerIds,
      inheritedIds: this.#temporaryId === null ? this.#inheritedIds : [this.id, ...this.#inheritedIds],
      isRestored: this.#isRestored,
      cannotSave: this.cannotSave(facts),
      hasLostMaster: facts.hasLostMaster,
      visitors: this.visitors.length === 0 ? undefined : this.visitors,
    };
  }

  cannotSave({ isLogStalled }: ServerFacts): boolean {
    return this.saves.isFailing || isLogStalled;
  }

  isOwn(id: MemberId): boolean {
    return id === this.id || id === this.#temporaryId || this.formerIds.includes(id);
  }

  newId(): MemberId {
    return this.random.hex(40) as MemberId;
  }

  /**
   * Takes the state of the file after a restart. The loaded dataset may lack acknowledged writes, so this server gets a
   * new id. Only a master that has logged every write, and has loaded that log, keeps its id.
   */
  restore(saved: PersistentState, dataset: LoadedDataset | null, logsEveryWrite: boolean): void {
    const { loggedFromOffset, recordOffset } = saved;
    this.promised = saved.promised;
    this.record = saved.record;
    this.formerIds = saved.formerIds;
    this.#inheritedIds = saved.inheritedIds;
    this.#recordOffset = recordOffset;
    this.#loggedFromOffset = loggedFromOffset;
    this.#termStarts = saved.termStarts ?? [];
    if (loggedFromOffset !== null && logsEveryWrite && dataset?.isExact === true && dataset.offset > 0) {
      this.id = saved.id;
      this.#isRestored = true;
      // The log has the offset of the last write, which may be from before the term.
      this.#frozenOffset = Math.max(dataset.offset, loggedFromOffset);
    } else {
      this.#retire(saved.id);
      this.#frozenOffset = 0;
      if (dataset !== null) this.#place(dataset);
    }
  }

  /** Finds the place of a loaded dataset in the group's history. */
  #place(dataset: LoadedDataset): void {
    const { offset } = dataset;
    const recordTerm = this.record?.term ?? NO_TERM;
    const term = termAt(this.#termStarts, dataset) ?? (offset < this.#recordOffset ? NO_TERM : recordTerm);
    if (compareTerms(term, recordTerm) === 0) this.#frozenOffset = offset;
    else if (offset > 0) this.#olderHistory = { term, offset };
  }

  /** A replica has introduced itself. It may have come back at another address than the recorded one. */
  noteVisitor({ record, local }: GroupAnswer): void {
    if (local === undefined || record === null || record.group !== this.record?.group) return;
    this.visitors = [local, ...this.visitors.filter((each) => !isSameAddress(each, local))].slice(
      0,
      MOST_VISITORS,
    );
  }

  /** Ignores all masters before this term. Returns the revision that has the promise. */
  promise(term: Term): number {
    if (compareTerms(term, this.promised) <= 0) return this.saves.revision;
    this.promised = term;
    return this.saves.noteChange();
  }

  /** The record is the last one in this server's history. Returns the revision that has it. */
  adopt(record: GroupRecord, { replicationId, offset }: DatasetPosition): number {
    this.record = record;
    this.#termStarts = withStart(this.#termStarts, { term: record.term, replicationId, offset });
    this.#recordOffset = offset;
    this.promise(record.term);
    return this.saves.noteChange();
  }

  /** Saves the master's next record before it is sent. Returns the revision that has it. */
  propose(record: GroupRecord, { replicationId, offset }: DatasetPosition): number {
    this.proposal = record;
    // A master without a backlog gets another replication id when its first replica comes.
    this.#termStarts = withStart(this.#termStarts, { term: record.term, replicationId, offset });
    this.#recordOffset = offset;
    return this.saves.noteChange();
  }

  /** As {@link PersistentState.loggedFromOffset}. */
  setLoggedFrom(offset: number | null): void {
    if (offset === this.#loggedFromOffset) return;
    this.#loggedFromOffset = offset;
    this.#loggedRevision = this.saves.noteChange();
  }

  /** Forgets a group that has ended, or in which this server has acknowledged nothing. */
  forgetGroup(): void {
    this.record = null;
    this.promised = NO_TERM;
    this.#termStarts = [];
    this.#olderHistory = undefined;
    this.#inheritedIds = [];
    this.saves.noteChange();
  }

  /** Leaves a group that may go on. Its master must learn that the id is retired if this server joins again. */
  leaveGroup(): void {
    this.#retire(this.id);
    this.id = this.newId();
    this.#isRestored = false;
    this.forgetGroup();
  }

  noteDatasetDiscarded(): void {
    this.#temporaryId ??= this.newId();
    if (this.#frozenOffset !== null) this.#frozenOffset = 0;
    this.#olderHistory = undefined;
    this.#isRestored = false;
  }

  /**
   * The dataset is that of the master.
   * @param introducedId the id that the master was told
   * @param masterRecord the master's record during the handshake. A snapshot includes it.
   */
  noteSynchronised(
    introducedId: MemberId | null,
    masterRecord: GroupRecord | null,
    { replicationId, offset }: DatasetPosition,
  ): void {
    this.thawOffset();
    if (this.#temporaryId === null) return;
    // After a failed attempt the master was told the temporary id, and treats the id before it as retired.
    if (introducedId === this.#temporaryId) this.#keepTemporaryId();
    this.#temporaryId = null;
    if (masterRecord === null) return;
    if (this.record === null || compareRecords(masterRecord, this.record) > 0) this.record = masterRecord;
    // The next record comes later in the stream, and the snapshot may be all that this server has after a restart.
    this.#termStarts = withStart(this.#termStarts, { term: masterRecord.term, replicationId, offset });
  }

  /** This server has become a master, and does not lead yet. */
  freezeOffset(offset: number): void {
    this.#frozenOffset = this.#temporaryId === null ? (this.#frozenOffset ?? offset) : 0;
    this.#keepTemporaryId();
  }

  /** This server's stream is the group's again. */
  thawOffset(): void {
    this.visitors = [];
    this.#frozenOffset = null;
    this.#olderHistory = undefined;
    this.#isRestored = false;
  }

  #keepTemporaryId(): void {
    if (this.#temporaryId === null) return;
    this.#retire(this.id);
    this.id = this.#temporaryId;
    this.#temporaryId = null;
    this.saves.noteChange();
  }

  #retire(id: MemberId): void {
    const members = this.record === null ? [] : allMembers(this.record);
    this.formerIds = [id, ...this.formerIds].filter(
      (each, index) => index < KEPT_FORMER_IDS || members.some((member) => member.id === each),
    );
    this.#inheritedIds = [id, ...this.#inheritedIds].filter((each) => this.formerIds.includes(each));
  }
}
