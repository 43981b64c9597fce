/**
 * The members of `vedette serve` never pass the master role back and forth. After all faults have ended, no server that has led before is
 * told to lead again, unless a process has exited or an operator has run a command since. A server of a shard may take the role back once,
 * to balance the masters.
 */
import type { MemberId } from '../../../src/failover/durable/term.js';
import type { Scene } from '../run/scene.js';

export function checkSteadyMaster(scene: Scene): void {
  if (scene.machines === null) return;
  /** Both maps are keyed by durable group. */
  const successions = new Map<MemberId | undefined, string[]>();
  const latestTerms = new Map<MemberId | undefined, number>();
  const forget = (): void => successions.clear();
  scene.on('fault', forget);
  scene.on('ending', forget);
  scene.on('composed', forget);
  scene.on('command', ({ args }) => args[0] !== 'status' && forget());
  scene.on('turn', ({ name }, { cluster, replication: { group } }) => {
    if (!scene.isHealed || !group.isLeading || cluster?.view.myself.slots.size === 0) return;
    const id = group.record?.group;
    const masters = successions.get(id) ?? [];
    if (masters.at(-1) === name) return;
    const { promised, wasPromotedOnRequest } = group.status();
    if (promised.number < (latestTerms.get(id) ?? 0)) return;
    latestTerms.set(id, promised.number);
    if (wasPromotedOnRequest && masters.filter((each) => each === name).length > (cluster === null ? 0 : 1))
      scene.violate('steady-master', `the role has gone from ${masters.join(' to ')} and back to ${name}`);
    successions.set(id, [...masters, name]);
  });
}
