/** Findings about single instances that are down, unreachable, or disagree with the others. */
import { addressIn, splitAddress } from '../../../../client/printable-text.js';
import type { InstanceResponse, Problem } from '../../reading/instance-responses.js';
import { startOf } from '../advice/restarts.js';
import { PASSWORD, type AdviceWriter } from '../advice/advice-writer.js';
import { advice, line, type Step } from '../advice/step.js';
import { responds } from '../facts/observed-fact.js';
import { replicationLink } from '../facts/links.js';
import { hasLostData } from '../data-loss-guard-status.js';
import { isPingRefused, SUSPECTS_MASTER, viewOf } from '../sentinel-views.js';
import type { Peer, Server } from '../topology.js';
import { keyCount } from '../write-availability.js';
import { isOverloaded } from './client-overload-rules.js';
import {
  allServers,
  causedByInstance,
  causedByFaulty,
  serversOf,
  type FindingRef,
  type Observation,
  type Rule,
  type AssessmentContext,
} from './rule.js';
import { leftOverIn } from './voter-rules.js';

export const INSTANCE_RULES: readonly Rule[] = [absentMembers, disagreements, brokenReplication];

/** A process that hangs still has its port, so it cannot be started. */
export const RESUME = advice('Resume the process, or end it if it does not recover.');

/** What this program has seen of an instance that is down, in sentences. */
export function describeAbsence(problem: Problem | null): string {
  if (problem === null) return 'No answer has come from there.';
  if (problem.isUnresolved === true)
    return 'The name server does not answer this machine, so the process may still be working.';
  if (problem.speaksTls === true) return 'The port speaks TLS.';
  if (problem.isDropped === true) return 'Connections are accepted, and then closed without a reply.';
  if (problem.kind === 'refused') return `Connecting fails (${problem.text}).`;
  if (problem.kind !== 'silent') return `It cannot be read (${problem.text}).`;
  return problem.isReached === true
    ? `Connections are accepted but get ${problem.text}, so the process hangs or a slow command keeps it busy.`
    : `There is ${problem.text}, so the process hangs, or the machine is down or cut off.`;
}

/** Why an instance refuses this program, with the step. */
export function describeDenial(
  { denial, text }: Problem,
  isSentinel: boolean,
): Pick<Observation, 'title' | 'reason' | 'commands'> {
  const subject = isSentinel ? 'A sentinel' : 'A server';
  const reason = `The reply is "${text.replace(/\.$/, '').split(/(?<=\.) /)[0]}".`;
  const step = (title: string, sentence: string) => ({ title, reason, commands: [advice(sentence)] });
  switch (denial) {
    case 'unknown-command':
      return step(
        `${subject} has renamed or disabled a command for monitoring`,
        'Remove that rename-command, and restrict the command with ACL rules instead.',
      );
    case 'permission':
      return step(
        "This command's ACL user lacks a permission",
        'Grant it the permissions in docs/reference/security.md.',
      );
    case 'protected-mode':
      return step(
        `${subject} is in protected mode, and refuses other machines`,
        'Give it a password, or set "protected-mode no" behind a firewall.',
      );
    case 'password':
    case undefined:
      return step(
        `${subject} refuses this command's password`,
        `Give the password with ${isSentinel ? '--sentinel-password' : '--password'}.`,
      );
  }
}

function* absentMembers(context: AssessmentContext): Iterable<Observation> {
  const { readings, topology, groups, adviceWriter } = context;
  const alreadyReported = new Set(
    groups.flatMap((group) => [group.master, ...leftOverIn(group)].map(({ id, address }) => id || address)),
  );
  const sentinels = new Set<Peer>(topology.sentinels);
  const failed = new Set<Peer>(groups.filter(hasLostData).map(({ master }) => master));
  const serverPrefix = readings.mode === 'cluster' ? 'cluster-announce' : 'replica-announce';
  for (const member of [...allServers(topology), ...sentinels]) {
    const { problem, isAlive, isSuspected } = member;
    // The voters reach a master that has lost data, although they mark it as down.
    if (isOverloaded(member) || (problem === null && failed.has(member))) continue;
    const isSentinel = sentinels.has(member);
    const common = { severity: 'advice', members: [member.address], evidence: [responds(member)] } as const;
    const announce = isSentinel
      ? ['SENTINEL', 'CONFIG', 'SET', 'announce-ip']
      : ['CONFIG', 'SET', `${serverPrefix}-ip`];
    if (problem?.kind === 'denied') {
      const ofPassword = problem.denial === 'password' && !isSentinel ? describeLogin(member, context) : null;
      yield { ...common, code: 'no-access', ...(ofPassword ?? describeDenial(problem, isSentinel)) };
    } else if (isAlive && problem === null && isSuspected && repliesWithErrors(member, groups)) {
      // The diagnoses of the logins report the cause.
      continue;
    } else if (isAlive && problem?.isReached === true) {
      yield {
        ...common,
        code: 'stalled-command',
        title: 'An instance responds slowly',
        reason: `It accepts connections, but gives ${problem.text}. Slow commands may keep it busy, or its machine may be overloaded.`,
        commands: isSentinel ? [] : [adviceWriter.at(member, 'SLOWLOG', 'GET')],
      };
    } else if (isAlive ? problem !== null || isSuspected : isLinkedUnder(member, groups)) {
      yield {
        ...common,
        code: 'unreachable-address',
        ...describeUnreachable(member),
        commands: [
          problem?.speaksTls === true && !adviceWriter.isManaged
            ? advice('Run this command with --tls.')
            : problem === null
              ? advice('Check the network and the firewall between it and the voters.')
              : adviceWriter.announce(member, announce),
        ],
      };
    } else if (!isAlive && !alreadyReported.has(member.id || member.address)) {
      yield {
        ...common,
        code: 'member-down',
        title: isSentinel ? 'A sentinel is down' : 'A server is down',
        reason: describeAbsence(problem),
        commands: [isSentinel ? adviceWriter.start(member, 'sentinel') : startOf(member, context)],
      };
    }
  }
}

/** Why a server refuses this program's password, if the other servers show more than that. */
function describeLogin(
  server: Peer,
  { readings, topology, groups, adviceWriter }: AssessmentContext,
): Pick<Observation, 'title' | 'reason' | 'commands'> | null {
  // The masters of the same sentinels need not share a password.
  const group =
    readings.mode === 'cluster'
      ? undefined
      : groups.find((each) => serversOf(each).some((one) => one === server));
  const accepting = (group === undefined ? allServers(topology) : serversOf(group)).filter(
    ({ response }) => response !== null,
  );
  if (accepting.length === 0) {
    if (group === undefined || groups.length === 1) return null;
    return {
      title: `This command has no login for the group ${group.name}`,
      reason: 'None of its servers accepts the login.',
      commands: [advice(`Check that group by itself, with --name ${line([group.name])} and its --password.`)],
    };
  }
  if (accepting.some(({ response }) => needsNoPassword(response!)))
    return {
      title: 'A server needs a password, and others of its group do not',
      reason: 'Clients need the same login at every server that can become the master.',
      commands: [advice('Give all of them that password, and give it to this command with --password.')],
    };
  return {
    title: 'A server has another password than the others',
    reason: 'It refuses the login of this command, which the others accept.',
    commands: [
      adviceWriter.set(server, 'requirepass', { ...PASSWORD, meaning: 'the password of the others' }),
    ],
  };
}

function needsNoPassword({ checks, settings }: InstanceResponse): boolean {
  const user = checks.rights?.users?.get('default');
  return checks.rights?.users ? user?.needsPassword === false : settings.get('requirepass') === '';
}

function describeUnreachable({
  problem,
  response,
  isSuspected,
}: Peer): Pick<Observation, 'title' | 'reason'> {
  if (problem === null)
    return { title: 'Most voters do not reach a running instance', reason: 'It answers this command.' };
  if (response !== null || isSuspected)
    return {
      title: 'An instance announces an address that cannot be reached',
      reason: `It is running, but connecting there fails (${problem.text}).`,
    };
  return {
    title: 'This command cannot reach an announced address',
    reason: `Other instances hear from its owner, but connecting from this machine fails (${problem.text}).`,
  };
}

/** Whether an instance replies to the sentinels with errors. They reach it, so its address is not the cause of their suspicion. */
function repliesWithErrors({ address }: Peer, groups: AssessmentContext['groups']): boolean {
  const views = groups.flatMap(({ name, voters }) => voters.flatMap((voter) => viewOf(voter, name) ?? []));
  return views
    .flatMap(({ fields, replicas, sentinels }) => [fields, ...replicas, ...sentinels])
    .some((fields) => addressIn(fields) === address && isPingRefused(fields));
}

function isLinkedUnder(replica: Peer, groups: AssessmentContext['groups']): boolean {
  return groups.some(({ master }) => replicationLink(master, replica).value === true);
}

function* disagreements({
  readings,
  topology,
  groups,
  adviceWriter,
}: AssessmentContext): Iterable<Observation> {
  const finding = (member: Peer, title: string, commands: readonly Step[]): Observation => ({
    code: 'disagreement',
    severity: 'advice',
    title,
    members: [member.address],
    reason: `It ${member.disagreement?.replace(/^(\S+): (.*)/, '$2 (for $1)')}.`,
    commands,
    causedBy: causedByFaulty([member]),
  });
  for (const sentinel of topology.sentinels) {
    if (sentinel.disagreement === null) continue;
    const title = 'A sentinel has another view of the master';
    const own = finding(sentinel, title, [adviceWriter.at(sentinel, 'SENTINEL', 'MASTERS')]);
    // A sentinel is right to suspect a master that accepts no writes.
    const outages = groups
      .filter(
        ({ verdict, voters }) =>
          verdict.outage !== null && voters.some(({ address }) => address === sentinel.address),
      )
      .map(({ master }): FindingRef => ({ address: master.address, codes: ['master-down'] }));
    yield sentinel.disagreement.endsWith(SUSPECTS_MASTER) && outages.length > 0
      ? { ...own, causedBy: outages }
      : own.causedBy?.length === 0
        ? { ...own, causedBy: [causedByInstance(sentinel, 'loopback-address')] }
        : own;
  }
  if (readings.mode === 'cluster') {
    const nodes = allServers(topology);
    const faulty = nodes.filter(({ response, isSuspected }) => response === null || isSuspected);
    for (const node of nodes.filter(({ disagreement }) => disagreement !== null)) {
      const own = finding(node, 'A node has another view of the cluster', adviceWriter.checkCluster(node));
      yield own.causedBy?.length === 0 && adviceWriter.isManaged
        ? { ...own, causedBy: causedByFaulty(faulty) }
        : own;
    }
    return;
  }
  for (const { master, replicas } of groups) {
    for (const replica of replicas.filter(({ disagreement }) => disagreement !== null)) {
      const isRival = replica.info.get('role') === 'master';
      const title = isRival ? 'A replica acts as a second master' : 'A replica follows the wrong master';
      yield finding(replica, title, followSteps(replica, master, adviceWriter));
    }
  }
}

/** A replica with another history loses its data when it follows the master. */
function followSteps(replica: Server, master: Server, adviceWriter: AdviceWriter): Step[] {
  if (master.response?.info.get('role') !== 'master') return [];
  const { host, port } = splitAddress(master.address);
  if (keyCount(replica.info, 'keys') === 0) return [adviceWriter.change(replica, 'REPLICAOF', host, port)];
  const warning = `If the data of ${master.name} are the right ones, let ${replica.name} follow it. That loses every key that only the latter has:`;
  return adviceWriter.discard(warning, replica, 'REPLICAOF', host, port);
}

function* brokenReplication({ groups, adviceWriter }: AssessmentContext): Iterable<Observation> {
  for (const { replicas, verdict } of groups) {
    if (verdict.outage !== null) continue;
    for (const replica of replicas) {
      const info = replica.response?.info;
      if (info?.get('role') !== 'slave' || replica.isLinked || info.get('master_sync_in_progress') === '1')
        continue;
      const cause = info.get('master_link_problem_reason')?.replace(/\.$/, '');
      yield {
        code: 'broken-replication',
        severity: 'advice',
        title: 'A replica has no link to its master',
        members: [replica.address],
        reason:
          cause === undefined
            ? "It gets no new writes. Its log or the master's has the cause."
            : `It gets no new writes, and reports "${cause}".`,
        commands: [adviceWriter.at(replica, 'INFO', 'replication')],
        causedBy: [
          replica.disagreement === null || replica.response?.cluster
            ? { address: replica.address, codes: ['passwords-differ'], setting: 'masterauth' }
            : { address: replica.address, codes: ['disagreement'] },
        ],
      };
    }
  }
}
