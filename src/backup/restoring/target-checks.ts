/** The checks before a restore changes anything: the dataset is whole, and the masters can hold it. */
import { fieldsOfValue } from '../../client/info.js';
import { formatBytes } from '../../monitoring/format.js';
import { withFooter } from '../../persistence/rdb/dump-payload.js';
import { NEWEST_CLASSIC_VERSION, VALKEY_VERSION } from '../../rdb/dialect.js';
import { DEFAULT_RDB_VERSION, ValueTypeCode } from '../../rdb/format.js';
import { quoteBytes } from '../../resp/ascii.js';
import { ByteRange } from '../../resp/byte-range.js';
import { keySlot } from '../../resp/key-slot.js';
import { Conversion, isForeign, withValue } from './conversion.js';
import { Contents, MARKER_KEY, walk, type Dataset, type Selection, type Visitor } from './dataset.js';
import type { RawEntry } from '../../persistence/rdb/entry-scanner.js';
import { RestoreError } from './errors.js';
import { payloadOf } from './key-sender.js';
import { itemsOf, textOf, type TargetLink } from './target-link.js';
import type { Master, Masters } from './masters.js';

const SHARED_VERSIONS = [DEFAULT_RDB_VERSION, NEWEST_CLASSIC_VERSION, VALKEY_VERSION];
const REDIS_VERSIONS = [12, 13, 14];
const EMPTY_STRING = Buffer.from([ValueTypeCode.String, 0]);
const SCAN_COUNT = '5000';

export interface CheckedDataset {
  readonly contents: Contents;
  readonly conversion: Conversion;
  /** The first key of each foreign type, with its payload. */
  readonly samples: ReadonlyMap<string, Sample>;
}

interface Sample {
  readonly key: string;
  readonly payload: string;
}

/** Reads the whole dataset. @param versions see {@link acceptedVersions} @throws RestoreError */
export async function checkDataset(
  dataset: Dataset,
  selection: Selection,
  versions: readonly number[],
  onProgress: (contents: Contents) => void,
): Promise<CheckedDataset> {
  const conversion = new Conversion(versions);
  const contents = new Contents();
  const samples = new Map<string, Sample>();
  const visitor: Visitor = {
    onEntry(entry) {
      if (!conversion.isAcceptedAsItIs(entry)) return conversion.check(entry);
      if (!isForeign(entry)) return;
      const type = entry.type === ValueTypeCode.Array ? 'array' : entry.moduleName;
      if (samples.has(type)) return;
      const { bytes, start, end } = payloadOf(entry, new ByteRange());
      samples.set(type, { key: entry.keyText, payload: bytes.latin1Slice(start, end) });
    },
    afterChunk: () => Promise.resolve(onProgress(contents)),
  };
  await walk(dataset, selection, visitor, contents);
  if (!contents.hasChecksums) await walk(dataset, selection, { onEntry: decode });
  return { contents, conversion, samples };
}

/** @throws RestoreError */
export async function checkMasters(masters: Masters, { contents, samples }: CheckedDataset): Promise<void> {
  await masters.each(async (master) => {
    if (master.slot === -1) return;
    for (const [type, { key, payload }] of samples) {
      if (await accepts(master, payload)) continue;
      throw new RestoreError(
        'UNFIT',
        `the key ${quoteBytes(key)} has the type ${type}, which ${master.link.name} cannot hold`,
      );
    }
    await checkDatabases(master.link, contents.databases);
  });
  checkMemory(masters, contents);
}

/** FLUSHALL is often renamed or denied. A server that permits it answers a wrong argument with a syntax error. @throws RestoreError */
export async function checkFlush({ link }: Master): Promise<void> {
  const reply = await link.ask(['FLUSHALL', 'NOTHING']);
  if (reply.type === 'error' && /^(NOPERM|ERR unknown command)/.test(reply.text))
    throw link.refusal(reply.text, 'FLUSHALL');
}

/** Finds the damage inside of a value. Throws MalformedPart. */
export function decode(entry: RawEntry): void {
  if (!isForeign(entry)) withValue(entry, () => undefined);
}

/** The versions of payloads that all masters accept. The attempts also show that each master takes writes. */
export async function acceptedVersions(masters: Masters): Promise<number[]> {
  const lists = await masters.each(async (master) => {
    if (master.slot === -1) return SHARED_VERSIONS.concat(REDIS_VERSIONS);
    // With `rdb-version-check relaxed` Valkey accepts the versions of Redis, but not their types.
    const candidates = SHARED_VERSIONS.concat(master.info.has('valkey_version') ? [] : REDIS_VERSIONS);
    const accepted: number[] = [];
    for (const version of candidates)
      if (await accepts(master, withFooter(EMPTY_STRING, version).latin1Slice())) accepted.push(version);
    if (accepted.length === 0) throw new RestoreError('UNFIT', `${master.link.name} is older than Redis 7.0`);
    return accepted;
  });
  return lists[0].filter((version) => lists.every((list) => list.includes(version)));
}

/** A server decodes a payload whose expire time has passed, and stores nothing. */
async function accepts({ link, slot }: Master, payload: string): Promise<boolean> {
  const reply = await link.ask(['RESTORE', unusedKey(slot), '1', payload, 'ABSTTL']);
  if (reply.type !== 'error') return true;
  if (/^ERR (DUMP payload|Bad data format)/.test(reply.text)) return false;
  throw link.refusal(reply.text, 'RESTORE');
}

function unusedKey(slot: number): string {
  for (let i = 0; ; i++) if (keySlot(`${MARKER_KEY}:${i}`) === slot) return `${MARKER_KEY}:${i}`;
}

async function checkDatabases(link: TargetLink, databases: ReadonlySet<number>): Promise<void> {
  const last = [...databases].reduce((a, b) => Math.max(a, b), 0);
  if (last === 0) return;
  const reply = await link.ask(['SELECT', String(last)]);
  if (reply.type === 'error')
    throw new RestoreError(
      'UNFIT',
      `the backup has keys in database ${last}, and ${link.refusal(reply.text, 'it').message}`,
    );
  await link.call('SELECT', '0');
}

/** Keys need more memory than they have bytes in a snapshot, so this finds only targets that are far too small. */
function checkMemory({ all }: Masters, { sizeBytes }: Contents): void {
  const limitBytes = all.reduce((sum, { info }) => sum + (Number(info.get('maxmemory')) || Infinity), 0);
  if (sizeBytes <= limitBytes) return;
  const sizes = `${formatBytes(sizeBytes)}, and maxmemory of the target is ${formatBytes(limitBytes)}`;
  throw new RestoreError('UNFIT', `the keys need more than ${sizes}`);
}

/** The numbers of keys by database. */
export async function keyCounts(link: TargetLink): Promise<Map<number, number>> {
  const lines = textOf(await link.call('INFO', 'keyspace')).matchAll(/^db(\d+):(.*)$/gm);
  return new Map(
    Array.from(lines, ([, index, value]) => [Number(index), Number(fieldsOfValue(value).get('keys'))]),
  );
}

/** Calls back with the keys that match a pattern, while their database is selected. A key may come twice. */
export async function scanKeys(
  link: TargetLink,
  pattern: string,
  onKey: (key: string) => void,
): Promise<void> {
  let selected = 0;
  for (const database of (await keyCounts(link)).keys()) {
    if (database !== selected) link.send(['SELECT', String((selected = database))]);
    let cursor = '0';
    do {
      const [next, keys] = itemsOf(await link.call('SCAN', cursor, 'MATCH', pattern, 'COUNT', SCAN_COUNT));
      for (const key of itemsOf(keys).map(textOf)) if (key !== MARKER_KEY) onKey(key);
      cursor = textOf(next);
    } while (cursor !== '0');
  }
  if (selected !== 0) link.send(['SELECT', '0']);
  await link.call('PING');
}
