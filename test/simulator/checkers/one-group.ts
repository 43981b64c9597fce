/**
 * Two members of `vedette serve` never have the ids of different groups. The exception is a machine that no member of the newer group
 * lists: if all listed disks are empty, the new group cannot know of it.
 */
import type { Scene } from '../run/scene.js';
import { storedStates } from '../serve/member-states.js';

export function checkOneGroup(scene: Scene): void {
  const world = scene.machines?.world;
  if (world === undefined) return;
  /** The group ids, in the order in which the groups were formed. */
  const knownIds = new Set<string>();
  const check = (): void => {
    const idsByHost = new Map(
      [...storedStates(world)].flatMap(([host, { group }]) => (group === null ? [] : [[host, group.id]])),
    );
    for (const id of idsByHost.values()) knownIds.add(id);
    const order = [...knownIds];
    for (const [host, id] of idsByHost) {
      const { members, witnesses = [] } = world.machine(host).options;
      const older = [...members, ...witnesses].find(
        (other) => order.indexOf(idsByHost.get(other) ?? id) < order.indexOf(id),
      );
      if (older !== undefined)
        return scene.violate('one-group', `${older} and ${host} have different groups`);
    }
  };
  // A member starts its components after it has saved a group, and only a fault removes a group from a data directory.
  scene.on('composed', check);
  scene.on('fault', check);
  scene.on('settled', check);
}
