/** What the commands of the user's program do, from the server's own reply to COMMAND. Pure. */
import { elementsOf, type Reply } from '../../../../client/reply.js';
import { toLowerAscii, toUpperAscii } from '../../../../base/resp/ascii.js';
import type { Operation } from '../trial/operations.js';

export interface CommandFact {
  /** Null for a command that is not about data. */
  readonly kind: Operation['kind'] | null;
  /** The first key, or the channel of a message. */
  readonly key: string | null;
  readonly isBlocking?: boolean;
}

/** Only the script knows whether it writes. */
const SCRIPTS = /^(eval|evalsha|fcall)$/;
/** The position of the first key of commands that COMMAND describes only as movable. */
const KEY_POSITIONS: ReadonlyMap<string, number> = new Map([
  ...['eval', 'evalsha', 'fcall', 'blmpop', 'bzmpop'].map((name) => [name, 3] as const),
  ...['lmpop', 'zmpop'].map((name) => [name, 2] as const),
]);
const UNCHANGED_AT_ZERO =
  /^(copy|del|p?expire(at)?|hdel|hsetnx|[lr]pushx|lrem|move|m?setnx|persist|pfadd|renamenx|sadd|smove|srem|unlink|xack|xdel|xtrim|zrem\w*)$/;
const IDEMPOTENT =
  /^(del|flush(all|db)|geoadd|getex|hdel|hm?set(nx)?|lset|m?set(nx)?|p?expire(at)?|persist|pfadd|p?setex|sadd|setbit|setrange|srem|unlink|xack|xdel|xgroup|zadd|zrem(rangeby(score|lex))?)$/;
const EMPTY_REPLIES = ['$-1\r\n', '*-1\r\n', '_\r\n', '*0\r\n'];
const PREFIX_PARTS = 3;
const NAME_LENGTH = 32;
const SHOWN_DIGEST_LENGTH = 8;

export class CommandMetadata {
  private readonly byName = new Map<string, Omit<CommandFact, 'key'> & { keyPosition: number }>();

  constructor(commands: Reply) {
    for (const command of elementsOf(commands)) {
      this.add(command);
      for (const subcommand of elementsOf(elementsOf(command)[9] ?? null)) this.add(subcommand);
    }
  }

  of(args: readonly string[]): CommandFact {
    const name = toLowerAscii(args[0]);
    if (/^s?publish$/.test(name)) return { kind: 'publish', key: args[1] ?? null };
    const known = this.byName.get(`${name}|${toLowerAscii(args[1] ?? '')}`) ?? this.byName.get(name);
    if (known === undefined) return { kind: null, key: null };
    const streams = name.startsWith('xread')
      ? args.findLastIndex((arg) => toLowerAscii(arg) === 'streams')
      : -1;
    const position = streams === -1 ? known.keyPosition : streams + 1;
    return { ...known, key: position > 0 ? (args[position] ?? null) : null };
  }

  private add(command: Reply): void {
    const [givenName, , givenFlags, firstKey] = elementsOf(command);
    const [name, flags] = [String(givenName), elementsOf(givenFlags)];
    const isWrite = flags.includes('write') || SCRIPTS.test(name);
    const kind = isWrite ? 'write' : flags.includes('readonly') ? 'read' : null;
    this.byName.set(name, {
      kind,
      isBlocking: flags.includes('blocking'),
      keyPosition: KEY_POSITIONS.get(name) ?? Number(firstKey),
    });
  }
}

export function isIdempotent(args: readonly string[]): boolean {
  const name = toLowerAscii(args[0]);
  return IDEMPOTENT.test(name) && !(name === 'zadd' && args.slice(2).some((arg) => /^incr$/i.test(arg)));
}

/** The name of a command for a report, without keys or values. Scripts are distinguished by their digest. */
export function nameOf(args: readonly string[], digestOf: (script: string) => string): string {
  const name = toUpperAscii(args[0]).slice(0, NAME_LENGTH);
  if (name === 'EVALSHA' || name === 'FCALL')
    return `${name.replace('SHA', '')} ${(args[1] ?? '').slice(0, name === 'FCALL' ? NAME_LENGTH : SHOWN_DIGEST_LENGTH)}`;
  return name === 'EVAL' ? `${name} ${digestOf(args[1] ?? '').slice(0, SHOWN_DIGEST_LENGTH)}` : name;
}

/** `app:orders` of `app:orders:17:items`; empty for a key that begins with an id, and without a key. */
export function prefixOf(key: string | null): string {
  const parts = (key ?? '').slice(0, 2 * NAME_LENGTH).split(':', PREFIX_PARTS);
  const id = parts.findIndex((part) => /[^a-z_{}.-]/i.test(part));
  return parts.slice(0, id === -1 ? undefined : id).join(':');
}

/** Whether the reply to a write shows that it has changed nothing, so that there is nothing to lose. */
export function hasChangedNothing(args: readonly string[], reply: Buffer): boolean {
  const name = toLowerAscii(args[0]);
  const text = reply.length > EMPTY_REPLIES[0].length ? '' : reply.latin1Slice();
  if (text === ':0\r\n') return UNCHANGED_AT_ZERO.test(name);
  const returnsOldValue =
    name === 'getset' || (name === 'set' && args.slice(3).some((arg) => /^get$/i.test(arg)));
  return EMPTY_REPLIES.includes(text) && !returnsOldValue && !SCRIPTS.test(name);
}
