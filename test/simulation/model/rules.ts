/** The product's rules, applied to the model's servers. One of them can be taken out. */
import type { VoterStatus } from '../../../src/failover/durable/voter-status.js';
import type { MemberDeclaration } from '../../../src/failover/durable/member-declaration.js';
import { successorRecord } from '../../../src/failover/durable/initial-membership-record.js';
import { allMembers, hasMember, type GroupRecord } from '../../../src/failover/durable/membership-record.js';
import { NO_HISTORY, storedTerm } from '../../../src/failover/durable/history-position.js';
import { isClaimTrue, type DurabilityClaim } from '../../../src/failover/durable/durability-claim.js';
import { VoterState } from '../../../src/failover/durable/voter-state.js';
import {
  nextRecord,
  revertedRecord,
  type MembershipFacts,
  type VoterChoice,
} from '../../../src/failover/durable/membership-change.js';
import { declaredVoters } from '../../../src/failover/durable/policies/declared-voters.js';
import { guessedVoters } from '../../../src/failover/durable/policies/inferred-voters.js';
import { VOTER_POLICY } from '../../../src/failover/durable/policies/voter-policy.js';
import {
  hasQuorum,
  isCommitted,
  requirementsOf,
  type Confirmations,
} from '../../../src/failover/durable/quorum.js';
import type { LogFacts, ServerFacts } from '../../../src/failover/durable/server-facts.js';
import { decideElection } from '../../../src/failover/durable/election-rule.js';
import { SHORT_ABSENCE_MS } from '../../../src/failover/durable/timeouts.js';
import { newWitness, witnessAfter, witnessStatus } from '../../../src/failover/durable/witness.js';
import {
  bit,
  bitsOf,
  cached,
  draftServer,
  historyOf,
  idOf,
  knownRecord,
  memberAt,
  numberOf,
  placeOf,
  placesIn,
  termOf,
  type Leading,
  type Place,
  type Server,
  type State,
} from './state.js';

export type Rule = SafetyRule | ProgressRule | ListRule;

/** Without such a rule a member loses its vote against the wishes. */
export type ListRule = 'absence takes no vote' | 'a list needs agreement';

/** Without such a rule the group waits where it must serve. */
export type ProgressRule =
  'a copy that stays away stops counting' | '`since` of a first record is the history of its master';

/** Without such a rule the group loses a write. */
export type SafetyRule =
  | 'a voter ignores the masters before its promise'
  | 'a recovering copy is no evidence'
  | 'a candidate needs a majority of promises'
  | 'a record proves nothing for a history before `since`'
  | 'a copy counts again only when that record is committed'
  | 'a master goes on alone only when the witness has the record'
  | 'a master acknowledges only when a record of its term is committed'
  | 'the mark of an orderly stop is removed before an acknowledgement'
  | 'a replica acknowledges only when its promise is saved'
  | 'a copy claims to be whole only when its log is written'
  | 'histories are compared by term first'
  | 'a replica copies only from a longer history'
  | 'members change by a joint record';

/** So many of these replicas must have a write. */
export interface Condition {
  readonly replicas: readonly Place[];
  readonly needed: number;
}

export type Policy = 'everysec' | 'always';

export class Rules {
  private readonly commits = new Map<number, boolean>();
  private readonly conditions = new Map<number, readonly Condition[]>();
  private readonly proposals = new Map<string, GroupRecord | null>();
  private readonly witnesses = new Map<string, Server>();
  private readonly ballots = new Map<Server, string>();
  private readonly elections = new Map<string, GroupRecord | null>();

  constructor(
    private readonly policy: Policy,
    private readonly removed: Rule | null,
    /** By place; empty for single programs. */
    readonly declarations: readonly MemberDeclaration[],
  ) {}

  has(rule: Rule): boolean {
    return rule !== this.removed;
  }

  isCommitted(record: GroupRecord, informed: number): boolean {
    return cached(this.commits, numberOf(record) * 32 + informed, () =>
      isCommitted(record, confirmationsOf(informed)),
    );
  }

  /** As in `Leader`, a write satisfies the present record, the committed one, and the copies of a proposal. */
  conditionsOf(record: GroupRecord, { committed, proposal }: Leading): readonly Condition[] {
    const key = (numberOf(record) * 2 ** 16 + numberOf(committed)) * 2 ** 16 + numberOf(proposal);
    return cached(this.conditions, key, () => {
      const awayBefore = committed?.away.length ?? 0;
      const isHasty =
        (awayBefore > record.away.length &&
          !this.has('a copy counts again only when that record is committed')) ||
        (awayBefore < record.away.length &&
          !this.has('a master goes on alone only when the witness has the record'));
      return [record, isHasty ? null : committed, proposal && { ...record, away: proposal.away }]
        .flatMap((each) => (each === null ? [] : requirementsOf(each, [])))
        .map(({ replicas, needed }) => ({ replicas: replicas.map(placeOf), needed }));
    });
  }

  /** The record that a master proposes when only these voters have responded for a second; null if there is none. */
  proposalOf({ servers }: State, master: Place, present: number): GroupRecord | null {
    const { stream, promised } = servers[master];
    const record = servers[master].record!;
    const { committed, acknowledgedOffset } = servers[master].leading!;
    // As in `Leader`, the history with which the master was elected stands for the writes of earlier terms.
    const acknowledged = stream.slice(0, Math.max(acknowledgedOffset, stream.indexOf(String(promised))));
    const key = `${numberOf(record)} ${committed === record} ${acknowledged} ${present}`;
    return cached(this.proposals, key, () => {
      const responding = (kind: Server['kind']): Place[] =>
        placesIn(present).filter((place) => servers[place].kind === kind);
      const absent = allMembers(record).filter(({ id }) => !((present | bit(master)) & bitsOf([id])));
      const facts: MembershipFacts = {
        self: memberAt(master),
        formerIds: [],
        replicas: responding('copy').map(memberAt),
        witness: responding('witness').map(memberAt).at(0) ?? null,
        absentMs: new Map(
          absent.map(({ id }) => [
            id,
            this.has('a copy that stays away stops counting') ? SHORT_ABSENCE_MS : 0,
          ]),
        ),
        expected: [],
        retired: new Set(),
        acknowledgements: record.acknowledgements,
        acknowledged: historyOf(acknowledged),
      };
      const next = recordAfter(
        record,
        committed === record,
        facts,
        this.choiceOf(master, present),
        confirmationsOf(present),
      );
      return (
        next && knownRecord(this.has('members change by a joint record') ? next : { ...next, former: null })
      );
    });
  }

  /** The first record of a candidate that has the promises of these voters, its own among them; null if it loses. */
  victoryOf(state: State, candidate: Place, voters: number, term: number): GroupRecord | null {
    const { servers } = state;
    const key = placesIn(voters).map((place) =>
      cached(this.ballots, servers[place], () => ballotOf(servers[place])),
    );
    return cached(this.elections, `${key.join()} ${voters} ${candidate} ${term}`, () => {
      const answering = placesIn(voters).filter((place) => servers[place].kind !== 'wiped');
      const wiped = placesIn(voters).filter((place) => !answering.includes(place));
      const answers = answering.map((place) => this.answerOf(servers[place], place, term));
      if (!this.has('a candidate needs a majority of promises'))
        for (const { id } of allMembers(servers[candidate].record!))
          if (!(voters & bitsOf([id]))) answers.push(emptyPromise(answers[0], placeOf(id)));
      // The model has no time, so the time of a rival may always be over.
      const decision = decideElection(idOf(candidate), termOf(term), answers, {
        isComplete: true,
        wiped: wiped.map(idOf),
        haveRivalsFailed: true,
      });
      if (decision.kind === 'refuse') return null;
      const member = new VoterState({ hex: () => idOf(candidate), integer: () => 0 });
      member.record = decision.record;
      const isEarly = this.has('`since` of a first record is the history of its master');
      const history = historyOf(servers[candidate].stream + (isEarly ? '' : term));
      const facts: Partial<ServerFacts> = {
        address: memberAt(candidate),
        declaration: this.declarations.at(candidate),
        term: storedTerm({ term: history.term, group: decision.record.group }),
        offset: history.offset,
      };
      const record = successorRecord(
        member,
        facts as ServerFacts,
        {
          ...decision,
          kind: 'won',
          term: termOf(term),
          voters: answering.map(idOf),
          selfAddresses: [],
        },
        VOTER_POLICY,
      );
      return knownRecord(record);
    });
  }

  /** Whether a copy takes itself for whole after a restart that has left its stream. */
  isWholeAfter(server: Server, hasRebooted: boolean): boolean {
    const { stream } = server;
    const log = { id: 'log', cacheId: hasRebooted ? 'next boot' : 'boot' } as LogFacts;
    const dataset = {
      replicationId: '',
      offset: stream.length,
      term: 'stored',
      ending: 'mark',
      isAhead: false,
    } as const;
    return isClaimTrue(this.claimOf(server), log, dataset, historyOf(stream));
  }

  informedWitness(witness: Server, place: Place, leading: GroupRecord): Server {
    return cached(
      this.witnesses,
      `${witness.promised} ${numberOf(witness.record)} ${numberOf(leading)}`,
      () => {
        const before = {
          ...newWitness(idOf(place)),
          promised: termOf(witness.promised),
          record: witness.record,
        };
        const { promised, record } = witnessAfter(before, termOf(0), leading, () => idOf(place));
        return draftServer({ ...witness, promised: promised.number, record });
      },
    );
  }

  private choiceOf(master: Place, present: number): VoterChoice {
    const { declarations } = this;
    const declarants = declarations.flatMap(({ name }, place) => {
      const { wish } = declarations[this.has('a list needs agreement') ? place : master];
      return (present | bit(master)) & bit(place) ? [{ id: idOf(place), formerIds: [], name, wish }] : [];
    });
    return (record, facts) => {
      const declared = declaredVoters(record, facts, declarants);
      const guessed = guessedVoters(record, facts);
      if (declared === null || this.has('absence takes no vote')) return declared ?? guessed;
      return { ...declared, members: declared.members.filter(({ id }) => hasMember(guessed, id)) };
    };
  }

  private claimOf({ isRecovering, stoppedAt }: Server): DurabilityClaim | null {
    if (isRecovering) return null;
    if (stoppedAt !== null) return { kind: 'stopped', history: historyOf(stoppedAt) };
    return this.policy === 'always'
      ? { kind: 'synced', log: 'log' }
      : { kind: 'written', log: 'log', cache: 'boot' };
  }

  private answerOf(server: Server, place: Place, term: number): VoterStatus {
    const trustsRecord = !this.has('a record proves nothing for a history before `since`');
    const record = trustsRecord && server.record !== null ? { ...server.record, since: null } : server.record;
    const answer = witnessStatus({ ...newWitness(idOf(place)), promised: termOf(term), record });
    if (server.kind === 'witness' || record === null) return answer;
    const history = historyOf(server.stream);
    return {
      ...answer,
      isWitness: false,
      history: this.has('histories are compared by term first') ? history : { ...history, term: termOf(1) },
      isRecovering: server.isRecovering && this.has('a recovering copy is no evidence'),
      isRestored: server.isRestored,
    };
  }
}

/** The same for servers that give a candidate the same answer. */
function ballotOf({ kind, record, stream, isRecovering, isRestored }: Server): string {
  const { term, offset } = historyOf(stream);
  return [kind.length, numberOf(record), term.number, offset, Number(isRecovering), Number(isRestored)].join(
    ' ',
  );
}

function confirmationsOf(informed: number): Confirmations {
  return { informed: new Set(placesIn(informed).map(idOf)), retired: new Set(), formerIds: [] };
}

/** As in `Leader`, a master proposes only a change that the present voters can commit. */
function recordAfter(
  record: GroupRecord,
  isSettled: boolean,
  facts: MembershipFacts,
  choice: VoterChoice,
  present: Confirmations,
): GroupRecord | null {
  const couldCommit = hasQuorum(record, record, present);
  if (!isSettled) return couldCommit || record.version === 1 ? null : revertedRecord(record, facts, choice);
  if (record.former !== null) return nextRecord(record, facts, choice);
  const next = couldCommit ? nextRecord(record, facts, choice) : null;
  return next !== null && hasQuorum(next, next, present) ? next : null;
}

/** An answer that counts as a promise, and says nothing about the data. */
function emptyPromise(model: VoterStatus, place: Place): VoterStatus {
  return { ...model, id: idOf(place), history: NO_HISTORY, isRecovering: true, isLoading: true };
}
