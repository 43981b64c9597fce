/** The data servers of runs without a cluster: their configuration, and the check of their final state. */
import { knobLines } from '../plan/knobs.js';
import {
  durabilityLines,
  eventLines,
  integrityLines,
  guardLines,
  persistenceLines,
  type ReplicationPlan,
  type SentinelPlan,
} from '../plan/plan.js';
import type { SimulatedSentinels } from '../world/simulated-sentinels.js';
import type { LogLevel } from '../../../src/base/log/logger.js';

const OTHER_GROUP = ['stranger-1', 'stranger-2'];

export function startServers(
  world: SimulatedSentinels,
  plan: SentinelPlan | ReplicationPlan,
  logLevel: LogLevel,
): void {
  const { topology, clocks } = plan;
  const names = ['server-1', ...topology.upstreams.map((_, index) => `server-${index + 2}`)];
  names.forEach((name, index) => {
    const upstream = index === 0 ? null : topology.upstreams[index - 1];
    world.startServer(name, upstream, serverLines(plan, name), { logLevel, clock: clocks.get(name) });
  });
}

/** Starts a further replica. */
export function addReplica(
  world: SimulatedSentinels,
  plan: SentinelPlan | ReplicationPlan,
  { name, master, logLevel }: { readonly name: string; readonly master: string; readonly logLevel: LogLevel },
): void {
  world.startServer(name, master, serverLines(plan, name), { logLevel });
}

function serverLines(plan: SentinelPlan | ReplicationPlan, name: string): string[] {
  const { topology } = plan;
  return [
    `repl-backlog-size ${topology.backlogBytes}`,
    `repl-diskless-sync ${topology.isDiskless ? 'yes' : 'no'}`,
    'repl-timeout 10',
    ...persistenceLines(plan),
    ...durabilityLines(plan, name),
    ...eventLines(plan),
    ...integrityLines(plan),
    ...knobLines(plan),
    ...guardLines(plan, name),
  ];
}

/** Starts a master and its replica that no sentinel monitors. */
export function startOtherGroup(world: SimulatedSentinels, logLevel: LogLevel): void {
  world.startServer(OTHER_GROUP[0], null, [], { logLevel });
  world.startServer(OTHER_GROUP[1], OTHER_GROUP[0], [], { logLevel });
}

/**
 * The reason why the other servers do not all follow the master, directly or not, with its whole stream; null: they do.
 */
export function replicationProblem(world: SimulatedSentinels, masterName: string): string | null {
  const master = world.members.find(({ name }) => name === masterName)?.dataService ?? null;
  if (master === null) return `${masterName} does not run`;
  if (!master.replication.isMaster) return `${masterName} is a replica`;
  const { identity, offset } = master.replication.history;
  for (const member of world.members) {
    if (member.kind !== 'server' || member.name === masterName || OTHER_GROUP.includes(member.name)) continue;
    const service = member.dataService;
    if (service === null) return `${member.name} does not run`;
    const { asReplica, history } = service.replication;
    if (asReplica === null) return `${member.name} is a master, too`;
    if (!asReplica.link.isUp) return `${member.name} has no link to its master`;
    if (history.identity.replid !== identity.replid) return `${member.name} has another history`;
    if (history.offset !== offset) return `${member.name} is at ${history.offset} of ${offset}`;
  }
  return null;
}
