/** The reasons why a failover that does happen would not give clients a working master with their data. Pure. */
import { INTERNAL_USER_PREFIX } from '../../../base/resp/well-known-names.js';
import { enumerated, formatDuration } from '../../../base/text/format.js';
import { numberIn } from '../../../client/printable-text.js';
import { PASSWORD, type AdviceWriter } from './advice/advice-writer.js';
import { advice, withSentence, type Step } from './advice/step.js';
import { certificateExpiries } from './certificate-expiry.js';
import { canLogIn, fileProblem, followersOf, linkCheck, type Election } from './election-outcome.js';
import type { Doubt } from './doubt.js';
import type { Fact } from './facts/observed-fact.js';
import { isGettingData } from './replica-ranking-inputs.js';
import { causedByFaulty, causedByInstance, type FindingRef } from './rules/finding-references.js';
import { electsByItself, settingOf, type Candidate, type Group, type Peer, type Server } from './topology.js';
import { keyCount, lacksReplicas, replicasNeededBy, writeBlockerOf } from './write-availability.js';

export const RISK_CODES = [
  'split-brain',
  'no-successor',
  'shared-host',
  'broken-replication',
  'passwords-differ',
  'certificate',
  'disagreement',
] as const;

export interface Risk {
  readonly code: (typeof RISK_CODES)[number];
  readonly title: string;
  /** A clause that can follow "But". */
  readonly text: string;
  readonly members: readonly Peer[];
  readonly fix: (adviceWriter: AdviceWriter) => Step[];
  readonly causedBy?: readonly FindingRef[];
  readonly explains?: readonly FindingRef[];
  readonly evidence?: readonly Fact[];
  /** The voters are about to end this risk. */
  readonly isResolving?: boolean;
}

export function* risksOf(election: Election, group: Group): Iterable<Risk> {
  for (const winner of election.winners)
    yield* risksAt(winner, followersOf(winner, election.directed), group);
  for (const winner of election.winners.filter(election.losesSight)) {
    yield {
      code: 'no-successor',
      title: 'The sentinels would lose the successor',
      text: `most sentinels cannot reach ${winner.name} or authenticate there, and would consider the new master down`,
      members: [winner],
      fix: (adviceWriter) =>
        group.voters.map((sentinel) => adviceWriter.at(sentinel, 'SENTINEL', 'REPLICAS', group.name)),
      causedBy: [causedByInstance(winner)],
    };
  }
  const { master } = group;
  // The replicas that a master has lost may well continue without it.
  if (master.info.get('durable_survives_failure') === '0' && !lacksReplicas(master)) {
    yield {
      code: 'no-successor',
      title: 'A durable group has no member to spare',
      text: 'the master reports that the durable group would not survive one more failure',
      members: [master],
      fix: (adviceWriter) => [adviceWriter.at(master, 'INFO', 'replication')],
      causedBy: [
        ...causedByFaulty(group.voters.filter(({ isAlive }) => !isAlive)),
        ...group.replicas
          .filter(({ isAlive, isLinked }) => !isAlive || isLinked !== true)
          .map((replica) => causedByInstance(replica, 'broken-replication')),
      ],
    };
  }
  for (const { text, member } of election.delays) {
    const fix = (adviceWriter: AdviceWriter): Step[] => [adviceWriter.at(member, 'INFO')];
    yield {
      code: 'no-successor',
      title: 'The first attempt of a failover may fail',
      text,
      members: [member],
      fix,
      causedBy: [causedByInstance(member, 'passwords-differ', 'wrong-master')],
    };
  }
}

/** Open connections outlive a certificate, including those of this program, so no dry run shows its expiry. */
export function* expiredCertificates(servers: readonly Server[], timeMs: number): Iterable<Risk> {
  for (const server of servers) {
    if (!certificateExpiries(server.info, timeMs).some(({ use, leftMs }) => use === 'server' && leftMs <= 0))
      continue;
    yield {
      code: 'certificate',
      title: 'Clients cannot connect with TLS',
      text: `the certificate of ${server.name} has expired, so new TLS connections to it fail`,
      members: [server],
      fix: (adviceWriter) => [adviceWriter.renew(server, 'tls-cert-file')],
      causedBy: [{ address: server.address, codes: ['certificate'] }],
    };
  }
}

function* risksAt(
  winner: Candidate,
  followers: readonly Candidate[],
  { master, replicas, limits }: Group,
): Iterable<Risk> {
  const members = [winner];
  const loss = limits.membersOnly ? null : lossAt(winner, master);
  if (loss !== null) {
    const title = 'A failover would lose data';
    yield {
      code: 'broken-replication',
      title,
      text: loss,
      members,
      fix: (adviceWriter) => [adviceWriter.at(winner, 'INFO', 'replication')],
      causedBy: [causedByInstance(winner, 'broken-replication')],
    };
  }
  const unfitness = writeBlockerOf(winner, master, followers.length);
  if (unfitness !== null) {
    const { title, text, fix } = unfitness;
    const isUnfit = (each: Candidate): boolean =>
      !each.isAlive || isGettingData(each) || fileProblem(each) !== null || !canLogIn(each, winner);
    const unfit = replicas.filter((each) => each !== winner && isUnfit(each));
    yield {
      code: 'no-successor',
      title,
      text,
      members,
      fix: (adviceWriter) => [
        fix ? adviceWriter.set(winner, fix[0], fix[1]) : adviceWriter.at(winner, 'INFO'),
      ],
      causedBy:
        followers.length < replicasNeededBy(winner) && unfit.length > 0
          ? unfit.map((each) =>
              causedByInstance(each, 'broken-replication', 'unwritable-file', 'passwords-differ'),
            )
          : [
              fix
                ? { ...causedByInstance(winner, 'settings-differ'), setting: fix[0] }
                : causedByInstance(winner),
            ],
    };
  }
  const users = lockedOutAt(winner, master);
  if (users.length === 0) return;
  yield {
    code: 'passwords-differ',
    title: "A replica lacks a user or password of the master's ACL",
    text: `${winner.name} would refuse the login of ${enumerated(users)} after a failover, because replication does not copy users and passwords`,
    members,
    fix: (adviceWriter) =>
      users.map((user) =>
        user === 'default'
          ? equalPassword(winner, master, adviceWriter)
          : withSentence(
              `Create the user ${user} at ${winner.name} as it is at the master.`,
              adviceWriter.change(winner, 'ACL', 'SETUSER', user, 'on', '>PASSWORD', 'RULES'),
            ),
      ),
    causedBy:
      users.join() === 'default'
        ? [{ address: winner.address, codes: ['passwords-differ'], setting: 'requirepass' }]
        : [],
  };
}

/** The step that gives a replica its master's password. No command removes a password. */
export function equalPassword(replica: Server, master: Server, adviceWriter: AdviceWriter): Step {
  return settingOf(master, 'requirepass') === ''
    ? advice('Give all servers the same requirepass, or none of them.')
    : adviceWriter.set(replica, 'requirepass', PASSWORD);
}

/** The risk that the voters suspect a master that accepts writes, but cannot replace it. */
export function* wrongSuspicion({ master, electors }: Group): Iterable<Risk> {
  if (electors !== 'sentinels' || !master.isSuspected || electsByItself(master)) return;
  yield {
    code: 'disagreement',
    title: 'Most sentinels consider a running master down',
    text: `most sentinels consider ${master.name} down although it is running, so clients that check this, such as redis-py, avoid it`,
    members: [master],
    fix: () => [],
  };
}

/** The loss beyond the last few writes, which asynchronous replication always risks. */
function lossAt(
  { name, response, info, facts, isLinked, isHolder }: Candidate,
  master: Server,
): string | null {
  if (facts.dataGeneration === 0) {
    const isEmpty = response !== null && keyCount(info, 'keys') === 0;
    return isEmpty
      ? `${name} has none of the data, so all data would be lost`
      : `${name} has not synchronized with the master, so its data may be stale or unrelated`;
  }
  // All links break with the master.
  if (isLinked !== false || !master.isAlive || isHolder) return null;
  const since = facts.masterLinkDownMs > 0 ? ` for ${formatDuration(facts.masterLinkDownMs)}` : '';
  return `${name} has had no link to the master${since}, so all writes since then would be lost`;
}

/** The users that could not log in at the winner, because replication does not copy users. */
function lockedOutAt(winner: Server, master: Server): string[] {
  const [own, usual] = [winner, master].map(({ response }) => response?.checks.rights?.users);
  if (!own || !usual) {
    const [password, usualPassword] = [winner, master].map((server) => settingOf(server, 'requirepass'));
    return password && usualPassword !== null && password !== usualPassword ? ['default'] : [];
  }
  const lockedOut = [...usual].filter(([name, { needsPassword, passwordHashes }]) => {
    // Nobody can log in as this user at the master either.
    if (needsPassword && passwordHashes.length === 0) return false;
    // Only members of protocol version 7 define this user, and nothing logs in as it.
    if (name === `${INTERNAL_USER_PREFIX}sentinel`) return false;
    const user = own.get(name);
    return (
      user === undefined ||
      (user.needsPassword && !passwordHashes.some((hash) => user.passwordHashes.includes(hash)))
    );
  });
  return lockedOut.map(([name]) => name);
}

/** The parts of {@link risksOf} that could not be checked. */
export function* doubtsAboutSuccessor(election: Election, { replicas }: Group): Iterable<Doubt> {
  const [winner] = election.winners;
  if (winner === undefined) return;
  const { response, info, name } = winner;
  const followers = followersOf(winner, election.directed);
  const heard = followers.filter((follower) => follower.response !== null);
  if (heard.length < replicasNeededBy(winner) && followers.length >= replicasNeededBy(winner)) {
    const members = followers.filter((follower) => !heard.includes(follower));
    yield { text: `whether enough replicas would follow ${name}`, members, isDecisive: true };
  }
  const members = replicas.filter(({ isAlive, facts }) => isAlive && facts.durable?.isMember === true);
  const unheard = members.filter((member) => member.response === null);
  if (unheard.length > 0 && members.length - unheard.length < (numberIn(info, 'durable_answers_needed') ?? 0))
    yield { text: `whether enough members would answer ${name}`, members: unheard, isDecisive: true };
  const untried = members.filter((member) => member !== winner && linkCheck(winner, member) === null);
  if (
    response?.cluster === null &&
    members.length - untried.length < (numberIn(info, 'durable_answers_needed') ?? 0)
  ) {
    const text = `whether ${name} reaches the other replicas`;
    const wasAllowed = response.checks.selfChecks.has('');
    const transientReason = wasAllowed ? 'The group has changed during the check.' : undefined;
    yield { text, members: [winner], isDecisive: true, transientReason };
  }
  const dependsOnSettings =
    info.has('min_slaves_good_slaves') || info.get('rdb_last_bgsave_status') === 'err';
  if (response === null || (response.settings.size === 0 && dependsOnSettings))
    yield {
      text: `whether ${name} would accept writes as the master`,
      members: [winner],
      isDecisive: true,
    };
  else if (!response.checks.rights?.users && response.settings.size === 0)
    yield {
      text: `whether ${name} has the passwords of the master`,
      members: [winner],
      isDecisive: false,
    };
}
