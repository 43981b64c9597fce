/**
 * Rule `standstill`: a master that stalled for longer than the node timeout and was replaced meanwhile does not accept a migrated key.
 * Otherwise the sender would delete the key, and no node would have it.
 *
 * The rule is checked only for a short time after the stall: the minimum delay after which Redis lets a returning master serve again
 * (CLUSTER_MIN_REJOIN_DELAY). Later, a network fault may have kept the master from learning of its replacement.
 */
import type { ClusterView } from '../../../src/cluster/view/cluster-view.js';
import type { Scene } from '../run/scene.js';

const NOTICE_LIMIT_MS = 500;

export function checkStalledMaster(scene: Scene): void {
  const { plan } = scene;
  // Members with `--shards` migrate no single keys.
  if (plan.kind !== 'cluster') return;
  const { nodeTimeoutMs } = plan.topology;
  /** By server: the time of its last activity, and of its last activity after a stall. */
  const lastTurnMs = new Map<string, number>();
  const wokeMs = new Map<string, number>();
  const recordTurn = (name: string): void => {
    const { nowMs } = scene;
    if (nowMs - (lastTurnMs.get(name) ?? nowMs) > nodeTimeoutMs) wokeMs.set(name, nowMs);
    lastTurnMs.set(name, nowMs);
  };
  scene.on('composed', ({ name }) => lastTurnMs.delete(name));
  scene.on('turn', ({ name }) => recordTurn(name));
  scene.on('key-taken', ({ name, dataService }, key) => {
    recordTurn(name);
    const view = dataService?.cluster?.view;
    if (view === undefined || scene.nowMs - (wokeMs.get(name) ?? -Infinity) >= NOTICE_LIMIT_MS) return;
    for (const { member, service } of scene.dataServers) {
      if (service.cluster === null || !hasReplaced(service.cluster.view, view)) continue;
      scene.violate(
        'standstill',
        `${name} takes ${key} after a standstill, although ${member.name} has replaced it`,
      );
    }
  });
}

function hasReplaced({ myself }: ClusterView, { myself: former }: ClusterView): boolean {
  if (!myself.isMaster || myself.configEpoch <= former.configEpoch) return false;
  for (const slot of former.slots) if (myself.slots.has(slot)) return true;
  return false;
}
