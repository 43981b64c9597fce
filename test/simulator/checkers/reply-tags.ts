/** No proxy detects a reply that belongs to another command. The check protects the client, but each mismatch is a bug. */
import type { Scene } from '../run/scene.js';

export function checkReplyTags(scene: Scene): void {
  const check = (): void => {
    for (const [host, { proxy }] of scene.world.proxyOwners) {
      if (proxy !== null && proxy.counters.replyMismatches > 0 && scene.violations.length === 0)
        scene.violate('reply-tags', `the proxy on ${host} has detected a reply mismatch`);
    }
  };
  scene.on('turn', check);
  scene.on('settled', check);
}
