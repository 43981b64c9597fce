/**
 * Value types that only one or two directives use: save points, bind addresses, the master's address, output buffer
 * limits, percentiles, signal options, OOM scores, the working directory.
 */

import { quoteArg, isWord, quoteBytes, toLowerAscii } from '../resp/ascii.js';
import { parseDouble } from '../resp/numbers.js';
import { accepted, refused } from './directive.js';
import type { Directive, ParseContext, Parsed, RewriteLine, Traits } from './directive.js';
import { formatMemorySize, parseMemorySize } from './memory-units.js';
import { notOneOf } from './value-types.js';

/** Parses an integer like strtoll over the whole text: a sign and leading zeros are allowed. */
function parseLenientInteger(text: string): number {
  if (!/^[+-]?[0-9]+$/.test(text)) return NaN;
  const value = Number(text);
  return Number.isSafeInteger(value) ? value : NaN;
}

function equalLists<Item>(a: readonly Item[], b: readonly Item[]): boolean {
  return a.length === b.length && a.every((item, index) => item === b[index]);
}

/** A single empty argument means no arguments. */
function withoutEmpty(args: readonly string[]): readonly string[] {
  return args.length === 1 && args[0] === '' ? [] : args;
}

/** Saves when at least `changes` keys changed within `seconds`. */
export interface SavePoint {
  readonly seconds: number;
  readonly changes: number;
}

/** Save points. Lines in a file add up. The first line replaces the defaults, and `""` cancels all earlier lines. */
export function savePoints(defaultValue: readonly SavePoint[]): Directive<readonly SavePoint[]> {
  const parse = (
    given: readonly string[],
    context: ParseContext<readonly SavePoint[]>,
  ): Parsed<readonly SavePoint[]> => {
    const args = withoutEmpty(given);
    const points: SavePoint[] = context.repeated && args.length > 0 ? [...context.present] : [];
    if (args.length % 2 !== 0) return refused('Invalid save parameters');
    for (let i = 0; i < args.length; i += 2) {
      const seconds = parseLenientInteger(args[i] ?? '');
      const changes = parseLenientInteger(args[i + 1] ?? '');
      if (!(seconds >= 1) || !(changes >= 0)) return refused('Invalid save parameters');
      // An included file may repeat a point that a rewritten file has copied from it.
      if (context.repeated && points.some((each) => each.seconds === seconds && each.changes === changes)) {
        continue;
      }
      points.push({ seconds, changes });
    }
    return accepted(points);
  };
  const line = (point: SavePoint): string => `${point.seconds} ${point.changes}`;
  return {
    defaultValue,
    type: {
      takesMultipleArgs: true,
      parse,
      format: (points) => points.map(line).join(' '),
      equals: (a, b) => equalLists(a.map(line), b.map(line)),
      clearingArgs: '""',
      isCumulative: true,
      // Always written, because without a line the defaults would apply at the next start.
      rewrite: (points) =>
        points.length === 0
          ? [{ text: '""', force: true }]
          : points.map((point) => ({ text: line(point), force: true })),
    },
  };
}

const MAX_BIND_ADDRESSES = 16;

/** The addresses to listen on. An address with a leading `-` may be missing on this machine. */
export function bindAddresses(
  defaultValue: readonly string[],
  traits: Traits = {},
): Directive<readonly string[]> {
  return {
    ...traits,
    defaultValue,
    type: {
      takesMultipleArgs: true,
      parse: (args) => {
        if (args.length > MAX_BIND_ADDRESSES) return refused('Too many bind addresses specified.');
        // A single argument in a file is split again, so quotes would not keep an address with spaces together.
        if (args.some((word) => /[\0- "']/.test(word))) return refused('Invalid bind address');
        return accepted([...withoutEmpty(args)]);
      },
      format: (addresses) => addresses.join(' '),
      equals: equalLists,
      clearingArgs: defaultValue.join(' '),
      rewrite: (addresses, initial) =>
        equalLists(addresses, initial)
          ? []
          : [{ text: addresses.length === 0 ? '""' : addresses.join(' '), force: true }],
    },
  };
}

export interface MasterAddress {
  readonly host: string;
  readonly port: number;
}

/** `<host> <port>`, or `no one`. */
export function masterAddress(traits: Traits = {}): Directive<MasterAddress | null> {
  const parse = (args: readonly string[]): Parsed<MasterAddress | null> => {
    const [host = '', portText = ''] = args;
    if (args.length !== 2) return refused('wrong number of arguments');
    if (isWord(host, 'no') && isWord(portText, 'one')) return accepted(null);
    const port = parseLenientInteger(portText);
    if (!(port >= 0 && port <= 65535)) return refused('Invalid master port');
    return accepted({ host, port });
  };
  const format = (address: MasterAddress | null): string =>
    address === null ? '' : `${address.host} ${address.port}`;
  return {
    ...traits,
    defaultValue: null,
    type: {
      takesMultipleArgs: true,
      parse,
      format,
      equals: (a, b) => format(a) === format(b),
      clearingArgs: 'no one',
      rewrite: (address) =>
        address === null ? [] : [{ text: `${quoteArg(address.host)} ${address.port}`, force: true }],
    },
  };
}

/** `<host> <port> ...` */
export function serverAddresses(traits: Traits = {}): Directive<readonly MasterAddress[]> {
  const parse = (all: readonly string[]): Parsed<readonly MasterAddress[]> => {
    const args = withoutEmpty(all);
    if (args.length % 2 !== 0) return refused('wrong number of arguments');
    const addresses = args.flatMap((host, at) =>
      at % 2 === 0 ? { host, port: parseLenientInteger(args[at + 1]) } : [],
    );
    if (addresses.some(({ host }) => /[\0- "']/.test(host))) return refused('Invalid host');
    return addresses.every(({ port }) => port > 0 && port <= 65535)
      ? accepted(addresses)
      : refused('Invalid port');
  };
  const format = (addresses: readonly MasterAddress[]): string =>
    addresses.map(({ host, port }) => `${host} ${port}`).join(' ');
  return {
    ...traits,
    defaultValue: [],
    type: {
      takesMultipleArgs: true,
      parse,
      format,
      equals: (a, b) => format(a) === format(b),
      clearingArgs: '""',
      rewrite: (addresses) => (addresses.length === 0 ? [] : [{ text: format(addresses), force: true }]),
    },
  };
}

/** The limit at which a client that does not read its replies is disconnected. 0 means no limit. */
export interface OutputBufferLimit {
  readonly hardBytes: number;
  readonly softBytes: number;
  /** The time for which the soft limit may be exceeded. */
  readonly softSeconds: number;
}

export type ClientClass = 'normal' | 'replica' | 'pubsub';
export type OutputBufferLimits = Readonly<Record<ClientClass, OutputBufferLimit>>;

const CLIENT_CLASSES: readonly ClientClass[] = ['normal', 'replica', 'pubsub'];

function clientClassOf(word: string): ClientClass | null {
  if (isWord(word, 'slave')) return 'replica';
  return CLIENT_CLASSES.find((name) => isWord(word, name)) ?? null;
}

/** Groups of `<class> <hard> <soft> <seconds>`. Classes that are not named keep their limits. */
export function outputBufferLimits(defaultValue: OutputBufferLimits): Directive<OutputBufferLimits> {
  const parse = (
    args: readonly string[],
    context: ParseContext<OutputBufferLimits>,
  ): Parsed<OutputBufferLimits> => {
    if (args.length % 4 !== 0) return refused('Wrong number of arguments in buffer limit configuration.');
    const limits = { ...context.present };
    for (let i = 0; i < args.length; i += 4) {
      const clientClass = clientClassOf(args[i] ?? '');
      if (clientClass === null)
        return refused('Invalid client class specified in buffer limit configuration.');
      const hardBytes = parseMemorySize(args[i + 1] ?? '');
      const softBytes = parseMemorySize(args[i + 2] ?? '');
      const softSeconds = parseLenientInteger(args[i + 3] ?? '');
      if (!Number.isSafeInteger(hardBytes) || !Number.isSafeInteger(softBytes) || !(softSeconds >= 0)) {
        return refused('Error in hard, soft or soft_seconds setting in buffer limit configuration.');
      }
      limits[clientClass] = { hardBytes, softBytes, softSeconds };
    }
    return accepted(limits);
  };
  const equalLimit = (a: OutputBufferLimit, b: OutputBufferLimit): boolean =>
    a.hardBytes === b.hardBytes && a.softBytes === b.softBytes && a.softSeconds === b.softSeconds;
  return {
    defaultValue,
    type: {
      takesMultipleArgs: true,
      parse,
      format: (limits) =>
        CLIENT_CLASSES.map((name) => {
          const { hardBytes, softBytes, softSeconds } = limits[name];
          return `${name === 'replica' ? 'slave' : name} ${hardBytes} ${softBytes} ${softSeconds}`;
        }).join(' '),
      equals: (a, b) => CLIENT_CLASSES.every((name) => equalLimit(a[name], b[name])),
      rewrite: (limits, initial) =>
        CLIENT_CLASSES.map((name) => {
          const { hardBytes, softBytes, softSeconds } = limits[name];
          return {
            text: `${name} ${formatMemorySize(hardBytes)} ${formatMemorySize(softBytes)} ${softSeconds}`,
            force: !equalLimit(limits[name], initial[name]),
          };
        }),
    },
  };
}

/** The percentiles in INFO latencystats. */
export function percentiles(defaultValue: readonly number[]): Directive<readonly number[]> {
  const parse = (args: readonly string[]): Parsed<readonly number[]> => {
    const values: number[] = [];
    for (const word of withoutEmpty(args)) {
      const value = parseDouble(word);
      if (Number.isNaN(value)) return refused('Invalid latency-tracking-info-percentiles parameters');
      if (value < 0 || value > 100) {
        return refused('latency-tracking-info-percentiles parameters should sit between [0.0,100.0]');
      }
      values.push(value);
    }
    return accepted(values);
  };
  const format = (values: readonly number[]): string =>
    values.map((value) => String(Number(value.toFixed(6)))).join(' ');
  return {
    defaultValue,
    type: {
      takesMultipleArgs: true,
      parse,
      format,
      equals: equalLists,
      rewrite: (values, initial) => [
        { text: values.length === 0 ? '""' : format(values), force: !equalLists(values, initial) },
      ],
    },
  };
}

export type ShutdownOption = 'save' | 'nosave' | 'now' | 'force' | 'safe' | 'failover';

export const SHUTDOWN_OPTIONS: readonly ShutdownOption[] = [
  'save',
  'nosave',
  'now',
  'force',
  'safe',
  'failover',
];

/** The shutdown options of a signal: any of those of SHUTDOWN. `default` means no option. */
export function shutdownOptions(): Directive<readonly ShutdownOption[]> {
  const parse = (args: readonly string[]): Parsed<readonly ShutdownOption[]> => {
    const known = ['default', ...SHUTDOWN_OPTIONS];
    const recognized = args.every((word) => known.some((option) => isWord(word, option)));
    if (args.length === 0 || !recognized) return notOneOf(known);
    const chosen = SHUTDOWN_OPTIONS.filter((option) => args.some((word) => isWord(word, option)));
    if (chosen.includes('save') && chosen.includes('nosave')) {
      return refused("shutdown options SAVE and NOSAVE can't be used simultaneously");
    }
    return accepted(chosen);
  };
  const format = (options: readonly ShutdownOption[]): string =>
    options.length === 0 ? 'default' : options.join(' ');
  return {
    defaultValue: [],
    type: {
      takesMultipleArgs: true,
      parse,
      format,
      equals: equalLists,
      rewrite: (options) => [{ text: format(options), force: options.length > 0 }],
    },
  };
}

/** One or more of several words, as one text. */
export function someOf(
  known: readonly string[],
  defaultValue: string,
  traits: Traits = {},
): Directive<string> {
  const parse = (args: readonly string[]): Parsed<string> =>
    args.length > 0 && args.every((word) => known.includes(toLowerAscii(word)))
      ? accepted(toLowerAscii(args.join(' ')))
      : notOneOf(known);
  return {
    ...traits,
    defaultValue,
    type: {
      takesMultipleArgs: true,
      parse,
      format: (value) => value,
      equals: (a, b) => a === b,
      rewrite: (value) => [{ text: value, force: value !== defaultValue }],
    },
  };
}

/** The three values are for a master, a replica and a background child process. */
export function oomScores(defaultValue: readonly number[]): Directive<readonly number[]> {
  const parse = (args: readonly string[]): Parsed<readonly number[]> => {
    if (args.length !== defaultValue.length) return refused('wrong number of arguments');
    const values = args.map(parseLenientInteger);
    return values.every((value) => value >= -2000 && value <= 2000)
      ? accepted(values)
      : refused('Invalid oom-score-adj-values, elements must be between -2000 and 2000.');
  };
  const format = (values: readonly number[]): string => values.join(' ');
  return {
    defaultValue,
    type: {
      takesMultipleArgs: true,
      parse,
      format,
      equals: equalLists,
      rewrite: (values, initial) => [{ text: format(values), force: !equalLists(values, initial) }],
    },
  };
}

/**
 * The working directory. It changes while its line is read, so that relative paths in later lines refer to it. The
 * value is absolute and always written, because the rewritten file may be used from another directory.
 */
export function workingDirectory(traits: Traits = {}): Directive<string> {
  return {
    ...traits,
    defaultValue: '',
    type: {
      takesMultipleArgs: false,
      parse: (args, context) => context.changeDirectory(args[0] ?? ''),
      format: (path) => path,
      equals: (a, b) => a === b,
      rewrite: (path): RewriteLine[] => (path === '' ? [] : [{ text: quoteBytes(path), force: true }]),
    },
  };
}
