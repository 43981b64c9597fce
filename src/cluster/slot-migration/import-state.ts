/**
 * The target's side of an atomic slot migration, as a pure state machine. The target takes the slots only after the source has granted
 * them, and only within a short time after reporting that it has all data. After that time the source knows that a target which has not
 * taken the slots never will. The state names are Valkey's.
 */
export type ImportState =
  | 'receiving-snapshot'
  | 'failover-requested'
  /** The slots are granted. The replicas are notified before this node claims them, so that a successor claims them too. */
  | 'failover-granted'
  | 'success'
  | 'failed';

/** How long the target may take the slots after it has reported that it has everything. */
export const MAX_GRANT_MS = 1000;

export function grantLimitMs(nodeTimeoutMs: number): number {
  return Math.min(MAX_GRANT_MS, nodeTimeoutMs / 2);
}

/** This node's knowledge when the source grants the slots, and again just before it takes them. */
export interface GrantFacts {
  readonly state: ImportState;
  /** The time since this node reported that it has all data. */
  readonly elapsedMs: number;
  readonly limitMs: number;
  readonly isMaster: boolean;
  readonly isServing: boolean;
  /** The source still is the owner of all slots, and has not failed. */
  readonly isSourceOwner: boolean;
  /** Why this node's keys differ from the source's; null if they match. */
  readonly error: string | null;
}

export function acquisitionBlocker(facts: GrantFacts): string | null {
  if (!facts.isMaster) return 'the target is not a master any more';
  if (facts.error !== null) return facts.error;
  if (!facts.isServing) return 'the target does not serve, because the cluster is down';
  if (!facts.isSourceOwner) return 'the source is not the owner of all slots any more';
  if (facts.state !== 'failover-requested' && facts.state !== 'failover-granted')
    return 'the target does not have everything';
  return facts.elapsedMs > facts.limitMs ? 'the slots were granted too late' : null;
}
