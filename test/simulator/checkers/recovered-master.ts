/**
 * A master that has recovered is not voted out by a request that Redis would not have sent yet, because it may have taken writes since the
 * first one.
 */
import type { Scene } from '../run/scene.js';

export function checkRecoveredMaster(scene: Scene): void {
  scene.on('composed', ({ name, dataService }) => {
    const cluster = dataService?.cluster;
    if (!cluster) return;
    const { voter } = cluster['components'].receiver['dependencies'];
    // The kind of a request has no event, so the method is wrapped.
    const handle = voter.handleRequest.bind(voter);
    voter.handleRequest = (candidate, header) => {
      const { master } = candidate;
      const votedBefore = cluster.view.lastVoteEpoch;
      handle(candidate, header);
      if (!header.isRepeated || master === null || cluster.view.lastVoteEpoch === votedBefore) return;
      const { pingSentMs, pongReceivedMs, failedAtMs } = master;
      const isFresh = cluster['context'].nowMs - pongReceivedMs < cluster['context'].nodeTimeoutMs;
      if (pingSentMs === 0 && pongReceivedMs > failedAtMs && isFresh)
        scene.violate('recovered-master', `${name} grants a repeated request against a master that responds`);
    };
  });
}
