/** Says in one sentence what the clients of a group get now, and which failures it can tolerate. Pure. */
import { availability, namesOf, availabilitySummaryOf } from '../causes/availability-summary.js';
import { causedByFaulty } from '../findings/rule.js';
import type { Cause, Health } from '../status.js';
import { processNames, type GroupContext } from './members.js';
import { isGroupWithheld } from './rules/data-rules.js';
import { criticalZones, survivesAnyZone } from './zone-failure-prediction.js';

export function groupAvailabilitySummary(
  context: GroupContext,
  health: Health,
  causes: readonly Cause[],
): string {
  if (isGroupWithheld(context)) return 'Clients get errors until you decide.';
  const own = health === 'down' ? overload(context) : tolerance(context, causes);
  return own ?? availabilitySummaryOf(context, health, causes);
}

function overload(context: GroupContext): string | null {
  const stopped = context.groups.filter(({ verdict }) => verdict.outage !== null);
  const areBusy = stopped.every(
    ({ master }) =>
      master.response === null && context.members.at(master.address)?.server?.overload !== undefined,
  );
  if (stopped.length === 0 || !areBusy) return null;
  return `Commands${context.group.list.isCluster ? ` for ${namesOf(stopped, context)}` : ''} wait for the master.`;
}

function tolerance(context: GroupContext, causes: readonly Cause[]): string | null {
  const { groups, members, group } = context;
  const serves = availability(context);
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
      endangered.some(({ replicas }) => causedByFaulty(replicas).length > 0);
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
  if (risks.some(({ codes }) => !codes.every((code) => code === 'old-backup' || code === 'split-backup')))
    return `${serves}, but may not survive another failure.`;
  if (risks.length > 0) return `${serves}, but its latest writes could not be restored.`;
  return `${serves}, and can tolerate the loss of ${members.absent.length > 0 ? 'one more member' : 'any one member'}${zoneTolerance(context)}.`;
}

/** The text that continues "the loss of any one member", if the group also survives the loss of a zone. */
function zoneTolerance({ group, groups }: GroupContext): string {
  const critical = criticalZones(group).map(({ zone }) => zone);
  if (critical.length > 0) return `, but not of the zone ${critical.join(' or ')}`;
  // Shards that need the votes of other masters also depend on where those are.
  return survivesAnyZone(group) && groups.every(({ electors }) => electors === 'servers') ? ' or zone' : '';
}
