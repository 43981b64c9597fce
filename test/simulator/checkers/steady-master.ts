/**
 * The members of `vedette serve` never pass the role of master back and forth. After all faults have ended, no server is ordered to lead
 * that has led before, unless a process has ended or an operator has run a command since then.
 *
 * With `--shards` a server may take its shard back once, to spread the masters. `--cluster` is exempt, because the names of its servers
 * do not tell their shards.
 */
import { isSharded } from '../plan/plan.js';
import { groupOf } from '../plan/server-names.js';
import type { Scene } from '../run/scene.js';

export function checkSteadyMaster(scene: Scene): void {
  if (scene.machines === null) return;
  const allowedReturns = isSharded(scene.plan) ? 1 : 0;
  /** By shard. */
  const successions = new Map<string, string[]>();
  const latestTerms = new Map<string | undefined, number>();
  const forget = (): void => successions.clear();
  scene.on('fault', forget);
  scene.on('ending', forget);
  scene.on('composed', forget);
  scene.on('command', ({ args }) => args[0] !== 'status' && forget());
  scene.on('turn', ({ name }, { server, replication: { group } }) => {
    if (!scene.isHealed || (server.mode === 'cluster' && allowedReturns === 0) || !group.isLeading) return;
    const masters = successions.get(groupOf(name)) ?? [];
    if (masters.at(-1) === name || group.promised.number < (latestTerms.get(group.record?.group) ?? 0))
      return;
    latestTerms.set(group.record?.group, group.promised.number);
    if (group.wasOrdered && masters.filter((each) => each === name).length > allowedReturns)
      scene.violate('steady-master', `the role has gone from ${masters.join(' to ')} and back to ${name}`);
    successions.set(groupOf(name), [...masters, name]);
  });
}
