/** Rules about instances that refuse this program. */
import type { InstanceResponse, Problem } from '../../reading/instance-responses.js';
import { PASSWORD } from '../advice/advice-writer.js';
import { advice, line, withSentence } from '../advice/step.js';
import { responds } from '../facts/observed-fact.js';
import { addressesOf, allServers, serversOf, type Peer } from '../topology.js';
import {
  effectsOfSentinels,
  type AssessmentContext,
  type Explanation,
  type Explanations,
  type JudgedGroup,
} from './rule.js';
import { causedByInstance, effectsAt, type FindingRef } from './finding-references.js';

/** Why an instance refuses this program, with the step. */
export function describeDenial({ denial, text }: Problem, isSentinel: boolean): Explanation {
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
    case 'wrong-password':
      return step(
        `${subject} rejects this command's password`,
        `The password or the user is wrong. Give the current ones with ${isSentinel ? '--sentinel-password and --sentinel-user' : '--password and --user'}.`,
      );
    case 'no-password':
    case undefined:
      return step(
        `${subject} needs a password`,
        `Give the password with ${isSentinel ? '--sentinel-password' : '--password'}.`,
      );
  }
}

export function* deniedAccess(instance: Peer, context: AssessmentContext): Explanations {
  const { problem, address } = instance;
  if (problem?.kind !== 'denied') return;
  const isSentinel = context.topology.sentinels.includes(instance);
  const isLogin = !isSentinel && (problem.denial === 'no-password' || problem.denial === 'wrong-password');
  yield {
    ...((isLogin ? describeLogin(instance, context) : null) ?? describeDenial(problem, isSentinel)),
    members: [address],
    evidence: [responds(instance)],
    explains: problem.denial === 'protected-mode' ? effectsOfProtectedMode(instance, context) : undefined,
  };
}

/** An instance in protected mode also refuses its replicas and sentinels. */
function effectsOfProtectedMode(instance: Peer, { groups }: AssessmentContext): FindingRef[] {
  const group = groups.find(({ master }) => master === instance);
  return [
    ...effectsAt([instance], 'passwords-differ', 'master-down', 'no-replica', 'no-quorum'),
    ...(group === undefined ? [] : effectsOfSentinels(group.voters, group)),
    ...effectsAt(group?.voters ?? [], 'passwords-differ'),
  ];
}

/** Why a server refuses this program's password, if the other servers show more than that. */
function describeLogin(
  server: Peer,
  { readings, topology, groups, adviceWriter }: AssessmentContext,
): Explanation | null {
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

const RIGHTS_OF_THIS_PROGRAM = [
  '+info',
  '+config|get',
  '+config|ckfailover',
  '+multi',
  '+discard',
  '+acl|list',
  '+acl|dryrun',
  '+client|list',
];

export function* unchecked({ doubts }: JudgedGroup, { adviceWriter }: AssessmentContext): Explanations {
  for (const { text, members, isDecisive, transientReason } of doubts) {
    if (!isDecisive) continue;
    const problem = members.find((member) => member.response === null)?.problem;
    const cause =
      problem?.kind === 'denied'
        ? 'The login of this command is refused.'
        : problem
          ? `This command gets no answer (${problem.text}).`
          : "This command's user lacks permissions, or the commands that it needs are renamed.";
    yield {
      title: `It is unknown ${text}`,
      members: addressesOf(members),
      reason: transientReason ?? cause,
      commands:
        transientReason !== undefined
          ? [advice('Check again.')]
          : members.map((member) =>
              member.response === null
                ? adviceWriter.at(member, 'PING')
                : withSentence(
                    `Grant that user the permissions ${RIGHTS_OF_THIS_PROGRAM.join(' ')}.`,
                    adviceWriter.at(member, 'ACL', 'SETUSER', 'YOUR_USER', RIGHTS_OF_THIS_PROGRAM),
                  ),
            ),
      evidence: members.map(responds),
      causedBy: members.map((member) => causedByInstance(member)),
    };
  }
}
