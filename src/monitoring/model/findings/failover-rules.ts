/** Findings about masters that are down, and about replicas that could not replace them. */
import { listed } from '../../format.js';
import { canLogIn, linkCheck } from '../election.js';
import type { Finding } from '../status.js';
import type { Candidate, Group, Server } from '../topology.js';
import { demandsTooManyReplicas } from '../writes.js';
import { relieve } from './client-rules.js';
import { mendOrders } from './evidence-rules.js';
import { allServers, type Rule, type Scene } from './rule.js';
import type { Shell } from './shell.js';

export const FAILOVER_RULES: readonly Rule[] = [noAnswer, masterDown, uncoveredSlots, noSuccessor, openSlots];

function* noAnswer({ readings, topology, shell }: Scene): Iterable<Finding> {
  const { seeds, byAddress, names, mode } = readings;
  const isSilent = topology.sentinels.length === 0 && allServers(topology).length === 0;
  if (isSilent) {
    const problems = seeds.flatMap((seed) => byAddress.get(seed)?.problem ?? []);
    const option = mode === 'sentinel' ? '--sentinel-password' : '--password';
    const advice = problems.some(({ kind }) => kind === 'denied') ? ` Give the password with ${option}.` : '';
    const isStopped = shell.isServed && problems.every(({ kind }) => kind === 'refused');
    yield {
      code: 'no-answer',
      severity: 'down',
      title: mode === 'sentinel' ? 'No sentinel answers' : 'No node answers',
      members: seeds,
      reason: `${listed([...new Set(problems.map(({ text }) => text.replace(/\.$/, '')))])}.${advice}`,
      commands: isStopped
        ? [shell.start({ lastAnswer: null }, 'server')]
        : seeds.map((address) => shell.at({ address }, 'PING')),
    };
    return;
  }
  const unknown = names.filter((name) => !topology.groups.some((group) => group.name === name));
  if (mode === 'cluster' || (names.length > 0 && unknown.length === 0)) return;
  const [sentinel] = topology.sentinels;
  yield {
    code: 'no-answer',
    severity: 'down',
    title: `No sentinel monitors ${unknown.length === 0 ? 'a master' : listed(unknown)}`,
    members: [sentinel.address],
    reason: 'Clients that ask the sentinels find no master.',
    commands: [shell.change(sentinel, 'SENTINEL', 'MONITOR', unknown[0] ?? 'NAME', 'HOST', 'PORT', 'QUORUM')],
  };
}

function* masterDown({ groups, shell }: Scene): Iterable<Finding> {
  for (const { master, replicas, verdict } of groups) {
    if (verdict.outage === null) continue;
    const stopped = [master, ...replicas].filter(({ isAlive }) => !isAlive);
    yield {
      code: 'master-down',
      severity: 'down',
      title: 'A master takes no writes',
      members: [master.address],
      reason: `The cause: ${verdict.outage}.`,
      commands:
        stopped.length > 0
          ? stopped.map((server) => shell.start(server, 'server'))
          : (relieve(master, shell) ?? unblock(master, replicas, shell)),
    };
  }
}

/** The commands for a master that runs, and that an order of the operator may keep from writing. */
function unblock(master: Server, replicas: readonly Server[], shell: Shell): string[] {
  if (demandsTooManyReplicas(master, replicas))
    return [shell.at(master, 'CONFIG', 'SET', 'min-replicas-to-write', replicas.length - 1)];
  return [
    master.answer?.write?.code === 'TIMEOUT'
      ? shell.at(master, 'CLIENT', 'UNPAUSE')
      : shell.at(master, 'INFO'),
  ];
}

function* uncoveredSlots({ topology, shell }: Scene): Iterable<Finding> {
  if (topology.uncovered.length === 0) return;
  const [node] = allServers(topology).filter(({ answer }) => answer !== null);
  yield {
    code: 'uncovered-slots',
    severity: 'down',
    title: 'Slots have no master',
    members: [],
    reason: `No node serves the keys of ${listed(topology.uncovered)}.`,
    commands: [shell.manager('fix', node.address)],
  };
}

function* noSuccessor({ groups, shell }: Scene): Iterable<Finding> {
  for (const group of groups) {
    const { master, replicas, replicaObstacle } = group;
    if (replicaObstacle === null) continue;
    const common = { severity: 'at-risk', members: [master.address] } as const;
    if (replicas.length === 0) {
      const reason = 'Nothing can take over, and the data exist only once.';
      yield {
        ...common,
        code: 'no-replica',
        title: 'A master has no replica',
        reason,
        commands: [shell.addReplica(master)],
      };
      continue;
    }
    const commands = replicas.flatMap((replica) => mendReplica(replica, group, shell));
    yield {
      ...common,
      code: 'no-successor',
      title: 'No replica can take over',
      reason: `The cause: ${replicaObstacle}.`,
      commands: commands.length > 0 ? commands : [shell.addReplica(master)],
    };
  }
}

function mendReplica(replica: Candidate, group: Group, shell: Shell): string[] {
  const { limits, master } = group;
  const { facts, info } = replica;
  if (!replica.isAlive) return [shell.start(replica, 'server')];
  // Such a replica needs its master. Without the master the operator can only give up the data.
  if (facts.isUnsynchronised === true)
    return [master.isAlive ? shell.at(replica, 'INFO', 'replication') : shell.start(master, 'server')];
  if (facts.priority === 0) return [shell.set(replica, 'replica-priority', 100)];
  if (replica.answer?.cluster?.myself.flags.has('nofailover')) {
    return [shell.set(replica, 'cluster-replica-no-failover', 'no')];
  }
  if (limits.membersOnly && facts.durable === null) {
    return [
      shell.set(replica, 'min-replicas-to-acknowledge', master.info.get('min_replicas_to_acknowledge') ?? 1),
    ];
  }
  if (limits.membersOnly && group.replicas.some((other) => other !== replica && !canLogIn(replica, other)))
    return [shell.set(replica, 'masterauth', 'PASSWORD')];
  if (group.replicas.some((other) => other.isAlive && linkCheck(replica, other)?.code === 'no-answer'))
    return [shell.at(replica, 'CONFIG', 'CKFAILOVER')];
  const forOrders = mendOrders(group, replica, shell);
  if (forOrders.length > 0) return forOrders;
  return info.get('master_link_status') === 'up' ? [] : [shell.at(replica, 'INFO', 'replication')];
}

function* openSlots({ topology, shell }: Scene): Iterable<Finding> {
  const open = allServers(topology).flatMap(({ address, answer }) => {
    const { migrating = [], importing = [] } = answer?.cluster?.myself ?? {};
    return [...migrating, ...importing].map(([slot]) => ({ address, slot }));
  });
  if (open.length === 0) return;
  yield {
    code: 'open-slot',
    severity: 'advice',
    title: `Open slots: ${listed([...new Set(open.map(({ slot }) => String(slot)))])}`,
    members: open.map(({ address }) => address),
    reason: 'A move of keys has begun and has not ended. If no move is running, complete it.',
    commands: [shell.manager('fix', open[0].address)],
  };
}
