/**
 * The recent pub/sub messages of one history, stored as the commands that carried them in the replication stream. A position counts their
 * bytes, so it is the same on each server that has applied that stream.
 *
 * Each master adds its messages under its own id. So an id together with a position never refers to the messages of two histories.
 */
import { Backlog } from '../../../replication/stream/backlog.js';
import { MESSAGE_RECORD_PREFIX } from '../../../replication/replconf-records.js';
import { toOffset } from '../../../replication/ids-and-offsets.js';
import { allocateBytes } from '../../../base/resp/buffer-operations.js';
import { Request } from '../../../base/resp/request.js';

export interface KeptMessage {
  readonly isSharded: boolean;
  /** See `ClusterMessaging.rankOf`. Empty for a message that belongs to no slot. */
  readonly rank: string;
  readonly channel: string;
  readonly text: string;
}

/** The messages of one master, from a position on. */
export interface Span {
  readonly id: string;
  readonly start: number;
  readonly end: number;
}

const MAX_MASTERS = 16;

/**
 * A message that is not a command of the replication stream travels as the record
 * `message <p or s><rank> <length of the channel> <channel><text>`. This returns the part before the text.
 */
export function messageRecordHead(isSharded: boolean, rank: string, channel: string): string {
  return `${MESSAGE_RECORD_PREFIX}${isSharded ? 's' : 'p'}${rank} ${channel.length} ${channel}`;
}

export class MessageBacklog {
  private readonly bytes: Backlog;
  private readonly masters: { readonly id: string; readonly start: number }[];

  constructor(id: string, position: number, sizeBytes: number) {
    this.bytes = new Backlog(sizeBytes, toOffset(position));
    this.masters = [{ id, start: position }];
  }

  get id(): string {
    return this.masters[this.masters.length - 1].id;
  }

  /** The position after the last message. */
  get end(): number {
    return this.bytes.offset;
  }

  get memoryBytes(): number {
    return this.bytes.memoryBytes;
  }

  resize(sizeBytes: number): void {
    this.bytes.resize(sizeBytes);
  }

  /** Starts the messages of another master, under that master's id. */
  continueUnder(id: string): void {
    if (this.masters.push({ id, start: this.end }) > MAX_MASTERS) this.masters.shift();
  }

  append(command: Buffer, start: number, end: number): void {
    this.bytes.append(command, start, end);
  }

  /** Returns the reason as a string if this backlog does not have all spans after the position. */
  spansAfter(id: string, position: number): Span[] | string {
    const { masters } = this;
    const spans = masters.map((master, at) => ({ ...master, end: masters.at(at + 1)?.start ?? this.end }));
    const first = spans.findIndex((span) => span.id === id);
    if (first < 0 || position < spans[first].start) return 'it has restarted or copied all data since then';
    if (position > spans[first].end) return 'it lacks messages of the former master';
    if (position < this.bytes.first - 1) return "the missed messages exceed 'message-backlog-size'";
    return [{ id, start: position, end: spans[first].end }, ...spans.slice(first + 1)];
  }

  /** Returns false if the span does not begin with a message. */
  read({ start, end }: Span, onMessage: (message: KeptMessage) => void): boolean {
    const bytes = allocateBytes(end - start);
    const cursor = this.bytes.open(toOffset(start + 1));
    for (let at = 0; at < bytes.length;) at += cursor.read(bytes.length - at)!.copy(bytes, at);
    cursor.close();
    const request = new Request();
    for (let at = 0; at < bytes.length; at = request.end) {
      if (!request.locate(bytes, at, bytes.length) || request.count !== 3) return false;
      onMessage(messageIn(request));
    }
    return true;
  }
}

function messageIn(request: Request): KeptMessage {
  const text = request.text(2);
  if (!request.isWord(0, 'replconf'))
    return { isSharded: request.isWord(0, 'spublish'), rank: '', channel: request.text(1), text };
  const kindAt = MESSAGE_RECORD_PREFIX.length;
  const rankEnd = text.indexOf(' ', kindAt);
  const channelStart = text.indexOf(' ', rankEnd + 1) + 1;
  const channelEnd = channelStart + Number(text.slice(rankEnd, channelStart));
  return {
    isSharded: text[kindAt] === 's',
    rank: text.slice(kindAt + 1, rankEnd),
    channel: text.slice(channelStart, channelEnd),
    text: text.slice(channelEnd),
  };
}
