/**
 * The description that a server gives of itself, and its text. It is the reply to a candidate, and the introduction of
 * a replica and its master in the handshake. A reader ignores the fields that it does not know.
 */
import * as v from 'valibot';
import { PROTOCOL_VERSION } from '../protocol-version.js';
import { declarationShape, type Declaration } from './declaration.js';
import {
  addressShape,
  formatAddress,
  formatRecord,
  parseRecord,
  type GroupRecord,
  type MemberAddress,
} from './group-record.js';
import { NO_HISTORY, writtenHistory, type HistoryPosition } from './history.js';
import { compareTerms, formatTerm, type MemberId, type Term } from './term.js';
import { impliedAnswerVersion, VERSION_6_ANSWER_FIELDS } from './version-6.js';
import {
  decodeJson,
  flagShape,
  historyShape,
  lenient,
  memberIdShape,
  memberIdsShape,
  termShape,
  textOf,
  validItems,
} from './shapes.js';

/** A group that its master has ended in this term, because durable mode was switched off. */
export interface DissolvedGroup {
  readonly group: MemberId;
  readonly term: Term;
}

export interface GroupAnswer {
  readonly id: MemberId;
  /** The server ignores masters of earlier terms. */
  readonly promised: Term;
  /** The server is a master that leads in the promised term. */
  readonly isMaster: boolean;
  /** The server is a replica with a link to its master. */
  readonly isFollowing: boolean;
  /** The latest record that the server knows; null if it is in no group. */
  readonly record: GroupRecord | null;
  /** The place of the server's dataset. */
  readonly history: HistoryPosition;
  /** The remaining time of the lease that the server has given to its master. */
  readonly boundForMs: number;
  /** The lease that the server needs from its replicas as a master. */
  readonly leaseMs?: number;
  /** `replica-priority`; 0 if the server must not take over. */
  readonly priority?: number;
  /** Its `availability-zone` is its `durable-preferred-zone`. */
  readonly isInPreferredZone?: boolean;
  /** `durable-handicap`, unless it is 0. */
  readonly handicap?: number;
  /** A consistency check has found that its data differ from those of the majority. It leads only as a last resort. */
  readonly isOutvoted?: boolean;
  /** All ids that the server has given up, the latest first. */
  readonly formerIds: readonly MemberId[];
  /** The former ids whose promises the server still knows. None of them has voted in a later term than `promised`. */
  readonly inheritedIds: readonly MemberId[];
  /** The server has restarted, and has only loaded its files since then. */
  readonly isRestored?: boolean;
  /** The server may lack writes that it has acknowledged. */
  readonly isRecovering?: boolean;
  /** The server has discarded its dataset, and loads a snapshot. */
  readonly isLoading?: boolean;
  readonly isWitness?: boolean;
  /** The connection of the record's master to this witness is open. */
  readonly isMasterConnected?: boolean;
  /** The last `syncedOffset` that the master of the record has told this witness (voter.ts). */
  readonly masterSyncedOffset?: number;
  /** The witness has got another job, and votes only until the group can spare it. */
  readonly isLeaving?: boolean;
  /** The server has no keys. */
  readonly isEmpty?: boolean;
  /** The server has keys and no record. They come from another server, and not from the files of a member. */
  readonly hasCopiedData?: boolean;
  /** The server cannot write its file or its log, so it cannot vote. */
  readonly cannotSave?: boolean;
  /** The time that the server usually needs to write its file, if its disk is slow. */
  readonly slowSaveMs?: number;
  /** The server has the role of master, and campaigns by itself while it does not lead. */
  readonly isIncumbent?: boolean;
  /** The server has the role of master, and cannot acknowledge writes or has stepped down for that. No candidate waits for it. */
  readonly isUnable?: boolean;
  /** The server is a cluster node that has lost its nodes.conf, and does not campaign. */
  readonly isStray?: boolean;
  /** The server was ordered to lead a moment ago, and has refused because another member has more of the data. */
  readonly wasBehind?: boolean;
  /** The id of the master that last introduced itself at the address that this replica follows. */
  readonly masterId?: MemberId;
  /** The server knows of no working master. A cluster node says what its failure detector holds. */
  readonly hasLostMaster?: boolean;
  /** In the introduction of a replica: the address that it sees itself. */
  readonly local?: MemberAddress;
  /** In the introduction of a replica: the address to which it has connected. */
  readonly masterAddress?: MemberAddress;
  /** In the introduction of a replica: `durable-peers` and `durable-witness`. */
  readonly listed?: readonly MemberAddress[];
  /** From the replica or the witness of a member of `vedette serve` that knows rules 3. */
  readonly declaration?: Declaration;
  readonly dissolved?: readonly DissolvedGroup[];
  /** The addresses of the candidates that have asked this server, and of the replicas to which it had no master to offer. */
  readonly visitors?: readonly MemberAddress[];
}

/** An answer with an unsupported version is refused before it reaches the state machine. */
export interface ReceivedAnswer extends GroupAnswer {
  readonly protocol: number;
}

export const MOST_VISITORS = 16;

/** Whether the server has this id, or has had it. */
export function answersFor(answer: GroupAnswer, id: MemberId): boolean {
  return answer.id === id || answer.formerIds.includes(id);
}

export function formatAnswer(answer: GroupAnswer): string {
  const { history, ...fields } = answer;
  const { promised, record, local, masterAddress, dissolved } = answer;
  return JSON.stringify({
    ...fields,
    protocol: PROTOCOL_VERSION,
    ...VERSION_6_ANSWER_FIELDS,
    promised: formatTerm(promised),
    ...writtenPlace(history, record),
    record: record === null ? null : formatRecord(record),
    local: local === undefined ? undefined : formatAddress(local),
    masterAddress: masterAddress === undefined ? undefined : formatAddress(masterAddress),
    visitors: answer.visitors?.map(formatAddress),
    listed: answer.listed?.map(formatAddress),
    dissolved: dissolved?.map(({ group, term }) => ({ group, term: formatTerm(term) })),
  });
}

const amountShape = v.pipe(v.number(), v.minValue(0), v.maxValue(Number.MAX_SAFE_INTEGER));
const optionalAmount = lenient(amountShape);
const optionalFlag = lenient(
  v.pipe(
    v.boolean(),
    v.transform((flag) => flag || undefined),
  ),
);

const answerShape = v.object({
  protocol: optionalAmount,
  rules: v.optional(v.unknown()),
  id: memberIdShape,
  formerIds: memberIdsShape,
  inheritedIds: memberIdsShape,
  promised: termShape,
  isMaster: v.boolean(),
  isFollowing: v.boolean(),
  record: v.nullable(textOf(parseRecord)),
  offset: amountShape,
  olderHistory: lenient(historyShape),
  boundForMs: amountShape,
  leaseMs: optionalAmount,
  priority: optionalAmount,
  masterSyncedOffset: optionalAmount,
  slowSaveMs: optionalAmount,
  handicap: optionalAmount,
  isRestored: flagShape,
  isRecovering: flagShape,
  isLoading: flagShape,
  isWitness: flagShape,
  cannotSave: flagShape,
  hasLostMaster: flagShape,
  isInPreferredZone: optionalFlag,
  isOutvoted: optionalFlag,
  isMasterConnected: optionalFlag,
  isLeaving: optionalFlag,
  isEmpty: optionalFlag,
  hasCopiedData: optionalFlag,
  isIncumbent: optionalFlag,
  isUnable: optionalFlag,
  isStray: optionalFlag,
  wasBehind: optionalFlag,
  masterId: lenient(memberIdShape),
  local: lenient(addressShape),
  masterAddress: lenient(addressShape),
  visitors: lenient(validItems(addressShape)),
  listed: lenient(validItems(addressShape)),
  declaration: lenient(declarationShape),
  dissolved: lenient(validItems(v.object({ group: memberIdShape, term: termShape }))),
});

/** Null for any text that {@link formatAnswer} does not write. */
export function parseAnswer(text: string): ReceivedAnswer | null {
  const fields = decodeJson(text, answerShape);
  if (fields === null) return null;
  const { protocol, rules, offset, olderHistory = NO_HISTORY, visitors, ...answer } = fields;
  const { record } = answer;
  return Object.assign(answer, {
    protocol: protocol ?? impliedAnswerVersion({ rules }),
    history: record !== null && offset > 0 ? { term: record.term, offset } : olderHistory,
    visitors: visitors?.slice(0, MOST_VISITORS),
  });
}

/** `offset` is a place in the term of the record. So a history of another term has a field of its own. */
function writtenPlace(history: HistoryPosition, record: GroupRecord | null): object {
  if (record !== null && compareTerms(history.term, record.term) === 0) return { offset: history.offset };
  return { offset: 0, olderHistory: history.offset === 0 ? undefined : writtenHistory(history) };
}
