/**
 * What the members of a group know about their dataset (replication/dataset/identity.ts), and about other data that it may wrongly replace.
 * Pure.
 */
import * as v from 'valibot';
import { hex, type Shaped } from '../../base/platform/json-schemas.js';
import type { Hashing } from '../../base/platform/platform.js';
import { compareLabels, labelShape, originShape } from '../../replication/dataset/identity.js';
import type { Keyring } from './keyring.js';

const MAX_REPLACED_DATASETS = 32;
export const MAX_AWAITED_DATASETS = 8;

export const groupIdentityShape = v.object({
  label: labelShape,
  /** The ids of other datasets whose sidecars may serve this one, because an operator has allowed it. */
  replaces: v.array(hex),
  /** The datasets that sidecars had served when they met this group as a new, empty one. Stored, because a sidecar may stop. */
  awaits: v.optional(v.array(hex)),
});
export type GroupIdentity = Shaped<typeof groupIdentityShape>;

/** Evidence of existing data, which suggests that a new, empty group may wrongly replace one with data. */
export const dataEvidenceShape = v.object({
  /**
   * `file` proves that data exist in the data directory, and `backup` that they are known outside it: to the backup `location`, or without
   * one to a marker file or a sidecar. The backup location is `unread` before the first attempt to read it, and `unreadable` after a failed
   * one. Other releases reject a report with any further kind.
   */
  kind: v.picklist(['file', 'backup', 'unread', 'unreadable']),
  /** A description for the operator, in complete sentences. */
  text: v.string(),
  location: v.optional(v.string()),
  /** The latest dataset in the backup location, or the one in the marker file. */
  origin: v.optional(originShape),
});
export type DataEvidence = Shaped<typeof dataEvidenceShape>;

/**
 * The dataset id derives from the digest of the group's first secret, which all members and sidecars have in every release. A founding and
 * a separation change it.
 */
export function datasetIdOf(hash: Hashing, { origin }: Pick<Keyring, 'origin'>): string {
  return hash.sha256Hex(`${origin} dataset`).slice(0, 40);
}

/** Keeps the latest branch. Returns `current` itself if the other identity has nothing new. */
export function mergedIdentity(current: GroupIdentity, other: GroupIdentity | undefined): GroupIdentity {
  if (other?.label.id !== current.label.id) return current;
  const isLater = compareLabels(other.label, current.label) > 0;
  const latest = isLater ? { ...current, label: other.label } : current;
  return withAwaited(withReplaced(latest, other.replaces), other.awaits ?? []);
}

/** Returns `identity` itself if it has all the ids. A full list accepts no more, so that merging converges. */
export function withReplaced(identity: GroupIdentity, ids: readonly string[]): GroupIdentity {
  const replaces = [...new Set([...identity.replaces, ...ids])].slice(0, MAX_REPLACED_DATASETS);
  return replaces.length === identity.replaces.length ? identity : { ...identity, replaces };
}

/** As {@link withReplaced}. The list is shorter, so that a consent can replace all of it. */
export function withAwaited(identity: GroupIdentity, ids: readonly string[]): GroupIdentity {
  const known = identity.awaits ?? [];
  const awaits = [...new Set([...known, ...ids])].slice(0, MAX_AWAITED_DATASETS);
  return awaits.length === known.length ? identity : { ...identity, awaits };
}

/** Whether neither a restore nor an operator's consent has started a branch since the founding. */
export function isOnFirstBranch({ label }: GroupIdentity): boolean {
  return label.branch.base === label.id;
}

/**
 * Whether the group is withheld from clients. A group that was founded empty despite evidence of existing data serves nothing until a restore
 * or an operator's consent starts another branch.
 */
export function isWithheld(
  group: { readonly signs?: readonly DataEvidence[] } | null,
  identity?: GroupIdentity,
): boolean {
  return (
    identity !== undefined && isOnFirstBranch(identity) && (group?.signs ?? identity.awaits) !== undefined
  );
}
