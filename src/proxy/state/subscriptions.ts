/** The replies of pub/sub. SUBSCRIBE and its relatives have one confirmation for each channel, and messages arrive between them. */
import { argumentsOf } from '../framing/command-scanner.js';
import { beginningOf, elementsOf, ReplyType } from '../framing/reply-scanner.js';
import type { ConnectionState, SubscribeCommand } from './connection-state.js';

const MESSAGE = /^\*[34]\r\n\$[78]\r\n[ps]?message\r\n/;
const CONFIRMATION = /^[*>]3\r\n\$[0-9]+\r\n([ps]?)(un)?subscribe\r\n/;

export interface Confirmation {
  readonly family: SubscribeCommand;
  readonly isSubscribed: boolean;
  /** Null if the client has unsubscribed from everything, and had no subscription. */
  readonly channel: string | null;
}

/** Whether a reply in RESP2 has the form of a published message. */
export function isMessage(reply: Buffer): boolean {
  return MESSAGE.test(reply.latin1Slice(0, Math.min(reply.length, 20)));
}

export function confirmationIn(reply: Buffer): Confirmation | null {
  const match = CONFIRMATION.exec(beginningOf(reply));
  if (match === null) return null;
  const name = elementsOf(reply).at(1);
  const type: ReplyType | undefined = name?.[0];
  const hasName = name !== undefined && type === ReplyType.Bulk && !beginningOf(name).startsWith('$-1');
  return {
    family: `${match[1] as '' | 'p' | 's'}subscribe`,
    isSubscribed: match[2] === undefined,
    channel: hasName ? name.latin1Slice(name.indexOf('\n') + 1, name.length - 2) : null,
  };
}

/** Counts the confirmations of the oldest command. */
export class Confirmations {
  private expected: number | null = null;
  private received = 0;
  /** How many confirmations the client has received, possibly from an earlier link. */
  private passedOn = 0;

  constructor(private readonly state: ConnectionState) {}

  /** Records the change. Returns whether the client lacks this confirmation, and whether it ends the command. */
  add({ family, isSubscribed, channel }: Confirmation, command: Buffer): { isNew: boolean; isLast: boolean } {
    const channels = this.state.subscriptions[family];
    if (channel !== null && isSubscribed) channels.add(channel);
    else if (channel !== null) channels.delete(channel);
    this.expected ??= argumentsOf(command).length - 1;
    if (this.expected === 0) return { isNew: true, isLast: channels.size === 0 };
    const isNew = ++this.received > this.passedOn;
    if (isNew) this.passedOn++;
    return { isNew, isLast: this.received === this.expected };
  }

  onCommandEnded(): void {
    this.expected = null;
    this.received = this.passedOn = 0;
  }

  onLinkEnded(): void {
    this.received = 0;
  }
}
