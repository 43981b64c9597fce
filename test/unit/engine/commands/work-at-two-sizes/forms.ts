/** Makes requests from the syntax that commands declare, so that a new command or option has its cases at once. */
import { parseSyntax, type CommandArgument } from '../../../../../src/engine/commands/argument-syntax.js';
import type { Command } from '../../../../../src/engine/server/dispatch/command.js';
import { memberOf, nameOf, times, type Size } from './sizes.js';

/** Arguments without choices: none is optional, and none has alternatives. */
export type Form = readonly CommandArgument[];

/** Forms that the declared syntax does not yield, in its notation. */
const FURTHER_FORMS: Readonly<Record<string, readonly string[]>> = {
  command: [''],
  debug: ['DIGEST-VALUE key@0...', 'STRINGMATCH-LEN pattern:pattern message'],
  'client|tracking': ['ON BCAST PREFIX...=prefix'],
  'acl|setuser': [
    'username key-rule...',
    'username password-rule...',
    'username argument-rule...',
    'username selector...',
  ],
  bitcount: ['key@0 1 -2 BIT'],
  bitpos: ['key@0 0'],
  setrange: ['key@0 count:integer value'],
  setbit: ['key@0 count:integer 1'],
  sort: ['key@0 ALPHA STORE=destination@0', 'key@0 ALPHA GET...=pattern:pattern LIMIT 0 1'],
  lrem: ['key@0 0 element'],
  ltrim: ['key@0 1 0'],
  srandmember: ['key@0 negative-count'],
  hrandfield: ['key@0 negative-count WITHVALUES'],
  zrandmember: ['key@0 negative-count WITHSCORES'],
  zrange: ['key@0 min:double max:double BYSCORE', 'key@0 min max BYLEX'],
  zrangestore: ['dst@0 src@1 0 -1'],
  geosearchstore: ['destination@0 source@1 FROMLONLAT 1 1 BYRADIUS 1000 KM'],
  xreadgroup: ['GROUP group consumer STREAMS key@0... new-id...'],
  pfdebug: ['GETREG key@0'],
  eval: ['script 0 arg...'],
  replconf: ['capabilities{CAPA value}...'],
};

/** The only forms of commands whose other forms would stop the server or its replica, or never reply. */
const ONLY_FORMS: Readonly<Record<string, readonly string[]>> = {
  shutdown: ['ABORT'],
  failover: ['ABORT'],
  replicaof: ['NO ONE'],
  slaveof: ['NO ONE'],
  'client|pause': ['0'],
  'client|reply': ['ON'],
  'client|kill': ['filters{ID count:integer}...', 'ADDR value'],
  'config|set': ['MASTERUSER value', 'pairs{parameter value}...'],
  migrate: ['host 6379 "" 0 1000 REPLACE KEYS=key@0...'],
  'cluster|reset': ['SOFT'],
};

/** The shortest form of a command, and one for each option and each alternative. */
export function formsOf({ fullName, spec }: Command): Form[] {
  const syntaxes = ONLY_FORMS[fullName] ?? [spec.syntax ?? '', ...(FURTHER_FORMS[fullName] ?? [])];
  return syntaxes.flatMap((syntax) => choicesOfAll(syntax === '' ? [] : parseSyntax(syntax)));
}

function choicesOfAll(sequence: readonly CommandArgument[]): Form[] {
  const choices = sequence.map((argument) => [...(argument.isOptional ? [[]] : []), ...choicesOf(argument)]);
  const first = choices.map(([form]) => form);
  const others = choices.flatMap(([, ...forms], index) =>
    forms.map((form) => first.with(index, form).flat()),
  );
  return [first.flat(), ...others];
}

function choicesOf(argument: CommandArgument): Form[] {
  if (argument.parts.length === 0) return [[argument]];
  const forms = argument.type === 'oneof' ? argument.parts.flatMap(choicesOf) : choicesOfAll(argument.parts);
  return forms.map((parts) => [{ ...argument, type: 'block', parts }]);
}

export function hasRepeated(
  form: Form,
  isWanted: (argument: CommandArgument) => boolean = () => true,
): boolean {
  const has = (argument: CommandArgument): boolean => isWanted(argument) || argument.parts.some(has);
  return form.some((argument) =>
    argument.isMultiple ? has(argument) : hasRepeated(argument.parts, isWanted),
  );
}

export function describeForm(form: Form): string {
  const words = form.map(({ token, type, name, parts, isMultiple }) => {
    const value = type === 'pure-token' ? '' : type === 'block' ? describeForm(parts) : name;
    return `${token ?? ''} ${value}`.trim() + (isMultiple ? '...' : '');
  });
  return words.join(' ');
}

/** The values that only a running server can tell, by the names of their arguments. */
export type KnownValues = Readonly<Record<string, string | undefined>>;

export function wordsOf(command: Command, form: Form, size: Size, known: KnownValues): string[] {
  const words = (arguments_: Form, index: number, repeats: number): string[] =>
    arguments_.flatMap((argument) => {
      const { token, type, parts, isMultiple, isTokenMultiple } = argument;
      const head = token === null ? [] : [token];
      const once = (at: number): string[] => {
        if (type === 'pure-token') return [];
        if (type === 'block') return words(parts, at, isMultiple ? 1 : repeats);
        return [known[argument.name] ?? String(valueOf(argument, command.spec.group, size, at))];
      };
      if (!isMultiple) return [...head, ...once(index)];
      return isTokenMultiple
        ? times(repeats, (at) => [...head, ...once(at)])
        : [...head, ...times(repeats, once)];
    });
  return [...command.fullName.split('|'), ...words(form, 0, size.repeats)];
}

const FIXED_VALUES: Readonly<Record<string, string | number | undefined>> = {
  cursor: 0,
  start: 0,
  stop: -1,
  end: -1,
  min: '-',
  max: '+',
  threshold: 0,
  encoding: 'u8',
  radius: 1000,
  width: 1000,
  height: 1000,
  seconds: 1000,
  milliseconds: 100_000,
  ttl: 0,
  numlocal: 0,
  numreplicas: 1,
  protover: 2,
  category: 'string',
  command: 'del',
  'min-idle-time': 0,
  'new-id': '>',
};

function valueOf({ name, type }: CommandArgument, group: string, size: Size, index: number): string | number {
  if (type === 'key') {
    return /^(dest|dst|new|store)/.test(name) ? nameOf(size, 'target') : nameOf(size, 'key', index);
  }
  // Matching takes the product of two lengths at worst, so a long pattern has only asterisks.
  if (type === 'pattern') return '*'.padEnd(size.length, '*') + (index === 0 ? '' : index);
  if (type === 'unix-time') return name.includes('milli') ? 4e12 : 4e9;
  if (group === 'stream') {
    if (name === 'start' || name === 'end') return name === 'start' ? '-' : '+';
    if (/^(ID|ids|stream-id)$/.test(name)) return `${index + 1}-1`;
    if (/^(id|last-?id)$/.test(name))
      return size.repeats > 4 && name === 'id' ? `${index + 1}-1` : '999999-1';
    if (name === 'milliseconds') return 1;
  }
  if (type === 'double' && (name === 'min' || name === 'max')) return name === 'min' ? '-inf' : '+inf';
  if (/^num(keys|fields|ids|ranges)$/.test(name)) return size.repeats;
  if (/^(count|num-matches|len|limit)$/.test(name)) return size.elements;
  if (name === 'negative-count') return -size.elements;
  if (/slot$|^(score|offset|weight|client-id)$/.test(name)) return index;
  if (/^(member|field|element|pivot)/.test(name)) return memberOf(size, index);
  return FIXED_VALUES[name] ?? (type === 'string' ? textOf(name, size, index) : 1);
}

function textOf(name: string, size: Size, index: number): string {
  switch (name) {
    case 'rule':
      return `&${nameOf(size, name, index)}`;
    case 'key-rule':
      return `~${nameOf(size, name, index)}`;
    case 'password-rule':
      return `>${nameOf(size, name, index)}`;
    case 'argument-rule':
      return `+select|${nameOf(size, name, index)}`;
    case 'selector':
      return `(~${nameOf(size, name, index)})`;
    case 'shardchannel':
      return nameOf(size, 'channel', index);
    default:
      return nameOf(size, name, index);
  }
}
