/**
 * This client sends a cluster's proxy commands with several keys, in one slot and in different ones. No other client uses its
 * keys, so it knows the reply that one server would give.
 */
import type { CommandLink } from '../../../src/client/command-link.js';
import { ReplyError, type Reply } from '../../../src/client/reply.js';
import { between, oneOf } from '../plan/draw.js';
import type { Span } from '../run/loss-windows.js';
import { ProxyUser } from './proxy-user.js';

export interface SplitCommand extends Span {
  readonly args: readonly string[];
  readonly keys: readonly string[];
  readonly expected: Reply;
  readonly reply: Reply;
}

const NAMES = ['MSET', 'MSET', 'MGET', 'MGET', 'DEL'] as const;
const KEYS_PER_SLOT = 2;
const MAX_KEYS = 4;

export class SplittingClient extends ProxyUser {
  private readonly values = new Map<string, string>();
  private sent = 0;

  protected send(link: CommandLink): void {
    const { random } = this.process;
    const name = oneOf(random, NAMES);
    const keys = Array.from(
      { length: between(random, 1, MAX_KEYS) },
      () => `${oneOf(random, this.tags)}${this.name}-${random.integer(KEYS_PER_SLOT)}`,
    );
    const value = String(++this.sent);
    const args = [name, ...(name === 'MSET' ? keys.flatMap((key) => [key, value]) : keys)];
    const expected = this.apply(name, keys, value);
    const sentMs = this.scene.nowMs;
    link.send(args, (reply) => {
      if (name === 'MSET' && !(reply instanceof ReplyError)) this.acknowledgedCount++;
      this.scene.emit('split', { args, keys, expected, reply, sentMs, repliedAtMs: this.scene.nowMs });
    });
  }

  private apply(name: (typeof NAMES)[number], keys: readonly string[], value: string): Reply {
    const { values } = this;
    if (name === 'MGET') return keys.map((key) => values.get(key) ?? null);
    if (name === 'DEL') return keys.filter((key) => values.delete(key)).length;
    for (const key of keys) values.set(key, value);
    return 'OK';
  }
}
