/** Findings from the trials of the members: risks of a failover, refused orders, unwritable files, and open questions. */
import type { CheckResult } from '../../../../failover/checks.js';
import { fileCheck } from '../election.js';
import { orderCheck } from '../sentinel-election.js';
import { isPingRefused, viewOf } from '../sentinel-views.js';
import { isVedette, type Group, type Peer } from '../topology.js';
import { refusesPing } from '../writes.js';
import { addressesOf, allServers, blame, type Observation, type Rule, type Scene } from './rule.js';
import { advice, type Shell, type Step } from './shell.js';

export const EVIDENCE_RULES: readonly Rule[] = [
  risks,
  unchecked,
  refusedOrders,
  refusedLogins,
  unwritableFiles,
];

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
const RIGHTS_OF_SENTINELS = ['+info', '+multi', '+exec', '+slaveof', '+config|rewrite', '+client|kill'];

function* risks({ groups, shell }: Scene): Iterable<Observation> {
  for (const { code, title, text, members, fix, causedBy } of groups.flatMap((group) => group.risks)) {
    const reason = `The cause: ${text}.`;
    yield {
      code,
      severity: 'at-risk',
      title,
      members: addressesOf(members),
      reason,
      commands: fix(shell),
      causedBy,
    };
  }
}

function* unchecked({ groups, shell }: Scene): Iterable<Observation> {
  for (const { text, members, isDecisive, isOutdated = false } of groups.flatMap((group) => group.doubts)) {
    if (!isDecisive) continue;
    const problem = members.find((member) => member.answer === null)?.problem;
    const cause =
      problem?.kind === 'denied'
        ? "This tool's credentials are rejected."
        : problem
          ? `This tool gets no answer (${problem.text}).`
          : "This tool's user lacks permissions, or the commands are renamed.";
    yield {
      code: 'unchecked',
      severity: 'at-risk',
      title: `Could not check ${text}`,
      members: addressesOf(members),
      reason: isOutdated ? 'The group has changed during the check.' : cause,
      commands: isOutdated
        ? [advice('Check again.')]
        : members.map((member) =>
            member.answer === null
              ? shell.at(member, 'PING')
              : shell.inWords(
                  `Grant that user the permissions ${RIGHTS_OF_THIS_PROGRAM.join(' ')}.`,
                  shell.at(member, 'ACL', 'SETUSER', 'YOUR_USER', RIGHTS_OF_THIS_PROGRAM),
                ),
          ),
      causedBy: members.map((member) => blame(member)),
    };
  }
}

/** The commands that let the sentinels promote a replica that refuses their orders. */
export function mendOrders(
  { name, voters }: Group,
  replica: Group['replicas'][number],
  shell: Shell,
): Step[] {
  return voters.flatMap((sentinel) => {
    const check = orderCheck(sentinel, name, replica);
    return check === null ? [] : mendOrder(check, sentinel, name, replica, shell);
  });
}

function mendOrder({ code }: CheckResult, sentinel: Peer, name: string, replica: Peer, shell: Shell): Step[] {
  if (code === 'denied')
    return [
      shell.inWords(
        `At ${replica.address}, grant the sentinels' user the permissions ${RIGHTS_OF_SENTINELS.join(' ')}.`,
        shell.change(replica, 'ACL', 'SETUSER', 'SENTINEL_USER', RIGHTS_OF_SENTINELS),
      ),
    ];
  if (code === 'login-refused') return [setAuthPass(sentinel, name, shell)];
  if (code !== 'unknown-command') return [];
  const command = isVedette(sentinel) ? 'SLAVEOF' : 'COMMAND';
  return [
    shell.inWords(
      'Tell each sentinel the new name of the command, with its setting rename-command.',
      shell.change(sentinel, 'SENTINEL', 'SET', name, 'rename-command', command, 'NEW_NAME'),
    ),
  ];
}

function setAuthPass(sentinel: Peer, name: string, shell: Shell): Step {
  return shell.inWords(
    `Set auth-pass at ${sentinel.address} to the password of the servers.`,
    shell.change(sentinel, 'SENTINEL', 'SET', name, 'auth-pass', 'PASSWORD'),
  );
}

function* refusedOrders({ readings, groups, shell }: Scene): Iterable<Observation> {
  if (readings.mode === 'cluster') return;
  for (const { name, voters, replicas } of groups) {
    for (const sentinel of voters) {
      for (const replica of replicas) {
        const check = orderCheck(sentinel, name, replica);
        if (check === null || (check.code !== 'denied' && check.code !== 'unknown-command')) continue;
        yield {
          code: 'order-refused',
          severity: 'advice',
          title: "A replica would reject a sentinel's commands",
          members: [replica.address],
          reason: `The cause: ${check.reason}. It can neither be promoted nor follow a new master.`,
          commands: mendOrder(check, sentinel, name, replica, shell),
        };
      }
    }
  }
}

/** A durable master refuses PING until it has enough replicas. Over slow links a sentinel learns late that this has ended. */
const LONGEST_ELECTION_MS = 30_000;

/** The servers of a group that refuse the login of a sentinel. */
export function refusingLogin(sentinel: Peer, { name, master, replicas }: Group): Peer[] {
  const view = viewOf(sentinel, name);
  if (view === undefined) return [];
  const refusing = replicas.filter(
    (replica) => orderCheck(sentinel, name, replica)?.code === 'login-refused',
  );
  const mayHaveLackedReplicas = master.info.has('durable_state') && refusing.length === 0;
  const isRefused = isPingRefused(view.fields, mayHaveLackedReplicas ? LONGEST_ELECTION_MS : undefined);
  return master.answer !== null && isRefused && !refusesPing(master) ? [master, ...refusing] : refusing;
}

function* refusedLogins({ groups, shell }: Scene): Iterable<Observation> {
  for (const group of groups) {
    for (const sentinel of group.voters.filter((voter) => refusingLogin(voter, group).length > 0)) {
      yield {
        code: 'passwords-differ',
        severity: 'advice',
        title: 'Passwords differ',
        members: [sentinel.address],
        reason: 'Servers refuse this sentinel, as they do if its auth-pass or auth-user is wrong.',
        commands: [setAuthPass(sentinel, group.name, shell)],
        setting: 'auth-pass',
      };
    }
  }
}

function* unwritableFiles({ topology, groups, shell }: Scene): Iterable<Observation> {
  const checked = [
    ...allServers(topology).map((node) => ({
      member: node as Peer,
      name: '',
      words: ['CONFIG', 'CKFAILOVER'],
    })),
    ...groups.flatMap(({ name, voters }) =>
      voters.map((member) => ({ member, name, words: ['SENTINEL', 'CKFAILOVER', name] })),
    ),
  ];
  for (const { member, name, words } of checked) {
    const check = fileCheck(member, name);
    if (check === null || check.code === 'ok') continue;
    yield {
      code: 'unwritable-file',
      severity: 'advice',
      title: 'A member cannot save its file',
      members: [member.address],
      reason: `The cause: ${check.reason}. It can neither vote nor change its role. Repair its disk.`,
      commands: [shell.at(member, words)],
    };
  }
}
