/**
 * Elections for different masters do not void each other: a sentinel refuses its vote to another one only because of a vote, a
 * configuration or a candidate for the same master.
 */
import type { Scene } from '../run/scene.js';

export function checkSeparateElections(scene: Scene): void {
  scene.on('composed', ({ name, sentinelService }) => {
    if (sentinelService === null) return;
    const { downQueries, ledger, failovers } = sentinelService.sentinel;
    // A refusal has no event, so the method is wrapped.
    const answer = downQueries.respond.bind(downQueries);
    downQueries.respond = (master, epoch, candidate, reply) => {
      const isOwed =
        candidate !== null &&
        master.peers.get(candidate)?.protocol === 'extended' &&
        epoch > ledger.voteOn(master.name).epoch &&
        epoch > master.recordedConfiguration.epoch &&
        !failovers.isCommittedAgainst(master, candidate);
      answer(master, epoch, candidate, reply);
      if (!isOwed || ledger.voteOn(master.name).epoch >= epoch) return;
      const text = `${name} refuses its vote about ${master.name} in epoch ${epoch} because of another master`;
      scene.violate('separate-elections', text);
    };
  });
}
