/**
 * Every write that clients have sent, with its result.
 *
 * A write is `SET w:<number> <value>`. Each number is used once, so the write can be found in any stream and any
 * dataset.
 */

/** The prefix of the keys, before the number. */
export const KEY_PREFIX = 'w:';

export interface Write {
  readonly number: number;
  readonly key: string;
  readonly value: string;
  /** The server that got the write, or that acknowledged it. */
  server: string;
  readonly sentMs: number;
  /** The time of the +OK; null: the client has not received it. */
  acknowledgedMs: number | null;
}

export class WriteLedger {
  readonly all: Write[] = [];

  /** @param tag a hash tag behind the number, for clusters */
  begin(server: string, nowMs: number, tag = ''): Write {
    const number = this.all.length;
    const key = `${KEY_PREFIX}${number}${tag}`;
    const write: Write = { number, key, value: `v${number}`, server, sentMs: nowMs, acknowledgedMs: null };
    this.all.push(write);
    return write;
  }

  get acknowledged(): Write[] {
    return this.all.filter(({ acknowledgedMs }) => acknowledgedMs !== null);
  }

  /** The write that a key belongs to. */
  of(key: string): Write | null {
    if (!key.startsWith(KEY_PREFIX)) return null;
    return this.all[Number.parseInt(key.slice(KEY_PREFIX.length), 10)] ?? null;
  }
}
