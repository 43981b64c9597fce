/**
 * The areas of the workspace, which is the only memory that kernels read and write. Kernels copy whole vectors, so each area
 * is followed by bytes that they may read and overwrite. The system provides only the pages that are used.
 */
const KIB = 1024;
const SLACK_BYTES = KIB;

/** The longest string that is compressed or expanded, and the longest listpack that is read. */
export const MAX_STRING = 66 * KIB;
/** The maximum number of bytes that are copied in for one call. */
export const STAGE_BYTES = 160 * KIB;
export const WINDOW_BYTES = 384 * KIB;

export const CHECKSUM_TABLES = KIB;
export const MATCH_TABLE = CHECKSUM_TABLES + 32 * KIB;
export const NAME_TABLE = MATCH_TABLE + 64 * KIB;
/** The input of one call. */
export const STAGE = NAME_TABLE + 16 * KIB;

// A value that was read stays valid while others are written, because RESTORE lets a snapshot save the old value in between.

/** The bytes of a snapshot or a payload that is being read. */
export const WINDOW = STAGE + STAGE_BYTES + SLACK_BYTES;
export const EXPANDED = WINDOW + WINDOW_BYTES + SLACK_BYTES;
/** Eight bytes for each element of a listpack, which has at least two. */
export const ELEMENTS = EXPANDED + MAX_STRING + SLACK_BYTES;
/** The area for a value in packed form. No element grows to more than five times its size. */
export const PACKED = ELEMENTS + 4 * MAX_STRING + SLACK_BYTES;

/** A listpack that is being written. No element grows to more than four times its size. */
export const LISTPACK = PACKED + 5 * MAX_STRING + SLACK_BYTES;
export const COMPRESSED = LISTPACK + 4 * STAGE_BYTES + SLACK_BYTES;

/** The union of some HyperLogLogs, in the dense encoding. */
export const UNION = COMPRESSED + 2 * MAX_STRING + SLACK_BYTES;

/** A reply of DUMP that is being written. */
export const PAYLOAD = UNION + 12 * KIB + SLACK_BYTES;

/** See folding.ts. Zeros precede it. */
export const FOLDED = PAYLOAD + MAX_STRING + SLACK_BYTES + 4 * KIB;

export const WORKSPACE_BYTES = FOLDED + STAGE_BYTES + 8 * KIB;

/** The positions of words for further arguments and results. They lie before {@link CHECKSUM_TABLES}. */
export const enum Word {
  /** Two words, the low one first. */
  Checksum = 64,
  /** The position after the bytes that a kernel has read. */
  Next = 72,
  /** The size that the elements of a run have in a listpack. */
  ListpackBytes = 76,
  /** For a stream node: the offset of its first entry, and two ids as pairs of a time delta and a sequence number. */
  FirstEntry = 80,
  LastLiveId = 84,
  GreatestId = 92,
  /** Eight bytes for a kernel's own use. */
  Integer = 104,
}

/** The result of a kernel for input that is corrupt or unusual. The caller's general code then handles that input. */
export const DECLINED = -1;
