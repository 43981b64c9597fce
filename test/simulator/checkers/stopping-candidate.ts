/**
 * A replica that is shutting down starts no election by itself, because the others would have to replace it again, and could need its vote
 * for that. It may win an election that it began earlier, or that an operator or a sentinel has requested.
 */
import type { DataService } from '../../../src/instance/launch/data-server.js';
import type { Scene } from '../run/scene.js';

export function checkStoppingCandidate(scene: Scene): void {
  /** The processes that began the final work of a shutdown as replicas outside an election. */
  const stopping = new WeakSet<DataService>();
  scene.on('composed', ({ dataService }) =>
    dataService?.server.shutdown.addParticipant({
      report: () => {
        const { asReplica, group } = dataService.replication;
        const { isCampaigning, isElected } = group.status();
        if (asReplica !== null && !isCampaigning && !isElected) stopping.add(dataService);
      },
    }),
  );
  scene.on('turn', ({ name }, service) => {
    if (!stopping.has(service)) return;
    const { group } = service.replication;
    if (!service.server.shutdown.isFinishing) stopping.delete(service);
    else if (group.stateName === 'leading' && !group.status().wasPromotedOnRequest && !group.servesAlone)
      scene.violate('stopping-candidate', `${name} has won an election during its shutdown`);
  });
}
