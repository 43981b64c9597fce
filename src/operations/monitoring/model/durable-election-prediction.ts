/** Predicts the election among durable servers that need no sentinel. While they have no master, it repeats their own refusals. Pure. */
import { numberIn } from '../../../client/printable-text.js';
import { rankReplicas, type ReplicaFacts } from '../../../failover/replica-ranking.js';
import { majorityOf } from '../../../failover/voting/vote-count.js';
import { fileProblem, missingConsent, refusedIn, type Election } from './election-outcome.js';
import { nameIn, type Candidate, type Group, type Peer } from './topology.js';

export function serverElection(group: Group, lost: ReadonlySet<Peer>): Election {
  const { master, replicas, voters, witnesses = [], limits } = group;
  const works = (voter: Peer): boolean => voter.isAlive && !lost.has(voter) && fileProblem(voter) === null;
  const record = [master, ...replicas].find(({ info }) => numberIn(info, 'durable_members'))?.info;
  const witnessCount = numberIn(record, 'durable_witnesses') ?? 0;
  // A witness that has become a replica keeps voting until its server does. The master reports whether that is enough.
  const absentWitnesses = witnesses.length === 0 || witnesses.some(works) ? 0 : witnessCount;
  const refusalAt = (replica: Candidate): string | null => {
    if (replica.response === null) return null;
    if (!limits.membersOnly) return 'durable mode is not on yet';
    const own =
      master.info.get('durable_state') === 'leading' && master.response
        ? ''
        : reportedRefusalOf(replica, group);
    return own || missingConsent(replica, group, lost, absentWitnesses);
  };
  const facts = replicas.map((replica): ReplicaFacts => ({
    ...replica.facts,
    electionPenalty: numberIn(replica.info, 'durable_handicap') ?? 0,
    // The servers break a tie by this id.
    runId: replica.info.get('durable_member') ?? '',
    suspected: !replica.isAlive || lost.has(replica),
    promotionRefused: refusalAt(replica) ?? replica.facts.promotionRefused,
  }));
  const ranking = rankReplicas(facts, limits);
  return {
    votes: {
      known: voters.length,
      working: voters.filter((voter) => voter !== master && works(voter)).length,
      needed: (numberIn(record, 'durable_answers_needed') ?? majorityOf(voters.length)) + witnessCount,
    },
    winners: replicas.filter(({ address }) => address === ranking.ranked.at(0)?.name),
    refused: refusedIn(ranking),
    directed: replicas.filter(works),
    delays: [],
    losesSight: () => false,
    doubts: [],
  };
}

function reportedRefusalOf({ info }: Candidate, group: Group): string | undefined {
  const awaited = info.get('durable_awaited_copies')?.match(/[^,]+/g);
  return awaited
    ? `an acknowledged write may be only at ${awaited.map((address) => nameIn(group, address)).join(' or ')}`
    : info.get('durable_refusal');
}
