/**
 * No move of a slot hides a key, loses its last value or brings a deleted key back, whichever node fails meanwhile. This holds
 * for durable shards. In every cluster a master has no keys of other masters' slots in the end.
 */
import type { Slot } from '../../../src/cluster/view/slots.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import { textOf } from '../../../src/data/value-types/string/string.js';
import { isSharded } from '../plan/plan.js';
import { finalMasters } from '../run/final-masters.js';
import type { Scene } from '../run/scene.js';
import type { ProbedKey } from '../workload/key-prober.js';

export function checkMovedKeys(scene: Scene): void {
  const hasShards = isSharded(scene.plan);
  if (scene.plan.kind !== 'cluster' && !hasShards) return;
  const check = (key: ProbedKey, value: string | null, server: string): void => {
    const keepsWrites = hasShards ? scene.lossWindows.isEmpty : scene.losses?.isToleranceExceeded === false;
    if (!keepsWrites || !scene.mode.wasAlwaysGuaranteed) return;
    if (value === key.acknowledged || key.unknown.has(value)) return;
    scene.violate('moved-keys', `${server} ${describe(key, value)}`);
  };
  scene.on('key-probed', check);
  scene.on('settled', () => {
    for (const { member, service } of finalMasters(scene)) {
      const { keyspace } = service.server;
      const isOwn = (slot: number): boolean => service.cluster?.view.myself.slots.has(slot as Slot) === true;
      for (const key of [...scene.probedKeys.values()].filter(({ name }) => isOwn(keySlot(name)))) {
        const entry = keyspace.databases[0].get(key.name);
        check(key, entry === undefined ? null : textOf(entry), member.name);
      }
      // A replica may take over with the dataset of another shard. The checker `shard-data` judges that.
      if (!hasShards && !scene.plan.faults.some(({ kind }) => kind === 'slot-fix')) continue;
      const foreign = keyspace.slotIndex
        ?.occupiedSlots()
        .find((slot) => !isOwn(slot) && keyspace.hiddenSlots?.has(slot) !== true);
      if (foreign !== undefined)
        scene.violate(
          'moved-keys',
          `${member.name} keeps keys of slot ${foreign}, which belongs to another master`,
        );
    }
  });
}

function describe({ name, acknowledged }: ProbedKey, value: string | null): string {
  if (value === null) return `hides or has lost ${name}, which was set to ${acknowledged}`;
  if (acknowledged === null) return `brings back the deleted key ${name} with the value ${value}`;
  return `has the value ${value} for ${name}, which was set to ${acknowledged}`;
}
