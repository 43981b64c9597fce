/** Rules about the voters: the sentinels of a master, or the masters of a cluster. */
import { maxOf } from '../../../../base/platform/arrays.js';
import { counted, enumerated, joinedSentences } from '../../../../base/text/format.js';
import { numberIn, splitAddress } from '../../../../client/printable-text.js';
import { majorityOf } from '../../../../failover/voting/vote-count.js';
import { advice, withSentence, type Step } from '../advice/step.js';
import { whyNodeIsAbsent } from '../cluster-election-prediction.js';
import { fileCheck } from '../election-outcome.js';
import { whyNoVote } from '../sentinel-election-prediction.js';
import { viewOf, watchersOf } from '../sentinel-views.js';
import { addressesOf, allServers, machineOf, type Group, type Peer } from '../topology.js';
import { startOf } from './down-instances.js';
import type { AssessmentContext, Explanations, JudgedGroup, Observation } from './rule.js';
import { causedByInstance, type RuleCode } from './finding-references.js';

const MIN_VOTERS = 3;
const FIND_OTHERS = advice(
  'If more sentinels run, compare their files: each needs its own "sentinel myid", and all need the same name and address in "sentinel monitor".',
);
const LOWER_QUORUM = advice('Start further sentinels, or lower the quorum:');

/** The findings which show that a master has more sentinels than they count themselves. */
const MISSED_SENTINELS: readonly RuleCode[] = ['loopback-address', 'copied-sentinel-file', 'split-sentinels'];

export function* noQuorum(
  group: JudgedGroup,
  context: AssessmentContext,
  earlier: readonly Observation[],
): Explanations {
  const { known, working, needed } = group.votes;
  if (working >= needed || group.electors === 'servers') return;
  const isCluster = group.electors === 'masters';
  const whyAbsent = (voter: Peer): string | null =>
    isCluster
      ? whyNodeIsAbsent(voter)
      : (whyNoVote(voter, group.name) ?? (voter.isSuspected ? 'is unreachable from the others' : null));
  const absent = group.voters.filter((voter) => whyAbsent(voter) !== null);
  const isTooSmall = needed > known - Number(isCluster);
  // A sentinel that has just started does not know the others until their first hellos.
  const lack =
    needed > known
      ? `, but only ${known} ${known === 1 ? 'voter is' : 'voters are'} known`
      : ` out of ${known}, and would get ${working === 0 ? 'none' : `only ${working}`}`;
  // Sentinels that miss each other would each fail over on their own with a lower quorum.
  const keepsQuorum = known < MIN_VOTERS || earlier.some(({ code }) => MISSED_SENTINELS.includes(code));
  const { adviceWriter } = context;
  const commands = [
    ...absent.map((voter) => voterFix(voter, group, context)),
    ...group.voters
      .filter((voter) => quorumAt(voter, group.name) > known)
      .flatMap((voter) =>
        keepsQuorum
          ? [FIND_OTHERS, adviceWriter.at(voter, 'SENTINEL', 'SENTINELS', group.name)]
          : [
              LOWER_QUORUM,
              adviceWriter.change(voter, 'SENTINEL', 'SET', group.name, 'quorum', majorityOf(known)),
            ],
      ),
  ];
  if (isTooSmall && !commands.includes(LOWER_QUORUM)) commands.push(adviceWriter.addVoter(group.voters));
  yield {
    title: titleOfLack(group, isTooSmall),
    concerns: [group.master.address],
    members: addressesOf(absent),
    reason: joinedSentences([
      `A failover needs ${counted(needed, 'vote')}${lack}.`,
      isCluster ? 'Only masters with slots vote, and a dead master does not.' : '',
      absent.length === 0 ? '' : `${enumerated(absent.map((voter) => `${voter.name} ${whyAbsent(voter)}`))}.`,
    ]),
    commands,
    causedBy: isTooSmall
      ? []
      : absent.map((voter) => causedByInstance(voter, 'unwritable-file', 'left-over-sentinels')),
  };
}

function titleOfLack({ electors, votes }: JudgedGroup, isTooSmall: boolean): string {
  if (electors === 'sentinels')
    return isTooSmall
      ? 'The quorum is higher than the number of known sentinels'
      : 'Too few sentinels would vote for a failover';
  return isTooSmall
    ? `The cluster has only ${counted(votes.known, 'master')} with slots, and a failover needs three`
    : 'Too few masters would vote for a failover';
}

function voterFix(
  voter: Peer,
  { name, master, votes, electors }: JudgedGroup,
  context: AssessmentContext,
): Step {
  const { adviceWriter } = context;
  if (electors === 'masters')
    return voter.isAlive ? adviceWriter.at(voter, 'CLUSTER', 'LINKS') : startOf(voter, context);
  if (!voter.isAlive) return adviceWriter.start(voter, 'sentinel');
  if (viewOf(voter, name) !== undefined) return adviceWriter.at(voter, 'SENTINEL', 'CKQUORUM', name);
  const { host, port } = splitAddress(master.address);
  // Only the operator knows the new sentinel's auth-pass and timeouts.
  return withSentence(
    `If ${voter.name} should vote, let it monitor ${name} with the settings of the others.`,
    adviceWriter.change(voter, 'SENTINEL', 'MONITOR', name, host, port, majorityOf(votes.known)),
  );
}

function quorumAt(sentinel: Peer, name: string): number {
  return numberIn(viewOf(sentinel, name)?.fields, 'quorum') ?? 0;
}

/**
 * The sentinels that appear to be gone for good: their address or their work has gone to another one, or more are known than the quorum was
 * chosen for.
 */
function leftOverIn({ name, voters }: Group): Peer[] {
  const quorum = maxOf(voters.map((voter) => quorumAt(voter, name)));
  if (quorum === 0) return [];
  const isSurplus = voters.length > Math.max(2 * quorum - 1, MIN_VOTERS);
  return voters.filter((voter) =>
    voter.isAlive
      ? voter.response !== null && viewOf(voter, name) === undefined
      : isSurplus || voter.problem?.kind === 'unexpected',
  );
}

export function* leftOverSentinels(group: JudgedGroup, { adviceWriter }: AssessmentContext): Explanations {
  const leftOver = leftOverIn(group);
  if (leftOver.length === 0) return;
  const monitoring = group.voters.filter((voter) => viewOf(voter, group.name) !== undefined);
  yield {
    title: 'Sentinels that do not vote still count for the majority',
    members: addressesOf(leftOver),
    reason: `They are down or no longer monitor ${group.name}, and sentinels never forget each other.`,
    commands: [
      ...leftOver.flatMap((sentinel) =>
        sentinel.problem?.kind === 'refused' ? adviceWriter.start(sentinel, 'sentinel') : [],
      ),
      // A reset also forgets the replicas, and only a working master names them again.
      ...(group.verdict.acceptsWrites.value === true && !group.master.isSuspected
        ? [
            advice('If they are gone for good, reset the other sentinels, one every 30 seconds:'),
            ...monitoring.map((sentinel) => adviceWriter.change(sentinel, 'SENTINEL', 'RESET', group.name)),
          ]
        : []),
    ],
  };
}

export function* evenVoters(group: Group, context: AssessmentContext): Explanations {
  const count = group.voters.length - leftOverIn(group).length;
  // The members keep three voters in a shard that elects by itself.
  if (count % 2 === 1 || (context.readings.mode === 'cluster' && group.electors === 'servers')) return;
  yield {
    title: 'The number of voters is even',
    concerns: [group.master.address],
    reason: `${count} voters survive no more failures than ${count - 1}, and two halves have no majority.`,
    commands: [context.adviceWriter.addVoter(group.voters)],
  };
}

export function* oneHost(group: Group, { adviceWriter }: AssessmentContext): Explanations {
  const voters = adviceWriter.isManaged && group.electors !== 'masters' ? 'members' : 'voters';
  const hosts = new Set(group.voters.map(machineOf));
  if (hosts.size > 1) return;
  yield {
    title: `All ${voters} are on ${[...hosts][0]}`,
    concerns: [group.master.address],
    reason: 'If that host fails, no failover happens.',
    commands: [advice(`Run ${voters} on three hosts.`, adviceWriter.addVoter(group.voters).line)],
  };
}

export function* lowQuorums(group: Group, { adviceWriter }: AssessmentContext): Explanations {
  const { name, voters } = group;
  const hasty = watchersOf(group).filter(({ view }) => numberIn(view.fields, 'quorum') === 1);
  // With different quorums the finding `settings-differ` has the advice.
  if (voters.filter(({ isAlive }) => isAlive).length < MIN_VOTERS || hasty.length < voters.length) return;
  yield {
    title: 'The quorum is only 1',
    reason: 'One sentinel with a bad link can start a failover of a working master.',
    commands: hasty.map(({ sentinel }) =>
      adviceWriter.change(sentinel, 'SENTINEL', 'SET', name, 'quorum', majorityOf(voters.length)),
    ),
  };
}

export function* unwritableFiles({ topology, groups, adviceWriter }: AssessmentContext): Explanations {
  const checked = [
    ...allServers(topology).map((node) => ({ member: node, name: '', words: ['CONFIG', 'CKFAILOVER'] })),
    ...groups.flatMap(({ name, voters }) =>
      voters.map((member) => ({ member, name, words: ['SENTINEL', 'CKFAILOVER', name] })),
    ),
  ];
  for (const { member, name, words } of checked) {
    const check = fileCheck(member, name);
    if (check === null || check.code === 'ok') continue;
    yield {
      title: 'A voter cannot save its file',
      members: [member.address],
      reason: `It can neither vote nor change its role (${check.reason}). Repair its disk, or the permissions of that file and its directory.`,
      commands: [adviceWriter.at(member, words)],
    };
  }
}
