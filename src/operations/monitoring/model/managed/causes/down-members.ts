/** The members and servers of a group that are down. Pure. */
import type { MemberName } from '../../../../../member/model/member-list.js';
import type { MemberCondition } from '../../../../../member/model/status-conditions.js';
import { enumerated } from '../../../../../base/text/format.js';
import { advice, processStep, type Step } from '../../advice/step.js';
import { REPAIR_NAME_SERVER, type Absence } from '../../causes/down-instances.js';
import { responds } from '../../facts/observed-fact.js';
import { describeAbsence } from '../../findings/instance-rules.js';
import { sanitized } from '../admin-command-advice.js';
import type { GroupContext, Member } from '../members.js';
import type { ReportedGroup } from '../reported-group.js';

export const REPLACE = advice('If a machine is lost, replace it (docs/operating.md has the steps).');

const REFUSALS = {
  'wrong-password': {
    reason: "Its process is running, but its password differs from the group's.",
    steps: () => [advice('Give it the password of the others.')],
  },
  'other-group': {
    reason: 'Its process is running, but its data directory belongs to another group.',
    steps: () => [advice('Start it with its own data directory, or move that one away.')],
  },
};

/** Why a silent member that runs refuses the others. */
export function refusalOf(
  group: ReportedGroup,
  member?: MemberName,
): NonNullable<MemberCondition['absent']>['refuses'] {
  return group.reports
    .flatMap(({ typedNotes }) => typedNotes)
    .find(({ absent }) => absent !== undefined && absent.name === member)?.absent?.refuses;
}

export function absentMembers(context: GroupContext): Absence[] {
  const { readings, members, group } = context;
  const { absent } = members;
  return members.all.flatMap((member): Absence[] => {
    if (!absent.includes(member)) return absentComponents(member, context);
    const { machine, components } = member;
    const siblings = members.all.filter((each) => machine !== undefined && each.machine === machine);
    const isMachineDown = machine !== undefined && siblings.every((each) => absent.includes(each));
    // The servers of one machine are one event, although the others have last heard them at different times.
    const together = isMachineDown ? siblings : [member];
    const allComponents = together.flatMap((each) => each.components);
    const problem =
      allComponents.at(0)?.problem ??
      together
        .flatMap(({ addresses }) => addresses.flatMap((each) => readings.byAddress.get(each)?.problem ?? []))
        .at(0) ??
      null;
    const earliest = (time: 'lostMs' | 'lastHeardMs'): number | null =>
      together
        .flatMap((each) => (time === 'lostMs' ? each.components.slice(0, 1) : each.components))
        .flatMap((component) => component[time] ?? [])
        .sort((a, b) => a - b)
        .at(0) ?? null;
    const common = {
      name: isMachineDown ? machine : member.name,
      addresses: member.addresses,
      sinceMs: earliest('lostMs'),
      lastHeardMs: earliest('lastHeardMs'),
      evidence: components.slice(0, 1).map(responds),
    };
    const refusal = refusalOf(group, member.member);
    if (refusal !== undefined) return [{ ...common, ...REFUSALS[refusal] }];
    const steps = (names: readonly string[]): Step[] =>
      problem?.isUnresolved === true
        ? [REPAIR_NAME_SERVER]
        : [
            processStep(
              `Restart ${enumerated(names)} with the usual command line or service.`,
              'start',
              names,
            ),
            REPLACE,
          ];
    return [{ ...common, reason: describeAbsence(problem), steps }];
  });
}

function absentComponents(
  { name, components, state, conditions = [] }: Member,
  { members, topology }: GroupContext,
): Absence[] {
  const dead = components.filter(
    (component) => !component.isAlive && topology.ports?.includes(component) !== true,
  );
  const usualReason =
    state === 'stopping'
      ? 'The member is stopping.'
      : state === 'idle'
        ? 'The member is running, but is not participating in the group. See its log for the cause.'
        : 'A member restarts a component that has exited or hangs. If this persists, see its log.';
  const serverWait = conditions.find(({ holdsServerBack }) => holdsServerBack === true)?.text;
  return dead.map((component) => {
    const kind = members.kindOf(component);
    return {
      name: name.includes('/') ? name : `the ${kind} of ${name}`,
      addresses: [component.address],
      sinceMs: component.lostMs,
      lastHeardMs: component.lastHeardMs,
      reason: kind === 'server' && serverWait !== undefined ? sanitized(serverWait) : usualReason,
      evidence: [responds(component)],
      steps: () => [],
    };
  });
}
