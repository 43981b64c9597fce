/**
 * Nothing grows with the number of clients, failovers and reshardings that have come and gone: each long-lived collection and directory is
 * about as large after many rounds as after a few. A history may grow up to the limit that the caller names for it.
 *
 * The collections are found by following the properties of the long-lived objects, so a new one is checked without being registered.
 * Those that only a closure or a WeakMap holds are not seen.
 */
import type { VirtualHost } from '../../src/base/platform/virtual/index.js';
import { BytesMap, BytesSet } from '../../src/base/resp/bytes-map.js';
import { Deque } from '../../src/data/keyspace/store/deque.js';
import { privateEntries } from '../support/private-fields.js';

/** By `Class.property`, summed over all instances; by path for directories. */
export type Sizes = Map<string, number>;

/** These belong to the simulated machine, and lead to all other processes. */
const OUTSIDE =
  /^(?:Virtual(?!Connection)|Process(?:Clock|Timers|Network|Disk|Table|Logs)$|ConnectionEnd|FileSystem|EventQueue|Simulated|Served(?:World|Client))/;

export function measureCollections(roots: readonly object[], sizes: Sizes = new Map()): Sizes {
  const seen = new Set<object>();
  const pending = roots.map((root): [unknown, string] => [root, '']);
  for (let next; (next = pending.pop()) !== undefined;) {
    const [value, place] = next;
    if (typeof value !== 'object' || value === null || seen.has(value) || ArrayBuffer.isView(value)) continue;
    seen.add(value);
    const className = (value.constructor as { name?: string } | undefined)?.name ?? 'Object';
    if (OUTSIDE.test(className)) continue;
    const items = itemsOf(value);
    if (items !== null) {
      sizes.set(place, (sizes.get(place) ?? 0) + items.length);
      for (const item of items.flat()) pending.push([item, `${place}[]`]);
    } else {
      const owner = className === 'Object' ? place : className;
      for (const [name, item] of [...Object.entries(value), ...privateEntries(value)])
        pending.push([item, `${owner}.${name}`]);
    }
  }
  return sizes;
}

function itemsOf(value: object): unknown[][] | null {
  if (value instanceof Map || value instanceof BytesMap) return [...(value as Iterable<unknown[]>)];
  // Its entries count, and not its ring, whose few spare slots appear at the first use.
  if (value instanceof Deque) return value.toArray().map((item) => [item]);
  const isList = Array.isArray(value) || value instanceof Set || value instanceof BytesSet;
  return isList ? Array.from(value as Iterable<unknown>, (item) => [item]) : null;
}

/** Counts the entries of each directory below a path. Numbers in the names of directories are left out. */
export function measureDirectories(host: VirtualHost, path: string, sizes: Sizes): void {
  const names = host.disk.list(path);
  const place = path.replace(/\d+/g, 'N');
  sizes.set(place, (sizes.get(place) ?? 0) + names.length);
  for (const name of names)
    if (host.disk.status(`${path}/${name}`)?.isDirectory === true)
      measureDirectories(host, `${path}/${name}`, sizes);
}

/**
 * Describes what has grown by at least one entry in every second round.
 * @param limits the histories, with the size up to which they may grow
 */
export function findGrowth(
  few: Sizes,
  many: Sizes,
  rounds: number,
  limits: Readonly<Record<string, number>>,
): string[] {
  return [...many]
    .filter(([place, size]) => size - (few.get(place) ?? 0) >= rounds / 2 && size > (limits[place] ?? 0))
    .map(([place, size]) => `${place}: ${few.get(place) ?? 0}, then ${size}`);
}
