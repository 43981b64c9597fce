/** Findings about masters that are down, and about replicas that could not replace them. */
import { listed } from '../../format.js';
import { canLogIn, fileProblem, linkCheck } from '../election.js';
import { isGettingData } from '../replica-facts.js';
import type { Candidate, Group, Peer, Server } from '../topology.js';
import { demandsTooManyReplicas, lacksReplicas } from '../writes.js';
import { isOverloaded, relieve } from './client-rules.js';
import { mendOrders, refusingLogin } from './evidence-rules.js';
import {
  allServers,
  blame,
  blameFaulty,
  type Blame,
  type Observation,
  type Rule,
  type Scene,
} from './rule.js';
import { PASSWORD, type Shell, type Step } from './shell.js';

export const FAILOVER_RULES: readonly Rule[] = [noAnswer, masterDown, uncoveredSlots, noSuccessor, openSlots];

function* noAnswer({ readings, topology, shell }: Scene): Iterable<Observation> {
  const { seeds, byAddress, names, mode } = readings;
  const isSilent = topology.sentinels.length === 0 && allServers(topology).length === 0;
  if (isSilent) {
    const problems = seeds.flatMap((seed) => byAddress.get(seed)?.problem ?? []);
    const subject = mode === 'cluster' ? 'node' : shell.isServed ? 'server' : 'sentinel';
    const option = subject === 'sentinel' ? '--sentinel-password' : '--password';
    const advice = problems.some(({ kind }) => kind === 'denied') ? ` Give the password with ${option}.` : '';
    const isStopped = shell.isServed && problems.every(({ kind }) => kind === 'refused');
    yield {
      code: 'no-answer',
      severity: 'down',
      title: `No ${subject} answers`,
      members: seeds,
      reason: `${listed([...new Set(problems.map(({ text }) => text.replace(/\.$/, '')))])}.${advice}`,
      commands: isStopped
        ? seeds.map((address) => shell.start({ address }, 'server'))
        : seeds.map((address) => shell.at({ address }, 'PING')),
      causedBy: isStopped ? [{ address: null, codes: ['member-down'] }] : [],
    };
    return;
  }
  const unknown = names.filter((name) => !topology.groups.some((group) => group.name === name));
  if (topology.sentinels.length === 0 || (names.length > 0 && unknown.length === 0)) return;
  const [sentinel] = topology.sentinels;
  yield {
    code: 'no-answer',
    severity: 'down',
    title: `No sentinel monitors ${unknown.length === 0 ? 'a master' : listed(unknown)}`,
    members: [sentinel.address],
    reason: 'Clients that ask the sentinels find no master.',
    commands: [
      shell.inWords(
        'Give each sentinel the address of the master, with SENTINEL MONITOR.',
        shell.change(sentinel, 'SENTINEL', 'MONITOR', unknown[0] ?? 'NAME', 'HOST', 'PORT', 'QUORUM'),
      ),
    ],
  };
}

function* masterDown(scene: Scene): Iterable<Observation> {
  const { groups, shell } = scene;
  for (const group of groups) {
    const { master, replicas, verdict } = group;
    if (verdict.outage === null) continue;
    const stopped = [master, ...replicas].filter(({ isAlive }) => !isAlive);
    yield {
      code: 'master-down',
      severity: 'down',
      title: 'A master accepts no writes',
      members: [master.address],
      reason: `The cause: ${verdict.outage}.`,
      commands:
        stopped.length > 0
          ? stopped.map((server) => shell.start(server, 'server'))
          : (relieve(master, shell) ?? unblock(master, replicas, shell)),
      causedBy: blamesForOutage(group, scene),
    };
  }
}

function blamesForOutage(group: Group, { groups, topology }: Scene): Blame[] {
  const { master, replicas, voters } = group;
  if (master.isAlive && lacksReplicas(master) && !demandsTooManyReplicas(master, replicas))
    return replicas
      .filter(({ isLinked }) => isLinked !== true)
      .map((each) => blame(each, 'broken-replication'));
  const refused = voters.filter((voter) => refusingLogin(voter, group).includes(master));
  if (refused.length > 0) return refused.map((voter) => blame(voter, 'passwords-differ'));
  // Room for more clients would not end this outage.
  if (master.answer?.write?.code === 'OOM' && isOverloaded(master)) return [];
  if (blameFaulty([master]).length > 0 || master.info.get('cluster_state') !== 'fail') return [blame(master)];
  return topology.uncovered.length > 0
    ? [{ address: null, codes: ['uncovered-slots'] }]
    : blameFaulty(groups.map((other) => other.master));
}

/** The commands for a master that runs, and that an order of the operator may keep from writing. */
function unblock(master: Server, replicas: readonly Server[], shell: Shell): Step[] {
  if (demandsTooManyReplicas(master, replicas))
    return [shell.at(master, 'CONFIG', 'SET', 'min-replicas-to-write', replicas.length - 1)];
  return [
    master.answer?.write?.code === 'TIMEOUT'
      ? shell.at(master, 'CLIENT', 'UNPAUSE')
      : shell.at(master, 'INFO'),
  ];
}

function* uncoveredSlots({ topology, shell }: Scene): Iterable<Observation> {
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

function* noSuccessor({ groups, topology, shell }: Scene): Iterable<Observation> {
  // A master of a cluster that was replaced belongs to no shard until it returns.
  const replaced = topology.spares.flatMap(({ server, role }) =>
    role === 'master' && !server.isAlive ? [server] : [],
  );
  const lacking = groups.filter(({ replicaObstacle }) => replicaObstacle !== null);
  const ofReplaced = lacking.length <= replaced.length ? blameFaulty(replaced) : [];
  for (const group of groups) {
    const { master, replicas, replicaObstacle } = group;
    if (replicaObstacle === null) continue;
    const common = { severity: 'at-risk', members: [master.address] } as const;
    if (replicas.length === 0) {
      const reason = 'No server can take over, and there is only one copy of the data.';
      yield {
        ...common,
        code: 'no-replica',
        title: 'A master has no replica',
        reason,
        commands: [shell.addReplica(master)],
        causedBy: ofReplaced,
      };
      continue;
    }
    const blames = replicas.flatMap((replica) => blamesForReplica(replica, group, shell));
    const commands = replicas.flatMap((replica) => mendReplica(replica, group, shell));
    yield {
      ...common,
      code: 'no-successor',
      title: 'No replica can take over',
      reason: `The cause: ${replicaObstacle}.`,
      commands: commands.length > 0 ? commands : [shell.addReplica(master)],
      causedBy: blames.length > 0 ? blames : blameFaulty([...replaced, ...absentVoters(group)]),
    };
  }
}

/** A witness votes in the elections of the servers too. */
function absentVoters({ voters, limits }: Group): Peer[] {
  return voters.filter(({ isAlive }) => !isAlive && limits.membersOnly);
}

/** Returns no blame if the replica is sound, and only other members keep it from taking over. */
function blamesForReplica(replica: Candidate, group: Group, shell: Shell): Blame[] {
  const { master, voters } = group;
  // A replica that refuses the sentinels is suspected too, so this comes first.
  const refused = voters.filter((voter) => refusingLogin(voter, group).includes(replica));
  if (refused.length > 0 && replica.facts.priority !== 0)
    return refused.map((voter) => blame(voter, 'passwords-differ'));
  if (isGettingData(replica)) return [blame(replica, 'broken-replication')];
  if (blameFaulty([replica]).length > 0 || replica.facts.priority === 0) return [blame(replica)];
  if (fileProblem(replica) !== null) return [blame(replica, 'unwritable-file')];
  if (mendReplica(replica, group, shell).length === 0) return [];
  if (!master.isAlive && replica.isLinked === false) return [blame(master)];
  return [blame(replica, 'broken-replication', 'order-refused', 'passwords-differ', 'unwritable-file')];
}

function mendReplica(replica: Candidate, group: Group, shell: Shell): Step[] {
  const { limits, master } = group;
  const { facts, info } = replica;
  if (!replica.isAlive) return [shell.start(replica, 'server')];
  // Such a replica needs its master. Without the master the operator can only give up the data.
  if (facts.isUnsynchronised === true)
    return [master.isAlive ? shell.at(replica, 'INFO', 'replication') : shell.start(master, 'server')];
  // These report the priority 0, whatever their setting is.
  if (isGettingData(replica) || info.has('replica_dataset'))
    return [shell.at(replica, 'INFO', 'replication')];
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
    return [shell.set(replica, 'masterauth', PASSWORD)];
  if (group.replicas.some((other) => other.isAlive && linkCheck(replica, other)?.code === 'no-answer'))
    return [shell.at(replica, 'CONFIG', 'CKFAILOVER')];
  const forOrders = mendOrders(group, replica, shell);
  if (forOrders.length > 0) return forOrders;
  return info.get('master_link_status') === 'up' ? [] : [shell.at(replica, 'INFO', 'replication')];
}

function* openSlots({ topology, shell }: Scene): Iterable<Observation> {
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
    reason: 'A slot migration is unfinished. If none is running, complete it.',
    commands: [shell.manager('fix', open[0].address)],
  };
}
