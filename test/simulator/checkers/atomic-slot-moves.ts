/**
 * Rule `whole-slots`: after an atomic slot migration the target has all keys of the slots with the same values, and no others.
 *
 * The source still has the keys at that point, and its clients wait. Keys with a TTL are ignored, because the nodes' clocks differ. The
 * source's epoch stays below the one that it has granted, or it would reclaim the slots. With shard elections epochs do not decide slot
 * ownership, and one-serving-shard.ts checks the owners.
 */
import { digestOfEntry } from '../../../src/engine/commands/debug/digest.js';
import { parseRanges } from '../../../src/cluster/view/slot-ranges.js';
import type { DataService } from '../../../src/instance/launch/data-server.js';
import type { Scene } from '../run/scene.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { electsInShard } from '../run/leadership.js';
import { isSharded } from '../plan/plan.js';

export function checkAtomicSlotMoves(scene: Scene): void {
  if (scene.plan.kind !== 'cluster' && !isSharded(scene.plan)) return;
  const checked = new Set<string>();
  scene.on('turn', (member, service) => {
    const migrations = service.cluster?.actions.slotMigrations;
    if (migrations === undefined) return;
    if (!electsInShard(scene, member)) checkGrant(scene, member, service);
    for (const { name, operation, state, sourceId, ranges } of migrations.list) {
      if (operation !== 'IMPORT' || state !== 'success' || checked.has(name)) continue;
      checked.add(name);
      const source = scene.dataServers.find(
        ({ service: other }) => other.cluster?.view.myself.id === sourceId,
      );
      const slots = parseRanges(ranges);
      if (slots === null) continue;
      scene.emit('slots-taken', member, slots);
      if (source === undefined) continue;
      const sent = keysOf(source.member, source.service, slots);
      const imported = keysOf(member, service, slots);
      for (const key of new Set([...sent.keys(), ...imported.keys()])) {
        if (sent.get(key) === imported.get(key)) continue;
        const problem = describe(sent.get(key), imported.get(key));
        scene.violate(
          'whole-slots',
          `${member.name} takes slots from ${source.member.name}, but ${key} ${problem}`,
        );
        return;
      }
    }
  });
}

function checkGrant(scene: Scene, { name }: SimulatedMember, { cluster }: DataService): void {
  const granted = cluster?.actions.slotMigrations.grantedEpoch ?? null;
  if (cluster === null || granted === null) return;
  const { configEpoch } = cluster.view.myself;
  if (configEpoch >= granted)
    scene.violate(
      'whole-slots',
      `${name} claims slots in epoch ${configEpoch} that it has granted in ${granted}`,
    );
}

function describe(sent: string | undefined, imported: string | undefined): string {
  if (imported === undefined) return 'is missing';
  return sent === undefined ? 'does not exist there' : 'has another value';
}

/** The digests of the keys that do not expire. */
function keysOf(
  member: SimulatedMember,
  { server }: DataService,
  slots: Iterable<number>,
): Map<string, string> {
  const [database] = server.keyspace.databases;
  const digests = new Map<string, string>();
  for (const slot of slots) {
    for (const key of server.keyspace.slotIndex?.keysIn(slot) ?? []) {
      const entry = database.get(key);
      if (entry !== undefined && entry.expiresAtMs === null)
        digests.set(key, digestOfEntry(entry, member.process.hash));
    }
  }
  return digests;
}
