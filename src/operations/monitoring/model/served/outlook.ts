/** Says in one sentence what the clients of a group get now, and which failures it can tolerate. Pure. */
import { availability, namesOf, outlookOf } from '../causes/outlook.js';
import { blameFaulty } from '../findings/rule.js';
import type { Cause, Health } from '../status.js';
import { processNames, type GroupScene } from './members.js';
import { isGroupWithheld } from './rules/data.js';
import { criticalZones, survivesAnyZone } from './zones.js';

export function groupOutlook(scene: GroupScene, health: Health, causes: readonly Cause[]): string {
  if (isGroupWithheld(scene)) return 'Clients get errors until you decide.';
  const own = health === 'down' ? overload(scene) : tolerance(scene, causes);
  return own ?? outlookOf(scene, health, causes);
}

function overload(scene: GroupScene): string | null {
  const stopped = scene.groups.filter(({ verdict }) => verdict.outage !== null);
  const areBusy = stopped.every(
    ({ master }) =>
      master.answer === null && scene.members.at(master.address)?.server?.overload !== undefined,
  );
  if (stopped.length === 0 || !areBusy) return null;
  return `Commands${scene.group.list.isCluster ? ` for ${namesOf(stopped, scene)}` : ''} wait for the master.`;
}

function tolerance(scene: GroupScene, causes: readonly Cause[]): string | null {
  const { groups, members, group } = scene;
  const serves = availability(scene);
  const has = (code: Cause['codes'][number]): boolean => causes.some(({ codes }) => codes.includes(code));
  if (has('split-brain')) return null;
  const endangered = groups.filter(({ verdict }) => verdict.health !== 'healthy');
  if (endangered.length > 0) {
    const isBlocked = endangered.some(({ verdict }) => verdict.obstacle !== null);
    if (group.list.isCluster || (!isBlocked && endangered.every(({ verdict }) => verdict.risks.length === 0)))
      return null;
    const hasFailed =
      causes.some(({ isAbsence }) => isAbsence) ||
      has('member-trouble') ||
      endangered.some(({ replicas }) => blameFaulty(replicas).length > 0);
    if (hasFailed) return `${serves}, but cannot tolerate another failure.`;
    return isBlocked ? `${serves}, but cannot tolerate the loss of its master.` : null;
  }
  if (has('data-differ')) return null;
  if (has('other-dataset')) return `${serves}, but not through its sidecars.`;
  if (processNames(members.hanging).length > 1)
    return 'The servers are running, but it is unknown whether clients can reach them.';
  if (members.hanging.length > 0) return `${serves} through its other members.`;
  if (has('machine-fault')) return `${serves}, but a network link or a clock needs repair.`;
  const risks = causes.filter(
    ({ severity, codes }) => severity === 'at-risk' && codes.join() !== 'majority-in-one-zone',
  );
  if (risks.some(({ codes }) => codes.join() !== 'old-backup'))
    return `${serves}, but may not survive another failure.`;
  if (risks.length > 0) return `${serves}, but its latest writes could not be restored.`;
  return `${serves}, and can tolerate the loss of ${members.absent.length > 0 ? 'one more member' : 'any one member'}${zoneTolerance(scene)}.`;
}

/** The text that continues "the loss of any one member", if the group also survives the loss of a zone. */
function zoneTolerance({ group, groups }: GroupScene): string {
  const critical = criticalZones(group).map(({ zone }) => zone);
  if (critical.length > 0) return `, but not of the zone ${critical.join(' or ')}`;
  // Shards that need the votes of other masters also depend on where those are.
  return survivesAnyZone(group) && groups.every(({ electors }) => electors === 'servers') ? ' or zone' : '';
}
