/** Rules about failovers that would find no successor, or that would harm the clients. */
import { capitalized } from '../../../../base/text/format.js';
import { numberIn } from '../../../../client/printable-text.js';
import { PASSWORD, type AdviceWriter } from '../advice/advice-writer.js';
import type { Step } from '../advice/step.js';
import { canLogIn, fileProblem, linkCheck } from '../election-outcome.js';
import { sentinelLogin } from '../facts/logins.js';
import { isGettingData } from '../replica-ranking-inputs.js';
import { promotionCheck } from '../sentinel-election-prediction.js';
import type { FindingCode } from '../status.js';
import { addressesOf, type Candidate, type Group, type Server, type Topology } from '../topology.js';
import { hasFailedDisk, lacksReplicas } from '../write-availability.js';
import { repairDisk } from './outages.js';
import type { AssessmentContext, Explanations, JudgedGroup } from './rule.js';
import { causedByFaulty, causedByInstance, type FindingRef } from './finding-references.js';
import { promotionFix } from './sentinel-logins.js';

/**
 * The rule for the risks with this code that the verdict has found. A master that lacks replicas has the forecasts of its failover as
 * further symptoms, so they are left out: none of them is the cause, and their commands would not end the outage.
 */
export function risksOfVerdict(code: FindingCode) {
  return function* ({ master, risks }: JudgedGroup, { adviceWriter }: AssessmentContext): Explanations {
    if (code !== 'split-brain' && master.isAlive && lacksReplicas(master)) return;
    for (const { text, members, fix, ...risk } of risks.filter((each) => each.code === code))
      yield {
        ...risk,
        members: addressesOf(members),
        reason: `${capitalized(text)}.`,
        commands: fix(adviceWriter),
      };
  };
}

/** A master of a cluster that was replaced belongs to no shard until it returns. */
function replacedMasters({ spares }: Topology): Server[] {
  return spares.flatMap(({ server, role }) =>
    role === 'master' && (!server.isAlive || server.isSuspected) ? server : [],
  );
}

export function* noReplica({ groups, topology, adviceWriter }: AssessmentContext): Explanations {
  const replaced = replacedMasters(topology);
  const lacking = groups.filter(({ replicas }) => replicas.length === 0);
  // Other masters may never have had a replica.
  const promoted = lacking.filter(({ master }) => (numberIn(master.info, 'second_repl_offset') ?? -1) >= 0);
  const successors = [lacking, promoted].find(({ length }) => length <= replaced.length) ?? [];
  for (const group of lacking)
    yield {
      title: 'A master has no replica',
      members: [group.master.address],
      reason: 'No replica is connected or known, so none can take over.',
      commands: [adviceWriter.addReplica(group.master)],
      causedBy: successors.includes(group) ? causedByFaulty(replaced) : [],
    };
}

export function* noSuccessor(
  group: JudgedGroup,
  { topology, adviceWriter }: AssessmentContext,
): Explanations {
  const { master, replicas, replicaBlocker, voters, limits } = group;
  if (replicaBlocker === null || replicas.length === 0) return;
  const causes = replicas.flatMap((replica) => causesForReplica(replica, group, adviceWriter));
  const commands = replicas.flatMap((replica) => replicaFixes(replica, group, adviceWriter));
  // A durable group also needs its witness, and a replica that died before its master was replaced, which belongs to no shard.
  const absent = limits.membersOnly
    ? [...topology.spares.map(({ server }) => server), ...voters].filter(({ isAlive }) => !isAlive)
    : replacedMasters(topology);
  yield {
    title: titleOfBlocker(replicas),
    members: [master.address],
    reason: `A failover would pass over ${replicaBlocker}.`,
    commands: commands.length > 0 ? commands : [adviceWriter.addReplica(master)],
    causedBy: causes.length > 0 ? causes : causedByFaulty(absent),
  };
}

function titleOfBlocker(replicas: readonly Candidate[]): string {
  const running = replicas.filter((replica) => replica.response !== null && !isGettingData(replica));
  const areAll = (test: (replica: Candidate) => boolean): boolean =>
    running.length > 0 && running.every(test);
  if (areAll(({ facts, info }) => facts.priority === 0 && !info.has('replica_dataset')))
    return 'The setting replica-priority 0 keeps the replicas from taking over';
  return areAll(({ response }) => response?.cluster?.myself.flags.has('nofailover') === true)
    ? 'The setting cluster-replica-no-failover prevents a failover'
    : 'No replica can take over';
}

/** The findings that explain why a replica cannot take over. Empty if it is healthy, and only other instances keep it from taking over. */
function causesForReplica(replica: Candidate, group: Group, adviceWriter: AdviceWriter): FindingRef[] {
  const { master, voters } = group;
  // A replica that refuses the sentinels is suspected too, so this comes first.
  const refused = voters.filter((voter) => sentinelLogin(voter, group, replica).value === false);
  // The diagnosis is about the sentinels or about the replica.
  if (refused.length > 0 && replica.facts.priority !== 0)
    return [{ address: null, codes: ['passwords-differ'], setting: 'auth-pass' }];
  if (isGettingData(replica)) return [causedByInstance(replica, 'broken-replication')];
  if (causedByFaulty([replica]).length > 0 || replica.facts.priority === 0)
    return [causedByInstance(replica)];
  if (fileProblem(replica) !== null) return [causedByInstance(replica, 'unwritable-file')];
  if (replicaFixes(replica, group, adviceWriter).length === 0) return [];
  if (!master.isAlive && replica.isLinked === false) return [causedByInstance(master)];
  const ofLink = causedByInstance(
    replica,
    'broken-replication',
    'order-refused',
    'passwords-differ',
    'unwritable-file',
  );
  return [group.electors === 'sentinels' ? { ...ofLink, codes: [...ofLink.codes, 'disagreement'] } : ofLink];
}

function replicaFixes(replica: Candidate, group: Group, adviceWriter: AdviceWriter): Step[] {
  const { name, limits, master, replicas, voters } = group;
  const { facts, info } = replica;
  const inspection = [adviceWriter.at(replica, 'INFO', 'replication')];
  if (!replica.isAlive) return [adviceWriter.start(replica, 'server')];
  if (hasFailedDisk(replica) && !adviceWriter.isManaged) return repairDisk(replica, adviceWriter);
  // A syncing replica, or one without the dataset, reports priority 0 whatever its setting is.
  if (isGettingData(replica) || info.has('replica_dataset')) return inspection;
  if (facts.priority === 0 || replica.response?.cluster?.myself.flags.has('nofailover') === true) {
    // The promotion of a replica that lacks data would lose them.
    if (facts.dataGeneration === 0) return inspection;
    return facts.priority === 0
      ? [adviceWriter.set(replica, 'replica-priority', 100)]
      : [adviceWriter.set(replica, 'cluster-replica-no-failover', 'no')];
  }
  const acknowledgements = master.info.get('min_replicas_to_acknowledge') ?? 1;
  if (limits.membersOnly && facts.durable === null)
    return [adviceWriter.set(replica, 'min-replicas-to-acknowledge', acknowledgements)];
  if (limits.membersOnly && replicas.some((other) => other !== replica && !canLogIn(replica, other)))
    return [adviceWriter.set(replica, 'masterauth', PASSWORD)];
  if (replicas.some((other) => other.isAlive && linkCheck(replica, other)?.code === 'no-answer'))
    return [adviceWriter.at(replica, 'CONFIG', 'CKFAILOVER')];
  const promotionSteps = voters.flatMap((sentinel) => {
    const check = promotionCheck(sentinel, name, replica);
    return check === null ? [] : promotionFix(check, sentinel, name, replica, adviceWriter);
  });
  return promotionSteps.length > 0 || info.get('master_link_status') === 'up' ? promotionSteps : inspection;
}
