/** What a full resynchronization would discard at an asynchronous replica, and whether the replica refuses it. Pure. */
import type { SaveReason } from '../../engine/persistence/rescued-files/kinds.js';
import { compareServers } from '../dataset/dataset-comparison.js';
import { sharedPoint, type SharedPoint } from '../dataset/histories.js';
import type { DatasetFacts } from '../dataset/identity.js';
import { isReplaceable, lossByRestart, ofEarlierProcess } from '../dataset/restart-window.js';
import type { ServerFacts } from '../dataset/server-facts.js';

/** Who assigned the master to this replica. `same`: the dataset came from the master's address, or the configuration names it. */
export type Assignment = 'same' | 'failover' | 'operator';

/**
 * Where a dataset comes from. `copy`: from a master. `former-master`: this server has had replicas for it. `local`: it has had none.
 * `leftover`: a server without persistence has loaded the file of an earlier synchronization, which may be months old.
 */
export type Origin = 'copy' | 'former-master' | 'local' | 'leftover';

export interface Discard {
  readonly reason: SaveReason;
  /** The point after which writes are discarded; null for the whole dataset. */
  readonly shared: SharedPoint | null;
  /** Why the master must be replaced instead; null if the replica follows it. */
  readonly refusal: string | null;
}

/** Null if the master has all writes. */
export function discardOf(
  local: DatasetFacts,
  origin: Origin,
  assignment: Assignment,
  master: ServerFacts,
): Discard | null {
  const copy = master.isGuarded || isReplaceable(master) ? ofEarlierProcess(local) : local;
  // A former master that follows another one has not kept its dataset by having run ever since.
  const { relation } = compareServers(master, master.isMaster ? copy : { ...local, runId: undefined });
  if (local.keyCount === 0 || relation === 'contains') return null;
  const shared = sharedPoint(local.histories, master.histories);
  // A failover has chosen this master, so its earlier history is no sign of a restart.
  const isChosen = master.isPromoted === null && assignment === 'failover' && master.histories.length > 1;
  const loss = origin === 'copy' && !isChosen ? lossByRestart(master, local) : null;
  const lacksAll =
    relation === 'lacks-writes' && shared === null && (origin === 'copy' || origin === 'former-master');
  // An operator who names an established master is moving this server to another group.
  if ((loss !== null || lacksAll) && (assignment !== 'operator' || isReplaceable(master)))
    return {
      reason: 'lost',
      shared,
      refusal: assignment !== 'operator' && isReplaceable(master) ? loss : null,
    };
  return {
    reason: shared !== null || assignment === 'failover' ? 'diverged' : 'unknown',
    shared,
    refusal: null,
  };
}
