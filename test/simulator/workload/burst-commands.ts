/**
 * The commands of a connection of burst-client.ts. Each reply has a type or a value that tells it from those of its neighbors.
 *
 * Reads and writes use the connection's list, as in pipelining-client.ts. The others change no data: the proxy answers them itself,
 * they get no reply, or they end its session, so they are the commands that the two ends might count differently.
 */
import { ReplyError, type Reply } from '../../../src/client/reply.js';

export interface Step {
  readonly args: readonly string[];
  /** Whether a reply can be that of this command; null if it gets none. */
  readonly fits: ((reply: Reply) => boolean) | null;
}

/** Commands that are sent together. The last reply, or its first element, is the result of a read or write. */
export interface Exchange {
  readonly access: 'read' | 'write' | null;
  readonly steps: readonly Step[];
}

export interface Operands {
  readonly key: string;
  /** A value of any size that no other exchange has. */
  readonly value: string;
  /** A short value that no other exchange has. */
  readonly word: string;
  /** Whether the reply is null, or exactly one of the values that were written to the list. */
  readonly isElement: (reply: Reply) => boolean;
}

export type Form = (operands: Operands) => Exchange;

const SCRIPT = "return {redis.call('RPUSH', KEYS[1], ARGV[1]), ARGV[1]}";

const is = (expected: Reply) => (reply: Reply) => reply === expected;
const isNumber = (reply: Reply): boolean => typeof reply === 'number';
const isErrorWith = (text: string) => (reply: Reply) =>
  reply instanceof ReplyError && reply.message.includes(text);
const beginsWith = (first: string) => (reply: Reply) => Array.isArray(reply) && reply[0] === first;
const isLengthAnd = (value: string) => (reply: Reply) =>
  Array.isArray(reply) && isNumber(reply[0]) && reply[1] === value;

const step = (args: readonly string[], fits: Step['fits'] = is('OK')): Step => ({ args, fits });
const write = (...steps: Step[]): Exchange => ({ access: 'write', steps });
const read = (...steps: Step[]): Exchange => ({ access: 'read', steps });
const other = (...steps: Step[]): Exchange => ({ access: null, steps });

export const push: Form = ({ key, value }) => write(step(['RPUSH', key, value], isNumber));

export function login(password: string): Exchange {
  return other(step(['AUTH', password]));
}

export const FORMS: readonly Form[] = [
  ({ key, value }) => write(step(['EVAL', SCRIPT, '1', key, value], isLengthAnd(value))),
  ({ key, value }) =>
    write(
      step(['MULTI']),
      step(['RPUSH', key, value], is('QUEUED')),
      step(['LINDEX', key, '-1'], is('QUEUED')),
      step(['EXEC'], isLengthAnd(value)),
    ),
  ({ key, value }) =>
    write(
      step(['WATCH', key]),
      step(['MULTI']),
      step(['RPUSH', key, value], is('QUEUED')),
      step(['EXEC'], (reply) => reply === null || (Array.isArray(reply) && reply.length === 1)),
    ),
  ({ key, isElement }) => read(step(['LINDEX', key, '-1'], isElement)),
  ({ key, isElement }) => read(step(['LMOVE', key, key, 'RIGHT', 'RIGHT'], isElement)),
  ({ key, isElement }) => read(step(['BLMOVE', key, key, 'RIGHT', 'RIGHT', '0.05'], isElement)),
  ({ key }) => other(step(['BLPOP', `${key}-missing`, '0.2'], is(null))),
  ({ value }) => other(step(['ECHO', value], is(value))),
  ({ key }) => other(step(['MULTI']), step(['DEL', key], is('QUEUED')), step(['DISCARD'])),
  ({ key }) =>
    other(
      step(['MULTI']),
      step(['DEL', key], is('QUEUED')),
      step(['SESSION', 'END'], isErrorWith('through a proxy')),
      step(['EXEC'], isErrorWith('EXECABORT')),
    ),
  ({ word }) =>
    other(step(['CLIENT', 'REPLY', 'SKIP'], null), step(['ECHO', word], null), step(['PING'], is('PONG'))),
  ({ word }) => other(step([], null), step(['PING', word], is(word))),
  ({ word }) => other(step(['CLIENT', 'SETNAME', word])),
  ({ key, word }) =>
    other(step(['EVAL', 'return redis.error_reply(ARGV[1])', '1', key, `ERR ${word}`], isErrorWith(word))),
  () => other(step(['SESSION', 'END'], isErrorWith('through a proxy'))),
  () => other(step(['HELLO', '2'], beginsWith('server'))),
  () => other(step(['WAIT', '1', '50'], isNumber)),
  () => other(step(['WAITAOF', '0', '1', '50'], (reply) => Array.isArray(reply) && reply.every(isNumber))),
  // A session does not retain the replies of the next two forms.
  ({ word }) => other(step(['UNKNOWN', word], isErrorWith('unknown command'))),
  () => other(step(['CONFIG', 'GET', 'databases'], beginsWith('databases'))),
  ({ key }) => other(step(['HSCAN', `${key}-missing`, '0'], beginsWith('0'))),
  ({ key }) => other(step(['WATCH', key]), step(['UNWATCH'])),
  // The first element is often large, so these replies fill the session before the write.
  ({ key, value, isElement }) =>
    write(
      step(['LINDEX', key, '0'], isElement),
      step(['LINDEX', key, '0'], isElement),
      step(['RPUSH', key, value], isNumber),
    ),
  ({ key, word, isElement }) =>
    other(
      step(['CLIENT', 'REPLY', 'OFF'], null),
      step(['LINDEX', key, '0'], null),
      step(['ECHO', word], null),
      step(['CLIENT', 'REPLY', 'ON']),
      step(['LINDEX', key, '0'], isElement),
    ),
];
