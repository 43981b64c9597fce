/**
 * A durable group loses no acknowledged write: every server that begins a term as master has all writes that were acknowledged before, and
 * the final masters have all of them.
 *
 * If more nodes have lost their data together than the group tolerates, only the writes that another server of the group still has are
 * required, unless they have been in another shard since. No write is required of a master for which the operator has accepted a loss.
 *
 * Under `vedette serve` only the writes of serve/excused-losses.ts may be missing. A withheld group has a master, so that it can be
 * restored. That master is judged as soon as it is released, or acknowledges a client's write.
 */
import { DATASET_DIRECTIVE } from '../../../src/instance/administration/managed-dataset-identity.js';
import type { DataService } from '../../../src/instance/launch/data-server.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import type { Slot } from '../../../src/cluster/view/slots.js';
import { groupOf } from '../plan/server-names.js';
import { processName } from '../run/histories.js';
import { isLeading, isMaster } from '../run/leadership.js';
import type { Scene } from '../run/scene.js';
import type { Write } from '../workload/write-ledger.js';
import type { SimulatedMember } from '../world/simulated-member.js';

export function checkDurableWrites(scene: Scene): void {
  const { losses, machines } = scene;
  // Plain servers lose writes by design. linearizable.ts shows what their clients see of it.
  if ((scene.plan.durability?.acknowledgements ?? 0) === 0) return;
  /** The terms of leading processes that were checked. */
  const checked = new Set<string>();
  const hasBeenAway = watchMoves(scene);
  const check = (member: SimulatedMember, service: DataService, untilMs = Infinity): void => {
    if (scene.mode.areGuaranteesSuspended) return;
    const missing = missingAt(scene, service).filter(
      (write) =>
        write.acknowledgedMs! < untilMs &&
        !scene.mode.unguaranteed.has(write) &&
        (machines === null || machines.excuseOf(write) === null),
    );
    if (missing.length === 0) return;
    const kept =
      losses?.isToleranceExceeded === true
        ? missing.filter((write) => isInGroupOf(member, scene, write) && !hasBeenAway(member, write))
        : missing;
    if (kept.length === 0) return;
    const [{ key, server, acknowledgedMs }] = kept;
    const first = `first ${key}, acknowledged by ${server} at ${(acknowledgedMs! / 1000).toFixed(3)} s`;
    scene.violate(
      'durable-writes',
      `${member.name} leads without ${kept.length} acknowledged writes, ${first}`,
    );
  };
  scene.on('turn', (member, service) => {
    if (!scene.isBuilt) return;
    const { record, servesAlone } = service.replication.group;
    if (record === null || servesAlone || !isLeading(service) || isWithheld(service)) return;
    const term = `${processName(member)} ${record.term.number}`;
    if (checked.has(term)) return;
    checked.add(term);
    check(member, service);
  });
  // A server that acknowledges a write is judged whatever it says about its term.
  scene.on('acknowledged', ({ server, key, sentMs }) => {
    const master =
      machines === null ? undefined : scene.dataServers.find(({ member }) => member.name === server);
    if (master?.service.server.keyspace.databases[0].exists(key) !== true) return;
    const history = `${processName(master.member)} ${master.service.replication.history.identity.replid}`;
    if (!checked.has(history)) check(master.member, master.service, sentMs);
    checked.add(history);
  });
  scene.on('settled', () => {
    // Every shard or group has one master, and the members agree on it.
    for (const { member, service } of scene.dataServers) if (isMaster(service)) check(member, service);
  });
}

function isWithheld({ server }: DataService): boolean {
  return server.config.values[DATASET_DIRECTIVE].includes('"isWithheld":true');
}

function missingAt(scene: Scene, { server, cluster }: DataService): Write[] {
  const [database] = server.keyspace.databases;
  // The target of a move may have the keys of such a slot. moved-keys.ts checks that clients find them.
  const isWhollyHere = (slot: Slot): boolean => {
    if (cluster === null) return true;
    const { myself, migratingTo, slotsInDoubt } = cluster.view;
    return myself.slots.has(slot) && !migratingTo.has(slot) && slotsInDoubt?.has(slot) !== true;
  };
  return scene.writes.all.filter(
    ({ acknowledgedMs, key }) =>
      acknowledgedMs !== null && !database.exists(key) && isWhollyHere(keySlot(key) as Slot),
  );
}

/**
 * Another shard may have the key in an old snapshot, from before its slot has moved. So may a new server that has ended before it
 * saved a record of the group. No election can bring that back.
 */
function isInGroupOf({ name }: SimulatedMember, scene: Scene, { key }: Write): boolean {
  return scene.dataServers.some(
    ({ member, service }) =>
      groupOf(member.name) === groupOf(name) &&
      service.replication.group.record !== null &&
      service.server.keyspace.databases[0].exists(key),
  );
}

/**
 * Tells whether a key has moved to another shard after its write. If it has come back, a short history may have it from before the
 * move, while the longest one ends between the two moves.
 */
function watchMoves(scene: Scene): (member: SimulatedMember, write: Write) => boolean {
  const moves: { readonly to: string; readonly keys: ReadonlySet<string> }[] = [];
  scene.on('key-taken', ({ name }, key) => moves.push({ to: groupOf(name), keys: new Set([key]) }));
  scene.on('slots-taken', ({ name }, slots) => {
    const keys = scene.writes.all.flatMap(({ key }) => (slots.has(keySlot(key) as Slot) ? key : []));
    moves.push({ to: groupOf(name), keys: new Set(keys) });
  });
  return ({ name }, { key }) => moves.some(({ to, keys }) => to !== groupOf(name) && keys.has(key));
}
