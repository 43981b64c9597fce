/**
 * The documents of an archive, in version 1. Later releases must read them, so a field never changes its meaning.
 *
 * Times are Unix milliseconds on the clock of the process that took the backup. Offsets are those of replication: a dataset
 * at offset N has the bytes 1 to N of its history. A shard has no name of its own; its history identifies it.
 */
import * as v from 'valibot';
import { count, type Shape } from '../../platform/json-shapes.js';

export const FORMAT_VERSION = 1;

/** Ranges of slots, with both ends included. */
export type SlotRanges = readonly (readonly [first: number, last: number])[];

export interface Position {
  readonly replid: string;
  readonly offset: number;
}

/** The first object of a place. All other documents carry its id. */
export interface Archive {
  readonly archive: string;
  readonly createdAtMs: number;
  readonly source: SourceDescription;
}

export interface SourceDescription {
  readonly kind: 'server' | 'sentinel' | 'cluster';
  /** The name of the master at the sentinels. */
  readonly name: string | null;
}

/** A plain RDB file. */
export interface SnapshotFile {
  /** The name in the folder of the manifest. */
  readonly name: string;
  readonly sizeBytes: number;
  readonly sha256: string;
  /** The stream continues the file from here; null if no stream can. */
  readonly position: Position | null;
  /** The file has keys of these slots only; null if the file is as its server sent it. */
  readonly slots: SlotRanges | null;
  /** Unless the file was filtered, as its server counted when the snapshot had begun. Early releases wrote none. */
  readonly keys?: number;
  /** True if a restore into the servers was incomplete, so keys may be missing. Early releases did not note it. */
  readonly isMidRestore?: boolean;
}

/** The source of a backup. */
export interface Origin extends SourceDescription {
  /** Equal in the backups of one system. */
  readonly system: string;
  /** The retention with which the backup was taken. */
  readonly keepMs: number | null;
  readonly masters: readonly string[];
  /** Those of the masters, replicas and sentinels. One on loopback ends with `@` and the name of the machine. */
  readonly addresses: readonly string[];
  /** The replication ids, run ids and node ids of the masters. */
  readonly ids: readonly string[];
}

/** Written after its files, so files without a manifest are no backup. */
export interface Manifest {
  readonly id: string;
  /** The moment of the data; with several files that of the last one. */
  readonly atMs: number;
  /** The files together have each key exactly once. False for the snapshot of one shard, which only a stream continues. */
  readonly isWhole: boolean;
  readonly files: readonly SnapshotFile[];
  /** Early releases wrote none. */
  readonly origin?: Origin;
}

/** A history that shares the bytes up to `offset` with its parent. */
export interface Fork extends Position {
  readonly parent: string;
  /** The address of the master of the new history. */
  readonly master: string;
  /** When the fork was first seen. */
  readonly atMs: number;
}

/** The bytes of a history after offset `from`, up to `to`. */
export interface StreamRange {
  readonly replid: string;
  readonly from: number;
  readonly to: number;
}

/** Bytes of the stream in a segment. They begin and end between transactions. */
export interface Piece extends StreamRange {
  readonly sha256: string;
  /** The offsets that had arrived at some times, in ascending order. */
  readonly arrivals: readonly (readonly [atMs: number, offset: number])[];
}

export interface MasterPosition extends Position {
  /** The address of the master. */
  readonly master: string;
}

export interface ShardState extends MasterPosition {
  /** The slots whose keys count at `offset`; null outside of a cluster. */
  readonly slots: SlotRanges | null;
  /**
   * Slots that are moving to this shard. Their keys count at an offset that was read after the `offset` of all shards, so a
   * key that has left its source has arrived. If the source still has a key, its copy counts.
   */
  readonly arriving: { readonly offset: number; readonly slots: SlotRanges } | null;
}

/** The state of all masters at a time, as they reported it. */
export interface Checkpoint {
  readonly atMs: number;
  /** Checkpoints of one period follow each other closely, have the same histories, and no byte is missing between them. */
  readonly period: string;
  readonly shards: readonly ShardState[];
}

/** A command that emptied databases. Its offset is the one before its transaction. */
export interface Mark extends Position {
  /** When the command arrived. A restore to the millisecond before has all earlier writes, and not this one. */
  readonly atMs: number;
  readonly command: 'FLUSHALL' | 'FLUSHDB';
  /** Null for FLUSHALL, and if the stream has not named its database yet. */
  readonly database: number | null;
}

/** A restore into the servers has set or deleted its marker. The data of the moments between the two are incomplete. */
export interface RestoreMark {
  readonly atMs: number;
  readonly isEnd: boolean;
}

/** A few seconds of all shards. The bytes of the pieces follow the header in the same order. */
export interface SegmentHeader {
  readonly pieces: readonly Piece[];
  /** Begins with the last checkpoint of the writer's previous segment, if the period goes on. */
  readonly checkpoints: readonly Checkpoint[];
  readonly forks: readonly Fork[];
  readonly marks: readonly Mark[];
  readonly restores?: readonly RestoreMark[];
}

/** A part of a period. */
export interface Span {
  readonly period: string;
  readonly fromMs: number;
  readonly toMs: number;
  /** The positions that a restore to `toMs` needs. */
  readonly ends: readonly MasterPosition[];
}

/** The contents of the segments whose names are greater than `after`, up to `through`. An index stores one. */
export interface Summary {
  readonly after: string;
  readonly through: string;
  readonly ranges: readonly StreamRange[];
  readonly spans: readonly Span[];
  readonly forks: readonly Fork[];
  readonly marks: readonly Mark[];
  readonly restores?: readonly RestoreMark[];
}

const text = v.string();
const pair = v.strictTuple([count, count]);
const sha256 = v.pipe(text, v.regex(/^[0-9a-f]{64}$/));
const slots = v.array(pair);
const position = { replid: text, offset: count };
const masterPosition = { ...position, master: text };
const range = { replid: text, from: count, to: count };
const forks = v.array(v.object({ ...masterPosition, parent: text, atMs: count }));
const marks = v.array(
  v.object({
    ...position,
    atMs: count,
    command: v.picklist(['FLUSHALL', 'FLUSHDB']),
    database: v.nullable(count),
  }),
);
const restores = v.optional(v.array(v.object({ atMs: count, isEnd: v.boolean() })));

const source = { kind: v.picklist(['server', 'sentinel', 'cluster']), name: v.nullable(text) };
const texts = v.array(text);

export const isArchive: Shape<Archive> = v.object({
  archive: text,
  createdAtMs: count,
  source: v.object(source),
});

export const isManifest: Shape<Manifest> = v.object({
  id: text,
  atMs: count,
  isWhole: v.boolean(),
  files: v.array(
    v.object({
      name: v.pipe(text, v.regex(/^\w[\w.-]*$/)),
      sizeBytes: count,
      sha256,
      position: v.nullable(v.object(position)),
      slots: v.nullable(slots),
      keys: v.optional(count),
      isMidRestore: v.optional(v.boolean()),
    }),
  ),
  origin: v.optional(
    v.object({
      ...source,
      system: text,
      keepMs: v.nullable(count),
      masters: texts,
      addresses: texts,
      ids: texts,
    }),
  ),
});

const shardState = v.object({
  ...masterPosition,
  slots: v.nullable(slots),
  arriving: v.nullable(v.object({ offset: count, slots })),
});

export const isSegmentHeader: Shape<SegmentHeader> = v.object({
  pieces: v.array(v.object({ ...range, sha256, arrivals: v.array(pair) })),
  checkpoints: v.array(v.object({ atMs: count, period: text, shards: v.array(shardState) })),
  forks,
  marks,
  restores,
});

export const isSummary: Shape<Summary> = v.object({
  after: text,
  through: text,
  ranges: v.array(v.object(range)),
  spans: v.array(
    v.object({
      period: text,
      fromMs: count,
      toMs: count,
      ends: v.array(v.object(masterPosition)),
    }),
  ),
  forks,
  marks,
  restores,
});
