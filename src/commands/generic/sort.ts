/**
 * SORT and SORT_RO: sorts the elements of a list, set or sorted set, by their own value or by values of other
 * keys (BY). The result has the elements or values of other keys (GET), and is sent as the reply or stored as
 * a list (STORE).
 */
import { ListValue } from '../../keyspace/values/list-value.js';
import { lengthOfString, sliceOfString } from '../../keyspace/values/string-value.js';
import { bytesOfString, isStringValue, type StringValue } from '../../keyspace/values/value.js';
import { compareBytes, isWord } from '../../resp/ascii.js';
import { LONGEST_STRING_BYTES, STRING_TOO_LONG } from '../../resp/string-limits.js';
import type { Client } from '../../server/clients/client.js';
import { EventClass } from '../../server/keys/notifications.js';
import { integerArgument, parseLenientDouble } from '../arguments.js';
import { SYNTAX_ERROR, WRONG_TYPE } from '../error-texts.js';
import { notify } from '../lookups.js';
import { writeString } from '../strings/get.js';

interface SortOptions {
  descending: boolean;
  alpha: boolean;
  /** LIMIT: the number of elements to skip and the number to return; a negative count returns all. */
  offset: number;
  count: number;
  by: string | null;
  /** BY has a pattern without an asterisk: the elements are not sorted. */
  unsorted: boolean;
  readonly get: string[];
  store: string | null;
}

/** An element to sort, with the number or text that orders it. */
interface SortItem {
  readonly element: string;
  readonly weight: number;
  readonly text: string | null;
}

export function sort(client: Client, args: string[]): void {
  sortKey(client, args, true);
}

export function sortReadOnly(client: Client, args: string[]): void {
  sortKey(client, args, false);
}

function sortKey(client: Client, args: string[], mayStore: boolean): void {
  const options = parseOptions(client, args, mayStore);
  if (options === null) return;
  const elements = elementsOf(client, args[1], options);
  if (elements === null) return;
  const ordered = options.unsorted ? elements : ordering(client, elements, options);
  if (ordered === null) {
    client.reply.error("ERR One or more scores can't be converted into double");
    return;
  }
  const start = Math.min(Math.max(options.offset, 0), ordered.length);
  const end = options.count < 0 ? ordered.length : Math.min(start + options.count, ordered.length);
  const output = outputOf(client, ordered.slice(start, end), options.get);
  if (options.store === null) writeOutput(client, output);
  else if (output.every(canBeElement)) storeOutput(client, options.store, output);
  else client.reply.error(STRING_TOO_LONG);
}

/** A value that GET found can be longer than an element of a list may be. */
function canBeElement(item: StringValue | null): boolean {
  return item === null || lengthOfString(item) <= LONGEST_STRING_BYTES;
}

function parseOptions(client: Client, args: readonly string[], mayStore: boolean): SortOptions | null {
  const options: SortOptions = {
    descending: false,
    alpha: false,
    offset: 0,
    count: -1,
    by: null,
    unsorted: false,
    get: [],
    store: null,
  };
  for (let i = 2; i < args.length; i++) {
    const left = args.length - 1 - i;
    if (isWord(args[i], 'asc')) {
      options.descending = false;
    } else if (isWord(args[i], 'desc')) {
      options.descending = true;
    } else if (isWord(args[i], 'alpha')) {
      options.alpha = true;
    } else if (isWord(args[i], 'limit') && left >= 2) {
      options.offset = integerArgument(client, args[++i]);
      if (Number.isNaN(options.offset)) return null;
      options.count = integerArgument(client, args[++i]);
      if (Number.isNaN(options.count)) return null;
    } else if (isWord(args[i], 'store') && left >= 1 && mayStore) {
      options.store = args[++i];
    } else if (isWord(args[i], 'by') && left >= 1) {
      options.by = args[++i];
      const isConstant = !options.by.includes('*');
      options.unsorted ||= isConstant;
      if (!isConstant && !mayReadOtherKeys(client, 'BY')) return null;
    } else if (isWord(args[i], 'get') && left >= 1) {
      if (!mayReadOtherKeys(client, 'GET')) return null;
      options.get.push(args[++i]);
    } else {
      client.reply.error(SYNTAX_ERROR);
      return null;
    }
  }
  return options;
}

/**
 * BY and GET read keys that are not among the command's declared keys, so neither the cluster's gate nor the
 * ACL rules have checked them.
 */
function mayReadOtherKeys(client: Client, option: 'BY' | 'GET'): boolean {
  if (client.server.mode === 'cluster') {
    client.reply.error(`ERR ${option} option of SORT denied in Cluster mode.`);
    return false;
  }
  const { command, server } = client;
  if (client.isTrusted || (command !== null && server.acl.mayReadEveryKey(client, command, client.request)))
    return true;
  client.reply.error(`ERR ${option} option of SORT denied due to insufficient ACL permissions.`);
  return false;
}

/** The elements in their stored order; empty when the key does not exist, null after an error. */
function elementsOf(client: Client, key: string, options: SortOptions): string[] | null {
  const value = client.database.read(key);
  if (value === undefined) return [];
  const elements: string[] = [];
  if (!isStringValue(value)) {
    switch (value.type) {
      case 'list': {
        const inOrder = value.range(0, value.length - 1);
        return options.unsorted && options.descending ? inOrder.reverse() : inOrder;
      }
      case 'set':
        value.forEach((member) => elements.push(member));
        // A set has no defined order. A result that is stored or returned to a script must be the same on
        // every server, so it is sorted here.
        if (options.unsorted && (options.store !== null || client.isScript)) {
          options.unsorted = false;
          options.alpha = true;
          options.by = null;
        }
        return elements;
      case 'zset': {
        const backwards = options.unsorted && options.descending;
        value.walk(backwards ? value.size - 1 : 0, backwards ? -1 : 1, (member) => elements.push(member) > 0);
        return elements;
      }
      case 'hash':
      case 'stream':
        break;
    }
  }
  client.reply.error(WRONG_TYPE);
  return null;
}

/** The sorted elements; null when a weight is not a number. */
function ordering(client: Client, elements: readonly string[], options: SortOptions): string[] | null {
  const items: SortItem[] = [];
  for (const element of elements) {
    const text = options.by === null ? element : textByPattern(client, options.by, element);
    const weight = options.alpha || text === null ? 0 : weightOf(text);
    if (Number.isNaN(weight)) return null;
    items.push({ element, weight, text });
  }
  const compare = options.alpha ? compareTexts : compareWeights;
  // Elements that compare equal keep their order in both directions.
  items.sort(options.descending ? (a, b) => compare(b, a) : compare);
  return items.map((item) => item.element);
}

/** The weight of a text. As in C, the text ends at the first zero byte. */
function weightOf(text: string): number {
  const end = text.indexOf('\0');
  const digits = end === -1 ? text : text.slice(0, end);
  return digits === '' ? 0 : parseLenientDouble(digits);
}

function compareWeights(a: SortItem, b: SortItem): number {
  if (a.weight !== b.weight) return a.weight < b.weight ? -1 : 1;
  return compareBytes(a.element, b.element);
}

/** An element without a text sorts before all others. */
function compareTexts(a: SortItem, b: SortItem): number {
  if (a.text === null || b.text === null) return (a.text === null ? 0 : 1) - (b.text === null ? 0 : 1);
  return compareBytes(a.text, b.text);
}

/**
 * The value that a BY or GET pattern finds for an element. `#` is the element itself. Otherwise the element
 * replaces the first asterisk, and `->` precedes the name of a hash field. Null when there is no such value.
 */
function valueByPattern(client: Client, pattern: string, element: string): StringValue | null {
  if (pattern === '#') return element;
  const star = pattern.indexOf('*');
  if (star === -1) return null;
  const arrow = pattern.indexOf('->', star + 1);
  const hasField = arrow !== -1 && arrow + 2 < pattern.length;
  const keyEnd = hasField ? arrow : pattern.length;
  const value = client.database.read(pattern.slice(0, star) + element + pattern.slice(star + 1, keyEnd));
  if (value === undefined) return null;
  if (isStringValue(value)) return hasField ? null : value;
  return hasField && value.type === 'hash' ? (value.get(pattern.slice(arrow + 2)) ?? null) : null;
}

/** The text that BY compares. A value longer than the longest JavaScript string is cut to that length. */
function textByPattern(client: Client, pattern: string, element: string): string | null {
  const value = valueByPattern(client, pattern, element);
  return value === null
    ? null
    : sliceOfString(value, 0, Math.min(lengthOfString(value), LONGEST_STRING_BYTES));
}

function outputOf(
  client: Client,
  elements: readonly string[],
  patterns: readonly string[],
): (StringValue | null)[] {
  if (patterns.length === 0) return [...elements];
  return elements.flatMap((element) => patterns.map((pattern) => valueByPattern(client, pattern, element)));
}

function writeOutput(client: Client, output: readonly (StringValue | null)[]): void {
  client.reply.arrayHeader(output.length);
  for (const item of output) {
    if (item === null) client.reply.nullBulk();
    else writeString(client, item);
  }
}

function storeOutput(client: Client, key: string, output: readonly (StringValue | null)[]): void {
  const { database, server } = client;
  if (output.length > 0) {
    const list = new ListValue(server.keyspace.limits);
    for (const item of output) list.pushTail(bytesOfString(item ?? ''));
    database.set(key, list);
    database.modified(key, output.length);
    notify(client, EventClass.List, 'sortstore', key);
  } else if (database.delete(key)) {
    database.modified(key);
    notify(client, EventClass.Generic, 'del', key);
  }
  client.reply.integer(output.length);
}

/** The positions of the sorted key and, with STORE, of the destination key; the last STORE counts. */
export function sortKeyPositions(args: readonly string[]): number[] {
  let storePosition = 0;
  for (let i = 2; i < args.length; i++) {
    if (isWord(args[i], 'limit')) i += 2;
    else if (isWord(args[i], 'get') || isWord(args[i], 'by')) i++;
    else if (isWord(args[i], 'store') && i + 1 < args.length) storePosition = ++i;
  }
  return storePosition === 0 ? [1] : [1, storePosition];
}
