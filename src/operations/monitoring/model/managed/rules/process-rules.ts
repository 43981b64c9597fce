/** Findings about the members' processes: their faults, hangs, ports and loads. */
import { addressOf } from '../../../../../member/model/member-list.js';
import type { Blocker } from '../../../../../member/model/status-report.js';
import { enumerated, formatDuration, joinedSentences, sentencesOf } from '../../../../../base/text/format.js';
import { advice, processStep } from '../../advice/step.js';
import { describeAbsence } from '../../findings/instance-rules.js';
import type { Observation } from '../../findings/rule.js';
import { describeOverload } from '../../../../../member/model/overload-report.js';
import { describeStall } from '../../../../../member/model/stalled-command-report.js';
import type { FindingCode } from '../../status.js';
import { splitAddress, printable } from '../../../../../client/printable-text.js';
import { sanitized } from '../admin-command-advice.js';
import { processNames, type GroupContext, type Member } from '../members.js';
import type { GroupRule } from './rule.js';

/** The findings that only guess from outside why a server does not work. */
const SYMPTOM_FINDINGS: readonly FindingCode[] = [
  'no-answer',
  'member-down',
  'unreachable-address',
  'broken-replication',
  'unwritable-file',
];

export function faultyMembersIn({ members }: GroupContext): Member[] {
  return members.all.filter(({ server, report }) => (server?.trouble ?? report?.trouble) !== undefined);
}

/** Replaces the findings that only guess from outside with a member's own report of why its server does not work. */
export function withMemberFaults(findings: readonly Observation[], context: GroupContext): Observation[] {
  const { members, groups, group } = context;
  const faulty = faultyMembersIn(context);
  const isFaulty = (address: string): boolean => faulty.some(({ name }) => name === members.nameOf(address));
  const isDown = findings.some(({ severity }) => severity === 'down');
  // The verdict is about the death of a master. A faulty master may also be unable to continue without a replica.
  const isAtRisk =
    findings.some(({ severity }) => severity === 'at-risk') ||
    groups.some(({ master }) => isFaulty(master.address));
  const faultOf = ({ server, report }: Member): Blocker => (server?.trouble ?? report?.trouble)!;
  const keyOf = (member: Member): string => `${member.member} ${faultOf(member).title}`;
  // The servers of one machine share a disk, and so have the same fault.
  const reported = [...new Set(faulty.map(keyOf))].map((key): Observation => {
    const alike = faulty.filter((member) => keyOf(member) === key);
    const faults = alike.map(faultOf);
    return {
      code: 'member-trouble',
      severity: isDown ? 'down' : isAtRisk ? 'at-risk' : 'advice',
      title: sanitized(faults[0].title),
      members: alike.map(({ addresses }) => addresses[0]),
      concerns: alike.flatMap(({ addresses }) => addresses),
      reason: joinedSentences(faults.flatMap(({ text }) => sentencesOf(sanitized(text)))),
      commands: faults.flatMap(({ command }) => (command === null ? [] : group.step(command))),
    };
  });
  return [
    ...reported,
    ...findings.filter(({ code, members }) => !(SYMPTOM_FINDINGS.includes(code) && members.some(isFaulty))),
  ];
}

const overloadedServers: GroupRule = function* ({ members, readings }) {
  for (const { server, addresses } of members.all) {
    if (server?.overload === undefined) continue;
    const { overload } = server;
    const age = formatDuration(Math.max(0, readings.timeMs - overload.sinceMs));
    const prospect =
      overload.cause === 'queue'
        ? 'A failover would not help. Reduce that load, or spread it over more shards.'
        : 'The group waits for it up to --busy-timeout.';
    yield {
      code: 'overloaded',
      severity: 'advice',
      title: 'A server is overloaded',
      members: [addresses[0]],
      reason: printable(
        `Its clients wait, because ${describeOverload(overload)}. That began ${age} ago. ${prospect}`,
      ),
      commands: [],
    };
  }
};

const stalledCommands: GroupRule = function* ({ members, readings }) {
  for (const { server, addresses } of members.all) {
    if (server?.stall === undefined || server.overload?.cause === 'command') continue;
    const { stall } = server;
    const age = formatDuration(Math.max(0, readings.timeMs - stall.sinceMs));
    const prospect = stall.outcome === 'running' ? ' Its member restarts it unless the command ends.' : '';
    yield {
      code: 'stalled-command',
      severity: 'advice',
      title: 'A command has stalled a server',
      members: [addresses[0]],
      reason: printable(
        `The server ${describeStall(stall)}. That began ${age} ago.${prospect} Fix that client, or split the work into smaller commands.`,
      ),
      commands: [],
    };
  }
};

/** The port for Sentinel clients is all that this program probes of a witness. Of other members it matters only to those clients. */
const silentPorts: GroupRule = function* ({ topology: { ports = [] }, adviceWriter, members }) {
  for (const port of ports) {
    const member = members.at(port.address);
    if (port.problem === null || member === undefined) continue;
    if (member.state === 'ready') {
      yield {
        code: 'unreachable-address',
        severity: ports.some(({ response }) => response !== null) ? 'advice' : 'at-risk',
        title: 'The port for Sentinel clients does not answer',
        members: [port.address],
        reason: `The member is running, but that port cannot be read (${port.problem.text}).`,
        commands: [
          advice(
            `Check the firewall for port ${splitAddress(port.address).port}. Other clients do not need it.`,
          ),
        ],
      };
    } else if (member.isWitness === true && !port.isAlive) {
      yield {
        code: 'member-down',
        severity: 'advice',
        title: 'A witness is down',
        members: [port.address],
        reason: describeAbsence(port.problem),
        commands: [adviceWriter.start(port, 'server')],
      };
    }
  }
};

/** The servers of a hanging member still take part in a failover, so no other rule notices the hang. */
const hangingMembers: GroupRule = function* ({ members: { hanging }, group, readings }) {
  if (hanging.length === 0) return;
  const processes = processNames(hanging);
  const names = enumerated(processes);
  const ports = enumerated([
    ...new Set(hanging.map(({ member }) => String(addressOf(member!, 'peers').port))),
  ]);
  const common = {
    code: 'member-trouble',
    severity: 'at-risk',
    members: hanging.map(({ components }) => components[0].address),
    concerns: hanging.flatMap(({ addresses }) => addresses),
  } as const;
  const otherWay =
    group.reports.length === 0
      ? [
          advice(
            `No member has answered. For instances that \`vedette serve\` does not run, use --${readings.mode} HOST:PORT.`,
          ),
        ]
      : [];
  yield processes.length === 1
    ? {
        ...common,
        title: `The process \`vedette serve\` of ${names} does not answer`,
        reason:
          `Another of its ports answers, so that process hangs, or its port ${ports} is blocked. ` +
          'A process that hangs serves no client, and does not restart its server.',
        commands: [
          ...otherWay,
          processStep(
            `Restart the member ${names} if that port is open, with SIGKILL if it does not exit.`,
            'restart',
            processes,
          ),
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
};

export const PROCESS_RULES: readonly GroupRule[] = [
  overloadedServers,
  stalledCommands,
  silentPorts,
  hangingMembers,
];
