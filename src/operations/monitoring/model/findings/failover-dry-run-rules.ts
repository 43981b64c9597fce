/** Findings from the instances' dry runs: risks of a failover, refused promotions, unwritable files, and what could not be checked. */
import type { CheckResult } from '../../../../failover/failover-checks.js';
import { fileCheck } from '../election-outcome.js';
import { promotionCheck } from '../sentinel-election-prediction.js';
import type { AdviceWriter } from '../advice/advice-writer.js';
import { advice, withSentence, type Step } from '../advice/step.js';
import { setAuthPass } from '../diagnoses/sentinel-logins.js';
import { responds, fact } from '../facts/observed-fact.js';
import { isVedette, type Group, type Peer } from '../topology.js';
import { capitalized } from '../../../../base/text/format.js';
import {
  addressesOf,
  allServers,
  causedByInstance,
  effectsAt,
  type Observation,
  type Rule,
  type AssessmentContext,
} from './rule.js';

export const EVIDENCE_RULES: readonly Rule[] = [risks, unchecked, refusedPromotions, unwritableFiles];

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

function* risks({ groups, adviceWriter }: AssessmentContext): Iterable<Observation> {
  for (const { text, members, fix, ...risk } of groups.flatMap((group) => group.risks)) {
    const reason = `${capitalized(text)}.`;
    yield {
      ...risk,
      severity: 'at-risk',
      members: addressesOf(members),
      reason,
      commands: fix(adviceWriter),
    };
  }
}

function* unchecked({ groups, adviceWriter }: AssessmentContext): Iterable<Observation> {
  for (const { text, members, isDecisive, isOutdated = false } of groups.flatMap((group) => group.doubts)) {
    if (!isDecisive) continue;
    const problem = members.find((member) => member.response === null)?.problem;
    const cause =
      problem?.kind === 'denied'
        ? 'The login of this command is refused.'
        : problem
          ? `This command gets no answer (${problem.text}).`
          : "This command's user lacks permissions, or the commands that it needs are renamed.";
    yield {
      code: 'unchecked',
      severity: 'at-risk',
      title: `It is unknown ${text}`,
      members: addressesOf(members),
      reason: isOutdated ? 'The group has changed during the check.' : cause,
      commands: isOutdated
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

/** The commands that let the sentinels promote a replica that refuses their commands. */
export function promotionFixes(
  { name, voters }: Group,
  replica: Group['replicas'][number],
  adviceWriter: AdviceWriter,
): Step[] {
  return voters.flatMap((sentinel) => {
    const check = promotionCheck(sentinel, name, replica);
    return check === null ? [] : promotionFix(check, sentinel, name, replica, adviceWriter);
  });
}

function promotionFix(
  { code }: CheckResult,
  sentinel: Peer,
  name: string,
  replica: Peer,
  adviceWriter: AdviceWriter,
): Step[] {
  if (code === 'denied')
    return [
      withSentence(
        `At every server, grant the sentinels' user the permissions ${RIGHTS_OF_SENTINELS.join(' ')}.`,
        adviceWriter.change(replica, 'ACL', 'SETUSER', 'SENTINEL_USER', RIGHTS_OF_SENTINELS),
      ),
    ];
  if (code === 'login-refused') return [setAuthPass(sentinel, name, adviceWriter)];
  if (code !== 'unknown-command') return [];
  const command = isVedette(sentinel) ? 'SLAVEOF' : 'COMMAND';
  return [
    withSentence(
      'Give each sentinel the new name with "sentinel rename-command", or remove the rename-command of the servers.',
      adviceWriter.change(sentinel, 'SENTINEL', 'SET', name, 'rename-command', command, 'NEW_NAME'),
    ),
  ];
}

function* refusedPromotions({ readings, groups, adviceWriter }: AssessmentContext): Iterable<Observation> {
  if (readings.mode === 'cluster') return;
  for (const { name, voters, replicas, electors } of groups) {
    for (const sentinel of electors === 'sentinels' ? voters : []) {
      for (const replica of replicas) {
        const check = promotionCheck(sentinel, name, replica);
        if (check === null || (check.code !== 'denied' && check.code !== 'unknown-command')) continue;
        const isUncertain = check.code === 'unknown-command' && !isVedette(sentinel);
        const condition = isUncertain
          ? 'Unless the sentinels know the new name, which they do not show, it'
          : 'So it';
        yield {
          code: 'order-refused',
          severity: 'advice',
          title:
            check.code === 'denied'
              ? "The sentinels' ACL user may not promote a replica"
              : 'A replica has renamed or disabled a command that sentinels need',
          members: [replica.address],
          reason: `${capitalized(check.reason)}. ${condition} can neither be promoted nor follow a new master.`,
          evidence: [
            fact(
              sentinel,
              `${replica.name} accepts a promotion by ${sentinel.name}`,
              isUncertain ? null : false,
              check.reason,
            ),
          ],
          commands: promotionFix(check, sentinel, name, replica, adviceWriter),
          explains: isUncertain ? effectsAt([replica], 'unchecked') : undefined,
        };
      }
    }
  }
}

function* unwritableFiles({ topology, groups, adviceWriter }: AssessmentContext): Iterable<Observation> {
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
      title: 'A voter cannot save its file',
      members: [member.address],
      reason: `It can neither vote nor change its role (${check.reason}). Repair its disk, or the permissions of that file and its directory.`,
      commands: [adviceWriter.at(member, words)],
    };
  }
}
