/** Rules about the members' processes: their faults, hangs and ports. */
import { enumerated, joinedSentences, sentencesOf } from '../../../../../base/text/format.js';
import { splitAddress } from '../../../../../client/printable-text.js';
import { addressOf } from '../../../../../member/model/member-list.js';
import { advice, processStep } from '../../advice/step.js';
import { sanitized } from '../../managed/admin-command-advice.js';
import { processNames, type GroupContext } from '../../managed/members.js';
import { gravestOf } from '../../root-causes.js';
import type { Explanations, Observation } from '../rule.js';
import type { RuleCode } from '../finding-references.js';
import { effectsAtMembers, outageEffects, shardOf } from './shards.js';

/** The findings that only guess from outside why a server does not work. */
const SYMPTOM_FINDINGS: readonly RuleCode[] = [
  'no-answer',
  'unreachable-address',
  'broken-replication',
  'unwritable-file',
];

/** A member's own fault stands for the symptoms at its server, and for those of its group's outage. */
export function* memberFaults(context: GroupContext, earlier: readonly Observation[]): Explanations {
  const { members, groups, group } = context;
  const { faulty } = members;
  // The verdict is about the death of a master. A faulty master may also be unable to continue without a replica.
  const isMasterFaulty = groups.some(({ master }) => faulty.includes(members.at(master.address)!));
  const severity = gravestOf([...earlier, { severity: isMasterFaulty ? 'at-risk' : 'advice' }]);
  // The servers of one machine share a disk, and so have the same fault.
  for (const alike of Map.groupBy(faulty, (each) => `${each.member} ${each.fault!.title}`).values()) {
    const faults = alike.map(({ fault }) => fault!);
    const stopped = alike
      .flatMap(({ name }) => shardOf(name, context) ?? [])
      .filter(({ verdict }) => verdict.outage !== null);
    yield {
      severity,
      title: sanitized(faults[0].title),
      members: alike.map(({ addresses }) => addresses[0]),
      concerns: alike.flatMap(({ addresses }) => addresses),
      reason: joinedSentences(faults.flatMap(({ text }) => sentencesOf(sanitized(text)))),
      commands: faults.flatMap(({ command }) => (command === null ? [] : group.step(command))),
      replaces: effectsAtMembers(alike, SYMPTOM_FINDINGS),
      mayExplain: stopped.flatMap((shard) => outageEffects(shard, context)),
    };
  }
}

/** The port for Sentinel clients matters only to those clients. */
export function* silentPorts({ topology: { ports = [] }, members }: GroupContext): Explanations {
  for (const { address, problem } of ports) {
    if (problem === null || members.at(address)?.state !== 'ready') continue;
    yield {
      severity: ports.some(({ response }) => response !== null) ? 'advice' : 'at-risk',
      title: 'The port for Sentinel clients does not answer',
      members: [address],
      reason: `The member is running, but that port cannot be read (${problem.text}).`,
      commands: [
        advice(`Check the firewall for port ${splitAddress(address).port}. Other clients do not need it.`),
      ],
    };
  }
}

/** The servers of a hanging member still take part in a failover, so no other rule notices the hang. */
export function* hangingMembers(context: GroupContext): Explanations {
  const { hanging } = context.members;
  if (hanging.length === 0) return;
  const processes = processNames(hanging);
  const names = enumerated(processes);
  const ports = enumerated([
    ...new Set(hanging.map(({ member }) => String(addressOf(member!, 'peers').port))),
  ]);
  // A witness votes in its own process.
  const stopped = hanging.some(({ isWitness }) => isWitness) ? context.groups : [];
  const common = {
    members: hanging.map(({ components }) => components[0].address),
    concerns: hanging.flatMap(({ addresses }) => addresses),
    mayExplain: stopped.flatMap((shard) => outageEffects(shard, context)),
  };
  const restart = `Restart the member ${names} if that port is open, with SIGKILL if it does not exit.`;
  const retry =
    'Retry with a longer --timeout. Restart only a member that serves no client, and one at a time.';
  yield processes.length === 1
    ? {
        ...common,
        title: `The process \`vedette serve\` of ${names} does not answer`,
        reason: `Another of its ports answers, so that process hangs, or its port ${ports} is blocked. A process that hangs serves no client, and does not restart its server.`,
        commands: [processStep(restart, 'restart', processes)],
      }
    : {
        ...common,
        title: `The processes \`vedette serve\` of ${names} do not answer`,
        reason: `Other ports of theirs answer. A machine is overloaded, the port for members (${ports}) is blocked, or they hang.`,
        commands: [advice(retry)],
      };
}
