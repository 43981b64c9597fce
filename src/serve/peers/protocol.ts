/**
 * The protocol of a member's port for peers. A request is the RESP command `MEMBER json`, and the reply is JSON or an error.
 *
 * - `WRONGPASS`: the sender knows neither the group's secret nor a password.
 * - `OTHERGROUP`: the sender has the secret of another group.
 * - `REFUSED`: the order cannot be carried out.
 */
import type { ClientConnection } from '../../client/connection.js';
import { ClientError } from '../../client/errors.js';
import { ReplyError } from '../../client/reply.js';
import { bytesFromText, textFromBytes } from '../../resp/ascii.js';
import { isMemberName, type MemberName } from '../member-list.js';
import { isReport, type Report } from '../report.js';
import { isFlag, isHex, isText, listOf, objectOf, oneOf, optional, orNull, parseJson } from '../shape.js';

export const COMMAND = 'MEMBER';
const ORDERS = ['take-over', 'take-over-unfenced', 'accept-loss', 'separate'] as const;
export type Order = (typeof ORDERS)[number];

export interface PeerRequest {
  /** Null before the sender has joined a group. */
  readonly groupToken: string | null;
  /** Copies that have become a separate group have another secret, but the same id. */
  readonly groupId?: string;
  readonly passwordTokens: readonly string[];
  readonly wantsSecret: boolean;
  /** The sending member, and a text that changes with its report. The receiver asks back if the text is new. */
  readonly sender: { readonly name: MemberName; readonly stamp: string } | null;
  readonly order: Order | null;
}

export interface PeerAnswer {
  readonly report: Report;
  readonly stamp: string;
  readonly secret: string | null;
  /** The result of the order, as a sentence. */
  readonly outcome: string | null;
}

export const isRequest = objectOf<PeerRequest>({
  groupToken: orNull(isHex),
  groupId: optional(isHex),
  passwordTokens: listOf(isHex),
  wantsSecret: isFlag,
  sender: orNull(objectOf<NonNullable<PeerRequest['sender']>>({ name: isMemberName, stamp: isText })),
  order: orNull(oneOf(ORDERS)),
});

const isAnswer = objectOf<PeerAnswer>({
  report: isReport,
  stamp: isText,
  secret: orNull(isHex),
  outcome: orNull(isText),
});

export function askMember(
  connection: ClientConnection,
  request: PeerRequest,
  timeoutMs: number,
  callback: (answer: PeerAnswer | Error) => void,
): void {
  connection.ask(
    [COMMAND, bytesFromText(JSON.stringify(request))],
    (error, reply) => {
      if (error !== null) return callback(error);
      if (reply instanceof ReplyError) return callback(reply);
      const answer = typeof reply === 'string' ? parseJson(textFromBytes(reply), isAnswer) : null;
      callback(answer ?? new ClientError('BAD_ANSWER', 'Its answer is not that of a member'));
    },
    timeoutMs,
  );
}
