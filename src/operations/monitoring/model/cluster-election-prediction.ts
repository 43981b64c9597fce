/** Predicts the election among the replicas of a master in a cluster. Each replica decides by its own settings and links. Pure. */
import { counted } from '../../../base/text/format.js';
import { numberIn } from '../../../client/printable-text.js';
import {
  describeRefusal,
  rankReplicas,
  refusalOf,
  type ReplicaFacts,
} from '../../../failover/replica-ranking.js';
import { majorityOf } from '../../../failover/voting/vote-count.js';
import {
  fileCheck,
  fileProblem,
  missingConsent,
  reaches,
  refusedIn,
  type Election,
} from './election-outcome.js';
import type { Doubt } from './doubt.js';
import { isVedette, numberSetting, type Candidate, type Group, type Peer } from './topology.js';

export const CLUSTER_DEFAULTS = { nodeTimeoutMs: 15_000, validityFactor: 10, pingSeconds: 10 };

export function clusterElection(group: Group, lost: ReadonlySet<Peer>): Election {
  const { master, replicas, voters, limits } = group;
  const voting = voters.filter(
    (voter) => voter !== master && !lost.has(voter) && whyNodeIsAbsent(voter) === null,
  );
  const votes = { known: voters.length, working: voting.length, needed: majorityOf(voters.length) };
  const supportersOf = (replica: Peer): Peer[] =>
    voting.filter((voter) => reaches(replica, voter) && reaches(voter, replica));
  const facts = replicas.map((replica): ReplicaFacts => {
    const support = supportersOf(replica).length;
    const isCutOff = support < votes.needed && votes.working >= votes.needed;
    const refusal =
      selfRefusal(replica, group) ??
      (isCutOff
        ? `it reaches ${counted(support, 'master')} that would vote`
        : missingConsent(replica, group, lost));
    return {
      ...replica.facts,
      electionPenalty: numberIn(replica.info, 'durable_handicap') ?? 0,
      suspected: replica.facts.suspected || lost.has(replica),
      dataGeneration: isVedette(replica) ? replica.facts.dataGeneration : 1,
      promotionRefused: refusal ?? replica.facts.promotionRefused,
    };
  });
  const ranking = rankReplicas(facts, limits);
  const [best] = ranking.ranked;
  // Chance decides between replicas with the same data.
  const winners = ranking.ranked
    .filter(
      ({ offset, isInPreferredZone, electionPenalty }) =>
        offset === best.offset &&
        electionPenalty === best.electionPenalty &&
        isInPreferredZone === best.isInPreferredZone,
    )
    .map(({ name }) => replicas.find(({ address }) => address === name)!);
  return {
    votes,
    winners,
    refused: refusedIn(ranking),
    directed: replicas.filter(
      (replica) => replica.isAlive && !lost.has(replica) && fileProblem(replica) === null,
    ),
    delays: replicas
      .filter((replica) => !lost.has(replica) && selfRefusal(replica, group) === null)
      .filter((replica) => supportersOf(replica).length < votes.needed)
      .flatMap((member) => {
        const harm = harmOfCutOff(member, group);
        return harm === null ? [] : { member, text: `${member.name} reaches too few masters, and ${harm}` };
      }),
    losesSight: () => false,
    doubts: [
      ...replicas
        .filter(({ isAlive, isSuspected, response }) => isAlive && !isSuspected && response === null)
        .map((replica) => ({
          text: `whether ${replica.name} would take over`,
          members: [replica],
          isDecisive: true,
        })),
      ...(winners.length === 0 ? [] : doubtsAbout(winners[0], supportersOf(winners[0]), votes.needed)),
    ],
  };
}

/** Why a node would take no part in a failover; null if it would. A node that cannot save nodes.conf exits at its next change. */
export function whyNodeIsAbsent(node: Peer): string | null {
  if (!node.isAlive) return 'is down';
  if (node.isSuspected) return 'is unreachable from the others';
  return fileProblem(node);
}

/** How a replica that cannot win may block the others. Those that support `CONFIG CKFAILOVER` request no votes in that case. */
function harmOfCutOff(replica: Candidate, { limits }: Group): string | null {
  if (fileCheck(replica) === null) return 'its attempts may keep the others from winning';
  return limits.membersOnly ? 'it keeps the others from winning if it alone has the last write' : null;
}

function selfRefusal(replica: Candidate, { limits }: Group): string | null {
  const { response, facts } = replica;
  if (response?.cluster?.myself.flags.has('nofailover')) return 'cluster-replica-no-failover is set';
  const absence = whyNodeIsAbsent(replica);
  if (absence !== null) return `it ${absence}`;
  const setting = (name: string, fallback: number): number => numberSetting(replica, name) ?? fallback;
  const factor = setting('cluster-replica-validity-factor', CLUSTER_DEFAULTS.validityFactor);
  if (factor === 0 || limits.membersOnly || replica.isHolder) return null;
  if (facts.masterLinkDownMs < 0) return describeRefusal({ kind: 'never-synchronised' });
  const maxMasterLinkDownMs =
    1000 * setting('repl-ping-replica-period', CLUSTER_DEFAULTS.pingSeconds) +
    (factor + 1) * setting('cluster-node-timeout', CLUSTER_DEFAULTS.nodeTimeoutMs);
  const refusal = refusalOf(facts, { ...limits, maxMasterLinkDownMs });
  return refusal?.kind === 'master-link-down' ? describeRefusal(refusal) : null;
}

function doubtsAbout(winner: Peer, supporters: readonly Peer[], needed: number): Doubt[] {
  const doubts: Doubt[] = [];
  const unheard = supporters.filter(({ response }) => response === null);
  if (supporters.length >= needed && supporters.length - unheard.length < needed)
    doubts.push({ text: 'whether enough masters would vote', members: unheard, isDecisive: true });
  // Stock nodes cannot be checked, and their clusters could never be healthy if the verdict depended on that.
  const unverified = [winner, ...supporters].filter(
    (node) => node.response !== null && fileCheck(node) === null,
  );
  if (unverified.length > 0)
    doubts.push({ text: 'whether the nodes can save their files', members: unverified, isDecisive: false });
  return doubts;
}
