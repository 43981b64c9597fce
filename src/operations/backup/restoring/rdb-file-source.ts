/** RDB files as the source of a restore. Several files are merged, as those of the shards of a cluster. */
import { SlotSet } from '../../../cluster/view/slots.js';
import { fileBlocks } from '../../check/file-block-io.js';
import type { RawEntry } from '../../../engine/persistence/rdb/entry-scanner.js';
import { isError } from '../../../base/platform/is-error.js';
import type { StoragePlatform } from '../../../base/platform/backup-storage.js';
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import { quoteBytes } from '../../../base/resp/ascii.js';
import { BytesMap } from '../../../base/resp/bytes-map.js';
import { SLOT_COUNT, slotOfRange } from '../../../base/resp/key-slot.js';
import type { Source } from './dataset.js';
import { walkPart, type DatasetPart } from '../format/snapshot-walk.js';
import { RestoreError } from './errors.js';

/** The search for duplicate keys rereads the files for each batch of this many keys, which bounds its memory. */
const KEYS_PER_PASS = 2_000_000;

/**
 * @param paths `-` is standard input
 * @param pattern only keys that match it must be unique across the files
 */
export function plainFiles(
  platform: StoragePlatform,
  paths: readonly string[],
  pattern: string | null = null,
): Source {
  const names = paths.map((path) => platform.disk.absolutePath(path));
  return {
    name: names.sort().join('\n'),
    async open(untilMs) {
      if (untilMs !== null)
        throw new RestoreError('SOURCE', `${paths[0]} holds a single point in time. Omit --until.`);
      const parts: FilePart[] = [];
      for (const path of paths) parts.push(await partOf(platform, path));
      if (parts.length > 1) await refuseDuplicates(parts, pattern);
      const versions = parts.map(({ version }) => version);
      return { identity: versions.sort().join(' '), timeMs: null, parts };
    },
  };
}

interface FilePart extends DatasetPart {
  readonly version: string;
}

async function partOf({ disk, storage }: StoragePlatform, path: string): Promise<FilePart> {
  const name = path === '-' ? 'The standard input' : path;
  const explain = (error: unknown): never => {
    const isCompression = isError(error) && 'code' in error && String(error.code).startsWith('Z_');
    if (isCompression) throw new RestoreError('SOURCE', `${name} is corrupt: ${error.message} (gzip)`);
    throw isSystemError(error) ? new RestoreError('SOURCE', `${name}: ${systemErrorText(error)}`) : error;
  };
  // A restore reads its source twice, and a pipe can be read only once.
  const isPipe = path === '-' || disk.statusSync(path)?.isFile === false;
  const copy = isPipe ? await storage.spool(path).catch(explain) : null;
  const version = copy?.sha256 ?? disk.versionSync(path);
  if (version === null) throw new RestoreError('SOURCE', `${path}: No such file or directory`);
  async function* read(): AsyncIterable<Buffer> {
    // A server replaces its file at each save. The second pass must read the file that was checked.
    if (copy === null && disk.versionSync(path) !== version)
      throw new RestoreError('SOURCE', `${path} has changed during the restore`);
    try {
      yield* storage.uncompressed(copy?.read() ?? fileBlocks(disk, path));
    } catch (error) {
      explain(error);
    }
  }
  return { name, version, slots: null, isChecked: false, read };
}

/**
 * Refuses keys that are in several files. Only slots that several files have are compared, and the files of a cluster have few of those.
 */
async function refuseDuplicates(parts: readonly DatasetPart[], pattern: string | null): Promise<void> {
  const slotOf = ({ key }: RawEntry): number => slotOfRange(key.bytes, key.start, key.end);
  const walk = (part: DatasetPart, onEntry: (entry: RawEntry) => void) => walkPart(part, onEntry, pattern);
  const [keyCounts, partCounts] = [new Float64Array(SLOT_COUNT), new Float64Array(SLOT_COUNT)];
  const libraries = new Map<string, string>();
  for (const part of parts) {
    const used = new SlotSet();
    const { functions } = await walk(part, (entry) => {
      const slot = slotOf(entry);
      keyCounts[slot]++;
      used.add(slot);
    });
    for (const slot of used) partCounts[slot]++;
    for (const [library, source] of functions) {
      if ((libraries.get(library) ?? source) !== source)
        throw new RestoreError(
          'SOURCE',
          `the library ${quoteBytes(library)} of ${part.name} differs from that of an earlier file`,
        );
      libraries.set(library, source);
    }
  }
  for (let first = 0, end = 0; first < SLOT_COUNT; first = end) {
    let count = 0;
    for (; end < SLOT_COUNT && count < KEYS_PER_PASS; end++) if (partCounts[end] > 1) count += keyCounts[end];
    const owners = new BytesMap<DatasetPart>();
    for (const part of count === 0 ? [] : parts)
      await walk({ ...part, isChecked: true }, (entry) => {
        const slot = slotOf(entry);
        if (slot < first || slot >= end || partCounts[slot] < 2) return;
        const { database, keyText } = entry;
        const other = owners.get(`${database} ${keyText}`);
        if (other !== undefined)
          throw new RestoreError(
            'SOURCE',
            `the key ${quoteBytes(keyText)} of database ${database} is in both ${other.name} and ${part.name}`,
          );
        owners.set(`${database} ${keyText}`, part);
      });
  }
}
