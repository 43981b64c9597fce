/**
 * A client of the proxy that has a list of its own, or one in each of several slots.
 *
 * The commands for a list have numbers. A write appends its number, and a read returns the last element. So the list shows how
 * often each write ran, and in which order.
 */
import type { CommandLink } from '../../../src/client/command-link.js';
import type { Reply } from '../../../src/client/reply.js';
import { oneOf } from '../plan/draw.js';
import { keptBySessionBytes } from '../plan/knobs.js';
import type { Span } from '../run/loss-windows.js';
import { ProxyUser } from './proxy-user.js';

export interface ProxiedCommand extends Span {
  /** The name of the client's list. */
  readonly key: string;
  readonly number: number;
  readonly isWrite: boolean;
  /** The length of the list after a write, the last element for a read, or an error. */
  readonly reply: Reply;
  /** Whether a shrunk limit explains an unknown outcome or a lost reply. */
  readonly isAtLimit: boolean;
}

const FORMS = ['read', 'read', 'write', 'write', 'transaction', 'script'] as const;
const SCRIPT = "return redis.call('RPUSH', KEYS[1], ARGV[1])";
const TWO_KEYS_SHARE = 0.3;

export class PipeliningClient extends ProxyUser {
  /** By list: the number of the last command. */
  private readonly sent = new Map<string, number>();
  /** By connection and list: the length after the last write that has its reply. */
  private readonly lengths = new WeakMap<CommandLink, Map<string, number>>();

  /** Even where writes may be lost, a single connection must never see its list shrink. */
  private checkGrowth(link: CommandLink, key: string, length: number): void {
    const lengths = this.lengths.get(link) ?? new Map<string, number>();
    const before = lengths.get(key) ?? 0;
    this.lengths.set(link, lengths.set(key, length));
    if (length <= before)
      this.scene.emit('undone', `${key} had ${before} elements, and ${length} after a further write`);
  }

  protected send(link: CommandLink): void {
    const { tags, scene } = this;
    const key = `${tags.length === 1 ? tags[0] : oneOf(this.process.random, tags)}list-of-${this.name}`;
    const number = (this.sent.get(key) ?? 0) + 1;
    this.sent.set(key, number);
    const form = oneOf(this.process.random, FORMS);
    const isWrite = form !== 'read';
    const sentMs = scene.nowMs;
    const isAtLimit = keptBySessionBytes(scene.plan) === 0;
    const report = (reply: Reply): void => {
      if (isWrite && typeof reply === 'number') this.acknowledgedCount++;
      if (isWrite && typeof reply === 'number') this.checkGrowth(link, key, reply);
      scene.emit('proxied', { key, number, isWrite, reply, sentMs, repliedAtMs: scene.nowMs, isAtLimit });
    };
    const push = ['RPUSH', key, String(number)];
    switch (form) {
      case 'read':
        return link.send(['LINDEX', key, '-1'], report);
      case 'write':
        return link.send(push, report);
      case 'script':
        // While the slot moves key by key, a script that also names a missing key gets TRYAGAIN, and later commands would not.
        if (tags.length > 1 && this.process.random.fraction() < TWO_KEYS_SHARE)
          return link.send(['EVAL', SCRIPT, '2', key, `${key}-missing`, String(number)], report);
        return link.send(['EVAL', SCRIPT, '1', key, String(number)], report);
      case 'transaction':
        link.send(['MULTI'], null);
        link.send(push, null);
        return link.send(['EXEC'], (reply) => report(Array.isArray(reply) ? reply[0] : reply));
    }
  }
}
