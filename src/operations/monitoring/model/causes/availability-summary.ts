/** Says in one sentence what clients get now, and what a further failure would do. Pure. */
import { counted, enumerated } from '../../../../base/text/format.js';
import type { AssessmentContext } from '../findings/rule.js';
import { hasLostData } from '../data-loss-guard-status.js';
import type { Cause, Health } from '../status.js';
import { hasAddress, nameIn, type Server } from '../topology.js';
import { acceptsClients } from '../write-availability.js';

type Groups = AssessmentContext['groups'];

export function availabilitySummaryOf(
  context: AssessmentContext,
  health: Health,
  causes: readonly Cause[],
): string {
  const readings = [...context.readings.byAddress.values()];
  if (readings.length > 0 && readings.every(({ problem }) => problem?.isUnresolved === true))
    return 'DNS is unavailable, so this machine cannot check whether clients are served.';
  // Instances that refuse connections are known to serve nobody, but silence may be this machine's own problem.
  const isKnown =
    context.groups.length > 0 &&
    (context.adviceWriter.isManaged || readings.every(({ problem }) => problem?.kind !== 'silent'));
  if (!isKnown && readings.every(({ response }) => response === null))
    return 'Nothing could be read, so it is unknown whether clients are served.';
  return health === 'down' ? outage(context) : service(context, causes);
}

function outage(context: AssessmentContext): string {
  const { groups, readings, topology } = context;
  const stopped = groups.filter(({ verdict }) => verdict.outage !== null);
  const isCluster = readings.mode === 'cluster';
  if (stopped.length === 0) {
    if (topology.sentinels.length > 0 && topology.sentinels.every(({ isAlive }) => !isAlive)) {
      const split = groups.flatMap(({ risks }) => risks).find(({ code }) => code === 'split-brain');
      if (split !== undefined)
        return `${split.title}, so decide whose data to keep before you start a sentinel.`;
      const running = enumerated(groups.map(({ master }) => master.name));
      return `Clients that need the sentinels find no master, although ${running} ${groups.length === 1 ? 'is' : 'are'} running.`;
    }
    return topology.uncovered.length > 0
      ? 'Some slots accept no writes.'
      : `Clients find no ${isCluster ? 'node' : 'master'}.`;
  }
  const affectsAll = stopped.length === groups.length && (isCluster || groups.length === 1);
  const where = affectsAll ? '' : ` for ${namesOf(stopped, context)}`;
  if (stopped.every(({ master }) => master.problem?.isDropped === true && !master.isAlive))
    return `It is unknown whether clients can write${where}.`;
  if (stopped.every(({ master }) => isOnlyFull(master)))
    return `New clients cannot connect to the master${where}, but those that are connected may still write.`;
  const isDoomed = (group: Groups[number]): boolean => group.master.isSuspected || hasLostData(group);
  if (stopped.every((group) => isDoomed(group) && group.verdict.acceptsWrites.value === true))
    return `Writes${where} still succeed at the master, but a failover would lose them.`;
  if (
    stopped.every(
      ({ master, electors }) =>
        electors === 'sentinels' && master.info.get('role') === 'slave' && master.response !== null,
    )
  )
    return `Clients that ask the sentinels${where} are sent to a replica, and cannot write.`;
  const successors = stopped.flatMap((group) => {
    const { master, replicas, limits, verdict, isOverdue } = group;
    // In durable mode a replica that is away, or the master itself, may have writes that the best replica lacks.
    const isReplaced = limits.membersOnly
      ? !master.isAlive &&
        replicas.every(({ isAlive, info }) => isAlive && !info.get('durable_awaited_copies'))
      : !master.isAlive || master.isSuspected;
    // The nodes do not mark a master without an address as failed.
    const isComing = isReplaced && !isOverdue && (hasAddress(master) || master.isSuspected);
    return isComing && verdict.successor !== null ? nameIn(group, verdict.successor) : [];
  });
  const until =
    successors.length === stopped.length
      ? ` until ${enumerated(successors)} ${successors.length === 1 ? 'has' : 'have'} taken over`
      : '';
  return affectsAll
    ? `The ${isCluster ? 'cluster' : readings.mode === 'standalone' ? 'server' : 'group'} accepts no writes${until}.`
    : `No writes are possible${where}${until}.`;
}

function isOnlyFull({ problem, response, isSuspected }: Server): boolean {
  return (
    !isSuspected &&
    (response === null
      ? problem?.kind === 'full'
      : !acceptsClients(response) && response.write?.code === 'QUEUED')
  );
}

/** Begins a sentence about a topology in which no master is known to refuse writes. */
export function availability({ readings, groups }: AssessmentContext): string {
  if (readings.mode === 'cluster') return 'The cluster is available';
  return groups.length === 1 ? 'The group is available' : 'All masters are available';
}

function service(context: AssessmentContext, causes: readonly Cause[]): string {
  const { groups, readings } = context;
  if (groups.length === 0) return 'It is unknown whether clients can write.';
  const serves = availability(context);
  const unknown = groups.filter(({ master }) => master.response === null);
  const isOne = readings.mode !== 'cluster' && groups.length === 1;
  const whereOf = (affected: Groups): string => (isOne ? '' : ` for ${namesOf(affected, context)}`);
  if (unknown.length > 0 && !context.adviceWriter.isManaged)
    return `The master${whereOf(unknown)} is running, but it is unknown whether it accepts writes.`;
  if (causes.some(({ codes }) => codes.includes('wrong-master')))
    return 'Not all clients are sent to the right master.';
  if (causes.some(({ codes }) => codes.includes('split-brain')))
    return 'Their data diverge, and one side will lose its writes.';
  if (readings.mode === 'standalone')
    return `${isOne ? 'It is' : 'The masters are'} available, but it is unknown whether anything would fail over.`;
  const endangered = groups.filter(({ verdict }) => verdict.health !== 'healthy');
  if (endangered.length === 0)
    return causes.some(({ codes }) => codes.includes('data-differ'))
      ? `${serves}, but a failover can change the data.`
      : `${serves}, and a failover would work now.`;
  const isBlocked = endangered.some(({ verdict }) => verdict.obstacle !== null);
  const isUnsafe = endangered.some(({ verdict }) => verdict.risks.length > 0);
  const where = whereOf(endangered);
  if (!isBlocked && !isUnsafe) return `${serves}, but it is unknown whether a failover would work${where}.`;
  const failover = `a failover ${isBlocked ? 'would not work' : 'is not safe'} now${where}`;
  return endangered.some(({ master, electors }) => electors === 'sentinels' && master.isSuspected)
    ? `The master is running, but clients that check the sentinels' opinion avoid it, and ${failover}.`
    : `${serves}, but ${failover}.`;
}

export function namesOf(groups: Groups, { readings }: AssessmentContext): string {
  const isCluster = readings.mode === 'cluster';
  if (groups.length > 3) return counted(groups.length, isCluster ? 'shard' : 'master');
  const areRanges = isCluster && groups.every(({ isNamedShard }) => isNamedShard !== true);
  return `${areRanges ? 'the slots ' : ''}${enumerated(groups.map(({ name }) => name))}`;
}
