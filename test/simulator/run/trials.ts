/**
 * A trial is a single fault in a healthy topology. Clients must be able to write while the fault lasts. This file decides when a topology
 * guarantees that, and recognizes the writes.
 */
import type { Fault } from '../faults/fault.js';
import { groupOf } from '../plan/server-names.js';
import type { Write } from '../workload/write-ledger.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { MASTER_NAME } from '../world/simulated-sentinels.js';
import { acknowledgementsAt, isFragile, serversIn, spareReplicas } from './groups.js';
import type { Scene } from './scene.js';
import { areAllMembersBack } from './self-recovery.js';

/** With fewer masters, the surviving masters are not a majority. */
const MIN_MASTERS = 3;

/** Whether the group of this master has enough servers to go on without any one of them. */
export function hasRedundancy(scene: Scene, master: SimulatedMember): boolean {
  if (acknowledgementsAt(master) > 0 && spareReplicas(scene, master) < 1) return false;
  const view = master.dataService?.cluster?.view;
  if (view === undefined) return true;
  const masters = [...view.nodes].filter(({ isMaster, slots }) => isMaster && slots.size > 0);
  return masters.length >= MIN_MASTERS && [...view.myself.replicas].length > 0;
}

/**
 * Whether the whole cluster may stop when this member's disk hangs. A master that cannot save nodes.conf is silent, as in Redis.
 * Without a replica its slots are not served, and `cluster-require-full-coverage` then stops all other slots too.
 */
export function isIndispensable({ plan, world }: Scene, name: string): boolean {
  if (plan.kind !== 'cluster' || !plan.topology.requiresFullCoverage) return false;
  const myself = world.member(name).dataService?.cluster?.view.myself;
  return myself !== undefined && myself.slots.size > 0 && [...myself.replicas].length === 0;
}

/** Without AOFs an outage sets all servers back. A voter that is gone may then have more data than they do, so the group waits for it. */
export function needsGoneVoter(scene: Scene, master: SimulatedMember, { kind }: Fault): boolean {
  if (kind !== 'outage' || scene.plan.topology.persistence.startsWith('aof')) return false;
  const { record } = master.dataService?.replication.group ?? {};
  return (record?.away.length ?? 0) > 0 && !areAllMembersBack(scene, serversIn(scene, groupOf(master.name)));
}

/** The reason why the group would not survive a failure yet; null if it would. */
export function findNotReadyReason(scene: Scene, master: SimulatedMember): string | null {
  if (scene.losses?.isAnyAwaited === true) return 'a server has not recovered from its loss';
  if (isFragile(scene, master)) return `${master.name} shows durable_survives_failure:0`;
  const replicas = scene.dataServers.filter(
    ({ service }) => scene.world.nameOf(service.replication.asReplica?.link.host ?? '') === master.name,
  );
  for (const { name, sentinelService } of scene.world.members) {
    const known = sentinelService?.sentinel.masters.get(MASTER_NAME)?.replicas;
    if (known === undefined) continue;
    const names = [...known.values()].flatMap(({ address, masterLinkUp }) =>
      masterLinkUp ? [scene.world.nameOf(address.host)] : [],
    );
    const unknown = replicas.find(({ member }) => !names.includes(member.name));
    if (unknown !== undefined) return `${name} does not know ${unknown.member.name} as a working replica`;
  }
  return null;
}

/** Whether a write to the same slot as `sample` was sent after this time and acknowledged. */
export function hasWrittenSince({ writes }: Scene, sample: Write, sinceMs: number): boolean {
  const tag = /\{.*/.exec(sample.key)?.[0] ?? '';
  return writes.all.some(
    ({ key, sentMs, acknowledgedMs }) => sentMs >= sinceMs && acknowledgedMs !== null && key.endsWith(tag),
  );
}
