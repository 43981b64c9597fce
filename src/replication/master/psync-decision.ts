/** Decides between partial and full resynchronization. Pure. */
import { sharedEnd, type Identity, type Offset } from '../ids-and-offsets.js';

/** The arguments of PSYNC. The replication id is `?` when the replica asks for a full resynchronization. */
export interface PsyncRequest {
  readonly replid: string;
  /** The first byte that the replica does not have. */
  readonly offset: number;
}

export interface BacklogWindow {
  readonly first: number;
  readonly length: number;
}

export type FullResyncReason =
  /** The replica asked for a full resynchronization. */
  | 'requested'
  /** The replication id is neither the present one nor an earlier one. */
  | 'unknown-history'
  /** The replica has applied more of an earlier history than this server shares with it. */
  | 'diverged'
  /** The backlog does not contain the requested bytes, or there is no backlog. */
  | 'out-of-backlog'
  /** The replica asks for an offset that this server has not reached. */
  | 'ahead';

export type PsyncDecision =
  | { readonly kind: 'continue'; readonly from: Offset }
  | { readonly kind: 'full'; readonly reason: FullResyncReason };

/** @param window null when there is no backlog */
export function decidePsync(
  request: PsyncRequest,
  identity: Identity,
  window: BacklogWindow | null,
): PsyncDecision {
  if (request.replid.startsWith('?')) return { kind: 'full', reason: 'requested' };
  const end = sharedEnd(identity, request.replid);
  if (end === null) return { kind: 'full', reason: 'unknown-history' };
  if (request.offset > end) return { kind: 'full', reason: 'diverged' };
  if (window === null || request.offset < window.first) return { kind: 'full', reason: 'out-of-backlog' };
  // The offset after the last byte is valid: the replica has everything.
  if (request.offset > window.first + window.length) return { kind: 'full', reason: 'ahead' };
  return { kind: 'continue', from: request.offset as Offset };
}
