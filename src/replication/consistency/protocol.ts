/**
 * The messages of the consistency check.
 *
 * The master puts records into the replication stream as `REPLCONF CAPA "verify <json>"`, which all other readers ignore. They name no keys.
 *
 * | command | sender | reply |
 * |---|---|---|
 * | `REPLCONF FINGERPRINT <round>` | the master | a {@link Participation} |
 * | `REPLCONF VERIFY START`, `STATUS` | `vedette verify`, to the master | a {@link CheckState} |
 * | `REPLCONF VERIFY RESYNC` | `vedette group resync`, to a replica | OK |
 */
import * as v from 'valibot';
import { count, hex, type Shaped } from '../../base/platform/json-schemas.js';

export const VERIFY_RECORD_PREFIX = 'verify ';
/** Fingerprints of different versions cannot be compared. */
export const FINGERPRINT_VERSION = 1;
export const MAX_BUCKETS = 16_384;
export const UNSUPPORTED = 'it runs a release without this check';

/** The outcome of a check. `incomplete`: some servers did not respond, and the others agree. */
export type Outcome = 'consistent' | 'incomplete' | 'inconsistent';

const names = v.array(v.string());

const roundShape = v.object({
  id: hex,
  bucketCount: v.pipe(count, v.minValue(1), v.maxValue(MAX_BUCKETS)),
  listedBuckets: v.array(count),
});
/** Each server hashes its dataset at the offset of this record. */
export type Round = Shaped<typeof roundShape>;

export const summaryShape = v.object({
  /** Term and offset order the results of a group, whatever the clocks of its masters say. */
  term: count,
  offset: count,
  atMs: count,
  /** The members whose data differ from the majority's, or from the master's if there is no majority. */
  differing: names,
  hasMajority: v.boolean(),
  unanswered: names,
  /** The members that differed when last compared with a majority. Read it with {@link outvotedIn}. */
  outvoted: v.optional(names),
});
/** The result that all servers remember. */
export type Summary = Shaped<typeof summaryShape>;

export const recordShape = v.object({ round: v.optional(roundShape), result: v.optional(summaryShape) });
export type VerifyRecord = Shaped<typeof recordShape>;

const digestShape = v.object({
  /** The hashes of the buckets, in base64. */
  sums: v.string(),
  listed: v.nullable(v.array(v.strictTuple([v.string(), v.number(), v.string(), v.string()]))),
});
export type Digest = Shaped<typeof digestShape>;

export const participationShape = v.object({
  version: count,
  memberId: v.string(),
  state: v.picklist(['unlinked', 'saving', 'ready', 'hashing', 'done']),
  offset: count,
  hashedKeys: count,
  totalKeys: count,
  digest: v.optional(digestShape),
});
export type Participation = Shaped<typeof participationShape>;

const differenceShape = v.object({
  member: v.string(),
  database: v.number(),
  /** The key, as a latin1 string of its bytes. */
  key: v.string(),
  kind: v.picklist(['missing', 'extra', 'different']),
});
export type Difference = Shaped<typeof differenceShape>;

const reportShape = v.object({
  offset: count,
  members: v.array(
    v.object({
      name: v.string(),
      state: v.picklist(['agrees', 'differs', 'unanswered']),
      keys: v.nullable(count),
      problem: v.nullable(v.string()),
    }),
  ),
  hasMajority: v.boolean(),
  differences: v.array(differenceShape),
  hasMoreDifferences: v.boolean(),
});
export type CheckReport = Shaped<typeof reportShape>;

const progressShape = v.object({ stage: v.string(), percent: count });
export type Progress = Shaped<typeof progressShape>;

export const checkStateShape = v.object({
  /** The number of checks that this process has begun. The other fields are those of the last one. */
  serial: count,
  progress: v.nullable(progressShape),
  report: v.nullable(reportShape),
});
export type CheckState = Shaped<typeof checkStateShape>;

export function outcomeOf({ differing, unanswered }: Pick<Summary, 'differing' | 'unanswered'>): Outcome {
  if (differing.length > 0) return 'inconsistent';
  return unanswered.length > 0 ? 'incomplete' : 'consistent';
}

/** The members that differed when they were last compared with a majority. A stored result of 0.6.0 names only those of its last check. */
export function outvotedIn({ outvoted, differing, hasMajority }: Summary): readonly string[] {
  return outvoted ?? (hasMajority ? differing : []);
}

export function namesIn({
  members,
}: Pick<CheckReport, 'members'>): Pick<Summary, 'differing' | 'unanswered'> {
  return {
    differing: members.filter(({ state }) => state === 'differs').map(({ name }) => name),
    unanswered: members.filter(({ state }) => state === 'unanswered').map(({ name }) => name),
  };
}
