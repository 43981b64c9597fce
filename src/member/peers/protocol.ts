/**
 * The protocol of a member's port for peers. A request is the RESP command `MEMBER json`, and the reply is JSON or an error.
 *
 * With `subscribes` the connection becomes a stream. The member pushes a new answer, inside an array, whenever it would answer the last
 * request differently. It pushes the next one only after another command, so a subscriber that falls behind gets the latest state and no queue.
 * `PING` is the heartbeat. Its reply has the member's wall clock, its server's offset, and the generation of its volume.
 *
 * - `WRONGPASS`: the sender knows neither the group's secret nor a password.
 * - `OTHERGROUP`: the sender has the secret of another group.
 * - `REMOVED`: the sender has a former secret of this group, and does not get the present one.
 * - `OLDRELEASE`: the sender has an unsupported protocol version (failover/protocol-version.ts).
 * - `REFUSED`: the order cannot be carried out.
 */
import * as v from 'valibot';
import {
  assignmentShape,
  positionShape,
  type Assignment,
  type LedgerPosition,
} from '../../instance/administration/config-changes.js';
import type { ClientConnection } from '../../client/connection.js';
import { ClientError } from '../../client/errors.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import { count, hex, parseJson, type Shape } from '../../base/platform/json-schemas.js';
import { PROTOCOL_VERSION, versionRefusal } from '../../failover/protocol-version.js';
import { LATENCY_BUCKETS_MS, type ProxyLatencyCounts } from '../../proxy/latencies.js';
import { bytesFromText, textFromBytes } from '../../base/resp/ascii.js';
import { keyringShape, type Keyring } from '../model/keyring.js';
import { memberName, type MemberName } from '../model/member-list.js';
import { reportShape, serverIn, slotRangesShape, type Report } from '../model/status-report.js';
import { routingShape, type Routing } from '../model/proxy-routing.js';
import { sharedLedgerShape, type ListedChange, type SharedLedger } from '../model/config-ledger-messages.js';
import { sharedSlowLogShape, type SharedSlowLog } from '../model/slow-log.js';
import type { PasswordLogin, UserLogin } from '../model/internal-users.js';
import { fromVersion6, impliedReportVersion, version6ReportShape, type Version6Report } from './version-6.js';

export const COMMAND = 'MEMBER';
export const PING = 'PING';
/** The machine heartbeat is pushed as an empty status reply. */
export const MACHINE_HEARTBEAT = '';

const TOPICS = ['report', 'routing', 'nothing'] as const;
export type Topic = (typeof TOPICS)[number];
const ADMIN_COMMANDS = [
  'accept-loss',
  'separate',
  'rotate-secret',
  'list-changes',
  'revert',
  'prove-lead',
  'change-layout',
  'finish-layout',
  'force-layout',
  'empty-shard',
  'adopt-slots',
  'start-empty',
  'adopt-sidecars',
] as const;
export type AdminCommand = (typeof ADMIN_COMMANDS)[number];
export type AdminRequest = { readonly order: AdminCommand } & Required<
  Pick<PeerRequest, 'subject' | 'lostSlots'>
>;

/** The users of a member's `--config`, without their permissions (access/config-file-users.ts). */
export interface FileLogins {
  readonly digest: string;
  readonly users: readonly Assignment[];
}

export interface PeerRequest extends PasswordLogin {
  /** Set by {@link commandOf}, and absent in version 6. The response has the receiver's version in its report. */
  readonly protocol?: number;
  /** Proves that the sender has the group's secret. Null before the sender has joined a group. */
  readonly groupToken: string | null;
  /** A group that was separated from copied directories has a different secret, but the same group id. */
  readonly groupId?: string;
  /** The ACL credentials of a sidecar, instead of the group's password (access/proxy-users.ts). */
  readonly user?: UserLogin;
  readonly wantsSecret: boolean;
  /** The sending member, and a text that begins with its run id and changes with its report. */
  readonly sender: { readonly name: MemberName; readonly stamp: string } | null;
  /** The `id` in the sender's report. The response has the highest generation of the sender's volume that the receiver has seen. */
  readonly senderId?: string;
  readonly order: AdminCommand | null;
  /**
   * The sender has the last report of this connection. If only the offset has changed, the response has that offset instead of the report.
   */
  readonly hasReport?: boolean;
  /**
   * The argument of the admin command: the user or directive of `revert`, the `LayoutRequest` of `change-layout`, the version of
   * `force-layout`, the `ShardId` of `empty-shard`, or otherwise the `serverName` of the target server.
   */
  readonly subject?: string;
  /** For `accept-loss` and `adopt-slots`: the slots whose loss the operator has accepted. */
  readonly lostSlots?: string;
  /** The stamps of the sender's keyring and ledger. The response has the receiver's keyring or ledger if they differ. */
  readonly keyring?: Pick<Keyring, 'origin' | 'serial'> & { readonly stamp: string };
  readonly ledger?: string;
  /** The position of the sender's ledger, and the position up to which the sender has merged the receiver's (access/config-ledger-sync.ts). */
  readonly position?: LedgerPosition;
  readonly cursor?: LedgerPosition;
  /** The sender has joined the group, but the other members have never listed it. */
  readonly isNew?: boolean;
  readonly wantsTurn?: boolean;
  /** The sender's cursor in the receiver's slow log, or empty to get all entries. Without this field the response has no slow log. */
  readonly slowLogCursor?: string;
  /** From a witness: the digest of the receiver's {@link FileLogins} as it knows them. The response has the logins if they differ. */
  readonly fileLogins?: string;
  readonly wantsWaits?: boolean;
  /** The latency histogram of a sidecar. The sidecar pushes it, because the members cannot query sidecars. */
  readonly waits?: ProxyLatencyCounts;
  /** From a sidecar that refuses the receiver's group: the dataset that it has served. */
  readonly expectedDataset?: string;
  readonly subscribes?: Topic;
  /** Subscribes to the machine heartbeat. */
  readonly wantsPulse?: boolean;
}

export interface PeerResponse {
  readonly report: Report;
  readonly stamp: string;
  readonly routing?: Routing;
  readonly secret: string | null;
  /** The result of the admin command, as a sentence. */
  readonly outcome: string | null;
  readonly keyring?: Keyring;
  readonly ledger?: SharedLedger;
  /** The requester's next cursor in the ledger; null if it does not get the ledger. */
  readonly position?: LedgerPosition | null;
  readonly fileLogins?: FileLogins;
  readonly grantsTurn?: boolean;
  readonly rememberedGeneration?: number;
  readonly slowLog?: SharedSlowLog;
  /** The latency histograms of the member's proxy, and of each sidecar that reports to it. */
  readonly waits?: readonly ProxyLatencyCounts[];
  /** The result of the admin command `list-changes`. */
  readonly changes?: readonly ListedChange[];
}

/** Gets the reason why an admin command is refused, or null and the command's results. */
export type AdminCallback = (refusal: string | null, results?: Pick<PeerResponse, 'changes'>) => void;

const latenciesShape: Shape<ProxyLatencyCounts> = v.object({
  id: hex,
  counts: v.pipe(v.array(count), v.length(LATENCY_BUCKETS_MS.length + 1)),
});

export const requestShape: Shape<PeerRequest> = v.object({
  protocol: v.optional(count),
  groupToken: v.nullable(hex),
  groupId: v.optional(hex),
  passwordTokens: v.array(hex),
  passwordProofs: v.optional(v.array(hex)),
  user: v.optional(v.object({ username: v.string(), password: v.string() })),
  wantsSecret: v.boolean(),
  sender: v.nullable(v.object({ name: memberName, stamp: v.string() })),
  senderId: v.optional(hex),
  order: v.nullable(v.picklist(ADMIN_COMMANDS)),
  hasReport: v.optional(v.boolean()),
  subject: v.optional(v.string()),
  lostSlots: v.optional(slotRangesShape),
  keyring: v.optional(v.object({ origin: hex, serial: count, stamp: hex })),
  ledger: v.optional(hex),
  position: v.optional(positionShape),
  cursor: v.optional(positionShape),
  isNew: v.optional(v.boolean()),
  wantsTurn: v.optional(v.boolean()),
  slowLogCursor: v.optional(v.string()),
  fileLogins: v.optional(v.string()),
  wantsWaits: v.optional(v.boolean()),
  waits: v.optional(latenciesShape),
  expectedDataset: v.optional(hex),
  subscribes: v.optional(v.picklist(TOPICS)),
  wantsPulse: v.optional(v.boolean()),
});

export type WireResponse = Omit<PeerResponse, 'report'> & {
  readonly report: Report | Version6Report | number;
};

export const responseShape: Shape<WireResponse> = v.object({
  report: v.union([count, reportShape, version6ReportShape]),
  stamp: v.string(),
  routing: v.optional(routingShape),
  secret: v.nullable(hex),
  outcome: v.nullable(v.string()),
  keyring: v.optional(keyringShape),
  ledger: v.optional(sharedLedgerShape),
  position: v.nullish(positionShape),
  fileLogins: v.optional(v.object({ digest: v.string(), users: v.array(assignmentShape) })),
  grantsTurn: v.optional(v.boolean()),
  rememberedGeneration: v.optional(count),
  slowLog: v.optional(sharedSlowLogShape),
  waits: v.optional(v.array(latenciesShape)),
  changes: v.optional(
    v.array(v.object({ subject: v.string(), value: v.string(), inFile: v.nullable(v.string()) })),
  ),
});

/** The replication offset that is sent separately from a report. Only a member without `--shards` does that. */
export function offsetIn(report: Report): number | undefined {
  return serverIn(report)?.view?.offset;
}

export function withOffset(report: Report, offset: number): Report {
  const server = serverIn(report);
  return server?.view ? { ...report, servers: [{ ...server, view: { ...server.view, offset } }] } : report;
}

export function commandOf(request: PeerRequest): string[] {
  return [COMMAND, bytesFromText(JSON.stringify({ protocol: PROTOCOL_VERSION, ...request }))];
}

export interface Pong {
  readonly nowMs: number;
  /** The server's replication offset; null while no server responds. */
  readonly offset: number | null;
  /** The generation of the member's volume. Absent in protocol version 6. */
  readonly generation?: number;
}

export function formatPong({ nowMs, offset, generation = 0 }: Pong): string {
  return `+PONG ${Math.round(nowMs)} ${offset ?? '-'} ${generation}\r\n`;
}

export function parsePong(reply: Reply): Pong | null {
  const match =
    typeof reply === 'string' ? /^PONG (-?\d{1,16}) (\d{1,16}|-)(?: (\d{1,15}))?/.exec(reply) : null;
  return (
    match && {
      nowMs: Number(match[1]),
      offset: match[2] === '-' ? null : Number(match[2]),
      generation: Number(match[3] ?? 0),
    }
  );
}

export class UnsupportedVersionError extends Error {
  override readonly name = 'UnsupportedVersionError';

  constructor(
    refusal: string,
    readonly runId: string,
  ) {
    super(`it ${refusal}`);
  }
}

/** The fields that identify the version of any release's response. */
const versionShape = v.object({
  report: v.object({ runId: hex, protocol: v.optional(count), memory: v.optional(v.unknown()) }),
});

/** @param known the last report received on this connection, if any */
export function parseResponse(reply: Reply | undefined, known?: Report): PeerResponse | Error {
  if (reply instanceof ReplyError) return reply;
  const text = typeof reply === 'string' ? textFromBytes(reply) : '';
  const response = parseJson(text, responseShape);
  const report = response && reportIn(response.report, known);
  const sender = report ?? parseJson(text, versionShape)?.report;
  const refusal = sender && versionRefusal(sender.protocol ?? impliedReportVersion(sender));
  if (sender && refusal) return new UnsupportedVersionError(refusal, sender.runId);
  return response && report
    ? { ...response, report }
    : new ClientError('BAD_ANSWER', 'Its answer is not that of a member');
}

function reportIn(sent: WireResponse['report'], known: Report | undefined): Report | undefined {
  if (typeof sent === 'number') return known && withOffset(known, sent);
  return 'protocol' in sent ? sent : fromVersion6(sent);
}

export function queryMember(
  connection: ClientConnection,
  request: PeerRequest,
  timeoutMs: number,
  callback: (response: PeerResponse | Error) => void,
): void {
  connection.ask(commandOf(request), (error, reply) => callback(error ?? parseResponse(reply)), timeoutMs);
}
