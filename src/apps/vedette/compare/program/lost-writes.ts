/** Finds the acknowledged writes of the user's program whose markers the masters do not have after the recovery. */
import type { ImportedConfiguration } from '../../../topologies/imported/imported-configuration.js';
import type { Subject } from '../subject.js';
import { MARKER_PREFIX, type Traffic } from './traffic.js';

const READ_TIMEOUT_MS = 10_000;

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
  const bitmaps = new Map<string, string>();
  const lostWrites: number[] = [];
  let uncheckedWrites = unobservedWrites;
  for (const { number, shard, database, isMarked } of writes.filter(({ mayBeLost }) => mayBeLost)) {
    const place = `${shard} ${database}`;
    if (!bitmaps.has(place))
      bitmaps.set(place, shard === null ? '' : await readBitmap(subject, markerKeys[shard], database));
    if (hasBit(bitmaps.get(place)!, number)) continue;
    if (isMarked) lostWrites.push(number);
    else uncheckedWrites++;
  }
  return { lostWrites, uncheckedWrites };
}

async function readBitmap({ control }: Subject, key: string, database: number): Promise<string> {
  const connection = await (await control.roles.master(key)).openConnection(READ_TIMEOUT_MS);
  try {
    if (database !== 0) await connection.call('SELECT', String(database));
    return String((await connection.call('GET', key)) ?? '');
  } finally {
    connection.close();
  }
}

function hasBit(bitmap: string, number: number): boolean {
  return (bitmap.charCodeAt(number >> 3) & (0x80 >> (number & 7))) !== 0;
}
