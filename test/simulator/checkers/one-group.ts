/** The folders of the members of `vedette serve` never have the ids of two groups. */
import type { Scene } from '../run/scene.js';
import { DIRECTORY } from '../serve/served-world.js';

export function checkOneGroup(scene: Scene): void {
  const world = scene.machines?.world;
  if (world === undefined) return;
  const look = (): void => {
    const hostsByGroup = new Map<string, string>();
    for (const host of world.machines.keys()) {
      const text = world.virtualWorld.host(host).disk.text(`${DIRECTORY}/member/member.json`) ?? '';
      const id = /"group": \{\s*"id": "(\w+)"/.exec(text)?.[1];
      if (id !== undefined) hostsByGroup.set(id, host);
    }
    if (hostsByGroup.size > 1)
      scene.violate('one-group', `${[...hostsByGroup.values()].join(' and ')} have different groups`);
  };
  // A member starts its parts when it has saved a group, and only a fault takes a group from a folder.
  scene.on('composed', look);
  scene.on('fault', look);
  scene.on('settled', look);
}
