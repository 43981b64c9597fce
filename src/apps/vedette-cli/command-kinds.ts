/**
 * Properties of commands that affect how vedette-cli prints their replies and whether it stores them in the history.
 */
import { DIRECTIVES } from '../../base/config/directives/index.js';
import { directiveNameOf } from '../../base/config/server-config.js';
import { isWord, toLowerAscii } from '../../base/resp/ascii.js';
import type { WireReply } from '../../base/resp/reply-reader.js';

/** Commands and subcommands whose reply is readable text. */
const PRINTED_VERBATIM: readonly (readonly [command: string, subcommand?: string])[] = [
  ['info'],
  ['lolwut'],
  ['debug', 'htstats'],
  ['debug', 'htstats-key'],
  ['debug', 'client-eviction'],
  ['memory', 'malloc-stats'],
  ['memory', 'doctor'],
  ['cluster', 'nodes'],
  ['cluster', 'info'],
  ['client', 'list'],
  ['client', 'info'],
  ['latency', 'graph'],
  ['latency', 'doctor'],
];

export function isPrintedVerbatim(args: readonly string[]): boolean {
  const [command = '', subcommand = ''] = args;
  return PRINTED_VERBATIM.some(
    ([name, sub]) => isWord(command, name) && (sub === undefined || isWord(subcommand, sub)),
  );
}

/** Commands to which the server replies with subscription messages, and the kinds of published messages. */
const SUBSCRIBING = ['subscribe', 'psubscribe', 'ssubscribe', 'unsubscribe', 'punsubscribe', 'sunsubscribe'];
const MESSAGES = ['message', 'pmessage', 'smessage'];

/** The name in lower case if the command changes subscriptions, otherwise null. */
export function subscribingCommand(command: string): string | null {
  const name = toLowerAscii(command);
  return SUBSCRIBING.includes(name) ? name : null;
}

export interface SubscriptionMessage {
  /** subscribe, message, sunsubscribe, ... */
  readonly kind: string;
  /** The number of active subscriptions of shard channels or of all others; null for a published message. */
  readonly count: number | null;
  readonly isShard: boolean;
}

export function readSubscriptionMessage(reply: WireReply): SubscriptionMessage | null {
  if ((reply.type !== 'array' && reply.type !== 'push') || reply.items.length < 3) return null;
  const [kind, , last] = reply.items;
  if (kind?.type !== 'bulk') return null;
  if (MESSAGES.includes(kind.text))
    return { kind: kind.text, count: null, isShard: kind.text === 'smessage' };
  if (!SUBSCRIBING.includes(kind.text) || last?.type !== 'integer') return null;
  const isShard = kind.text === 'ssubscribe' || kind.text === 'sunsubscribe';
  return { kind: kind.text, count: Number(last.digits), isShard };
}

/** The settings of sentinels that hold a login. They are not in the table of directives. */
const SENTINEL_LOGINS: ReadonlySet<string> = new Set([
  'auth-pass',
  'auth-user',
  'sentinel-pass',
  'sentinel-user',
]);

/** Whether a command contains a password or another part of a login, and must not be stored. */
export function isSensitive(args: readonly string[]): boolean {
  const lowerCaseArgs = args.map(toLowerAscii);
  const [command, subcommand] = lowerCaseArgs;
  switch (command) {
    case 'auth':
      return true;
    case 'acl':
      // DRYRUN has another command as its arguments.
      return subcommand === 'setuser' || (subcommand === 'dryrun' && isSensitive(lowerCaseArgs.slice(3)));
    case 'command':
      return subcommand?.startsWith('getkeys') === true && isSensitive(lowerCaseArgs.slice(2));
    case 'config':
      return subcommand === 'set' && lowerCaseArgs.some(isSensitiveDirective);
    case 'sentinel':
      return lowerCaseArgs.some((word) => SENTINEL_LOGINS.has(word) || isSensitiveDirective(word));
    case 'hello':
    case 'migrate':
      return lowerCaseArgs.includes('auth') || lowerCaseArgs.includes('auth2');
    default:
      return false;
  }
}

/** A mistyped command such as `CONFIG SET requirepass=secret` has the password too. */
function isSensitiveDirective(word: string): boolean {
  const name = directiveNameOf(word.split(/[= ]/, 1)[0]);
  return name !== null && DIRECTIVES[name].sensitive === true;
}
