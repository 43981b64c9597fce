/** A client of the proxy that publishes numbered messages, and makes keyspace events with numbered keys. */
import type { CommandLink } from '../../../src/client/command-link.js';
import { ReplyError, type Reply } from '../../../src/client/reply.js';
import { between, oneOf } from '../plan/draw.js';
import { ProxyUser } from './proxy-user.js';

export const NEWS = 'news';
/** Follows the hash tag in a shard channel and in a key. */
export const SHARD_NEWS = 'shard-news';
export const EVENT_KEY = 'event:';

export interface Publication {
  /** A channel, or the beginning of the keys whose events are meant. The numbers of each topic grow. */
  readonly topic: string;
  readonly number: number;
  readonly sentMs: number;
  /** The time of the reply, also of an error. */
  repliedAtMs: number;
  hasReply: boolean;
}

const FORMS = ['publish', 'publish', 'shard', 'event'] as const;
export const MAX_TTL_MS = 300;

export class PublishingClient extends ProxyUser {
  private count = 0;

  protected send(link: CommandLink): void {
    const { scene, process } = this;
    const tag = oneOf(process.random, this.tags);
    const form = oneOf(process.random, FORMS);
    const topic = form === 'publish' ? NEWS : tag + (form === 'shard' ? SHARD_NEWS : EVENT_KEY);
    const publication = {
      topic,
      number: ++this.count,
      sentMs: scene.nowMs,
      repliedAtMs: Infinity,
      hasReply: false,
    };
    const report = (reply: Reply): void => {
      publication.repliedAtMs = scene.nowMs;
      publication.hasReply = !(reply instanceof ReplyError);
      if (publication.hasReply) this.acknowledgedCount++;
    };
    scene.emit('published', publication);
    const text = String(publication.number);
    if (form !== 'event') return link.send([form === 'shard' ? 'SPUBLISH' : 'PUBLISH', topic, text], report);
    // A replica has other events than its master for both the write and the expiry.
    link.send(['MULTI'], null);
    link.send(['HINCRBYFLOAT', topic + text, 'field', '0.5'], null);
    link.send(['PEXPIRE', topic + text, String(between(process.random, 1, MAX_TTL_MS))], null);
    link.send(['EXEC'], report);
  }
}
