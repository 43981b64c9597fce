/** Checks the proxy's disconnection of a client that has written. It is justified only if the client may have lost a write. */
import { isMaster } from '../run/leadership.js';
import type { Scene } from '../run/scene.js';

/** Called when a client connects. Returns the function to call when the proxy closes it. */
export function checkDisconnect(scene: Scene, problem: string): () => void {
  const sentMs = scene.nowMs;
  if (!firstMasters.has(scene)) {
    firstMasters.set(scene, historiesOfMasters(scene));
    // A replaced master that was never demoted can become the master again, with the same history.
    scene.on('failover-event', (_member, { kind }) => {
      if (kind === 'promoted') firstMasters.set(scene, null);
    });
  }
  return () => {
    if (historiesOfMasters(scene) === firstMasters.get(scene))
      return scene.violate('proxy-errors', `${problem}, although no master was replaced`);
    const span = { sentMs, repliedAtMs: scene.nowMs };
    scene.on('settled', () => {
      if (scene.lossWindows.judge()(span) === null) scene.violate('proxy-errors', problem);
      else scene.emit('counted', 'writers that the proxy has closed');
    });
  };
}

const firstMasters = new WeakMap<Scene, string | null>();

function historiesOfMasters({ dataServers }: Scene): string {
  return dataServers
    .filter(({ service }) => isMaster(service))
    .map(({ service }) => `${service.server.runId} ${service.replication.history.identity.replid}`)
    .join();
}
