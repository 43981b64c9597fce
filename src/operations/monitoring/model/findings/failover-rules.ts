/** Findings about masters that are down, and about replicas that could not replace them. */
import { isNumericAddress } from '../../../../base/platform/ip-address.js';
import { numberIn, splitAddress } from '../../../../client/printable-text.js';
import { capitalized, listed } from '../../../../base/text/format.js';
import { isResponding } from '../../reading/instance-responses.js';
import { startOf } from '../advice/restarts.js';
import { PASSWORD, type AdviceWriter } from '../advice/advice-writer.js';
import { advice, withSentence, type Step } from '../advice/step.js';
import { sentinelLogin } from '../facts/logins.js';
import { canLogIn, fileProblem, linkCheck } from '../election-outcome.js';
import { isGettingData } from '../replica-ranking-inputs.js';
import type { Candidate, Group, Peer, Server } from '../topology.js';
import { demandsTooManyReplicas, hasFailedDisk, lacksReplicas } from '../write-availability.js';
import { isOverloaded, relieve } from './client-overload-rules.js';
import { promotionFixes } from './failover-dry-run-rules.js';
import { describeAbsence, describeDenial, RESUME } from './instance-rules.js';
import {
  allServers,
  causedByInstance,
  causedByFaulty,
  type FindingRef,
  type Observation,
  type Rule,
  type AssessmentContext,
} from './rule.js';

export const OUTAGE_RULES: readonly Rule[] = [noResponse, silentSeeds, masterDown];
export const FAILOVER_RULES: readonly Rule[] = [...OUTAGE_RULES, uncoveredSlots, noSuccessor, openSlots];

function* noResponse({ readings, topology, adviceWriter }: AssessmentContext): Iterable<Observation> {
  const { seeds, byAddress, names, mode } = readings;
  const hasSentinels = mode === 'sentinel' && !adviceWriter.isManaged;
  const isSilent = hasSentinels
    ? topology.sentinels.every(({ response }) => response === null)
    : topology.sentinels.length === 0 && allServers(topology).length === 0;
  if (isSilent) {
    const problems = seeds.flatMap((seed) => byAddress.get(seed)?.problem ?? []);
    const subject = mode === 'cluster' ? 'node' : hasSentinels ? 'sentinel' : 'server';
    const replying = seeds.flatMap((seed) => {
      const problem = byAddress.get(seed)?.problem;
      return problem && (isResponding(problem) || problem.kind === 'unexpected') ? { seed, problem } : [];
    });
    if (replying.length > 0 && !adviceWriter.isManaged) {
      // A seed that replies is running, so nothing shows an outage.
      for (const { seed, problem } of replying)
        yield {
          code: 'unchecked',
          severity: 'at-risk',
          members: [seed],
          ...(problem.kind === 'denied'
            ? describeDenial(problem, subject === 'sentinel')
            : {
                title: 'An instance answers, but cannot be read',
                reason: `${capitalized(problem.text)}.`,
                commands: [],
              }),
        };
      return;
    }
    const isStopped = adviceWriter.isManaged && problems.every(({ kind }) => kind === 'refused');
    const step = problems.some(({ speaksTls }) => speaksTls === true)
      ? 'Run this command with --tls.'
      : `Check the address, and start the ${subject} if it has stopped. If others are running, name one of those.`;
    yield {
      code: 'no-answer',
      severity: 'down',
      title: `No ${subject} answers`,
      members: seeds,
      reason: [...new Set(problems.map(describeAbsence))].join(' '),
      commands: isStopped
        ? seeds.map((address) => adviceWriter.start({ address }, 'server'))
        : seeds.map((address) => withSentence(step, adviceWriter.at({ address }, 'PING'))),
      causedBy: isStopped || topology.sentinels.length > 0 ? [{ address: null, codes: ['member-down'] }] : [],
    };
    return;
  }
  const unknown = names.filter((name) => !topology.groups.some((group) => group.name === name));
  if (topology.sentinels.length === 0 || (names.length > 0 && unknown.length === 0)) return;
  const [sentinel] = topology.sentinels;
  const others = [
    ...new Set(topology.sentinels.flatMap(({ response }) => response?.masters.map(({ name }) => name) ?? [])),
  ];
  yield {
    code: 'no-answer',
    severity: 'down',
    title: `No sentinel monitors ${unknown.length === 0 ? 'a master' : listed(unknown)}`,
    members: [sentinel.address],
    reason:
      others.length === 0
        ? 'Clients that ask the sentinels find no master.'
        : `Clients that ask for that name find no master. The sentinels monitor ${listed(others, others.length)}.`,
    commands: [
      ...(others.length === 0
        ? []
        : [advice('Check --name first, because a master must have only one name.')]),
      withSentence(
        'Give each sentinel the address of the master, with SENTINEL MONITOR.',
        adviceWriter.change(sentinel, 'SENTINEL', 'MONITOR', unknown[0] ?? 'NAME', 'HOST', 'PORT', 'QUORUM'),
      ),
    ],
  };
}

/** A given address that no other finding mentions. A host name may be that of an instance which is known to be down. */
function* silentSeeds({
  readings: { seeds, byAddress },
  topology,
  adviceWriter,
}: AssessmentContext): Iterable<Observation> {
  const known = [...allServers(topology), ...topology.sentinels];
  if (adviceWriter.isManaged || known.length === 0) return;
  const silent = known
    .filter(({ response }) => response === null)
    .map(({ address }) => splitAddress(address).port);
  for (const seed of seeds) {
    const problem = byAddress.get(seed)?.problem;
    if (!problem || known.some(({ address }) => address === seed)) continue;
    if (!isNumericAddress(splitAddress(seed).host) && silent.includes(splitAddress(seed).port)) continue;
    yield {
      code: 'no-answer',
      severity: 'advice',
      title: 'A given address cannot be read',
      members: [seed],
      reason: `${describeAbsence(problem)} No other instance names that address.`,
      commands: [],
    };
  }
}

function* masterDown(context: AssessmentContext): Iterable<Observation> {
  const { groups, adviceWriter } = context;
  for (const group of groups) {
    const { master, replicas, verdict, cause } = group;
    if (cause === null) continue;
    const stopped = [master, ...replicas].filter(({ isAlive }) => !isAlive);
    yield {
      code: 'master-down',
      severity: 'down',
      title: cause.title,
      members: [master.address],
      reason: master.isAlive
        ? (cause.reason ?? `${capitalized(cause.text)}.`)
        : describeAbsence(master.problem),
      evidence: [verdict.acceptsWrites],
      commands:
        relieve(master, adviceWriter) ??
        (stopped.length > 0 && (!master.isAlive || lacksReplicas(master))
          ? stopped.map((server) =>
              server.problem?.isReached === true && !adviceWriter.isManaged
                ? RESUME
                : startOf(server, context),
            )
          : unblock(master, replicas, adviceWriter)),
      causedBy: causesOfOutage(group, context),
    };
  }
}

function causesOfOutage(group: Group, { groups, topology }: AssessmentContext): FindingRef[] {
  const { master, replicas } = group;
  if (master.isAlive && lacksReplicas(master) && !demandsTooManyReplicas(master, replicas))
    return replicas
      .filter(({ isLinked, isAlive }) => isLinked !== true || !isAlive)
      .map((each) => causedByInstance(each, 'broken-replication', 'passwords-differ'));
  // Room for more clients would not end an outage that is caused by memory.
  if (master.response?.write?.code === 'OOM' && isOverloaded(master)) return [];
  if (causedByFaulty([master]).length > 0 || master.info.get('cluster_state') !== 'fail')
    return [causedByInstance(master)];
  return topology.uncovered.length > 0
    ? [{ address: null, codes: ['uncovered-slots'] }]
    : causedByFaulty(groups.map((other) => other.master));
}

/** The commands for a master that runs, and that an operator's command may keep from writing. */
function unblock(master: Server, replicas: readonly Server[], adviceWriter: AdviceWriter): Step[] {
  if (demandsTooManyReplicas(master, replicas))
    return adviceWriter.setNow(
      master,
      'min-replicas-to-write',
      replicas.length - 1,
      'Add replicas, or lower it at every server',
    );
  if (master.response?.write?.code === 'TIMEOUT')
    return [
      advice('Unless a switchover or a migration is running, end the pause:'),
      adviceWriter.unblock(master, 'CLIENT', 'UNPAUSE'),
    ];
  if (master.response?.write?.code === 'MISCONF') return repairDisk(master, adviceWriter);
  return [adviceWriter.at(master, 'INFO')];
}

function repairDisk(server: Server, adviceWriter: AdviceWriter): Step[] {
  return [
    advice('Free space on its disk, or fix the permissions of its directory. Its log has the error.'),
    adviceWriter.at(server, 'INFO', 'persistence'),
  ];
}

/** A node that does not respond may have the keys of a slot. */
function slotSteps({ topology, adviceWriter }: AssessmentContext): Step[] {
  const nodes = allServers(topology);
  return adviceWriter.isManaged || nodes.every(({ response }) => response !== null)
    ? adviceWriter.fixSlots(nodes[0])
    : [advice('Bring back the nodes that do not answer, and check again.')];
}

function* uncoveredSlots(context: AssessmentContext): Iterable<Observation> {
  const { topology } = context;
  if (topology.uncovered.length === 0) return;
  yield {
    code: 'uncovered-slots',
    severity: 'down',
    title: 'Some slots are not covered by any master',
    members: [],
    reason: `No node serves the slots ${listed(topology.uncovered)}.`,
    commands: slotSteps(context),
  };
}

function* noSuccessor({ groups, topology, adviceWriter }: AssessmentContext): Iterable<Observation> {
  // A master of a cluster that was replaced belongs to no shard until it returns.
  const replaced = topology.spares.flatMap(({ server, role }) =>
    role === 'master' && (!server.isAlive || server.isSuspected) ? [server] : [],
  );
  // A replica that died before its master was replaced belongs to no shard either.
  const absent = topology.spares.flatMap(({ server }) => (server.isAlive ? [] : server));
  const lacking = groups.filter(({ replicas }) => replicas.length === 0);
  // Other masters may never have had a replica.
  const promoted = lacking.filter(({ master }) => (numberIn(master.info, 'second_repl_offset') ?? -1) >= 0);
  const successors = [lacking, promoted].find(({ length }) => length <= replaced.length) ?? [];
  for (const group of groups) {
    const { master, replicas, replicaBlocker } = group;
    if (replicaBlocker === null) continue;
    const common = { severity: 'at-risk', members: [master.address] } as const;
    if (replicas.length === 0) {
      const reason = 'No replica is connected or known, so none can take over.';
      yield {
        ...common,
        code: 'no-replica',
        title: 'A master has no replica',
        reason,
        commands: [adviceWriter.addReplica(master)],
        causedBy: successors.includes(group) ? causedByFaulty(replaced) : [],
      };
      continue;
    }
    const causeRefs = replicas.flatMap((replica) => causesForReplica(replica, group, adviceWriter));
    const commands = replicas.flatMap((replica) => replicaFixes(replica, group, adviceWriter));
    yield {
      ...common,
      code: 'no-successor',
      title: titleOfBlocker(replicas),
      reason: `A failover would pass over ${replicaBlocker}.`,
      commands: commands.length > 0 ? commands : [adviceWriter.addReplica(master)],
      causedBy:
        causeRefs.length > 0
          ? causeRefs
          : causedByFaulty([...(group.limits.membersOnly ? absent : replaced), ...absentVoters(group)]),
    };
  }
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

/** A witness votes in the elections of the servers too. */
function absentVoters({ voters, limits }: Group): Peer[] {
  return voters.filter(({ isAlive }) => !isAlive && limits.membersOnly);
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
  const { limits, master } = group;
  const { facts, info } = replica;
  if (!replica.isAlive) return [adviceWriter.start(replica, 'server')];
  if (hasFailedDisk(replica) && !adviceWriter.isManaged) return repairDisk(replica, adviceWriter);
  // An unsynchronised replica needs its master. Without the master the operator can only give up the data.
  if (facts.isUnsynchronised === true) return [adviceWriter.at(replica, 'INFO', 'replication')];
  // A syncing replica, or one without the dataset, reports priority 0 whatever its setting is.
  if (isGettingData(replica) || info.has('replica_dataset'))
    return [adviceWriter.at(replica, 'INFO', 'replication')];
  // The promotion of a replica that lacks data would lose them.
  const isBarred = facts.priority === 0 || replica.response?.cluster?.myself.flags.has('nofailover') === true;
  if (isBarred && facts.dataGeneration === 0) return [adviceWriter.at(replica, 'INFO', 'replication')];
  if (facts.priority === 0) return [adviceWriter.set(replica, 'replica-priority', 100)];
  if (replica.response?.cluster?.myself.flags.has('nofailover')) {
    return [adviceWriter.set(replica, 'cluster-replica-no-failover', 'no')];
  }
  if (limits.membersOnly && facts.durable === null) {
    return [
      adviceWriter.set(
        replica,
        'min-replicas-to-acknowledge',
        master.info.get('min_replicas_to_acknowledge') ?? 1,
      ),
    ];
  }
  if (limits.membersOnly && group.replicas.some((other) => other !== replica && !canLogIn(replica, other)))
    return [adviceWriter.set(replica, 'masterauth', PASSWORD)];
  if (group.replicas.some((other) => other.isAlive && linkCheck(replica, other)?.code === 'no-answer'))
    return [adviceWriter.at(replica, 'CONFIG', 'CKFAILOVER')];
  const promotionSteps = promotionFixes(group, replica, adviceWriter);
  if (promotionSteps.length > 0) return promotionSteps;
  return info.get('master_link_status') === 'up' ? [] : [adviceWriter.at(replica, 'INFO', 'replication')];
}

function* openSlots(context: AssessmentContext): Iterable<Observation> {
  const open = allServers(context.topology).flatMap(({ address, response }) => {
    const { migrating = [], importing = [] } = response?.cluster?.myself ?? {};
    return [...migrating, ...importing].map(([slot]) => ({ address, slot }));
  });
  if (open.length === 0) return;
  yield {
    code: 'open-slot',
    severity: 'advice',
    title: 'A slot migration has left open slots',
    members: open.map(({ address }) => address),
    reason: `It has not finished for slot ${listed([...new Set(open.map(({ slot }) => String(slot)))])}. If it is still running, wait for it.`,
    commands: slotSteps(context),
  };
}
