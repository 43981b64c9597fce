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
} from '../../instance/administration/config-changes.js';
import type { ClientConnection } from '../../client/connection.js';
import { ClientError } from '../../client/errors.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import { count, hex, parseJson, type Shape, type Shaped } from '../../base/platform/json-schemas.js';
import { PROTOCOL_VERSION, UNNAMED_VERSION, versionRefusal } from '../../failover/protocol-version.js';
import { LATENCY_BUCKETS_MS, type ProxyLatencyCounts } from '../../proxy/latencies.js';
import { bytesFromText, textFromBytes } from '../../base/resp/ascii.js';
import { keyringShape } from '../model/keyring.js';
import { memberName } from '../model/member-list.js';
import { reportShape, serverIn, slotRangesShape, type Report } from '../model/status-report.js';
import { routingShape } from '../model/proxy-routing.js';
import { listedChangeShape, sharedLedgerShape } from '../model/config-ledger-messages.js';
import { sharedSlowLogShape } from '../model/slow-log.js';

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

const latenciesShape: Shape<ProxyLatencyCounts> = v.object({
  id: hex,
  counts: v.pipe(v.array(count), v.length(LATENCY_BUCKETS_MS.length + 1)),
});

export const requestShape = v.object({
  /** Set by {@link commandOf}. The response has the receiver's version in its report. */
  protocol: v.optional(count),
  /** Proves that the sender has the group's secret. Null before the sender has joined a group. */
  groupToken: v.nullable(hex),
  /** A group that was separated from copied directories has a different secret, but the same group id. */
  groupId: v.optional(hex),
  // The next two fields are the sender's `PasswordLogin`.
  passwordTokens: v.array(hex),
  passwordProofs: v.optional(v.array(hex)),
  /** The ACL credentials of a sidecar, instead of the group's password (access/proxy-users.ts). */
  user: v.optional(v.object({ username: v.string(), password: v.string() })),
  wantsSecret: v.boolean(),
  /** The sending member, and a text that begins with its run id and changes with its report. */
  sender: v.nullable(v.object({ name: memberName, stamp: v.string() })),
  /** The `id` in the sender's report. The response has the highest generation of the sender's volume that the receiver has seen. */
  senderId: v.optional(hex),
  order: v.nullable(v.picklist(ADMIN_COMMANDS)),
  /**
   * The sender has the last report of this connection. If only the offset has changed, the response has that offset instead of the report.
   */
  hasReport: v.optional(v.boolean()),
  /**
   * The argument of the admin command: the user or directive of `revert`, the `LayoutRequest` of `change-layout`, the version of
   * `force-layout`, the `ShardId` of `empty-shard`, or otherwise the `serverName` of the target server.
   */
  subject: v.optional(v.string()),
  /** For `accept-loss` and `adopt-slots`: the slots whose loss the operator has accepted. */
  lostSlots: v.optional(slotRangesShape),
  /** The stamps of the sender's keyring and ledger. The response has the receiver's keyring or ledger if they differ. */
  keyring: v.optional(v.object({ origin: hex, serial: count, stamp: hex })),
  ledger: v.optional(hex),
  /** The position of the sender's ledger, and the position up to which the sender has merged the receiver's (access/config-ledger-sync.ts). */
  position: v.optional(positionShape),
  cursor: v.optional(positionShape),
  /** The sender has joined the group, but the other members have never listed it. */
  isNew: v.optional(v.boolean()),
  wantsTurn: v.optional(v.boolean()),
  /** The sender's cursor in the receiver's slow log, or empty to get all entries. Without this field the response has no slow log. */
  slowLogCursor: v.optional(v.string()),
  /** From a witness: the digest of the receiver's {@link FileLogins} as it knows them. The response has the logins if they differ. */
  fileLogins: v.optional(v.string()),
  wantsWaits: v.optional(v.boolean()),
  /** The latency histogram of a sidecar. The sidecar pushes it, because the members cannot query sidecars. */
  waits: v.optional(latenciesShape),
  /** From a sidecar that refuses the receiver's group: the dataset that it has served. */
  expectedDataset: v.optional(hex),
  /** From any sidecar: the dataset that it has served, and the member that it means, because that address may belong to another one now. */
  served: v.optional(v.object({ dataset: hex, member: memberName })),
  subscribes: v.optional(v.picklist(TOPICS)),
  /** Subscribes to the machine heartbeat. */
  wantsPulse: v.optional(v.boolean()),
});
export type PeerRequest = Shaped<typeof requestShape>;

export const responseShape = v.object({
  report: v.union([count, reportShape]),
  stamp: v.string(),
  routing: v.optional(routingShape),
  secret: v.nullable(hex),
  /** The result of the admin command, as a sentence. */
  outcome: v.nullable(v.string()),
  keyring: v.optional(keyringShape),
  ledger: v.optional(sharedLedgerShape),
  /** The requester's next cursor in the ledger; null if it does not get the ledger. */
  position: v.nullish(positionShape),
  fileLogins: v.optional(v.object({ digest: v.string(), users: v.array(assignmentShape) })),
  grantsTurn: v.optional(v.boolean()),
  rememberedGeneration: v.optional(count),
  slowLog: v.optional(sharedSlowLogShape),
  /** The latency histograms of the member's proxy, and of each sidecar that reports to it. */
  waits: v.optional(v.array(latenciesShape)),
  /** The result of the admin command `list-changes`. */
  changes: v.optional(v.array(listedChangeShape)),
});
export type WireResponse = Shaped<typeof responseShape>;
export type PeerResponse = Omit<WireResponse, 'report'> & { readonly report: Report };

/** Gets the reason why an admin command is refused, or null and the command's results. */
export type AdminCallback = (refusal: string | null, results?: Pick<PeerResponse, 'changes'>) => void;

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
  /** The generation of the member's volume. */
  readonly generation: number;
}

export function formatPong({ nowMs, offset, generation }: Pong): string {
  return `+PONG ${Math.round(nowMs)} ${offset ?? '-'} ${generation}\r\n`;
}

export function parsePong(reply: Reply): Pong | null {
  const match = typeof reply === 'string' ? /^PONG (-?\d{1,16}) (\d{1,16}|-) (\d{1,15})/.exec(reply) : null;
  return (
    match && {
      nowMs: Number(match[1]),
      offset: match[2] === '-' ? null : Number(match[2]),
      generation: Number(match[3]),
    }
  );
}

export class UnsupportedVersionError extends Error {
  override readonly name = 'UnsupportedVersionError';

  constructor(refusal: string) {
    super(`it ${refusal}`);
  }
}

/** The fields that identify the version of any release's response. */
const versionShape = v.object({
  report: v.object({ runId: hex, protocol: v.optional(count) }),
});

/** @param known the last report received on this connection, if any */
export function parseResponse(reply: Reply | undefined, known?: Report): PeerResponse | Error {
  if (reply instanceof ReplyError) return reply;
  const text = typeof reply === 'string' ? textFromBytes(reply) : '';
  const response = parseJson(text, responseShape);
  const report = response && reportIn(response.report, known);
  const sender = report ?? parseJson(text, versionShape)?.report;
  const refusal = sender && versionRefusal(sender.protocol ?? UNNAMED_VERSION);
  if (refusal) return new UnsupportedVersionError(refusal);
  return response && report
    ? { ...response, report }
    : new ClientError('BAD_ANSWER', 'Its answer is not that of a member');
}

function reportIn(sent: WireResponse['report'], known: Report | undefined): Report | undefined {
  return typeof sent === 'number' ? known && withOffset(known, sent) : sent;
}

export function queryMember(
  connection: ClientConnection,
  request: PeerRequest,
  timeoutMs: number,
  callback: (response: PeerResponse | Error) => void,
): void {
  connection.ask(commandOf(request), (error, reply) => callback(error ?? parseResponse(reply)), timeoutMs);
}
