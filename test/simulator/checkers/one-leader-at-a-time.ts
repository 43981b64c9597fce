/**
 * While all sentinels reach each other, two of them do not win elections for the same failure right after each other, in
 * different epochs. They could promote different replicas.
 */
import type { FaultKind } from '../faults/fault.js';
import type { Scene } from '../run/scene.js';

/** Shorter than the time for which a voter supports its candidate, by the delays of the votes. */
const TOGETHER_MS = 500;
const SERVER_FAULTS: ReadonlySet<FaultKind> = new Set(['kill', 'other-masters-die', 'slow-link']);

export function checkOneLeaderAtATime(scene: Scene): void {
  const { plan } = scene;
  if (plan.kind !== 'sentinel' || plan.topology.copies !== undefined) return;
  let isDisturbed = false;
  /** By the name and the host of the master. */
  const leaders = new Map<string, { readonly name: string; readonly atMs: number }>();
  scene.on('fault', ({ kind }) => (isDisturbed ||= !SERVER_FAULTS.has(kind)));
  scene.on('ending', ({ kind }) => (isDisturbed ||= kind === 'sentinel'));
  scene.on('failover-event', ({ name }, event) => {
    if (event.kind === 'suspected' && event.peer.role === 'sentinel') isDisturbed = true;
    if (isDisturbed || !scene.isBuilt || (event.kind !== 'elected' && event.kind !== 'aborted')) return;
    const failure = `${event.master.name}/${event.master.host}`;
    const former = leaders.get(failure);
    if (event.kind === 'aborted') {
      if (former?.name === name) leaders.delete(failure);
      return;
    }
    leaders.set(failure, { name, atMs: scene.nowMs });
    if (former === undefined || former.name === name || scene.nowMs - former.atMs > TOGETHER_MS) return;
    scene.violate(
      'one-leader-at-a-time',
      `${name} and ${former.name} both lead the failover of ${event.master.name}`,
    );
  });
}
