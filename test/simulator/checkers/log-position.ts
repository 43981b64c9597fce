/**
 * A server that starts from its AOF resumes at exactly the replication position of its dataset. So once it has resumed a master's stream
 * and both are at the same offset, both have the same dataset. It also never starts at a later position than its previous process had
 * reached.
 */
import type { DataService } from '../../../src/instance/launch/data-server.js';
import { describeDifference, digestOfDataset } from './dataset-digest.js';
import type { Position } from '../run/histories.js';
import type { Scene } from '../run/scene.js';

export function checkLogPosition(scene: Scene): void {
  /** By member: the position that its previous process had reached. */
  const reached = new Map<string, Position>();
  /** The members that have started from a log with a position, and that have not been compared with a master yet. */
  const resuming = new Set<string>();
  scene.on('ending', ({ name, dataService }) => {
    resuming.delete(name);
    if (dataService === null || dataService.server.persistenceStatus.loading !== null) return;
    reached.set(name, positionOf(dataService));
  });
  scene.on('started', ({ name, dataService }) => {
    const before = reached.get(name);
    const start = dataService === null ? null : loadedPosition(dataService);
    if (start === null) return;
    resuming.add(name);
    if (before?.replid === start.replid && start.offset > before.offset) {
      const text = `${name} starts from its log at ${start.offset}, but it had only come to ${before.offset}`;
      scene.violate('log-position', text);
    }
  });
  scene.on('turn', ({ name }, service) => {
    if (!resuming.has(name)) return;
    const { server, replication } = service;
    const { asReplica, history } = replication;
    // The dataset does not come from the log any more: a master has written, or a replica loads a snapshot.
    if (asReplica === null ? history.unchangedPosition === null : asReplica.progress !== null)
      resuming.delete(name);
    if (asReplica?.link.isUp !== true || !resuming.has(name)) return;
    const { address, port } = masterOf(service);
    const master = scene.dataServers.find(({ member }) => member.address === address && member.port === port);
    if (master === undefined || !master.service.server.propagation.isEmpty) return;
    const [mine, theirs] = [positionOf(service), positionOf(master.service)];
    if (mine.replid !== theirs.replid || mine.offset !== theirs.offset) return;
    resuming.delete(name);
    const databases = [server.keyspace.databases, master.service.server.keyspace.databases] as const;
    if (digestOfDataset(databases[0]) === digestOfDataset(databases[1])) return;
    const difference = describeDifference(databases[0], databases[1]);
    const text = `${name} resumed from its log and differs from ${master.member.name} in ${difference}`;
    scene.violate('log-position', text);
  });
}

function positionOf({ replication: { history } }: DataService): Position {
  return { replid: history.identity.replid, offset: history.offset };
}

/** The position of a server that has loaded a log; null if the log has none. */
function loadedPosition({ server, replication }: DataService): Position | null {
  return server.config.values.appendonly ? replication.streamPosition : null;
}

function masterOf({ replication }: DataService): { readonly address: string; readonly port: number } {
  const link = replication.asReplica?.link;
  return { address: link?.host ?? '', port: link?.port ?? 0 };
}
