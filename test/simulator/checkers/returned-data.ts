/**
 * A server of a durable group that has restarted or rewound its AOF has its master's state as soon as both are at the same offset: the keys
 * with their expiry times, and the number of writes in each proxy session.
 */
import type { DataService } from '../../../src/instance/launch/data-server.js';
import { keptBySessionBytes } from '../plan/knobs.js';
import type { Scene } from '../run/scene.js';
import { describeDifference, digestOfDataset } from './dataset-digest.js';

export function checkReturnedData(scene: Scene): void {
  const returning = new Set<string>();
  const ended = watchEndedSessions(scene);
  const mayLack = (id: string): boolean => ended.has(id) || keptBySessionBytes(scene.plan) === 0;
  scene.on('ending', ({ name }) => returning.add(name));
  scene.on('rewinding', ({ name }) => returning.add(name));
  scene.on('turn', ({ name }, service) => {
    const { asReplica, group, history } = service.replication;
    if (!returning.has(name) || !group.isEnabled || asReplica?.link.isUp !== true) return;
    const master = scene.dataServers.find(
      ({ service: { replication } }) =>
        replication.group.isLeading &&
        replication.history.identity.replid === history.identity.replid &&
        replication.history.offset === history.offset,
    );
    if (master === undefined || !isIdle(master.service) || !isIdle(service)) return;
    returning.delete(name);
    const difference = differenceOf(service, master.service, mayLack);
    if (difference !== null)
      scene.violate(
        'returned-data',
        `${name} has returned, and differs from ${master.member.name} in ${difference}`,
      );
  });
}

/** Null if the replica has the master's state. It may still have sessions that the master has just ended. */
export function differenceOf(
  replica: DataService,
  master: DataService,
  mayLack?: (sessionId: string) => boolean,
): string | null {
  const [mine, theirs] = [replica, master].map(({ server }) => server.keyspace.databases);
  if (digestOfDataset(mine) !== digestOfDataset(theirs)) return describeDifference(mine, theirs);
  for (const { id, writes } of master.sessions.table.all()) {
    const known = replica.sessions.table.find(id)?.writes ?? (mayLack?.(id) === true ? writes : 0);
    if (known !== writes) return `the session ${id}: ${known} and ${writes} writes`;
  }
  return null;
}

/** A master replicates the end of a session with its next tick. If it is replaced before that, only its successor has the session. */
function watchEndedSessions(scene: Scene): ReadonlySet<string> {
  const ended = new Set<string>();
  scene.on('composed', ({ dataService }) => {
    if (dataService === null) return;
    const { table } = dataService.sessions;
    const remove = table.remove.bind(table);
    table.remove = (session) => {
      if (dataService.server.role === 'master') ended.add(session.id);
      remove(session);
    };
  });
  return ended;
}

function isIdle({ server }: DataService): boolean {
  return server.propagation.isEmpty && !server.suspension.isActive;
}
