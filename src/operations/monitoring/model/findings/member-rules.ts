/** Findings about single members: down, not reachable, of another opinion. */
import { processNames } from '../served-members.js';
import { fieldsOfValue } from '../../../../client/info.js';
import { OLD_RELEASE } from '../../../../base/config/version.js';
import { enumerated } from '../../format.js';
import { addressIn, numberIn, partsOf } from '../../reading/member-text.js';
import { isPingRefused, SUSPECTS_MASTER, viewOf } from '../sentinel-views.js';
import type { Peer } from '../topology.js';
import { isOverloaded } from './client-rules.js';
import {
  allServers,
  blame,
  blameFaulty,
  type Blame,
  type Observation,
  type Rule,
  type Scene,
} from './rule.js';
import { isLoopback } from './sentinel-file-rules.js';
import { advice, PASSWORD, type Shell, type Step } from './shell.js';
import { leftOverIn } from './voter-rules.js';

/** A master keeps listing the replica on a machine without power, whose address may fail immediately with "No route to host". */
const DEAD_LINK_SECONDS = 3;

export const MEMBER_RULES: readonly Rule[] = [
  absentMembers,
  silentPorts,
  hangingMembers,
  otherLists,
  disagreements,
  brokenReplication,
  oldReleases,
];

export const LIST_SETTING = '--members';

function* absentMembers({ readings, topology, groups, shell }: Scene): Iterable<Observation> {
  // Other findings tell of these.
  const told = new Set(
    groups.flatMap((group) => [group.master, ...leftOverIn(group)].map(({ id, address }) => id || address)),
  );
  const sentinels = new Set<Peer>(topology.sentinels);
  const serverPrefix = readings.mode === 'cluster' ? 'cluster-announce' : 'replica-announce';
  for (const member of [...allServers(topology), ...sentinels]) {
    const { problem, isAlive, isSuspected } = member;
    if (isOverloaded(member)) continue;
    const isSentinel = sentinels.has(member);
    const common = { severity: 'advice', members: [member.address] } as const;
    const announce = isSentinel
      ? ['SENTINEL', 'CONFIG', 'SET', 'announce-ip']
      : ['CONFIG', 'SET', `${serverPrefix}-ip`];
    if (problem?.kind === 'denied') {
      const option = isSentinel ? '--sentinel-password' : '--password';
      // If all refuse, the password of this program is the wrong one.
      const isOdd = (isSentinel ? topology.sentinels : allServers(topology)).some(
        ({ answer }) => answer !== null,
      );
      const correction = isSentinel
        ? setSentinelPassword(member, shell)
        : shell.set(member, 'requirepass', PASSWORD);
      yield {
        ...common,
        code: 'no-access',
        title: "Members reject this tool's credentials",
        reason: `They reply "${problem.text}" Give the password with ${option}.${isOdd ? ' If theirs differs from the others, set it.' : ''}`,
        commands: isOdd ? [correction] : [],
      };
    } else if (isAlive && problem === null && isSuspected && repliesWithErrors(member, groups)) {
      if (!isSentinel) continue;
      yield {
        ...common,
        code: 'passwords-differ',
        title: 'Passwords differ',
        reason: 'This sentinel refuses the others, as it does if its password is not their sentinel-pass.',
        commands: [setSentinelPassword(member, shell)],
      };
    } else if (isAlive && problem?.isReached === true) {
      yield {
        ...common,
        code: 'stalled-command',
        title: 'A member responds slowly',
        reason: `It accepts connections, but gives ${problem.text}. Slow commands keep it busy, or its machine is overloaded.`,
        commands: isSentinel ? [] : [shell.at(member, 'SLOWLOG', 'GET')],
      };
    } else if (isAlive ? problem !== null || isSuspected : isLinkedUnder(member, groups)) {
      const from =
        problem === null ? 'Most voters do not reach it' : `This tool cannot reach it (${problem.text})`;
      const remedy =
        isLoopback(member.address) &&
        groups.some(
          ({ electors, master, voters }) =>
            electors === 'sentinels' &&
            (isSentinel || member === master) &&
            [master, ...voters].some(({ address }) => !isLoopback(address)),
        )
          ? 'A sentinel announces a loopback address if its line "sentinel monitor" has one. Check that line on each machine.'
          : 'Check the firewall, and the address and port that it announces.';
      yield {
        ...common,
        code: 'unreachable-address',
        title: 'An announced address cannot be reached',
        reason: `${from}, although it is running. ${remedy}`,
        commands: [shell.announce(member, announce)],
      };
    } else if (!isAlive && !told.has(member.id || member.address)) {
      const remedy =
        problem?.kind !== 'silent'
          ? 'Start it on its host.'
          : problem.isReached === true
            ? 'It accepts connections, so a slow command keeps it busy or its process hangs. Wait, or restart it.'
            : 'Its process hangs, or its host is down or cut off. If it does not run, start it on its host.';
      yield {
        ...common,
        code: 'member-down',
        title: isSentinel ? 'A sentinel is down' : 'A server is down',
        reason: `The cause: ${problem?.text ?? 'it does not answer'}. ${remedy}`,
        commands: [shell.start(member, isSentinel ? 'sentinel' : 'server')],
      };
    }
  }
}

/** The port for Sentinel clients is all that this program sees of a witness. Of other members it matters only to those clients. */
function* silentPorts({ topology: { ports = [] }, shell, served }: Scene): Iterable<Observation> {
  for (const port of ports) {
    const member = served?.all.find(({ parts }) => parts.includes(port));
    if (port.problem === null || member === undefined) continue;
    const common = { members: [port.address], reason: `The cause: ${port.problem.text}.` };
    if (member.state === 'ready') {
      yield {
        ...common,
        code: 'unreachable-address',
        severity: ports.some(({ answer }) => answer !== null) ? 'advice' : 'at-risk',
        title: 'The port for Sentinel clients does not answer',
        commands: [
          advice(`Check the firewall for port ${partsOf(port.address).port}. Other clients do not need it.`),
        ],
      };
    } else if (member.isWitness && !port.isAlive) {
      const commands = [shell.start(port, 'server')];
      yield { ...common, code: 'member-down', severity: 'advice', title: 'A witness is down', commands };
    }
  }
}

/** The server of such a member still takes part in a failover, so no other rule notices it. */
function* hangingMembers({ served, readings }: Scene): Iterable<Observation> {
  const hanging = served?.hanging ?? [];
  if (hanging.length === 0) return;
  const names = enumerated(processNames(hanging));
  const ports = enumerated([...new Set(hanging.map(({ reportPort }) => String(reportPort)))]);
  const common = {
    code: 'member-trouble',
    severity: 'at-risk',
    members: hanging.map(({ parts }) => parts[0].address),
  } as const;
  const isUnproven = served?.roster.members.every(({ state }) => state === 'silent') === true;
  const otherWay = isUnproven
    ? [
        advice(
          `No member has answered. For instances that \`vedette serve\` does not run, use --${readings.mode} HOST:PORT.`,
        ),
      ]
    : [];
  yield processNames(hanging).length === 1
    ? {
        ...common,
        title: `The process \`vedette serve\` of ${names} does not answer`,
        reason:
          `Another of its ports answers, so that process hangs, or its port ${ports} is blocked. ` +
          'A process that hangs serves no client, and does not restart its server.',
        commands: [
          ...otherWay,
          advice(`Restart the member ${names} if that port is open, with SIGKILL if it does not exit.`),
        ],
      }
    : {
        ...common,
        title: `The processes \`vedette serve\` of ${names} do not answer`,
        reason: `Other ports of theirs answer. A machine is overloaded, the port for members (${ports}) is blocked, or they hang.`,
        commands: [
          ...otherWay,
          advice(
            'Retry with a longer --timeout. Restart only a member that serves no client, and one at a time.',
          ),
        ],
      };
}

function* otherLists({ served }: Scene): Iterable<Observation> {
  const lists = served?.roster.otherLists;
  if (lists === undefined) return;
  const names = enumerated(lists.members);
  const listed = lists.members.filter((name) => !lists.unlisted.includes(name));
  const corrections = [
    ...(listed.length === 0 ? [] : [`restart ${enumerated(listed)} with ${lists.usual}`]),
    ...(lists.unlisted.length === 0 ? [] : [`stop ${enumerated(lists.unlisted)}`]),
  ];
  yield {
    code: 'settings-differ',
    severity: 'at-risk',
    title: `${names} ${lists.members.length === 1 ? 'has' : 'have'} a different member list`,
    members: lists.members,
    reason: `${lists.text} The others have ${lists.usual}.`,
    commands: [
      advice(`If that is a mistake, ${corrections.join(', and ')}.`),
      advice(
        'If you are changing the list, restart each member that has the old one with the new one, one by one.',
      ),
    ],
    setting: LIST_SETTING,
  };
}

function setSentinelPassword(sentinel: Peer, shell: Shell): Step {
  return shell.inWords(
    `Give ${sentinel.address} the password of the other sentinels.`,
    shell.change(sentinel, 'ACL', 'SETUSER', 'default', 'resetpass', '>PASSWORD'),
  );
}

/** The sentinels reach such a member, so its address is not the cause of their suspicion. */
function repliesWithErrors({ address }: Peer, groups: Scene['groups']): boolean {
  const views = groups.flatMap(({ name, voters }) => voters.flatMap((voter) => viewOf(voter, name) ?? []));
  return views
    .flatMap(({ fields, replicas, sentinels }) => [fields, ...replicas, ...sentinels])
    .some((fields) => addressIn(fields) === address && isPingRefused(fields));
}

/** Whether a master has a working replica that announces this address. */
function isLinkedUnder({ address, problem }: Peer, groups: Scene['groups']): boolean {
  const { host, port } = partsOf(address);
  const start = `ip=${host},port=${port},state=online,`;
  return groups.some(({ master: { answer } }) => {
    if (answer === null || answer.atMs < (problem?.sinceMs ?? 0)) return false;
    const line = [...answer.info.values()].find((value) => value.startsWith(start));
    // A replica confirms its position each second. One that hangs stays listed, and its lag grows.
    const silentSeconds =
      problem?.kind === 'silent' ? (answer.atMs - problem.sinceMs) / 1000 : DEAD_LINK_SECONDS;
    return line !== undefined && (numberIn(fieldsOfValue(line), 'lag') ?? Infinity) + 1 < silentSeconds;
  });
}

function* disagreements({ readings, topology, groups, shell }: Scene): Iterable<Observation> {
  const finding = (member: Peer, command: Step): Observation => ({
    code: 'disagreement',
    severity: 'advice',
    title: 'Members disagree',
    members: [member.address],
    reason: `Unlike the others: ${member.disagreement}. After a failover this resolves within seconds.`,
    commands: [command],
    causedBy: blameFaulty([member]),
  });
  for (const sentinel of topology.sentinels) {
    if (sentinel.disagreement === null) continue;
    const own = finding(sentinel, shell.at(sentinel, 'SENTINEL', 'MASTERS'));
    // A sentinel is right to suspect a master that takes no writes.
    const outages = groups
      .filter(
        ({ verdict, voters }) =>
          verdict.outage !== null && voters.some(({ address }) => address === sentinel.address),
      )
      .map(({ master }): Blame => ({ address: master.address, codes: ['master-down'] }));
    yield sentinel.disagreement.endsWith(SUSPECTS_MASTER) && outages.length > 0
      ? { ...own, causedBy: outages }
      : own.causedBy?.length === 0
        ? { ...own, causedBy: [blame(sentinel, 'loopback-address')] }
        : own;
  }
  if (readings.mode === 'cluster') {
    for (const node of allServers(topology)) {
      if (node.disagreement !== null) yield finding(node, shell.manager('check', node.address));
    }
    return;
  }
  for (const { master, replicas } of groups) {
    const { host, port } = partsOf(master.address);
    for (const replica of replicas) {
      if (replica.disagreement !== null)
        yield finding(replica, shell.change(replica, 'REPLICAOF', host, port));
    }
  }
}

function* brokenReplication({ groups, shell }: Scene): Iterable<Observation> {
  for (const { replicas, verdict } of groups) {
    if (verdict.outage !== null) continue;
    for (const replica of replicas) {
      const info = replica.answer?.info;
      if (info?.get('role') !== 'slave' || replica.isLinked || info.get('master_sync_in_progress') === '1')
        continue;
      const cause = info.get('master_link_problem_reason');
      yield {
        code: 'broken-replication',
        severity: 'advice',
        title: 'A replica has no link to its master',
        members: [replica.address],
        reason: `It gets no new writes. ${cause === undefined ? "See its log or the master's for the cause." : `The cause: ${cause}`}`,
        commands: [shell.at(replica, 'INFO', 'replication')],
        causedBy: [{ address: replica.address, codes: ['passwords-differ'], setting: 'masterauth' }],
      };
    }
  }
}

/** Under `vedette serve` the notes of the members tell this. */
function* oldReleases({ topology, served }: Scene): Iterable<Observation> {
  const refused = allServers(topology).flatMap(
    ({ info }) => info.get('durable_old_releases')?.split(',') ?? [],
  );
  if (served !== null || refused.length === 0) return;
  yield {
    code: 'broken-replication',
    severity: 'at-risk',
    title: 'A durable server runs a release that is too old',
    members: [...new Set(refused)],
    reason: `It ${OLD_RELEASE}.`,
    commands: [],
  };
}
