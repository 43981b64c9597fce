/** What the steps of `vedette group reshard` and `rebalance` share. */
import type { MemberName } from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/status-report.js';
import { counted, formatBytes } from '../../../base/text/format.js';
import { bytesOf, type Move } from './slot-plan.js';
import type { ReconcilerContext } from './slot-reconciler.js';

/** Before or after the members get a new member list. */
export type RolloutPhase = 'before' | 'after';

export interface ReshardRequest {
  readonly shardCount?: number;
  /** The member list that the members are going to get. */
  readonly members?: readonly MemberName[];
  readonly phase?: RolloutPhase;
  readonly isDryRun: boolean;
}

export interface ReshardContext extends ReconcilerContext {
  /** Resolves to at least one report. @throws RetryableError, ServeError */
  readReports(): Promise<readonly Report[]>;
  /** Resolves to the report of the member that has committed the change. @throws RetryableError, ServeError */
  commit(command: 'change-layout' | 'finish-layout', subject?: string): Promise<Report>;
}

export const NO_SLOT_MOVES = 'No slot has to move.';
export const DRY_RUN_RESULT = 'The data would fit in memory. Nothing was changed.';

export function describeMove(move: Move, { isDryRun }: ReshardRequest): string {
  const amount = `${counted(move.slots.length, 'slot')} (about ${formatBytes(bytesOf(move))})`;
  return `${isDryRun ? 'Would move' : 'Moving'} ${amount} from ${move.source.name} to ${move.target.name}.`;
}
