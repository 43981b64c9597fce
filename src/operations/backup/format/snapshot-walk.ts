/** The iteration over the keys of snapshots, whatever their source. */
import { RdbError } from '../../../data/rdb/errors.js';
import { BytesSet } from '../../../base/resp/bytes-map.js';
import { rangeMatchesGlob } from '../../../base/resp/glob.js';
import { SLOT_COUNT, slotOfRange } from '../../../base/resp/key-slot.js';
import {
  EntryScanner,
  type EntrySink,
  type RawEntry,
} from '../../../engine/persistence/rdb/entry-scanner.js';
import type { SlotSet } from '../../../cluster/view/slots.js';
import { isMarker } from './incomplete-restore-marker.js';
import { RestoreError } from '../restoring/errors.js';

export interface DatasetPart {
  /** The snapshot's name in errors. */
  readonly name: string;
  /** 1 for each slot whose keys are used; null if all keys are. */
  readonly slots: SlotSet | null;
  /** Whether {@link read} detects corruption by itself, so that the snapshot's own checksum is not needed. */
  readonly isChecked: boolean;
  /** May be called several times. Fails at the latest after the last chunk if the bytes are wrong. */
  read(): AsyncIterable<Buffer>;
}

export interface Selection {
  /** A glob pattern as bytes; null for all keys and the functions. */
  readonly pattern: string | null;
  readonly slots?: SlotSet;
  /** Keys that expire before this time are left out. */
  readonly nowMs: number;
}

export interface Visitor {
  onEntry(entry: RawEntry): void;
  /** Called after each chunk. The walk waits for it. */
  afterChunk?(): Promise<unknown> | void;
}

/** The result of a walk. Keys that the pattern leaves out are not counted. */
export class Contents {
  keys = 0;
  expiredKeys = 0;
  /** The size of the counted keys in their snapshots. */
  sizeBytes = 0;
  readonly databases = new Set<number>();
  /** The sources of the function libraries by their names. Each shard of a cluster has the same libraries. */
  readonly functions = new Map<string, string>();
  /** The modules whose data outside of keys were skipped. */
  readonly skippedModules = new Set<string>();
  /** Whether a checksum covers each snapshot. */
  hasChecksums = true;
  /** The data were backed up while a restore into their servers was incomplete. */
  hasMarker = false;
}

/**
 * Passes the selected keys to a visitor.
 * @param contents grows during the walk
 * @throws RestoreError
 */
export async function walk(
  dataset: { readonly parts: readonly DatasetPart[]; readonly isMidRestore?: boolean },
  selection: Selection,
  visitor: Visitor,
  contents = new Contents(),
): Promise<Contents> {
  const shared = new SharedSlots(dataset.parts);
  contents.hasMarker ||= dataset.isMidRestore === true;
  for (const part of dataset.parts) {
    const scanner = new EntryScanner(
      new Selector(part.slots, shared, selection, visitor, contents),
      !part.isChecked,
    );
    try {
      for await (const chunk of part.read()) {
        scanner.push(chunk);
        await visitor.afterChunk?.();
      }
      scanner.end();
    } catch (error) {
      if (!(error instanceof RdbError)) throw error;
      const verdict =
        error.code === 'signature' || error.code === 'unsupported' ? 'cannot be read' : 'is corrupt';
      throw new RestoreError('SOURCE', `${part.name} ${verdict}: ${error.message}`);
    }
    await visitor.afterChunk?.();
    contents.hasChecksums &&= part.isChecked || scanner.hasChecksum;
  }
  return contents;
}

/** Walks one snapshot, including its expired keys. */
export function walkPart(
  part: Omit<DatasetPart, 'slots'>,
  onEntry: Visitor['onEntry'] = () => undefined,
  pattern: string | null = null,
): Promise<Contents> {
  return walk({ parts: [{ ...part, slots: null }] }, { pattern, nowMs: -Infinity }, { onEntry });
}

/** Remembers the keys of the slots that are in several parts. */
class SharedSlots {
  private readonly partCounts = new Uint16Array(SLOT_COUNT);
  private readonly seen = new BytesSet();

  constructor(parts: readonly DatasetPart[]) {
    for (const { slots } of parts) for (const slot of slots ?? []) this.partCounts[slot]++;
  }

  isRepeated(slot: number, entry: RawEntry): boolean {
    if (this.partCounts[slot] < 2) return false;
    const key = `${entry.database} ${entry.keyText}`;
    if (this.seen.has(key)) return true;
    this.seen.add(key);
    return false;
  }
}

class Selector implements EntrySink {
  private database = -1;

  constructor(
    private readonly slots: SlotSet | null,
    private readonly shared: SharedSlots,
    private readonly selection: Selection,
    private readonly visitor: Visitor,
    private readonly contents: Contents,
  ) {}

  onEntry(entry: RawEntry): void {
    const { slots, contents } = this;
    const { pattern, nowMs, slots: wanted } = this.selection;
    const { bytes, start, end } = entry.key;
    if (slots !== null) {
      const slot = slotOfRange(bytes, start, end);
      if (!slots.has(slot) || this.shared.isRepeated(slot, entry)) return;
    }
    if (isMarker(bytes, start, end)) {
      contents.hasMarker = true;
      return;
    }
    if (wanted?.has(slotOfRange(bytes, start, end)) === false) return;
    if (pattern !== null && !rangeMatchesGlob(pattern, bytes, start, end)) return;
    if (entry.expiresAtMs !== -1 && entry.expiresAtMs <= nowMs) {
      contents.expiredKeys++;
      return;
    }
    if (entry.database !== this.database) contents.databases.add((this.database = entry.database));
    contents.keys++;
    contents.sizeBytes += entry.end - entry.start;
    this.visitor.onEntry(entry);
  }

  onFunction(source: string): void {
    const [firstLine] = source.split('\n', 1);
    const name = /\bname=(\S+)/i.exec(firstLine)?.[1] ?? firstLine;
    if (this.selection.pattern === null) this.contents.functions.set(name, source);
  }

  onModuleAux(moduleName: string): void {
    this.contents.skippedModules.add(moduleName);
  }
}
