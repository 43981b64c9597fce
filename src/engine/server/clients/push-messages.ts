/** Encoding of push messages. Their receivers are chosen in pubsub.ts and client-side-caching.ts. */
import { UNRETAINED_NOTICE } from '../../../base/resp/pubsub-control-lines.js';
import type { Payload } from '../../../base/resp/pubsub-payload.js';
import type { Client } from './client.js';
import { HELLO_CHANNEL } from '../hello-channel.js';

export interface Message {
  readonly word: 'message' | 'pmessage' | 'smessage';
  readonly pattern: string | null;
  readonly channel: string;
  readonly text: string;
}

/**
 * Writes a message. CLIENT REPLY suppresses replies only, so the message is written in any case.
 * @param notice the control line that a listener (retained-pubsub-messages.ts) gets with the message
 */
export function writeMessage(
  client: Client,
  word: Message['word'],
  pattern: string | null,
  channel: string,
  payload: Payload,
  notice: string | null,
): void {
  const { reply } = client;
  const { isMuted, pendingBytes } = reply;
  reply.isMuted = false;
  if (notice !== null && client.listener !== null) reply.raw(`@${notice}\r\n`);
  reply.pushHeader(pattern === null ? 3 : 4);
  reply.bulk(word);
  if (pattern !== null) reply.bulk(pattern);
  reply.bulk(channel);
  if (typeof payload === 'string') reply.bulk(payload);
  else if (payload.shared === null)
    reply.bulkBuffer(payload.bytes, payload.start, payload.start + payload.length);
  else reply.bulkShared(payload.shared, payload.start, payload.start + payload.length);
  if (channel === HELLO_CHANNEL) client.plainReplyBytes += reply.pendingBytes - pendingBytes;
  reply.isMuted = isMuted;
  client.scheduleFlush();
}

/** Null `keys` invalidate all keys. RESP2 has no push type, so there the invalidation has the form of a pub/sub message. */
export function writeInvalidation(client: Client, keys: readonly string[] | null): void {
  const { reply } = client;
  const { isMuted } = reply;
  reply.isMuted = false;
  if (reply.protocol === 3) {
    reply.pushHeader(2);
    reply.bulk('invalidate');
  } else {
    if (client.listener !== null) reply.raw(`@${UNRETAINED_NOTICE}\r\n`);
    reply.pushHeader(3);
    reply.bulk('message');
    reply.bulk('__redis__:invalidate');
  }
  if (keys === null) {
    reply.nullBulk();
  } else {
    reply.arrayHeader(keys.length);
    for (const key of keys) reply.bulk(key);
  }
  reply.isMuted = isMuted;
  client.scheduleFlush();
}

export function writeRedirectionBroken(client: Client, targetId: number): void {
  const { reply } = client;
  const { isMuted } = reply;
  reply.isMuted = false;
  reply.pushHeader(2);
  reply.bulk('tracking-redir-broken');
  reply.integer(targetId);
  reply.isMuted = isMuted;
  client.scheduleFlush();
}
