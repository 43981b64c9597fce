/** Random sequences for one connection, from the whole table of commands. */
import { argumentsOf, type CommandArgument } from '../../../../src/engine/commands/argument-syntax.js';
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import type { Command } from '../../../../src/engine/server/dispatch/command.js';
import { between, oneOf } from '../../../simulator/plan/draw.js';

export interface Step {
  readonly words: readonly string[];
  /** The number of its replies, unless the first one is an error. */
  readonly replies: number;
  /** Two runs may give different replies, apart from errors. */
  readonly varies: boolean;
}

/** The steps of a batch are sent together. */
export type Sequence = readonly (readonly Step[])[];

/** Above the limit that the test gives the proxy. */
export const LARGE_BYTES = 300_000;
export const USER = ['app', 'on', '>pw', '~*', '&*', '+@all', '-lpush', '-discard'];

/** Commands that change the server or end the connection, that write random data, or that are drawn only in the forms below. */
const NOT_DRAWN =
  /^(?:spop|migrate|quit|wait|waitaof|multi|exec|discard|watch|hello|auth|reset|[ps]?(?:un)?subscribe|client\|.*|cluster\|.*|acl\|(?!whoami|cat).*|memory\|.*|command.*|readonly|readwrite|asking|.*\|(?:kill|debug|help)|trimslots)$/;
const VARYING = /^(?:xinfo|xpending|object|function\|stats|role|lolwut)/;
const TIMES = /second|ttl|time|idle/;
export const KEYS = ['k1', 'k2', 'k3', 'list', 'hash', 'set', 'zset', 'stream'];

export const DATA = [
  'set k1 1',
  'rpush list a b 1',
  'hset hash a 1 b 2',
  'sadd set a b',
  'zadd zset 1 a 2 b',
  'xadd stream 1-1 a 1',
  'setrange medium 2000 x',
];
const WRITES = [
  'incr n',
  'rpush log x',
  'lpush log y',
  'lpop list',
  'getex medium ex 9000',
  'publish news x',
];
/** Redis 8 does not answer it while earlier replies are unwritten. So it begins a batch, and is never queued. */
const WRONG_LOGIN = 'auth app wrong';
const STATE = [
  ...[
    'select 1',
    'select 0',
    'select 99',
    'auth app pw',
    WRONG_LOGIN,
    'auth default any',
    'hello 2',
    'hello 3',
  ],
  ...[
    'hello 3 auth app pw setname greeted',
    'client setname named',
    'client no-evict on',
    'watch k1',
    'unwatch',
  ],
];
const ERRORS = ['nonsense a b', 'get', 'multi now', 'discard it', 'watch', 'exec', 'config nonsense'];
const READS = [
  'get n',
  'get medium',
  'get large',
  'lrange log 0 -1',
  'config get maxmemory',
  'client getname',
  'acl whoami',
];
const OWN_ERRORS = [
  'NOREPLICAS Not enough good replicas to write.',
  "READONLY You can't write against a read only replica.",
  'LOADING Redis is loading the dataset in memory',
  'EXECABORT Transaction discarded because of previous errors.',
  'UNBLOCKED client unblocked via CLIENT UNBLOCK',
  'ERR Protocol error: invalid bulk length',
];

function step(text: string, replies = 1): Step {
  return { words: text.split(' '), replies, varies: text.startsWith('hello') };
}

export class Sequences {
  readonly table: readonly Command[];

  constructor(
    commands: Iterable<Command>,
    private readonly random: SeededRandom,
  ) {
    this.table = [...commands]
      .flatMap((command) => [...(command.subcommands?.values() ?? [command])])
      .filter(({ isAdmin, fullName }) => !isAdmin && !NOT_DRAWN.test(fullName));
  }

  draw(): Sequence {
    const { random } = this;
    const steps = DATA.map((text) => step(text));
    if (random.chance(0.15)) steps.push(step(`setrange large ${LARGE_BYTES} x`));
    while (steps.length < 40) steps.push(...this.block());
    const batches: Step[][] = [];
    while (steps.length > 0) {
      const login = steps.findIndex(({ words }, at) => at > 0 && words.join(' ') === WRONG_LOGIN);
      batches.push(steps.splice(0, Math.min(between(random, 1, 12), login < 0 ? Infinity : login)));
    }
    // The last write shows the database, and the other replies show the rest of the state.
    return [
      ...batches,
      ['incr last', 'acl whoami', 'client getname', 'hgetall hash'].map((text) => step(text)),
    ];
  }

  private block(): Step[] {
    const { random } = this;
    const some = (): Step[] => Array.from({ length: between(random, 0, 4) }, () => this.single(true));
    switch (random.integer(14)) {
      case 0:
      case 1:
      case 2:
        return [step('multi'), ...some(), step('exec')];
      case 3:
        return [step('multi'), ...some(), step('subscribe news'), step('reset')];
      case 4: {
        const family = oneOf(random, ['', 'p', 's']);
        const between = step(oneOf(random, ['ping', 'get n', 'incr n']));
        return [step(`${family}subscribe a b`, 2), between, step(`${family}unsubscribe a b`, 2)];
      }
      case 5:
        return [step('client reply skip', 0), step(oneOf(random, ['select 2', 'get n']), 0)];
      case 6:
        return [step(oneOf(random, ['client tracking on', 'client tracking off', 'reset']))];
      default:
        return [this.single(false)];
    }
  }

  private single(isQueued: boolean): Step {
    const { random } = this;
    const share = random.fraction();
    if (share < 0.4) return this.fromTable();
    if (share < 0.6) return step(oneOf(random, WRITES));
    if (share < 0.72) return step(oneOf(random, READS));
    if (share < 0.8) return this.script();
    if (share < 0.85)
      return step(oneOf(random, isQueued ? ERRORS.filter((text) => text !== 'exec') : ERRORS));
    const states = isQueued ? STATE.filter((text) => text !== WRONG_LOGIN) : STATE;
    return step(oneOf(random, states));
  }

  private script(): Step {
    const { random } = this;
    const ending = random.chance(0.5) ? 'return n' : `return {err="${oneOf(random, OWN_ERRORS)}"}`;
    const [name, call] = oneOf(random, [
      ['eval', 'incr'],
      ['eval_ro', 'get'],
    ]);
    return {
      words: [name, `local n = redis.call('${call}', KEYS[1]) ${ending}`, '1', 'n'],
      replies: 1,
      varies: false,
    };
  }

  fromTable(): Step {
    const command = oneOf(this.random, this.table);
    const { fullName, spec } = command;
    const words = [
      ...fullName.split('|'),
      ...argumentsOf(spec).flatMap((argument) => this.wordsFor(argument)),
    ];
    const varies =
      VARYING.test(fullName) || spec.tips?.some((tip) => tip.startsWith('nondeterministic')) === true;
    // An id of `*` is made from the clock.
    return { words: words.map((word) => (word === '*' ? '7-*' : word)), replies: 1, varies };
  }

  private wordsFor(argument: CommandArgument): string[] {
    const { random } = this;
    const { name, type, token, parts } = argument;
    if (argument.isOptional && random.chance(0.7)) return [];
    const tokens = token === null ? [] : [token];
    if (type === 'pure-token') return tokens;
    if (type === 'oneof') return [...tokens, ...this.wordsFor(oneOf(random, parts))];
    if (type === 'block') return [...tokens, ...parts.flatMap((part) => this.wordsFor(part))];
    if (type === 'key') return [...tokens, oneOf(random, KEYS)];
    if (name === 'timeout') return [...tokens, '0.01'];
    if (token === 'BLOCK') return [token, '10'];
    if (type === 'unix-time' || TIMES.test(name)) return [...tokens, '4000000000000'];
    if (name.startsWith('num')) return [...tokens, '1'];
    return [
      ...tokens,
      oneOf(random, type === 'string' || type === 'pattern' ? ['a', 'b', '0', '1'] : ['0', '1', '2']),
    ];
  }
}
