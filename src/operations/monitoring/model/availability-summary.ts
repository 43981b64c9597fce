/** Says in one sentence what clients get now and what a further failure would do, and the health in another. Pure. */
import { counted, enumerated, listed } from '../../../base/text/format.js';
import { hasLostData } from './data-loss-guard-status.js';
import { isGroupContext, processNames, type GroupContext } from './managed/members.js';
import { isGroupWithheld } from './rules/members/other-dataset.js';
import { criticalZones, survivesAnyZone } from './rules/members/placement.js';
import type { AssessmentContext, JudgedGroup } from './rules/rule.js';
import { causedByFaulty } from './rules/finding-references.js';
import { groupName, type Cause, type Finding, type FindingCode, type Health } from './status.js';
import { hasAddress, nameIn, type Group, type Server } from './topology.js';
import { acceptsClients } from './write-availability.js';

/** The titles of these findings say more than the forecast of a failover. */
const HEADLINE_FINDINGS: readonly FindingCode[] = ['split-brain', 'no-sentinels'];

const BACKUP_FINDINGS: readonly FindingCode[] = ['old-backup', 'split-backup'];

export function summaryOf(
  health: Health,
  groups: AssessmentContext['groups'],
  findings: readonly Finding[],
): string {
  const affected = groups.filter(({ verdict }) => verdict.health === health).map(({ master }) => master.name);
  switch (health) {
    case 'healthy':
      return groups.length === 1
        ? 'A failover would work now.'
        : `A failover would work now for each of the ${counted(groups.length, 'master')}.`;
    case 'at-risk': {
      if (affected.length === 0 || HEADLINE_FINDINGS.includes(findings[0].code))
        return `${findings[0].title}.`;
      const verdicts = groups.map(({ verdict }) => verdict).filter((verdict) => verdict.health === health);
      const masters = listed(affected, 2);
      if (verdicts.some(({ obstacle }) => obstacle !== null))
        return `A failover would not work now for ${masters}.`;
      return verdicts.some(({ risks }) => risks.length > 0)
        ? `A failover is not safe now for ${masters}.`
        : `It is unknown whether a failover would work for ${masters}.`;
    }
    case 'down':
      return affected.length === 0
        ? `${findings[0].title}.`
        : `No writes are possible at ${listed(affected, 2)}.`;
  }
}

type Groups = AssessmentContext['groups'];

export function availabilityOf(context: AssessmentContext, health: Health, causes: readonly Cause[]): string {
  const isManaged = isGroupContext(context);
  if (isManaged && isGroupWithheld(context)) return 'Clients get errors until you decide.';
  const readings = [...context.readings.byAddress.values()];
  if (readings.length > 0 && readings.every(({ problem }) => problem?.isUnresolved === true))
    return 'DNS is unavailable, so this machine cannot check whether clients are served.';
  // Instances that refuse connections are known to serve nobody, but silence may be this machine's own problem.
  const isKnown =
    context.groups.length > 0 && (isManaged || readings.every(({ problem }) => problem?.kind !== 'silent'));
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
  const isOverloaded = ({ master }: Group): boolean =>
    master.response === null &&
    isGroupContext(context) &&
    context.members.at(master.address)?.server?.overload !== undefined;
  if (stopped.every(isOverloaded))
    return `Commands${isCluster ? ` for ${namesOf(stopped, context)}` : ''} wait for the master.`;
  if (stopped.every(({ master }) => master.problem?.isDropped === true && !master.isAlive))
    return `It is unknown whether clients can write${where}.`;
  if (stopped.every(({ master }) => isOnlyFull(master)))
    return `New clients cannot connect to the master${where}, but those that are connected may still write.`;
  const isDoomed = (group: JudgedGroup): boolean => group.master.isSuspected || hasLostData(group);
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

/** For a topology in which no master is known to refuse writes. */
function service(context: AssessmentContext, causes: readonly Cause[]): string {
  const {
    groups,
    readings: { mode },
  } = context;
  if (groups.length === 0) return 'It is unknown whether clients can write.';
  const isManaged = isGroupContext(context);
  const isOne = mode !== 'cluster' && groups.length === 1;
  const serves = isOne
    ? 'The group is available'
    : mode === 'cluster'
      ? 'The cluster is available'
      : 'All masters are available';
  const has = (code: FindingCode): boolean => causes.some(({ codes }) => codes.includes(code));
  const whereOf = (affected: Groups): string => (isOne ? '' : ` for ${namesOf(affected, context)}`);
  const unknown = groups.filter(({ master }) => master.response === null);
  if (unknown.length > 0 && !isManaged)
    return `The master${whereOf(unknown)} is running, but it is unknown whether it accepts writes.`;
  if (has('wrong-master')) return 'Not all clients are sent to the right master.';
  if (has('split-brain'))
    return groups.some(({ risks }) => risks.some(({ isResolving }) => isResolving))
      ? `${serves}, but writes that bypass the sentinels may be lost.`
      : 'Their data diverge, and one side will lose its writes.';
  if (mode === 'standalone')
    return `${isOne ? 'It is' : 'The masters are'} available, but it is unknown whether anything would fail over.`;
  const endangered = groups.filter(({ verdict }) => verdict.health !== 'healthy');
  if (endangered.length === 0) {
    if (has('data-differ')) return `${serves}, but a failover can change the data.`;
    return isManaged ? tolerance(serves, context, causes) : `${serves}, and a failover would work now.`;
  }
  const isBlocked = endangered.some(({ verdict }) => verdict.obstacle !== null);
  const where = whereOf(endangered);
  if (!isBlocked && endangered.every(({ risks }) => risks.length === 0))
    return `${serves}, but it is unknown whether a failover would work${where}.`;
  if (isManaged && isOne) {
    const hasFailed =
      has('member-down') || has('member-trouble') || causedByFaulty(groups[0].replicas).length > 0;
    if (hasFailed || isBlocked)
      return `${serves}, but cannot tolerate ${hasFailed ? 'another failure' : 'the loss of its master'}.`;
  }
  const failover = `a failover ${isBlocked ? 'would not work' : 'is not safe'} now${where}`;
  return endangered.some(({ master, electors }) => electors === 'sentinels' && master.isSuspected)
    ? `The master is running, but clients that check the sentinels' opinion avoid it, and ${failover}.`
    : `${serves}, but ${failover}.`;
}

/** For members whose failovers would all work. */
function tolerance(serves: string, context: GroupContext, causes: readonly Cause[]): string {
  const { hanging, absent } = context.members;
  const codes = causes.flatMap((cause) => cause.codes);
  if (codes.includes('other-dataset')) return `${serves}, but not through its sidecars.`;
  if (processNames(hanging).length > 1)
    return 'The servers are running, but it is unknown whether clients can reach them.';
  if (hanging.length > 0) return `${serves} through its other members.`;
  if (codes.includes('machine-fault')) return `${serves}, but a network link or a clock needs repair.`;
  const risks = causes.filter(({ severity }) => severity === 'at-risk').flatMap((cause) => cause.codes);
  if (risks.some((code) => !BACKUP_FINDINGS.includes(code) && code !== 'majority-in-one-zone'))
    return `${serves}, but may not survive another failure.`;
  if (risks.some((code) => BACKUP_FINDINGS.includes(code)))
    return `${serves}, but its latest writes could not be restored.`;
  return `${serves}, and can tolerate the loss of ${absent.length > 0 ? 'one more member' : 'any one member'}${zoneTolerance(context)}.`;
}

/** The text that continues "the loss of any one member", if the group also survives the loss of a zone. */
function zoneTolerance({ group, groups }: GroupContext): string {
  const critical = criticalZones(group).map(({ zone }) => zone);
  if (critical.length > 0) return `, but not of the zone ${critical.join(' or ')}`;
  // Shards that need the votes of other masters also depend on where those are.
  return survivesAnyZone(group) && groups.every(({ electors }) => electors === 'servers') ? ' or zone' : '';
}

function namesOf(groups: Groups, { readings }: AssessmentContext): string {
  const isCluster = readings.mode === 'cluster';
  if (groups.length > 3) return counted(groups.length, isCluster ? 'shard' : 'master');
  return enumerated(groups.map(groupName)).replaceAll(/(?<!^)the slots /g, '');
}
