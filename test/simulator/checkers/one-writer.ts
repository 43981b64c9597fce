/** No file is open for two writers, and no file is replaced by two callers at the same time. The virtual disk notices both. */
import type { Scene } from '../run/scene.js';

export function checkOneWriter(scene: Scene): void {
  scene.world.virtualWorld.onSecondWriter = (text) => scene.violate('one-writer', text);
}
