/** This server as a member of a durable group, in any role: its vote, the latest membership record, and the state of its dataset. */
import { isSameAddress } from './addresses.js';
import { MAX_ADDRESS_HINTS, type VoterStatus } from './voter-status.js';
import {
  allMembers,
  compareRecords,
  hasMember,
  membershipsOf,
  type GroupRecord,
  type MemberAddress,
} from './membership-record.js';
import {
  groupOfStoredTerm,
  justAfter,
  NO_HISTORY,
  parseStoredTerm,
  type HistoryPosition,
} from './history-position.js';
import { invariant } from './invariant.js';
import { isClaimTrue, DurabilityClaims, type LogOffsets } from './durability-claim.js';
import { hasLoggedAll, olderStateAt, placeWithoutTerm } from './legacy-group-files.js';
import type { PersistentState } from './persistent-state.js';
import { StateSaveTracker } from './state-save-tracker.js';
import type { GroupRandom, StartupState } from './state-machine-types.js';
import type { LoadedDataset, ServerFacts } from './server-facts.js';
import { compareTerms, NO_TERM, type MemberId, type Term } from './term.js';

/** The number of former ids that are kept besides those that the record names. A later record of the master may name them. */
const MAX_FORMER_IDS = 8;

export class VoterState {
  readonly saves = new StateSaveTracker();
  readonly claims = new DurabilityClaims(this.saves);
  id: MemberId;
  formerIds: readonly MemberId[] = [];
  /** The latest term that this server has voted for. It ignores masters of earlier terms. */
  promised: Term = NO_TERM;
  /** The latest membership record that this server knows; null if it is in no group. The dataset may be older. */
  record: GroupRecord | null = null;
  /** The master's next record, which takes effect when it is on disk. */
  proposal: GroupRecord | null = null;
  /** Addresses at which other members may be, the latest first. Sent as `visitors` in {@link VoterStatus}. */
  addressHints: readonly MemberAddress[] = [];
  /** The address from which a later master polled this server while it had no master. The local record may lack that address. */
  announcedMaster: MemberAddress | null = null;
  /** Set if the loaded data belong to a group but the group file is gone. No election counts such data, but an operator may choose them. */
  orphan: { readonly group: MemberId; readonly history: HistoryPosition } | null = null;

  #inheritedIds: readonly MemberId[] = [];
  /** The vote that this process had in the group that it has left, until it joins or forgets another one. */
  #left: Pick<PersistentState, 'inheritedIds' | 'promised' | 'record'> | null = null;
  #older = olderStateAt(0);
  #promiseRevision = 0;
  #recordRevision = 0;
  /** The dataset may lack writes that this server has acknowledged. */
  #isRecovering = false;
  /** The dataset is discarded, and its replacement is not complete. */
  #isDiscarded = false;
  #isRestored = false;
  /** The dataset with which the process has started is gone. */
  #hasCopiedData = false;
  /**
   * The history position that this server reports while its stream is not the group's; null at other times. A master executes writes during
   * its campaign, and these must not make its history look longer.
   */
  #frozenHistory: HistoryPosition | null = null;

  constructor(private readonly random: GroupRandom) {
    this.id = this.newId();
  }

  /** This server has all writes that it has acknowledged. */
  get isIntact(): boolean {
    return !this.#isRecovering && !this.#isDiscarded;
  }

  /** The membership record names this server, and the server is intact. */
  get isMember(): boolean {
    return this.record !== null && hasMember(this.record, this.id) && this.isIntact;
  }

  get isHeir(): boolean {
    return this.#inheritedIds.length > 0;
  }

  get isRestored(): boolean {
    return this.#isRestored;
  }

  get isDiscarded(): boolean {
    return this.#isDiscarded;
  }

  /** The dataset may have writes that the group does not have at the same offsets. */
  get mayHaveDiverged(): boolean {
    return this.#frozenHistory !== null;
  }

  hasDivergedAt(offset: number): boolean {
    return this.record !== null && !this.#isDiscarded && (this.#frozenHistory?.offset ?? offset) !== offset;
  }

  get hasSavedRecord(): boolean {
    return this.saves.hasSaved(this.#recordRevision);
  }

  get persistent(): PersistentState {
    const { id, formerIds, promised } = this;
    return {
      id,
      formerIds,
      inheritedIds: this.#inheritedIds,
      promised,
      record: this.proposal ?? this.record,
      claim: this.claims.current,
      older: this.#older,
    };
  }

  /**
   * The offset up to which this server may acknowledge: 0 until its promise is on disk, because without the promise it could catch up with
   * an earlier master.
   */
  limitOffset(log: LogOffsets): number {
    return this.saves.hasSaved(this.#promiseRevision) ? this.claims.limitOffset(log) : 0;
  }

  history({ term, offset }: ServerFacts): HistoryPosition {
    if (this.record === null || this.#isDiscarded) return NO_HISTORY;
    return (
      this.#frozenHistory ??
      (offset === 0 ? NO_HISTORY : { term: parseStoredTerm(term, this.record.group), offset })
    );
  }

  /** The part of this server's status that does not depend on its role. */
  describe(facts: ServerFacts): Omit<VoterStatus, 'isMaster'> {
    const { id, formerIds, promised, record } = this;
    return {
      id,
      promised,
      isFollowing: facts.isLinkUp,
      record,
      history: this.history(facts),
      boundForMs: facts.boundForMs,
      leaseMs: facts.leaseMs,
      priority: facts.priority,
      isInPreferredZone: facts.isInPreferredZone || undefined,
      handicap: facts.electionPenalty || undefined,
      isOutvoted: facts.isOutvoted || undefined,
      declaration: facts.declaration,
      formerIds,
      inheritedIds: this.#inheritedIds,
      isRecovering: !this.isIntact,
      isRestored: this.#isRestored,
      isLoading: this.#isDiscarded && facts.isSynchronizing,
      hasCopiedData: (this.#hasCopiedData && record === null && !facts.isEmpty) || undefined,
      isIncumbent: facts.master === null,
      isStray: this.isStray(facts) || undefined,
      cannotSave: this.cannotSave(facts) || facts.isFsyncOverdue,
      slowSaveMs: this.saves.diskLatency.slowSaveMs,
      visitors: this.addressHints.length === 0 ? undefined : this.addressHints,
    };
  }

  cannotSave({ isLogStalled }: ServerFacts): boolean {
    return this.saves.isFailing || isLogStalled;
  }

  /** A cluster node that knows none of the other members has lost its nodes.conf. It votes, but as master it would have no slots. */
  isStray({ isOnlyClusterNode }: ServerFacts): boolean {
    return isOnlyClusterNode && (this.record?.members.length ?? 0) > 1;
  }

  isLocalId(id: MemberId): boolean {
    return id === this.id || this.formerIds.includes(id);
  }

  newId(): MemberId {
    return this.random.hex(40) as MemberId;
  }

  /**
   * Restores the state from the group file after a restart. A copied file does not give this server its id, because the copy may be old, or
   * come from a server that still runs.
   */
  restore({ saved, dataset, isFileCopied }: StartupState, { log, acknowledgements }: ServerFacts): void {
    if (saved === null) {
      const group = groupOfStoredTerm(dataset?.term);
      if (dataset !== null && group !== null && acknowledgements > 0)
        this.orphan = {
          group,
          history: { term: parseStoredTerm(dataset.term, group), offset: dataset.offset },
        };
      return;
    }
    if (acknowledgements === 0) {
      // Durable mode is off, so retire the saved ids. If the mode is switched on again, the group need not wait for them.
      if (!isFileCopied) this.formerIds = [saved.id, ...saved.formerIds];
      return;
    }
    const { record, older, claim } = saved;
    this.promised = saved.promised;
    this.record = record;
    this.formerIds = saved.formerIds;
    this.#inheritedIds = saved.inheritedIds;
    this.#older = { ...older, loggedFromOffset: null };
    this.claims.current = claim;
    const history = lastMarkOf(dataset, saved);
    this.#isRestored = true;
    const isOlderMaster = log.durability === 'synced' && hasLoggedAll(older, dataset);
    if (isOlderMaster || !isFileCopied) this.id = saved.id;
    else this.#retire(saved.id);
    const isIntact =
      isOlderMaster ||
      (this.id === saved.id && isClaimTrue(claim, log, acknowledgedPart(dataset, record), history));
    this.#isRecovering = record !== null && !isIntact;
    this.#frozenHistory = loadedHistory(dataset, history, isIntact);
    if (isFileCopied) this.#promiseRevision = this.saves.recordChange();
  }

  /** Keeps the durability claim in the group file as strong as the dataset and the AOF allow. */
  updateClaim(facts: ServerFacts): void {
    // The old files stay until those of the new dataset are complete. The replica acknowledges nothing meanwhile.
    const isReplacing = this.#isDiscarded || (facts.log.isBeingBuilt && facts.master !== null);
    if (isReplacing && !this.#isRecovering && this.claims.current?.kind !== 'stopped') return;
    const mayClaim = this.isIntact && this.promised.number > 0;
    this.claims.update(
      mayClaim ? facts.log : null,
      mayClaim && facts.stop !== null
        ? { history: this.history(facts), isSaved: facts.stop === 'saved' }
        : null,
    );
  }

  /** Remembers the address from which a replica or a candidate has connected. It may differ from the recorded one. */
  recordAddressHint(address: MemberAddress): void {
    const others = this.addressHints.filter((each) => !isSameAddress(each, address));
    this.addressHints = [address, ...others].slice(0, MAX_ADDRESS_HINTS);
  }

  recordAnnouncement(record: GroupRecord, peerHost: string): void {
    if (record.group !== this.record?.group || compareTerms(record.term, this.record.term) <= 0) return;
    const master = allMembers(record).find(({ id }) => id === record.master);
    if (master !== undefined) this.announcedMaster = { host: peerHost, port: (master.local ?? master).port };
  }

  /** Ignores all masters before this term. Returns the revision that has the promise. */
  promise(term: Term): number {
    if (compareTerms(term, this.promised) <= 0) return this.saves.revision;
    this.promised = term;
    return (this.#promiseRevision = this.saves.recordChange());
  }

  /**
   * Adopts a membership record unless a later one is known, because a restarted replica receives old records again. Returns the revision
   * that has it.
   */
  adopt(record: GroupRecord, offset: number): number {
    const known = this.record?.group === record.group ? this.record : null;
    if (known !== null && compareRecords(record, known) <= 0) return this.#recordRevision;
    this.record = record;
    this.#older = olderStateAt(offset);
    this.promise(record.term);
    this.resumeVote(record);
    return (this.#recordRevision = this.saves.recordChange());
  }

  /** Replaces the current record by the same record with better addresses. */
  amend(record: GroupRecord): void {
    if (record === this.record) return;
    invariant(
      this.record !== null && compareRecords(record, this.record) === 0,
      'an amendment keeps term and version',
    );
    this.record = record;
    this.saves.recordChange();
  }

  /** A server that has rejoined the group that it left votes for its former id again, once it knows all that this id knew. */
  resumeVote(record: GroupRecord): void {
    const left = this.#left;
    if (left?.record?.group !== record.group) return;
    if (compareRecords(record, left.record) < 0 || compareTerms(record.term, left.promised) < 0) return;
    this.#inheritedIds = left.inheritedIds;
    this.#left = null;
  }

  /** Saves the master's next record before it is sent. Returns the revision that has it. */
  propose(record: GroupRecord, offset: number): number {
    invariant(this.proposal === null, 'a master saves one record at a time');
    invariant(record.master === this.id, 'a master proposes only its own records');
    this.proposal = record;
    this.#older = olderStateAt(offset);
    return this.saves.recordChange();
  }

  /** Forgets a group that has ended, or in which this server has acknowledged nothing. */
  forgetGroup(): void {
    this.#left = null;
    this.record = null;
    this.promised = NO_TERM;
    this.#older = olderStateAt(0);
    this.#inheritedIds = [];
    this.#isRecovering = false;
    if (this.#frozenHistory !== null) this.#frozenHistory = NO_HISTORY;
    this.saves.recordChange();
  }

  /** Leaves a group that may go on. Its master must learn that the id is retired if this server joins again. */
  leaveGroup(): void {
    this.#retire(this.id);
    this.id = this.newId();
    this.#isRestored = false;
    const vote = this.persistent;
    this.forgetGroup();
    this.#left = vote;
  }

  onDatasetDiscarded(): void {
    this.#isDiscarded = true;
    this.#hasCopiedData = true;
    this.orphan = null;
    this.#isRestored = false;
  }

  /** The dataset was reloaded from the AOF, so the server is in the same state as after a restart. */
  onReloaded(dataset: LoadedDataset | null, hasRequiredWrites: boolean): void {
    this.#isDiscarded = false;
    this.#isRestored = true;
    this.#isRecovering ||= !hasRequiredWrites && this.record !== null;
    this.#frozenHistory = loadedHistory(dataset, lastMarkOf(dataset, this.persistent), this.isIntact);
  }

  /**
   * The dataset is now a prefix of the master's history. After a snapshot the server is recovering, because the snapshot may be older than
   * the dataset that it replaced.
   */
  onSynchronized(): void {
    this.#isRecovering ||= this.#isDiscarded && this.record !== null;
    this.#isDiscarded = false;
    this.unfreezeHistory();
  }

  /** The dataset is now a prefix of another replica's history. This server has still had no master since its start. */
  onCaughtUp(wasRestored: boolean): void {
    this.onSynchronized();
    this.#isRestored = wasRestored;
  }

  /** This server has won an election, or has caught up with a leading master. Either way it has all acknowledged writes. */
  markIntact(): void {
    this.#isRecovering = false;
  }

  /** Called when this server has become a master and does not lead yet. */
  freezeHistory(facts: ServerFacts): void {
    this.#frozenHistory = this.history(facts);
    this.#isRecovering ||= this.#isDiscarded;
    this.#isDiscarded = false;
  }

  /** Called when this server's stream is the group's again. */
  unfreezeHistory(): void {
    this.orphan = null;
    this.addressHints = [];
    this.announcedMaster = null;
    this.#frozenHistory = null;
    this.#isRestored = false;
  }

  #retire(id: MemberId): void {
    const members = this.record === null ? [] : allMembers(this.record);
    this.formerIds = [id, ...this.formerIds].filter(
      (each, index) => index < MAX_FORMER_IDS || members.some((member) => member.id === each),
    );
    this.#inheritedIds = [id, ...this.#inheritedIds].filter((each) => this.formerIds.includes(each));
  }
}

/**
 * The position to report for a loaded dataset. An intact server has acknowledged nothing after its last position mark. A recovering one may
 * have, and so must outrank servers that end at the mark.
 */
function loadedHistory(
  dataset: LoadedDataset | null,
  mark: HistoryPosition,
  isIntact: boolean,
): HistoryPosition {
  const hasUnmarkedWrites = dataset?.ending === 'cut' && dataset.isAhead && mark !== NO_HISTORY;
  return !isIntact && hasUnmarkedWrites ? justAfter(mark) : mark;
}

function lastMarkOf(dataset: LoadedDataset | null, { record, older }: PersistentState): HistoryPosition {
  if (dataset === null) return NO_HISTORY;
  if (dataset.term === undefined) return placeWithoutTerm(older, record, dataset);
  return { term: parseStoredTerm(dataset.term, record?.group), offset: dataset.offset };
}

/** In a group with other members, a master logs writes without a position mark only while it campaigns, and acknowledges none of them. */
function acknowledgedPart(dataset: LoadedDataset | null, record: GroupRecord | null): LoadedDataset | null {
  const hasOthers = record !== null && membershipsOf(record).every(({ members }) => members.length > 1);
  return dataset?.ending === 'unplaced' && hasOthers ? { ...dataset, ending: 'mark' } : dataset;
}
