/**
 * The documents of an archive. Later releases must read them, so a field never changes its meaning.
 *
 * Times are Unix milliseconds on the clock of the process that took the backup. Offsets are those of replication: a dataset
 * at offset N has the bytes 1 to N of its history. A shard has no name of its own; its history identifies it.
 */
import * as v from 'valibot';
import { count, type Shaped } from '../../../base/platform/json-schemas.js';
import { identityShape } from '../../../replication/dataset/identity.js';

/** The parts of a catalog that determine the restore points. */
export interface ArchiveContents {
  readonly manifests: readonly Manifest[];
  readonly summaries: readonly Summary[];
  /** See marker-objects.ts. */
  readonly notes?: readonly string[];
}

export const PLAIN_VERSION = 1;
/** The format version of encrypted data. Only their documents have it, so a release without encryption can read all others. */
export const ENCRYPTED_VERSION = 2;

const text = v.string();
const texts = v.array(text);
const sha256 = v.pipe(text, v.regex(/^[0-9a-f]{64}$/));
const pairs = v.array(v.strictTuple([count, count]));
/** The public keys for which the stored bytes are encrypted. */
const recipients = v.optional(texts);

/** Releases before 0.7.0 wrote none; see backup-dataset-identity.ts. */
const identity = v.optional(identityShape);

/** The first and the last slot of each range. */
export type SlotRanges = Shaped<typeof pairs>;

export type Position = Shaped<typeof position>;
const position = v.object({ replid: text, offset: count });

/** The servers that are backed up. `name` is the master's name at the sentinels. */
export type SourceDescription = Shaped<typeof source>;
const source = v.object({ kind: v.picklist(['server', 'sentinel', 'cluster']), name: v.nullable(text) });

/** The first object of a backup location. All other documents carry its id. */
export type Archive = Shaped<typeof archive>;
const archive = v.object({ archive: text, createdAtMs: count, source });

/** An RDB file. The size and the checksum are those of the stored bytes. */
export type SnapshotFile = Shaped<typeof snapshotFile>;
const snapshotFile = v.object({
  /** The file name in the manifest's directory. */
  name: v.pipe(text, v.regex(/^\w[\w.-]*$/)),
  sizeBytes: count,
  /** A plain file has `sha256`, and an encrypted one `crc64`: the CRC of RDB files, in their byte order. */
  sha256: v.optional(sha256),
  crc64: v.optional(text),
  recipients,
  /** The stream continues the file from here; null if no stream can. */
  position: v.nullable(position),
  /** The file has keys of these slots only; null if the file is as its server sent it. */
  slots: v.nullable(pairs),
  /** For a file of a cluster without `slots`: the slots that its master owned. Releases before 0.6.0 wrote none. */
  ownedSlots: v.optional(pairs),
  /** The number of keys, as the server counted them when the snapshot began, unless the file was filtered. Early releases wrote none. */
  keys: v.optional(count),
  /** True if a restore into the servers was incomplete, so keys may be missing. Early releases did not note it. */
  isMidRestore: v.optional(v.boolean()),
});

/** The source of a backup. */
export type Origin = Shaped<typeof origin>;
const origin = v.object({
  ...source.entries,
  /** The id of the deployment, which is equal in all its backups. */
  system: text,
  /** The retention with which the backup was taken. */
  keepMs: v.nullable(count),
  masters: texts,
  /** The addresses of the masters, replicas and sentinels. A loopback address ends with `@` and the name of the machine. */
  addresses: texts,
  /** The replication ids, run ids and node ids of the masters. */
  ids: texts,
  /** The operator has made this source the owner of the location. */
  isTakeOver: v.optional(v.boolean()),
});

/** The users and settings of a group of `vedette serve`. Texts are bytes. `isFromFile`: no command has changed it. */
export type Access = Shaped<typeof accessShape>;
export const accessShape = v.object({
  /** `rules` are the rules of ACL LIST. `lacksPasswords`: the user's hashes are left out, because the location is not encrypted. */
  users: v.array(
    v.object({ name: text, rules: texts, isFromFile: v.boolean(), lacksPasswords: v.boolean() }),
  ),
  settings: v.array(v.object({ name: text, value: text, isFromFile: v.boolean() })),
  /** The fingerprints of the users of `--config` that a command has changed or deleted. */
  overriddenUsers: texts,
});

/** Stored users and settings. `content` is {@link Access} as JSON; with `recipients` it is encrypted with age, in base64. */
export type AccessRecord = Shaped<typeof access>;
const access = v.object({ id: text, recipients, content: text });

/** Describes one backup. It is written after its files, so files without a manifest are no backup. */
export type Manifest = Shaped<typeof manifest>;
const manifest = v.object({
  id: text,
  /** The point in time of the data; with several files that of the last one. */
  atMs: count,
  /** The backup is complete: its files together have each key exactly once. False for the snapshot of one shard, which needs a stream. */
  isWhole: v.boolean(),
  files: v.array(snapshotFile),
  /** Early releases wrote none. */
  origin: v.optional(origin),
  access: v.optional(access),
  /** The identity of the data in the files. */
  identity,
});

/** A replication position with `master`, the address of that history's master. */
export type MasterPosition = Shaped<typeof masterPosition>;
const masterPosition = v.object({
  ...position.entries,
  master: text,
  /** In a group of `vedette serve`: the offset of its last acknowledged write. */
  acknowledged: v.optional(count),
});

/** A history that shares the bytes up to `offset` with its parent. It was first seen at `atMs`. */
export type Fork = Shaped<typeof fork>;
const fork = v.object({ ...masterPosition.entries, parent: text, atMs: count });

/** The bytes of a history after offset `from`, up to `to`. */
export type StreamRange = Shaped<typeof range>;
const range = v.object({ replid: text, from: count, to: count });

/** Complete transactions of the stream in a segment. `arrivals` has ascending times, each with the offset that had arrived. */
export type Piece = Shaped<typeof piece>;
const piece = v.object({
  ...range.entries,
  sha256,
  arrivals: pairs,
  recipients,
  /** The stored size of an encrypted piece. */
  sizeBytes: v.optional(count),
});

export type ShardState = Shaped<typeof shardState>;
const shardState = v.object({
  ...masterPosition.entries,
  /** The slots whose keys count at `offset`; null outside of a cluster. */
  slots: v.nullable(pairs),
  /**
   * Slots that are moving to this shard. Their keys count at an offset that was read after the `offset` of all shards, so a
   * key that has left its source has arrived. If the source still has a key, its copy counts.
   */
  arriving: v.nullable(v.object({ offset: count, slots: pairs })),
});

/** Slots whose masters do not respond. Their keys are those of the restore point `sinceMs`; null if the archive has none. */
export type Silence = Shaped<typeof silence>;
const silence = v.object({ slots: pairs, sinceMs: v.nullable(count) });

/**
 * The state of all masters at a time, as they reported it. Checkpoints of one period follow each other closely, have the same
 * histories and branch, and no byte is missing between them.
 */
export type Checkpoint = Shaped<typeof checkpoint>;
const checkpoint = v.object({
  atMs: count,
  period: text,
  shards: v.array(shardState),
  /** The dataset's identity. Only the first checkpoint of a period has it, and the period's last one in each segment. */
  identity,
  silent: v.optional(silence),
  /** The id of the {@link AccessRecord} of this time. */
  access: v.optional(v.pipe(text, v.regex(/^\w[\w.-]*$/))),
});

/** A command that emptied databases. Its offset is the one before its transaction. */
export type Mark = Shaped<typeof mark>;
const mark = v.object({
  ...position.entries,
  /** When the command arrived. A restore to the millisecond before has all earlier writes, and not this one. */
  atMs: count,
  command: v.picklist(['FLUSHALL', 'FLUSHDB']),
  /** The flushed database; null for FLUSHALL, and if the stream has not named its database yet. */
  database: v.nullable(count),
});

/** A restore into the servers has set or deleted its marker key. The data between those two times are incomplete. */
export type RestoreMark = Shaped<typeof restoreMark>;
const restoreMark = v.object({ atMs: count, isEnd: v.boolean() });

const events = { forks: v.array(fork), marks: v.array(mark), restores: v.optional(v.array(restoreMark)) };

/**
 * A few seconds of all shards. The bytes of the pieces follow the header in the same order. The checkpoints begin with the last
 * one of the writer's previous segment, if the period goes on.
 */
export type SegmentHeader = Shaped<typeof segment>;
const segment = v.object({ pieces: v.array(piece), checkpoints: v.array(checkpoint), ...events });

/** A part of a period. A restore to `toMs` needs the positions in `ends`. */
export type Span = Shaped<typeof span>;
const span = v.object({
  period: text,
  fromMs: count,
  toMs: count,
  ends: v.array(masterPosition),
  /** The dataset's identity at `toMs`, and that at the start of the period if the span includes it. */
  identity,
  firstIdentity: identity,
  silent: v.optional(silence),
});

/** The contents of the segments whose names are greater than `after`, up to `through`. An index stores one. */
export type Summary = Shaped<typeof index>;
const index = v.object({
  after: text,
  through: text,
  ranges: v.array(range),
  spans: v.array(span),
  ...events,
});

export const DOCUMENTS = { archive, manifest, segment, index, access };
