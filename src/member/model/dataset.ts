/** What the members of a group know of their dataset (replication/dataset/identity.ts), and of other data that it may stand in for. Pure. */
import * as v from 'valibot';
import { hex, type Shaped } from '../../base/platform/json-shapes.js';
import type { Hashing } from '../../base/platform/platform.js';
import { compareLabels, labelShape, originShape } from '../../replication/dataset/identity.js';
import type { Keyring } from './keyring.js';

const MAX_REPLACED = 32;

export const groupIdentityShape = v.object({
  label: labelShape,
  /** The datasets whose sidecars may serve this one, because an operator has said so. */
  replaces: v.array(hex),
});
export type GroupIdentity = Shaped<typeof groupIdentityShape>;

/** A sign that a new group may stand in for one with data. */
export const signShape = v.object({
  /** `file` and `backup` show data. The backup location is `unread` before the first attempt, and `unreadable` after a failed one. */
  kind: v.picklist(['file', 'backup', 'unread', 'unreadable']),
  /** Whole sentences. */
  text: v.string(),
  location: v.optional(v.string()),
  /** The latest dataset in that location. */
  origin: v.optional(originShape),
});
export type Sign = Shaped<typeof signShape>;

/** All members and sidecars of a group have its first secret's digest, in every release. A founding and a separation change it. */
export function datasetIdOf(hash: Hashing, { origin }: Pick<Keyring, 'origin'>): string {
  return hash.sha256Hex(`${origin} dataset`).slice(0, 40);
}

/** Members take the latest branch that they hear of. Returns `own` itself if the other has nothing new. */
export function mergedIdentity(own: GroupIdentity, other: GroupIdentity | undefined): GroupIdentity {
  if (other?.label.id !== own.label.id) return own;
  const isLater = compareLabels(other.label, own.label) > 0;
  return withReplaced(isLater ? { ...own, label: other.label } : own, other.replaces);
}

/** Returns `identity` itself if it has them all. A full list takes no more, so that merging ends. */
export function withReplaced(identity: GroupIdentity, ids: readonly string[]): GroupIdentity {
  const replaces = [...new Set([...identity.replaces, ...ids])].slice(0, MAX_REPLACED);
  return replaces.length === identity.replaces.length ? identity : { ...identity, replaces };
}

/** A group that was founded despite signs of other data serves nothing until a restore or a consent starts another branch. */
export function isWithheld(
  group: { readonly signs?: readonly Sign[] } | null,
  identity?: GroupIdentity,
): boolean {
  return (
    group?.signs !== undefined && identity !== undefined && identity.label.branch.base === identity.label.id
  );
}
