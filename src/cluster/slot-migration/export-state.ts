/**
 * The source's side of moving whole slots, as a pure state machine: each event gives the next state, and what to do.
 *
 * The slots belong to the source until it has granted them. From then on it does not know whether the target has taken
 * them, until the target says so, its claim arrives over the bus, or it can be excluded that there will be one. Until then
 * nobody may write to the slots here. The names of the states are those of Valkey.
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
  /** Only a few bytes are on their way to the target. */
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
  /** Ask the target how far it is. */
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

/** The next state and action; null: the event does not matter in this state. */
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
  /** A majority holds the target to have failed, or it is no member any more. */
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
 * The epoch with which the target is to claim the slots; null if none is left.
 *
 * While a node waits for the outcome of its own grant, it takes slots only with a smaller epoch. So masters that move slots in a
 * circle would wait for each other if all chose the same one. Grants to a greater id are even and the others odd, and every circle
 * has both.
 */
export function epochToGrant(current: Epoch, sourceId: string, targetId: string): Epoch | null {
  const epoch = nextEpoch(current);
  const remainder = sourceId < targetId ? 0n : 1n;
  return epoch === null || epoch % 2n === remainder ? epoch : nextEpoch(epoch);
}
