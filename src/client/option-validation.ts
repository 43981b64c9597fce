/**
 * Validates the options of the package's functions and classes, because programs may call them without type checks. An unknown name or an
 * invalid value is refused immediately with a clear error.
 *
 * Null counts as absent, and a string of digits as a number.
 */
import { parseAddress, type HostAndPort } from './address.js';

const SHOWN_ELEMENTS = 5;

export interface OptionReader<Value> {
  /** A description of valid values, for the error. */
  readonly expected: string;
  /** Returns undefined for an invalid value. */
  read(given: unknown): Value | undefined;
}

export type OptionReaders<Options> = {
  readonly [Name in keyof Options]-?: OptionReader<NonNullable<Options[Name]>>;
};

/**
 * @param owner the name of the function or class, for the error
 * @param required the options that must be present
 * @returns the options that are present
 * @throws TypeError for an unknown name, an invalid value or a missing option
 */
export function readOptions<Options extends object>(
  owner: string,
  given: { readonly [Name in keyof NoInfer<Options>]?: unknown },
  readers: OptionReaders<Options>,
  required: readonly (keyof NoInfer<Options> & string)[] = [],
): Options {
  if (typeof given !== 'object' || given === null) throw new TypeError(`${owner} takes an object of options`);
  const names = Object.keys(readers) as (keyof Options & string)[];
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined || Object.hasOwn(readers, name)) continue;
    throw new TypeError(`${owner} has no option '${name}'. Its options are ${names.join(', ')}.`);
  }
  const read: Partial<Options> = {};
  for (const name of names) {
    const value: unknown = given[name];
    if (value === undefined || value === null) {
      if (!required.includes(name)) continue;
      throw new TypeError(`${owner} needs the option ${name}: ${readers[name].expected}`);
    }
    const usable = readers[name].read(value);
    if (usable === undefined) {
      throw new TypeError(`${owner}: ${name} must be ${readers[name].expected}, not ${describeValue(value)}`);
    }
    read[name] = usable;
  }
  return read as Options;
}

export function integer(min: number, max = Number.MAX_SAFE_INTEGER): OptionReader<number> {
  const range = max === Number.MAX_SAFE_INTEGER ? `from ${min} on` : `from ${min} to ${max}`;
  return {
    expected: `a whole number ${range}`,
    read: (given) => {
      const value = numberFrom(given);
      return Number.isInteger(value) && value >= min && value <= max ? value : undefined;
    },
  };
}

export const port = integer(1, 65_535);

export const milliseconds: OptionReader<number> = {
  expected: 'a number of milliseconds',
  read: (given) => {
    const value = numberFrom(given);
    return value >= 0 ? value : undefined;
  },
};

export const text: OptionReader<string> = {
  expected: 'text',
  read: (given) => (typeof given === 'string' ? given : undefined),
};

export const booleanValue: OptionReader<boolean> = {
  expected: 'true or false',
  read: (given) => (typeof given === 'boolean' ? given : undefined),
};

/** Addresses as objects or as `host:port`, in a list or in one text with commas. */
export type AddressList = string | readonly (HostAndPort | string)[];

/** The options, with any form of addresses in one of them. */
export type WithAddressList<Options, Name extends keyof Options> = Omit<Options, Name> & {
  readonly [Key in Name]: AddressList;
};

export const addresses: OptionReader<readonly HostAndPort[]> = {
  expected: "a list of { host, port } or 'host:port'",
  read: (given) => {
    const list: unknown = typeof given === 'string' ? (given.match(/[^\s,]+/g) ?? []) : given;
    if (!Array.isArray(list)) return undefined;
    const read = list.map((each: unknown) => {
      const address = typeof each === 'string' ? parseAddress(each.trim()) : each;
      const { host, port: itsPort } = Object(address) as Partial<Record<string, unknown>>;
      const usablePort = port.read(itsPort);
      return typeof host === 'string' && usablePort !== undefined ? { host, port: usablePort } : undefined;
    });
    return read.every((address) => address !== undefined) ? read : undefined;
  },
};

function numberFrom(given: unknown): number {
  if (typeof given === 'string' && /^[0-9]+$/.test(given)) return Number(given);
  return typeof given === 'number' ? given : NaN;
}

/** Objects and URLs are not shown, because they may contain a password. */
function describeValue(value: unknown): string {
  if (typeof value === 'string') return /@|:\/\//.test(value) ? 'a URL' : `'${value}'`;
  if (Array.isArray(value)) {
    const shown = value
      .slice(0, SHOWN_ELEMENTS)
      .map((each) => (Array.isArray(each) ? 'a list' : describeValue(each)));
    return `[${[...shown, ...(value.length > SHOWN_ELEMENTS ? ['...'] : [])].join(', ')}]`;
  }
  if (typeof value === 'function') return 'a function';
  if (typeof value !== 'object' || value === null) return String(value);
  const names = Object.keys(value).slice(0, SHOWN_ELEMENTS);
  return names.length === 0 ? 'an object' : `an object with ${names.join(', ')}`;
}
