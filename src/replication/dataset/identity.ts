/**
 * The identity of a dataset: which one it is, and which writes it has. Pure. dataset-comparison.ts compares two of them.
 *
 * - The *label* names the dataset of a group of `vedette serve`. Founding and `separate` give a new id, to which roles are bound,
 *   such as the owner of a backup location. They also start a new *branch*, and so do a restore and `accept-loss`.
 * - The *positions* are the replication histories of the shards. A master takes a new replication id whenever it starts or is
 *   promoted. So a copy or an older state of the files keeps the label, but never writes under an id of the original.
 *
 * Stock and manually configured servers have only positions.
 */
import * as v from 'valibot';
import { count, hex, type Shaped } from '../../base/platform/json-schemas.js';

export const BRANCH_CAUSES = ['founding', 'start-empty', 'separate', 'restore', 'accept-loss'] as const;
export type BranchCause = (typeof BRANCH_CAUSES)[number];

export const originShape = v.object({ dataset: hex, branch: hex });
export type Origin = Shaped<typeof originShape>;

export const labelShape = v.object({
  id: hex,
  branch: v.object({
    id: hex,
    /** Counts the branches, so that members agree on the latest. */
    number: count,
    /** One of {@link BRANCH_CAUSES}. A later release may have more. */
    cause: v.pipe(v.string(), v.regex(/^[a-z-]{1,32}$/)),
    /** Where the branch's data came from. Null for a founding, and for a restore of a backup without a label. */
    origin: v.nullable(originShape),
    /** The latest branch that `accept-loss` did not start. Positions say nothing about the writes before it. */
    base: hex,
  }),
});
export type DatasetLabel = Shaped<typeof labelShape>;

const historyShape = v.object({ replid: v.string(), end: count });

export const shardPositionShape = v.object({
  /** The shard's replication histories, the current one first. Empty if the server does not report them, or is loading. */
  histories: v.array(historyShape),
  /**
   * No acknowledged write lies at or after this point of one of the histories; what follows are heartbeats, or writes that a
   * failover may discard. Null if there may be writes that the offsets do not count, as on a master without a backlog.
   */
  writesEnd: v.nullable(historyShape),
  /** The first and last slot of each range. Null outside a cluster. */
  slots: v.nullable(v.array(v.strictTuple([count, count]))),
  /** The id of the shard's durable group. */
  durableGroup: v.optional(hex),
  /**
   * The run id of the master's process. It stands in for the history of a stock master, which gets a new replication id whenever it creates
   * or frees its backlog.
   */
  runId: v.optional(v.string()),
  /** The number of keys. It is never evidence that a dataset has a write. */
  keyCount: v.optional(count),
});
export type ShardPosition = Shaped<typeof shardPositionShape>;

export const identityShape = v.object({ label: v.nullable(labelShape), shards: v.array(shardPositionShape) });
export type DatasetIdentity = Shaped<typeof identityShape>;

/** What a server has loaded at its start. A stock `log` has no replication ids. `unknown`: it does not say. */
export const LOADED_KINDS = ['nothing', 'snapshot', 'log', 'unknown'] as const;

/** A position with the evidence that only a running server has, and that is never stored. */
export interface DatasetFacts extends ShardPosition {
  /** The stored term of a durable group, which names that group. */
  readonly term?: string;
  readonly loaded?: (typeof LOADED_KINDS)[number];
  /** The master of `runId` had a backlog for this replica until it exited, so each later snapshot of it names their history. */
  readonly wasStreaming?: boolean;
}

export function foundingLabel(id: string): DatasetLabel {
  return { id, branch: { id, number: 0, cause: 'founding', origin: null, base: id } };
}

/** The label of a clone that becomes a group of its own. @param ids two new, different ids */
export function separatedLabel(original: DatasetLabel, ids: Origin): DatasetLabel {
  return { id: ids.dataset, branch: nextBranch(original, ids.branch, 'separate', originOf(original)) };
}

export function labelAfterLoss(label: DatasetLabel, branchId: string): DatasetLabel {
  return { id: label.id, branch: nextBranch(label, branchId, 'accept-loss', originOf(label)) };
}

/** @param origin the dataset and branch of the backup */
export function labelAfterRestore(
  label: DatasetLabel,
  branchId: string,
  origin: Origin | null,
): DatasetLabel {
  return { id: label.id, branch: nextBranch(label, branchId, 'restore', origin) };
}

/**
 * The label of a new group that starts empty after it has waited because of evidence of other data.
 * @param origin the dataset that an operator has given up
 */
export function labelAfterEmptyStart(
  label: DatasetLabel,
  branchId: string,
  origin: Origin | null,
): DatasetLabel {
  return { id: label.id, branch: nextBranch(label, branchId, 'start-empty', origin) };
}

export function originOf({ id, branch }: DatasetLabel): Origin {
  return { dataset: id, branch: branch.id };
}

/** Orders the labels that the members of one group have. Positive if `a` is the later one. */
export function compareLabels(a: DatasetLabel, b: DatasetLabel): number {
  return (
    a.branch.number - b.branch.number || Number(a.branch.id > b.branch.id) - Number(a.branch.id < b.branch.id)
  );
}

/** The identity of a cluster from those of its masters. They learn of a new branch one after the other. */
export function joinShards(identities: readonly DatasetIdentity[]): DatasetIdentity {
  const labels = identities.flatMap(({ label }) => label ?? []).sort(compareLabels);
  return { label: labels.at(-1) ?? null, shards: identities.flatMap(({ shards }) => shards) };
}

/** The form in which messages name a dataset. */
export function shortId(id: string): string {
  return id.slice(0, 12);
}

function nextBranch(
  { branch }: DatasetLabel,
  id: string,
  cause: BranchCause,
  origin: Origin | null,
): DatasetLabel['branch'] {
  return { id, number: branch.number + 1, cause, origin, base: cause === 'accept-loss' ? branch.base : id };
}
