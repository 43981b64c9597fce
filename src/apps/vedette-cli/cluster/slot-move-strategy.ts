/** Moves slots in the way that their nodes support: atomically, or key by key. */
import type { Cluster } from './cluster.js';
import type { MoveProgress } from './move-progress.js';
import { refuseOtherDatabases } from './multi-database-check.js';
import type { ClusterSession } from './session.js';
import { SlotMover } from './slot-mover.js';
import { moveSlotsAtomically, type NodeMove } from './atomic-slot-mover.js';

export type { NodeMove } from './atomic-slot-mover.js';

export async function moveSlots(
  session: ClusterSession,
  cluster: Cluster,
  moves: readonly NodeMove[],
  progress: MoveProgress,
): Promise<void> {
  const { options, credentials, report, platform } = session;
  const left = await moveSlotsAtomically(session, moves, progress);
  await refuseOtherDatabases(left);
  const settings = { ...options, assignsUnservedSlot: false, credentials };
  await new SlotMover(cluster.masters, settings, report, platform.clock).move(left, progress);
}
