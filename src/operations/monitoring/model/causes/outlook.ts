/** Says in one sentence what clients get now, and what a further failure would do. Pure. */
import { counted, enumerated } from '../../format.js';
import { blameFaulty, type Scene } from '../findings/rule.js';
import { processNames } from '../served-members.js';
import type { Cause, Health } from '../status.js';
import { criticalZones, survivesAnyZone } from '../zones.js';

export function outlookOf(scene: Scene, health: Health, causes: readonly Cause[]): string {
  const readings = [...scene.readings.byAddress.values()];
  if (readings.length > 0 && readings.every(({ problem }) => problem?.isUnresolved === true))
    return 'DNS is unavailable, so this machine cannot check whether clients are served.';
  const sentence = health === 'down' ? outage(scene) : service(scene, causes);
  return scene.served?.named(sentence) ?? sentence;
}

function outage({ groups, readings, topology }: Scene): string {
  const stopped = groups.filter(({ verdict }) => verdict.outage !== null);
  const isCluster = readings.mode === 'cluster';
  if (stopped.length === 0) {
    return topology.uncovered.length > 0
      ? 'Some slots accept no writes.'
      : `Clients find no ${isCluster ? 'node' : 'master'}.`;
  }
  if (
    stopped.every(({ master }) => master.answer === null && readings.overloads?.has(master.address) === true)
  )
    return `Commands${isCluster ? ` for ${namesOf(stopped, isCluster)}` : ''} wait for the master.`;
  const successors = stopped.flatMap((group) => {
    const { master, replicas, limits, verdict } = group;
    // In durable mode a copy that is away, or the master's own, may have writes that the best replica lacks.
    const isReplaced = limits.membersOnly
      ? !master.isAlive &&
        replicas.every(({ isAlive, info }) => isAlive && !info.get('durable_awaited_copies'))
      : !master.isAlive || master.isSuspected;
    return isReplaced ? (verdict.successor ?? []) : [];
  });
  const until = successors.length === stopped.length ? ` until ${enumerated(successors)} has taken over` : '';
  if (stopped.length === groups.length && (isCluster || groups.length === 1))
    return `The ${isCluster ? 'cluster' : 'group'} accepts no writes${until}.`;
  return `No writes are possible for ${namesOf(stopped, isCluster)}${until}.`;
}

function service({ groups, readings, served }: Scene, causes: readonly Cause[]): string {
  const isCluster = readings.mode === 'cluster';
  const isOne = !isCluster && groups.length === 1;
  const serves = isCluster
    ? 'The cluster is available'
    : isOne
      ? 'The group is available'
      : 'All masters are available';
  const endangered = groups.filter(({ verdict }) => verdict.health !== 'healthy');
  if (endangered.length === 0) {
    if (causes.some(({ codes }) => codes.includes('data-differ')))
      return `${serves}, but a failover can change the data.`;
    if (served === null) return `${serves}, and a failover would work now.`;
    if (processNames(served.hanging).length > 1)
      return 'The servers are running, but it is unknown whether clients can reach them.';
    if (served.hanging.length > 0) return `${serves} through its other members.`;
    if (causes.some(({ codes }) => codes.includes('machine-fault')))
      return `${serves}, but a network link or a clock needs repair.`;
    if (causes.some(({ codes, severity }) => codes.includes('member-trouble') && severity === 'at-risk'))
      return `${serves}, but may not survive another failure.`;
    return `${serves}, and can tolerate the loss of ${served.absent.length > 0 ? 'one more member' : 'any one member'}${zoneTolerance(readings, groups)}.`;
  }
  const where = isOne ? '' : ` for ${namesOf(endangered, isCluster)}`;
  const isBlocked = endangered.some(({ verdict }) => verdict.obstacle !== null);
  const isUnsafe = endangered.some(({ verdict }) => verdict.risks.length > 0);
  if (!isBlocked && !isUnsafe) return `${serves}, but it is unknown whether a failover would work${where}.`;
  const hasFailed =
    causes.some(({ isAbsence, codes }) => isAbsence || codes.includes('member-trouble')) ||
    endangered.some(({ replicas }) => blameFaulty(replicas).length > 0);
  if (served !== null && isOne && (hasFailed || isBlocked))
    return `${serves}, but ${hasFailed ? 'cannot tolerate another failure' : 'cannot tolerate the loss of its master'}.`;
  return `${serves}, but a failover ${isBlocked ? 'would not work' : 'is not safe'} now${where}.`;
}

/** Continues "the loss of any one member". */
function zoneTolerance({ placements = [] }: Scene['readings'], groups: Scene['groups']): string {
  const critical = criticalZones(placements).map(({ zone }) => zone);
  if (critical.length > 0) return `, but not of the zone ${critical.join(' or ')}`;
  // Shards that need the votes of other masters also depend on where those are.
  return survivesAnyZone(placements) && groups.every(({ electors }) => electors === 'servers')
    ? ' or zone'
    : '';
}

function namesOf(groups: Scene['groups'], isCluster: boolean): string {
  if (groups.length > 3) return counted(groups.length, isCluster ? 'shard' : 'master');
  return `${isCluster && groups[0].slotCount === undefined ? 'the slots ' : ''}${enumerated(groups.map(({ name }) => name))}`;
}
