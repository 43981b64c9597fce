/** The filters by which CLIENT LIST and CLIENT KILL select clients: those of Redis, and those that Valkey has added. */
import { isWord, toLowerAscii, toUpperAscii } from '../../../base/resp/ascii.js';
import type { Client, ClientKind } from '../../server/clients/client.js';
import { addressOf } from '../../server/clients/clients.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { parseInteger } from '../arguments.js';

export type Filter = (client: Client) => boolean;

/** Returns a filter, or the error for an invalid value. `name` is the filter's name as it was given, in lower case. */
type FilterReader = (value: string, sender: Client, name: string) => Filter | string;

const KINDS: ReadonlyMap<string, ClientKind> = new Map([
  ['normal', 'normal'],
  ['slave', 'replica'],
  ['replica', 'replica'],
  ['pubsub', 'pubsub'],
  ['master', 'master'],
  ['primary', 'master'],
]);

/** The letters of `flags` in CLIENT LIST, with those that only Redis or Valkey ever shows. */
const FLAG_LETTERS = /^[OSMPxbtRBdcuAUreTIiEN]*$/;
const NEGATION = 'not-';

function textFilter(textOf: (client: Client) => string): FilterReader {
  return (value) => (client) => textOf(client) === value;
}

/** Selects the clients for which at least the filter's number of seconds has passed since `sinceMs`. */
function ageFilter(sinceMs: (client: Client) => number): FilterReader {
  return (value, { server }, name) => {
    const seconds = parseInteger(value);
    if (Number.isNaN(seconds)) return `ERR ${name} is not an integer or out of range`;
    if (seconds <= 0) return `ERR ${name} should be greater than 0`;
    const latestMs = server.steadyClock.nowMs() - seconds * 1000;
    return (client) => sinceMs(client) <= latestMs;
  };
}

/** Each of these has an opposite whose name begins with `NOT-`. */
const NEGATABLE: Readonly<Record<string, FilterReader>> = {
  addr: textFilter(({ connection }) => addressOf(connection, 'remote')),
  laddr: textFilter(({ connection }) => addressOf(connection, 'local')),
  ip: textFilter(({ connection }) => addressOf(connection, 'remote').replace(/^\[|]?:\d+$/g, '')),
  name: textFilter(({ name }) => name),
  'lib-name': textFilter(({ libraryName }) => libraryName),
  'lib-ver': textFilter(({ libraryVersion }) => libraryVersion),
  type: (value) => {
    const kind = KINDS.get(toLowerAscii(value));
    return kind === undefined ? `ERR Unknown client type '${value}'` : (client) => client.kind === kind;
  },
  user: (value, { server }) => {
    const user = server.acl.find(value);
    return user === undefined ? `ERR No such user '${value}'` : (client) => client.user === user;
  },
  flags: (value, { server }) => {
    if (!FLAG_LETTERS.test(value)) return `ERR Unknown flags found in the provided filter: ${value}`;
    return (client) => [...value].every((letter) => server.clients.flagsOf(client).includes(letter));
  },
  capa: (value) => {
    if (!/^r*$/.test(value)) return `ERR Unknown capa found in the provided filter: ${value}`;
    return (client) => value === '' || client.followsRedirects;
  },
  db: (value, { server }, name) => {
    const index = parseInteger(value);
    const last = server.config.values.databases - 1;
    if (Number.isNaN(index)) return `ERR ${toUpperAscii(name)} is not an integer or out of range`;
    if (index < 0 || index > last) return `ERR ${toUpperAscii(name)} number should be between 0 and ${last}`;
    return (client) => client.database.index === index;
  },
};

const READERS: ReadonlyMap<string, FilterReader> = new Map([
  ...Object.entries(NEGATABLE).flatMap(([name, read]) => [
    [name, read] as const,
    [NEGATION + name, read] as const,
  ]),
  ['maxage', ageFilter(({ createdAtMs }) => createdAtMs)],
  ['idle', ageFilter(({ lastInteractionMs }) => lastInteractionMs)],
]);

function isIdFilter(name: string): boolean {
  return name === 'id' || name === `${NEGATION}id`;
}

export function isFilterName(word: string): boolean {
  const name = toLowerAscii(word);
  return READERS.has(name) || isIdFilter(name) || name === 'skipme';
}

/**
 * Reads filters, each a name and its value. A client must pass all of them. Returns an error text if one is invalid.
 * @param skipsSender the default of SKIPME
 */
export function readFilters(sender: Client, args: readonly string[], skipsSender: boolean): Filter | string {
  const filters: Filter[] = [];
  let isSenderSkipped = skipsSender;
  for (let at = 0; at < args.length;) {
    const name = toLowerAscii(args[at]);
    const from = at + 1;
    at += 2;
    if (at > args.length) return SYNTAX_ERROR;
    const value = args[from];
    if (name === 'skipme') {
      if (!isWord(value, 'yes') && !isWord(value, 'no')) return SYNTAX_ERROR;
      isSenderSkipped = isWord(value, 'yes');
      continue;
    }
    while (isIdFilter(name) && at < args.length && !Number.isNaN(parseInteger(args[at]))) at++;
    const filter = isIdFilter(name)
      ? idFilter(args.slice(from, at))
      : READERS.get(name)?.(value, sender, name);
    if (typeof filter !== 'function') return filter ?? SYNTAX_ERROR;
    filters.push(name.startsWith(NEGATION) ? (client) => !filter(client) : filter);
  }
  return (client) => !(isSenderSkipped && client === sender) && filters.every((filter) => filter(client));
}

function idFilter(args: readonly string[]): Filter | string {
  const ids = new Set(args.map(parseInteger));
  return [...ids].every((id) => id > 0) ? ({ id }) => ids.has(id) : 'ERR client-id should be greater than 0';
}
