/**
 * The description that a server gives of itself, and its text. It is the reply to a candidate, and the introduction of
 * a replica and its master in the handshake. A reader ignores the fields that it does not know.
 */
import { PROTOCOL_VERSION } from '../protocol-version.js';
import { readDeclaration, type Declaration } from './declaration.js';
import {
  formatAddress,
  formatRecord,
  parseAddress,
  parseRecord,
  type GroupRecord,
  type MemberAddress,
} from './group-record.js';
import { NO_HISTORY, readHistory, writtenHistory, type HistoryPosition } from './history.js';
import { isObject, parseJsonObject } from './json-object.js';
import {
  compareTerms,
  formatTerm,
  parseMemberId,
  parseMemberIds,
  parseTerm,
  type MemberId,
  type Term,
} from './term.js';
import { impliedAnswerVersion, VERSION_6_ANSWER_FIELDS } from './version-6.js';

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

/** Null for any text that {@link formatAnswer} does not write. */
export function parseAnswer(text: string): ReceivedAnswer | null {
  const fields = parseJsonObject(text);
  if (fields === null) return null;
  const id = parseMemberId(fields.id);
  const formerIds = parseMemberIds(fields.formerIds);
  const promised = parseTerm(fields.promised);
  const record = typeof fields.record === 'string' ? parseRecord(fields.record) : null;
  const { isMaster, isFollowing, offset, boundForMs } = fields;
  if (id === null || promised === null) return null;
  if (typeof isMaster !== 'boolean' || typeof isFollowing !== 'boolean') return null;
  if (!isAmount(offset) || !isAmount(boundForMs)) return null;
  if (record === null && fields.record !== null) return null;
  return {
    protocol: isAmount(fields.protocol) ? fields.protocol : impliedAnswerVersion(fields),
    id,
    formerIds,
    inheritedIds: parseMemberIds(fields.inheritedIds),
    promised,
    isMaster,
    isFollowing,
    record,
    history: readPlace(offset, fields.olderHistory, record),
    boundForMs,
    ...optionalFields(fields),
  };
}

/** `offset` is a place in the term of the record. So a history of another term has a field of its own. */
function writtenPlace(history: HistoryPosition, record: GroupRecord | null): object {
  if (record !== null && compareTerms(history.term, record.term) === 0) return { offset: history.offset };
  return { offset: 0, olderHistory: history.offset === 0 ? undefined : writtenHistory(history) };
}

function readPlace(offset: number, olderHistory: unknown, record: GroupRecord | null): HistoryPosition {
  if (record !== null && offset > 0) return { term: record.term, offset };
  return readHistory(olderHistory) ?? NO_HISTORY;
}

function optionalFields(fields: Record<string, unknown>): Partial<GroupAnswer> {
  const { dissolved, visitors, listed, leaseMs, priority, masterSyncedOffset, slowSaveMs } = fields;
  return {
    leaseMs: isAmount(leaseMs) ? leaseMs : undefined,
    priority: isAmount(priority) ? priority : undefined,
    masterSyncedOffset: isAmount(masterSyncedOffset) ? masterSyncedOffset : undefined,
    slowSaveMs: isAmount(slowSaveMs) ? slowSaveMs : undefined,
    isInPreferredZone: fields.isInPreferredZone === true || undefined,
    handicap: isAmount(fields.handicap) ? fields.handicap : undefined,
    isOutvoted: fields.isOutvoted === true || undefined,
    isRestored: fields.isRestored === true,
    isRecovering: fields.isRecovering === true,
    isLoading: fields.isLoading === true,
    isMasterConnected: fields.isMasterConnected === true || undefined,
    isWitness: fields.isWitness === true,
    isLeaving: fields.isLeaving === true || undefined,
    isEmpty: fields.isEmpty === true || undefined,
    hasCopiedData: fields.hasCopiedData === true || undefined,
    isIncumbent: fields.isIncumbent === true || undefined,
    isUnable: fields.isUnable === true || undefined,
    isStray: fields.isStray === true || undefined,
    wasBehind: fields.wasBehind === true || undefined,
    cannotSave: fields.cannotSave === true,
    masterId: parseMemberId(fields.masterId) ?? undefined,
    hasLostMaster: fields.hasLostMaster === true,
    local: parseAddress(fields.local) ?? undefined,
    masterAddress: parseAddress(fields.masterAddress) ?? undefined,
    visitors: parseAddresses(visitors)?.slice(0, MOST_VISITORS),
    listed: parseAddresses(listed),
    declaration: readDeclaration(fields.declaration),
    dissolved: Array.isArray(dissolved) ? dissolved.flatMap(parseDissolved) : undefined,
  };
}

function parseAddresses(value: unknown): MemberAddress[] | undefined {
  return Array.isArray(value) ? value.flatMap((each) => parseAddress(each) ?? []) : undefined;
}

function parseDissolved(value: unknown): DissolvedGroup[] {
  if (!isObject(value)) return [];
  const [group, term] = [parseMemberId(value.group), parseTerm(value.term)];
  return group === null || term === null ? [] : [{ group, term }];
}

function isAmount(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && value <= Number.MAX_SAFE_INTEGER;
}
