/** Finds the acknowledged writes of the user's program whose markers the masters do not have after the recovery. */
import { infoFields } from '../../../../client/info.js';
import type { ImportedConfiguration } from '../../../topologies/imported/imported-configuration.js';
import type { Subject } from '../subject.js';
import { MARKER_PREFIX, type Traffic } from './traffic.js';

const READ_TIMEOUT_MS = 10_000;

interface Markers {
  readonly bitmap: string;
  mayBeEvicted: boolean;
}

/** Lets every user of the configuration write the markers. */
export function allowingMarkers(imported: ImportedConfiguration): ImportedConfiguration {
  const selector = `(+setbit ~${MARKER_PREFIX}*)`;
  const serverLines = imported.serverLines.map((words) =>
    words[0] === 'user' ? [...words, selector] : words,
  );
  return { ...imported, serverLines };
}

/** @returns the numbers of the lost writes, and the count of those that may be lost */
export async function checkMarkers(
  subject: Subject,
  { writes, markerKeys, unobservedWrites }: Traffic,
): Promise<{ readonly lostWrites: readonly number[]; readonly uncheckedWrites: number }> {
  const markers = new Map<string, Markers>();
  const lostWrites: number[] = [];
  let uncheckedWrites = unobservedWrites;
  for (const { number, shard, database, isMarked } of writes.filter(({ mayBeLost }) => mayBeLost)) {
    const place = `${shard} ${database}`;
    if (!markers.has(place))
      markers.set(
        place,
        shard === null
          ? { bitmap: '', mayBeEvicted: true }
          : await readMarkers(subject, markerKeys[shard], database),
      );
    const found = markers.get(place)!;
    // An eviction takes all earlier bits, so the key has existed ever since its first bit.
    if (hasBit(found.bitmap, number)) found.mayBeEvicted = false;
    else if (isMarked && !found.mayBeEvicted) lostWrites.push(number);
    else uncheckedWrites++;
  }
  return { lostWrites, uncheckedWrites };
}

async function readMarkers({ control }: Subject, key: string, database: number): Promise<Markers> {
  const connection = await (await control.roles.master(key)).openConnection(READ_TIMEOUT_MS);
  try {
    if (database !== 0) await connection.call('SELECT', String(database));
    const bitmap = String((await connection.call('GET', key)) ?? '');
    const info = infoFields(await connection.call('INFO'));
    const evictsAnyKey = info.get('maxmemory_policy')?.startsWith('allkeys') === true;
    return { bitmap, mayBeEvicted: evictsAnyKey && info.get('evicted_keys') !== '0' };
  } finally {
    connection.close();
  }
}

function hasBit(bitmap: string, number: number): boolean {
  return (bitmap.charCodeAt(number >> 3) & (0x80 >> (number & 7))) !== 0;
}
