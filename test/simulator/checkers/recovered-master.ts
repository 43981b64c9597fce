/**
 * A fast election never votes out a master that answers the voter, because that master may have taken writes since it was marked as FAIL.
 * Manual failovers, durable shards and masters that are unfit are exempt.
 */
import type { Scene } from '../run/scene.js';

export function checkRecoveredMaster(scene: Scene): void {
  /** For each candidate and epoch, whether any of its requests was exempt. */
  const exemptions = new Map<string, boolean>();
  scene.on('composed', ({ name, dataService }) => {
    const cluster = dataService?.cluster;
    if (!cluster) return;
    const { voter, candidate: local } = cluster['components'].receiver['dependencies'];
    const { messenger, context, group, masterHealth, manualFailover } = local['dependencies'];
    // Requests and their handling have no events, so the methods are wrapped.
    const send = messenger.requestVotes.bind(messenger);
    messenger.requestVotes = (flags, except) => {
      const { id, master } = cluster.view.myself;
      const key = `${id} ${cluster.view.currentEpoch}`;
      const isExempt =
        context.values['cluster-election-delay'] !== 'fast' ||
        manualFailover.isReady ||
        group.record !== null ||
        (master !== null && masterHealth.isUnfit(master));
      exemptions.set(key, isExempt || exemptions.get(key) === true);
      send(flags, except);
    };
    const handle = voter.handleRequest.bind(voter);
    voter.handleRequest = (candidate, header) => {
      const { master } = candidate;
      const votedBefore = cluster.view.lastVoteEpoch;
      handle(candidate, header);
      if (master === null || cluster.view.lastVoteEpoch === votedBefore) return;
      if (exemptions.get(`${candidate.id} ${header.currentEpoch}`) === true) return;
      const { pingSentMs, pongReceivedMs } = master;
      if (pingSentMs === 0 && context.nowMs - pongReceivedMs < context.nodeTimeoutMs)
        scene.violate('recovered-master', `${name} votes against a master that responds`);
    };
  });
}
