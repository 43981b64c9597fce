/** Findings about the voters: the sentinels of a master, or the masters of a cluster. */
import { maxOf } from '../../../../base/platform/arrays.js';
import { counted, enumerated } from '../../../../base/text/format.js';
import { numberIn, splitAddress } from '../../../../client/printable-text.js';
import { majorityOf } from '../../../../failover/vote-count.js';
import { startOf } from '../advice/restarts.js';
import { advice, withSentence, type Step } from '../advice/step.js';
import { mayMissOthers } from '../diagnoses/sentinel-config-files.js';
import { whyNodeIsAbsent } from '../cluster-election-prediction.js';
import { whyNoVote } from '../sentinel-election-prediction.js';
import { viewOf } from '../sentinel-views.js';
import { machineOf, type Group, type Peer } from '../topology.js';
import {
  addressesOf,
  causedByInstance,
  type Observation,
  type Rule,
  type AssessmentContext,
} from './rule.js';

export const VOTER_RULES: readonly Rule[] = [noQuorum, leftOverSentinels, evenVoters, oneHost];

const MIN_VOTERS = 3;
const FIND_OTHERS = advice(
  'If more sentinels run, compare their files: each needs its own "sentinel myid", and all need the same name and address in "sentinel monitor".',
);

const LOWER_QUORUM = advice('Start further sentinels, or lower the quorum:');

function* noQuorum(context: AssessmentContext): Iterable<Observation> {
  for (const group of context.groups) {
    const { known, working, needed } = group.votes;
    if (working >= needed || group.electors === 'servers') continue;
    const { absent, causes, commands } = (
      context.readings.mode === 'sentinel' ? absentSentinels : absentMasters
    )(group, context);
    const isTooSmall = needed > known - Number(context.readings.mode === 'cluster');
    // A sentinel that has just started does not know the others until their first hellos.
    const lack =
      needed > known
        ? `, but only ${known} ${known === 1 ? 'voter is' : 'voters are'} known`
        : ` out of ${known}, and would get ${working === 0 ? 'none' : `only ${working}`}`;
    yield {
      code: 'no-quorum',
      severity: 'at-risk',
      title: titleOfLack(group, isTooSmall),
      concerns: [group.master.address],
      members: addressesOf(absent),
      reason: `A failover needs ${counted(needed, 'vote')}${lack}. ${causes}`.trimEnd(),
      commands:
        isTooSmall && !commands.includes(LOWER_QUORUM)
          ? [...commands, context.adviceWriter.addVoter(group.voters)]
          : commands,
      causedBy: isTooSmall
        ? []
        : absent.map((voter) => causedByInstance(voter, 'unwritable-file', 'left-over-sentinels')),
    };
  }
}

function titleOfLack({ electors, votes }: AssessmentContext['groups'][number], isTooSmall: boolean): string {
  if (electors === 'sentinels')
    return isTooSmall
      ? 'The quorum is higher than the number of known sentinels'
      : 'Too few sentinels would vote for a failover';
  return isTooSmall
    ? `The cluster has only ${counted(votes.known, 'master')} with slots, and a failover needs three`
    : 'Too few masters would vote for a failover';
}

interface Absence {
  readonly absent: readonly Peer[];
  readonly causes: string;
  readonly commands: readonly Step[];
}

function absentSentinels(group: AssessmentContext['groups'][number], context: AssessmentContext): Absence {
  const { name, master, voters, votes } = group;
  const { adviceWriter } = context;
  const whyAbsent = (voter: Peer): string | null =>
    whyNoVote(voter, name) ?? (voter.isSuspected ? 'is unreachable from the others' : null);
  const absent = voters.filter((voter) => whyAbsent(voter) !== null);
  const { host, port } = splitAddress(master.address);
  const quorum = majorityOf(votes.known);
  const fix = (voter: Peer): Step => {
    if (!voter.isAlive) return adviceWriter.start(voter, 'sentinel');
    if (viewOf(voter, name) !== undefined) return adviceWriter.at(voter, 'SENTINEL', 'CKQUORUM', name);
    // Only the operator knows the new sentinel's auth-pass and timeouts.
    return withSentence(
      `If ${voter.name} should vote, let it monitor ${name} with the settings of the others.`,
      adviceWriter.change(voter, 'SENTINEL', 'MONITOR', name, host, port, quorum),
    );
  };
  const demanding = voters.filter((voter) => quorumAt(voter, name) > votes.known);
  // Sentinels that miss each other would each fail over on their own with a lower quorum.
  const keepsQuorum = mayMissOthers(group, context);
  return {
    absent,
    causes:
      absent.length === 0 ? '' : `${enumerated(absent.map((voter) => `${voter.name} ${whyAbsent(voter)}`))}.`,
    commands: [
      ...absent.map(fix),
      ...demanding.flatMap((voter) =>
        keepsQuorum
          ? [FIND_OTHERS, adviceWriter.at(voter, 'SENTINEL', 'SENTINELS', name)]
          : [LOWER_QUORUM, adviceWriter.change(voter, 'SENTINEL', 'SET', name, 'quorum', quorum)],
      ),
    ],
  };
}

function absentMasters({ voters }: Group, context: AssessmentContext): Absence {
  const { adviceWriter } = context;
  const absent = voters.filter((voter) => whyNodeIsAbsent(voter) !== null);
  return {
    absent,
    causes: [
      'Only masters with slots vote, and a dead master does not.',
      ...(absent.length === 0
        ? []
        : [`${enumerated(absent.map((voter) => `${voter.name} ${whyNodeIsAbsent(voter)}`))}.`]),
    ].join(' '),
    commands: absent.map((voter) =>
      voter.isAlive ? adviceWriter.at(voter, 'CLUSTER', 'LINKS') : startOf(voter, context),
    ),
  };
}

function quorumAt(sentinel: Peer, name: string): number {
  return numberIn(viewOf(sentinel, name)?.fields, 'quorum') ?? 0;
}

/**
 * The sentinels that appear to be gone for good: their address or their work has gone to another one, or more are known than the quorum was
 * chosen for.
 */
export function leftOverIn({ name, voters }: Group): Peer[] {
  const quorum = maxOf(voters.map((voter) => quorumAt(voter, name)));
  if (quorum === 0) return [];
  const isSurplus = voters.length > Math.max(2 * quorum - 1, MIN_VOTERS);
  return voters.filter((voter) =>
    voter.isAlive
      ? voter.response !== null && viewOf(voter, name) === undefined
      : isSurplus || voter.problem?.kind === 'unexpected',
  );
}

function* leftOverSentinels({ groups, adviceWriter }: AssessmentContext): Iterable<Observation> {
  for (const group of groups) {
    const leftOver = leftOverIn(group);
    if (leftOver.length === 0) continue;
    const monitoring = group.voters.filter((voter) => viewOf(voter, group.name) !== undefined);
    yield {
      code: 'left-over-sentinels',
      severity: 'advice',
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
}

/** The groups whose voters are checked. The first shard of a cluster stands for all. */
function electorates({ groups, readings }: AssessmentContext): readonly Group[] {
  return readings.mode === 'cluster' ? groups.slice(0, 1) : groups;
}

function* evenVoters(context: AssessmentContext): Iterable<Observation> {
  for (const group of electorates(context)) {
    const count = group.voters.length - leftOverIn(group).length;
    // The members keep three voters in a shard that elects by itself.
    if (count % 2 === 1 || (context.readings.mode === 'cluster' && group.electors === 'servers')) continue;
    yield {
      code: 'even-voters',
      severity: 'advice',
      title: 'The number of voters is even',
      members: [],
      concerns: [group.master.address],
      reason: `${count} voters survive no more failures than ${count - 1}, and two halves have no majority.`,
      commands: [context.adviceWriter.addVoter(group.voters)],
    };
  }
}

function* oneHost(context: AssessmentContext): Iterable<Observation> {
  for (const group of electorates(context)) {
    const voters = context.adviceWriter.isManaged && group.electors !== 'masters' ? 'members' : 'voters';
    const hosts = new Set(group.voters.map(machineOf));
    if (hosts.size > 1) continue;
    yield {
      code: 'one-host',
      severity: 'advice',
      title: `All ${voters} are on ${[...hosts][0]}`,
      members: [],
      concerns: [group.master.address],
      reason: 'If that host fails, no failover happens.',
      commands: [advice(`Run ${voters} on three hosts.`, context.adviceWriter.addVoter(group.voters).line)],
    };
  }
}
