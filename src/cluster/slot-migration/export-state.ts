/**
 * The source's side of an atomic slot migration, as a pure state machine: each event yields the next state and an action.
 *
 * The source owns the slots until it grants them. After that it does not know whether the target has taken them, until the target says so,
 * its claim arrives over the bus, or a claim has become impossible. Meanwhile nobody may write to the slots here. The state names are
 * Valkey's.
 */
import { nextEpoch, type Epoch } from '../../failover/epoch.js';

export type ExportState =
  | 'connecting'
  | 'snapshotting'
  | 'replicating'
  /** The target is close behind, but a script or another pause is in progress. */
  | 'waiting-to-pause'
  | 'failover-paused'
  | 'failover-granted'
  | 'success'
  | 'failed'
  | 'cancelled';

export type ExportEvent =
  /** The target is ready for the keys. */
  | 'accepted'
  /** All keys have been sent; later changes follow. */
  | 'snapshot-sent'
  /** Only a few bytes are still in flight to the target. */
  | 'close-behind'
  /** Writes can be paused now. */
  | 'pausable'
  /** The target has everything, and the source still may grant the slots. */
  | 'prepared'
  /** The target did not get everything in time. */
  | 'pause-over'
  /** The target, or another node, says that the target has the slots. */
  | 'taken'
  /** The target has not taken the slots, and will not do so. */
  | 'not-taken'
  | 'link-lost'
  | 'failure'
  | 'cancel';

export type ExportAction =
  | 'nothing'
  | 'send-snapshot'
  | 'ask-progress'
  | 'wait-for-pausable'
  /** Pause writes, send the last changes, and ask the target whether it has them. */
  | 'pause'
  | 'resume'
  /** Find out whether the target has the slots. */
  | 'ask-outcome'
  | 'end';

export interface ExportStep {
  readonly state: ExportState;
  readonly action: ExportAction;
}

export function isOver(state: ExportState): boolean {
  return state === 'success' || state === 'failed' || state === 'cancelled';
}

/** Null if the event does not matter in this state. */
export function nextExportStep(state: ExportState, event: ExportEvent): ExportStep | null {
  if (isOver(state)) return null;
  if (event === 'taken') return { state: 'success', action: 'end' };
  if (state === 'failover-granted') {
    if (event === 'not-taken') return { state: 'failed', action: 'end' };
    return event === 'link-lost' ? { state, action: 'ask-outcome' } : null;
  }
  switch (event) {
    case 'failure':
    case 'link-lost':
      return { state: 'failed', action: 'end' };
    case 'cancel':
      return { state: 'cancelled', action: 'end' };
    case 'accepted':
      return state === 'connecting' ? { state: 'snapshotting', action: 'send-snapshot' } : null;
    case 'snapshot-sent':
      return state === 'snapshotting' ? { state: 'replicating', action: 'ask-progress' } : null;
    case 'close-behind':
      return state === 'replicating' ? { state: 'waiting-to-pause', action: 'wait-for-pausable' } : null;
    case 'pausable':
      return state === 'waiting-to-pause' ? { state: 'failover-paused', action: 'pause' } : null;
    case 'prepared':
      return state === 'failover-paused' ? { state: 'failover-granted', action: 'nothing' } : null;
    case 'pause-over':
      return state === 'failover-paused' ? { state: 'replicating', action: 'resume' } : null;
    case 'not-taken':
      return null;
  }
}

/** The source's knowledge about the target after it has granted the slots and lost the connection. */
export interface OutcomeFacts {
  /** Since the slots were granted. */
  readonly elapsedMs: number;
  /** After this time the target cannot take the slots any more. */
  readonly limitMs: number;
  /** The target is marked as FAIL, or is no longer a member of the cluster. */
  readonly hasTargetFailed: boolean;
  /** A replica may replace the target, and then has the slots if the target had them. */
  readonly hasSuccessor: boolean;
}

/**
 * Whether the source may keep the slots although nobody can say whether the target took them: the target has failed, and
 * nobody can replace it. The source then takes a greater epoch, so that the target gets nothing when it returns.
 */
export function mayKeepSlots(facts: OutcomeFacts): boolean {
  return facts.hasTargetFailed && !facts.hasSuccessor && facts.elapsedMs >= facts.limitMs;
}

/**
 * The epoch with which the target will claim the slots; null if the epochs are exhausted.
 *
 * A node that awaits the outcome of its own grant accepts slots only with a lower epoch. So masters that move slots in a cycle would
 * deadlock if all chose the same epoch. Grants to a higher node id use even epochs and the others odd ones, and every cycle has both.
 */
export function epochToGrant(current: Epoch, sourceId: string, targetId: string): Epoch | null {
  const epoch = nextEpoch(current);
  const remainder = sourceId < targetId ? 0n : 1n;
  return epoch === null || epoch % 2n === remainder ? epoch : nextEpoch(epoch);
}
