/** Rules about the passwords and permissions that sentinels need. */
import { capitalized, enumerated } from '../../../../base/text/format.js';
import { HELLO_CHANNEL } from '../../../../engine/server/hello-channel.js';
import type { CheckResult } from '../../../../failover/failover-checks.js';
import type { Rejection } from '../../reading/instance-responses.js';
import { PASSWORD, type AdviceWriter } from '../advice/advice-writer.js';
import { advice, withSentence, type Step } from '../advice/step.js';
import { peerLogin, sentinelLogin } from '../facts/logins.js';
import { fact } from '../facts/observed-fact.js';
import { promotionCheck } from '../sentinel-election-prediction.js';
import { unverifiedSentinels, watchersOf } from '../sentinel-views.js';
import { addressesOf, isVedette, serversOf, type Group, type Peer, type Server } from '../topology.js';
import { effectsOfSentinels, type AssessmentContext, type Explanations, type JudgedGroup } from './rule.js';
import { effectsAt, failoverEffects } from './finding-references.js';

const MONITORING_COMMANDS = ['ping', 'info', 'publish', 'subscribe'];

const RIGHTS_OF_SENTINELS = ['+info', '+multi', '+exec', '+slaveof', '+config|rewrite', '+client|kill'];

export function* refusedSentinels(group: JudgedGroup, { adviceWriter }: AssessmentContext): Explanations {
  const logins = watchersOf(group).flatMap(({ sentinel }) =>
    serversOf(group)
      .filter((server) => monitoringRejectionsAt(server).length === 0)
      .map((server) => ({ sentinel, server, login: sentinelLogin(sentinel, group, server) })),
  );
  const refused = logins.filter(({ login }) => login.value === false);
  // A sentinel that logs in elsewhere is right, unless that is an old connection to a server with the same users.
  const atOddServers = refused.filter(({ sentinel, server }) =>
    logins.some(
      (other) =>
        other.sentinel === sentinel && other.login.value === true && !hasSameUsers(other.server, server),
    ),
  );
  const ofWrongSentinels = refused.filter((each) => !atOddServers.includes(each));
  const sentinels = [...new Set(ofWrongSentinels.map(({ sentinel }) => sentinel))];
  const servers = [...new Set(atOddServers.map(({ server }) => server))];
  if (sentinels.length > 0)
    yield {
      title: `${sentinels.length === 1 ? 'A sentinel has' : 'Sentinels have'} a missing or wrong auth-pass`,
      members: addressesOf(sentinels),
      reason: `The servers of ${group.name} refuse ${sentinels.length === 1 ? 'its' : 'their'} login. A wrong auth-user has the same effect.`,
      evidence: ofWrongSentinels.map(({ login }) => login),
      commands: sentinels.map((sentinel) => setAuthPass(sentinel, group.name, adviceWriter)),
      setting: 'auth-pass',
      explains: effectsOfSentinels(sentinels, group),
    };
  if (servers.length > 0)
    yield {
      title: 'A server has another password or user than the others',
      members: addressesOf(servers),
      reason: 'It refuses the login of sentinels that the other servers accept.',
      evidence: atOddServers.map(({ login }) => login),
      commands: servers.map((server) =>
        withSentence(
          "Give it the others' requirepass, or their ACL user for the sentinels.",
          adviceWriter.change(server, 'CONFIG', 'SET', 'requirepass', PASSWORD.word),
        ),
      ),
      setting: 'auth-pass',
      explains: effectsAt(servers, 'no-access', 'passwords-differ', 'unchecked', 'disagreement'),
    };
}

function hasSameUsers(a: Server, b: Server): boolean {
  const [first, second] = [a, b].map(({ response }) => response?.checks.rights?.users);
  return !!first && !!second && JSON.stringify([...first]) === JSON.stringify([...second]);
}

function setAuthPass(sentinel: Peer, name: string, adviceWriter: AdviceWriter): Step {
  return withSentence(
    `Put the servers' password into "sentinel auth-pass ${name}", in the file or with SENTINEL SET.`,
    adviceWriter.change(sentinel, 'SENTINEL', 'SET', name, 'auth-pass', PASSWORD.word),
  );
}

function monitoringRejectionsAt({ response }: Server): Rejection[] {
  return (response?.checks.rights?.rejections ?? []).filter(
    ({ object, clientName }) =>
      object === HELLO_CHANNEL ||
      (clientName.startsWith('sentinel-') && MONITORING_COMMANDS.includes(object)),
  );
}

export function* missingPermissions(group: JudgedGroup, { adviceWriter }: AssessmentContext): Explanations {
  for (const server of serversOf(group)) {
    const rejections = monitoringRejectionsAt(server);
    if (rejections.length === 0) continue;
    const [{ user }] = rejections;
    const objects = [...new Set(rejections.map(({ object }) => object))].sort();
    const rules = objects.map((object) => `${object === HELLO_CHANNEL ? '&' : '+'}${object}`);
    yield {
      title: `The sentinels' ACL user lacks ${enumerated(rules)}`,
      members: [server.address],
      reason: `Sentinels need that to monitor a server and to find each other, and the user ${user} is denied it.`,
      evidence: objects.map((object) =>
        fact(server, `${server.address} lets ${user} use ${object}`, false, 'ACL LOG'),
      ),
      commands: [
        advice('Grant it, also in the ACL file or the configuration:'),
        adviceWriter.change(server, 'ACL', 'SETUSER', user, rules),
      ],
      explains: [
        ...effectsAt([server], 'order-refused'),
        ...(server === group.master ? effectsOfSentinels(group.voters, group) : []),
      ],
    };
  }
}

export function* refusedPeers(group: JudgedGroup, { adviceWriter }: AssessmentContext): Explanations {
  const refusals = watchersOf(group)
    .flatMap(({ sentinel }) =>
      group.voters.map((other) => ({ other, login: peerLogin(sentinel, group.name, other) })),
    )
    .filter(({ login }) => login.value === false);
  const refusing = [...new Set(refusals.map(({ other }) => other))];
  if (refusing.length === 0) return;
  yield {
    title: `${refusing.length === 1 ? 'A sentinel refuses' : 'Sentinels refuse'} the sentinel-pass of the others`,
    members: addressesOf(refusing),
    reason: 'A sentinel logs in at the others with its sentinel-pass, or else with its own requirepass.',
    evidence: refusals.map(({ login }) => login),
    commands: refusing.map((sentinel) =>
      withSentence(
        'Give all sentinels the same requirepass, or a sentinel-user and sentinel-pass that all accept.',
        adviceWriter.change(sentinel, 'ACL', 'SETUSER', 'default', 'resetpass', '>PASSWORD'),
      ),
    ),
    setting: 'sentinel-pass',
    explains: [...effectsOfSentinels(refusing, group), ...effectsAt(refusing, 'no-access', 'unchecked')],
  };
}

/** Finds sentinels that have not proved the password. Nobody lists them, so they are not queried. */
export function* unverifiedPeers(group: JudgedGroup, { adviceWriter }: AssessmentContext): Explanations {
  const listed = addressesOf(group.voters);
  const reports = watchersOf(group).flatMap(({ sentinel, view }) =>
    unverifiedSentinels(view)
      .filter((address) => !listed.includes(address))
      .map((address) => ({ sentinel, address })),
  );
  if (reports.length === 0) return;
  const sentinels = [...new Set(reports.map(({ sentinel }) => sentinel))];
  const addresses = [...new Set(reports.map(({ address }) => address))];
  yield {
    title: `${enumerated(addresses)} ${addresses.length === 1 ? 'has' : 'have'} not proved the sentinel-pass of the others`,
    members: addressesOf(sentinels),
    reason:
      'A hello message names each of these addresses, so it counts towards the majority. ' +
      'The sentinel there has another password, cannot be reached, or does not exist.',
    evidence: reports.map(({ sentinel, address }) =>
      fact(sentinel, `${sentinel.address} has verified ${address}`, false, 'SENTINEL MASTER'),
    ),
    commands: [
      advice(
        'Give all sentinels the same requirepass, or a sentinel-user and sentinel-pass that all accept.',
      ),
      advice(
        `If there is no such sentinel, deny applications the channel ${HELLO_CHANNEL}, and send this to one sentinel at a time:`,
      ),
      ...sentinels.map((sentinel) => adviceWriter.change(sentinel, 'SENTINEL', 'RESET', group.name)),
    ],
    setting: 'sentinel-pass',
    explains: group.votes.working < group.votes.needed ? failoverEffects(group) : [],
  };
}

export function* refusedVoteRequests(group: JudgedGroup, { adviceWriter }: AssessmentContext): Explanations {
  for (const sentinel of group.voters) {
    const user = sentinel.response?.checks.userWithoutVote;
    if (user === undefined) continue;
    yield {
      title: 'The ACL of the sentinel-user does not allow requests for votes',
      members: [sentinel.address],
      reason: `The user ${user} may not run SENTINEL IS-MASTER-DOWN-BY-ADDR.`,
      evidence: [fact(sentinel, `${sentinel.address} lets ${user} ask for its vote`, false, 'ACL DRYRUN')],
      commands: [
        advice('Grant it, also in the ACL file or the configuration:'),
        adviceWriter.change(sentinel, 'ACL', 'SETUSER', user, '+sentinel'),
      ],
      explains: group.votes.working < group.votes.needed ? failoverEffects(group) : [],
    };
  }
}

export function* refusedPromotions(
  { name, voters, replicas }: Group,
  { adviceWriter }: AssessmentContext,
): Explanations {
  for (const sentinel of voters) {
    for (const replica of replicas) {
      const check = promotionCheck(sentinel, name, replica);
      if (check === null || (check.code !== 'denied' && check.code !== 'unknown-command')) continue;
      const isUncertain = check.code === 'unknown-command' && !isVedette(sentinel);
      const condition = isUncertain
        ? 'Unless the sentinels know the new name, which they do not show, it'
        : 'So it';
      yield {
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

export function promotionFix(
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
