/**
 * Decides how to repair a slot that an interrupted move has left in state migrating or importing. The cases are those of redis-cli's `fix`.
 * Pure.
 *
 * One rule differs. If both ends of a move have keys, redis-cli gives the slot to the one with more keys, and clients miss the keys of the
 * other one until these have been moved. Here the slot stays with the master that claims it, and the move continues.
 */

export interface OpenSlotFacts<Node> {
  readonly owner: Node;
  readonly migrating: readonly Node[];
  /** The nodes with the slot in state importing, and those with keys of the slot that do not own it. */
  readonly importing: readonly Node[];
  /** The target of the first migrating node; null when it is unknown or not in the cluster. */
  readonly intendedTarget: Node | null;
  keyCount(node: Node): number;
}

export type OpenSlotDecision<Node> =
  /** Case 1: finish the interrupted move. */
  | { readonly kind: 'finish-move'; readonly source: Node; readonly target: Node }
  /** Case 2: move all keys to the owner, then close the slot at the other nodes. */
  | { readonly kind: 'gather-at-owner'; readonly from: readonly Node[] }
  /** Case 3: finish the move, and close the slot at the nodes that are not its target. */
  | {
      readonly kind: 'finish-move-and-close';
      readonly source: Node;
      readonly target: Node;
      readonly close: readonly Node[];
    }
  /** Also case 3: the target is unknown, so the slot stays with its owner. */
  | { readonly kind: 'close-everywhere'; readonly nodes: readonly Node[] }
  /** Case 4: no node is importing the slot. */
  | { readonly kind: 'close-at-source'; readonly node: Node }
  /** The slot was open only at its new owner, where it is closed now. */
  | { readonly kind: 'done' }
  | { readonly kind: 'unknown' };

export function decideOpenSlot<Node>(facts: OpenSlotFacts<Node>): OpenSlotDecision<Node> {
  const { owner, migrating, importing, intendedTarget } = facts;
  const [source] = migrating;
  const [target] = importing;
  if (source === undefined) {
    if (importing.length === 0) return { kind: 'done' };
    return { kind: 'gather-at-owner', from: importing.filter((node) => node !== owner) };
  }
  if (migrating.length > 1) return { kind: 'unknown' };
  if (target === undefined) {
    const isSafe = source === owner || facts.keyCount(source) === 0;
    return isSafe ? { kind: 'close-at-source', node: source } : { kind: 'unknown' };
  }
  if (importing.length === 1) return { kind: 'finish-move', source, target };
  // The source sends clients to one target only. The correct value of a key on another node cannot be determined.
  if (importing.some((node) => node !== intendedTarget && facts.keyCount(node) > 0))
    return { kind: 'unknown' };
  if (intendedTarget === null || !importing.includes(intendedTarget))
    return { kind: 'close-everywhere', nodes: [source, ...importing] };
  const close = importing.filter((node) => node !== intendedTarget);
  return { kind: 'finish-move-and-close', source, target: intendedTarget, close };
}

/** A node's relation to the slot. */
export interface SlotClaim<Node> {
  readonly node: Node;
  readonly ownsSlot: boolean;
  readonly keyCount: number;
  readonly isMigrating: boolean;
  readonly isImporting: boolean;
}

export interface OpenSlotRoles<Node> {
  /** The nodes that claim the slot. If there is none, those that have keys of it. */
  readonly owners: readonly Node[];
  /** Null if there are several candidates, or if no node claims the slot. */
  readonly owner: Node | null;
  readonly migrating: readonly Node[];
  readonly importing: readonly Node[];
  /** Nodes that have keys of the slot without another relation to it. They count as importing. */
  readonly unexpectedHolders: readonly Node[];
}

export function classifyClaims<Node>(claims: readonly SlotClaim<Node>[]): OpenSlotRoles<Node> {
  const claimants = claims.filter(({ ownsSlot }) => ownsSlot);
  const owners = (claimants.length > 0 ? claimants : claims.filter(({ keyCount }) => keyCount > 0)).map(
    ({ node }) => node,
  );
  // Handles the case that the target of a move has claimed the slot, and the source has not learned of it yet.
  const serving = claimants.filter(({ isMigrating, keyCount }) => !isMigrating || keyCount > 0);
  const candidates = claimants.length > 1 ? serving : claimants;
  const owner = candidates.length === 1 ? candidates[0]!.node : null;
  const migrating = claims.filter(({ isMigrating }) => isMigrating);
  const isStray = (claim: SlotClaim<Node>): boolean =>
    !claim.isMigrating && !claim.isImporting && claim.node !== owner && claim.keyCount > 0;
  const importing = claims.filter((claim) => (!claim.isMigrating && claim.isImporting) || isStray(claim));
  return {
    owners,
    owner,
    migrating: migrating.map(({ node }) => node),
    importing: importing.map(({ node }) => node),
    unexpectedHolders: claims.filter(isStray).map(({ node }) => node),
  };
}

/** The first one wins a tie. */
export function withMostKeys<Node>(claims: readonly SlotClaim<Node>[]): Node | null {
  const [first, ...others] = claims;
  if (first === undefined) return null;
  return others.reduce((best, claim) => (claim.keyCount > best.keyCount ? claim : best), first).node;
}
