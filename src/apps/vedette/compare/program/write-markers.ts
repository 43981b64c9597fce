/** Reads the markers of the program's writes from the masters, and finds the writes that were lost or ran twice. */
import { listed } from '../../../../base/text/format.js';
import { infoFields } from '../../../../client/info.js';
import type { Roles } from '../../../topologies/control/roles.js';
import type { Unchecked } from '../results.js';
import type { LoadReport } from '../trial/observation.js';
import type { RecordedTraffic, Write } from './recorded-traffic.js';

const READ_TIMEOUT_MS = 10_000;

export interface Markers {
  readonly bitmap: string;
  /** Whether the server may have evicted an earlier key of this name. */
  readonly mayBeEvicted: boolean;
}

/** Returns the markers in the shard and database of a write; undefined if no master could be queried for them. */
export type MarkersOf = (write: Write) => Markers | undefined;

/** Reads the markers from the masters, and deletes their keys so that the user's check sees only the program's data. */
export async function collectMarkers(
  roles: Roles,
  { writes, markerKeys }: RecordedTraffic,
): Promise<MarkersOf> {
  const keyOf = ({ shard, database }: Write): string => `${shard} ${database}`;
  const samples = new Map(writes.filter(({ shard }) => shard !== null).map((write) => [keyOf(write), write]));
  const found = new Map<string, Markers>();
  // The writes of a shard without a master stay unchecked, and are reported as such.
  await Promise.allSettled(
    [...samples].map(async ([place, { shard, database }]) => {
      const key = markerKeys[shard!];
      const connection = await (await roles.master(key)).openConnection(READ_TIMEOUT_MS);
      try {
        if (database !== 0) await connection.call('SELECT', String(database));
        const bitmap = String((await connection.call('GET', key)) ?? '');
        const info = infoFields(await connection.call('INFO'));
        const evictsAnyKey = info.get('maxmemory_policy')?.startsWith('allkeys') === true;
        found.set(place, { bitmap, mayBeEvicted: evictsAnyKey && info.get('evicted_keys') !== '0' });
        await connection.call('DEL', key);
      } finally {
        connection.close();
      }
    }),
  );
  return (write) => found.get(keyOf(write));
}

export function checkWrites(
  { writes, unpairedWrites }: Pick<RecordedTraffic, 'writes' | 'unpairedWrites'>,
  markersOf: MarkersOf,
): Pick<LoadReport, 'lostWrites' | 'unchecked' | 'repeats'> {
  const lostWrites: number[] = [];
  const unchecked: Partial<Record<Unchecked, number>> =
    unpairedWrites === 0 ? {} : { unpaired: unpairedWrites };
  // An eviction removes all earlier bits, so a marker key has existed without interruption since its first set bit.
  const intact = new Set<Markers>();
  const survivors = new Set<Write>();
  for (const write of writes) {
    const markers = markersOf(write);
    if (markers !== undefined && hasBit(markers.bitmap, write.number)) {
      intact.add(markers);
      survivors.add(write);
    } else if (write.mayBeLost) {
      const doubt = reasonUnchecked(write, markers, intact);
      if (doubt === null) lostWrites.push(write.number);
      else unchecked[doubt] = (unchecked[doubt] ?? 0) + 1;
    }
  }
  return { lostWrites, unchecked, repeats: repeatsAmong(writes, survivors) };
}

/** The reason why a missing marker proves no loss; null if it does. */
function reasonUnchecked(
  write: Write,
  markers: Markers | undefined,
  intact: ReadonlySet<Markers>,
): Unchecked | null {
  if (write.shard === null) return 'keyless';
  if (markers === undefined) return 'unreadable';
  if (!write.isMarked) return 'refused';
  return markers.mayBeEvicted && !intact.has(markers) ? 'evicted' : null;
}

/**
 * A write ran twice if it survived without a reply, and so did a later one with the same bytes, unless that one is known to have changed
 * nothing. It proves nothing if the program sends these bytes routinely, as in a loop of INCR, which shows in more than one acknowledgement.
 */
function repeatsAmong(writes: readonly Write[], survivors: ReadonlySet<Write>): LoadReport['repeats'] {
  const comparable = writes.filter(({ digest, reply }) => digest !== null && reply !== 'error');
  const repeated: Write[] = [];
  let possible = 0;
  for (const group of Map.groupBy(comparable, ({ digest }) => digest).values()) {
    const runs = group.filter(
      (write) => survivors.has(write) && (hasChanged(write) ?? (write.reply === null || write.mayBeLost)),
    );
    const repeats = runs.slice(0, -1).filter(({ reply }) => reply === null).length;
    if (group.slice(0, -1).some(({ reply }) => reply === 'success')) possible += repeats;
    else if (repeats > 0) repeated.push(runs.at(-1)!);
  }
  if (repeated.length === 0) return { count: 0, possible };
  const command = listed([...new Set(repeated.map(({ activity }) => activity))]);
  const hasChangedData = repeated.every(hasChanged);
  return { count: repeated.length, possible, command, hasChangedData };
}

/** Undefined if that was not measured. The marker is one change, and those of other clients can only make the write count. */
function hasChanged({ changeCounts: [before, after] }: Write): boolean | undefined {
  return after > before ? after > before + 1 : undefined;
}

function hasBit(bitmap: string, number: number): boolean {
  return (bitmap.charCodeAt(number >> 3) & (0x80 >> (number & 7))) !== 0;
}
