/**
 * The status that a server of a durable group reports about itself, and its wire format. The status is the response to a candidate's poll,
 * and a replica and its master exchange it in the handshake, as their introductions. A reader ignores the fields that it does not know.
 */
import * as v from 'valibot';
import { PROTOCOL_VERSION, UNNAMED_VERSION } from '../protocol-version.js';
import { declarationShape, type MemberDeclaration } from './member-declaration.js';
import {
  addressShape,
  formatAddress,
  formatRecord,
  parseRecord,
  type GroupRecord,
  type MemberAddress,
} from './membership-record.js';
import { NO_HISTORY, serializeHistory, type HistoryPosition } from './history-position.js';
import { compareTerms, formatTerm, type MemberId, type Term } from './term.js';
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
} from './json-schemas.js';

/** A group that its master dissolved in `term`, because durable mode was switched off. */
export interface DissolvedGroup {
  readonly group: MemberId;
  readonly term: Term;
}

export interface VoterStatus {
  readonly id: MemberId;
  /** The latest term that the server has voted for. It ignores masters of earlier terms. */
  readonly promised: Term;
  /** The server is a master that leads in the promised term. */
  readonly isMaster: boolean;
  /** The server is a replica with a link to its master. */
  readonly isFollowing: boolean;
  /** The latest membership record that the server knows; null if it is in no group. */
  readonly record: GroupRecord | null;
  /** The position of the server's dataset in the group's history. */
  readonly history: HistoryPosition;
  /** The remaining time of the read lease that the server has granted to its master. */
  readonly boundForMs: number;
  /** The read lease that the server needs from its replicas when it is the master. */
  readonly leaseMs?: number;
  /** `replica-priority`; 0 if the server must not take over. */
  readonly priority?: number;
  /** The server's `availability-zone` equals its `durable-preferred-zone`. */
  readonly isInPreferredZone?: boolean;
  /** The election penalty (`durable-handicap`); absent if it is 0. */
  readonly handicap?: number;
  /** A consistency check has found that the server's data differ from those of the majority. The server leads only as a last resort. */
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
  /** Only from a witness: its connection from the master that the record names is open. */
  readonly isMasterConnected?: boolean;
  /** The last `syncedOffset` that the record's master has sent to this witness (voter.ts). */
  readonly masterSyncedOffset?: number;
  /** The witness has been assigned another role, and votes only until the group can do without it. */
  readonly isLeaving?: boolean;
  readonly isEmpty?: boolean;
  /** The server has keys but no membership record. The keys were replicated from another server, not loaded from a member's files. */
  readonly hasCopiedData?: boolean;
  /** The server cannot write its group file or its AOF, so it cannot vote. */
  readonly cannotSave?: boolean;
  /** The usual duration of a write of the server's group file; present only if its disk is slow. */
  readonly slowSaveMs?: number;
  /** The server has the role of master, and campaigns by itself while it does not lead. */
  readonly isIncumbent?: boolean;
  /** The server has the role of master but cannot acknowledge writes, or has stepped down for that reason. No candidate waits for it. */
  readonly isUnable?: boolean;
  /** The server is a cluster node that has lost its nodes.conf, and does not campaign. */
  readonly isStray?: boolean;
  /** The server recently refused a requested promotion, because another member has more of the data. */
  readonly wasBehind?: boolean;
  /** The id of the master that last introduced itself at the address that this replica follows. */
  readonly masterId?: MemberId;
  /** The server knows of no working master. A cluster node reports the verdict of its failure detector. */
  readonly hasLostMaster?: boolean;
  /** In a replica's handshake: the replica's address as it sees it locally. */
  readonly local?: MemberAddress;
  /** In a replica's handshake: the address to which the replica has connected. */
  readonly masterAddress?: MemberAddress;
  /** In a replica's handshake: `durable-peers` and `durable-witness`. */
  readonly listed?: readonly MemberAddress[];
  /** The member name and desired membership, from a replica or witness under `vedette serve`. */
  readonly declaration?: MemberDeclaration;
  readonly dissolved?: readonly DissolvedGroup[];
  /** Address hints: the candidates that have polled this server, and the replicas to which it had no master to offer. */
  readonly visitors?: readonly MemberAddress[];
}

/** A status as received from a peer. One with an unsupported protocol version is rejected before it reaches the state machine. */
export interface ReceivedStatus extends VoterStatus {
  readonly protocol: number;
}

export const MAX_ADDRESS_HINTS = 16;

export function hasOrHadId(status: VoterStatus, id: MemberId): boolean {
  return status.id === id || status.formerIds.includes(id);
}

export function formatVoterStatus(status: VoterStatus): string {
  const { history, ...fields } = status;
  const { promised, record, local, masterAddress, dissolved } = status;
  return JSON.stringify({
    ...fields,
    protocol: PROTOCOL_VERSION,
    promised: formatTerm(promised),
    ...serializePosition(history, record),
    record: record === null ? null : formatRecord(record),
    local: local === undefined ? undefined : formatAddress(local),
    masterAddress: masterAddress === undefined ? undefined : formatAddress(masterAddress),
    visitors: status.visitors?.map(formatAddress),
    listed: status.listed?.map(formatAddress),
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

export function parseVoterStatus(text: string): ReceivedStatus | null {
  const fields = decodeJson(text, answerShape);
  if (fields === null) return null;
  const { protocol, offset, olderHistory = NO_HISTORY, visitors, ...answer } = fields;
  const { record } = answer;
  return Object.assign(answer, {
    protocol: protocol ?? UNNAMED_VERSION,
    history: record !== null && offset > 0 ? { term: record.term, offset } : olderHistory,
    visitors: visitors?.slice(0, MAX_ADDRESS_HINTS),
  });
}

/** The field `offset` is a position in the record's term, so a history of another term goes into `olderHistory`. */
function serializePosition(history: HistoryPosition, record: GroupRecord | null): object {
  if (record !== null && compareTerms(history.term, record.term) === 0) return { offset: history.offset };
  return { offset: 0, olderHistory: history.offset === 0 ? undefined : serializeHistory(history) };
}
