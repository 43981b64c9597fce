/** Decides whether the source's streams can continue from the target's positions. Pure. */
import type { Position } from '../../backup/format/types.js';
import type { ServerState } from '../../backup/taking/server-state.js';
import type { Shards } from '../migration-side.js';
import type { TargetMigrationState } from '../target/target-migration-state.js';

/** Null if the streams can continue. */
export function reasonForFullSync(state: TargetMigrationState, source: Shards): string | null {
  if (state.failure !== undefined) return 'a write has failed';
  if (state.first.scanned !== undefined) return 'a copy by SCAN has no position in the stream';
  if (state.first.copy === undefined) return 'the last copy was incomplete';
  if (state.first.layout !== state.layoutWith(source)) return 'slots have moved or were flushed';
  for (const [stream, master] of source.masters.entries()) {
    const positions = state.positionsOf(stream);
    if (positions === null) return 'the last copy was incomplete';
    if (!positions.every((position) => isInHistory(master, position)))
      return 'the source has restarted, or has lost writes in a failover';
    if (!positions.every((position) => hasBacklogFor(master, position)))
      return "the source's backlog (repl-backlog-size) lacks the writes since the interruption";
  }
  return null;
}

export function hasBacklogFor({ backlogFrom }: ServerState, { offset }: Position): boolean {
  return backlogFrom !== null && backlogFrom <= offset;
}

function isInHistory(master: ServerState, { replid, offset }: Position): boolean {
  return [master, master.parent].some((history) => history?.replid === replid && offset <= history.offset);
}
