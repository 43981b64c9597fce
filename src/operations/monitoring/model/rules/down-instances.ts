/** The rule about instances and members that are down. Those that have failed together, and in the same way, are one cause. */
import { enumerated } from '../../../../base/text/format.js';
import { splitAddress } from '../../../../client/printable-text.js';
import { majorityOf } from '../../../../failover/voting/vote-count.js';
import type { MemberName } from '../../../../member/model/member-list.js';
import type { MemberCondition } from '../../../../member/model/status-conditions.js';
import type { Problem } from '../../reading/instance-responses.js';
import { advice, processStep, type Step } from '../advice/step.js';
import { failsOverOnRefusal, isGuarded, lacksDataset } from '../data-loss-guard-status.js';
import { responds, type Fact } from '../facts/observed-fact.js';
import { sanitized } from '../managed/admin-command-advice.js';
import { isGroupContext, type GroupContext, type Member } from '../managed/members.js';
import type { ReportedGroup } from '../managed/reported-group.js';
import { instancesOf, serversOf, type Peer } from '../topology.js';
import { reportsOutage } from './members/shards.js';
import {
  concernedBy,
  type AssessmentContext,
  type Explanations,
  type JudgedGroup,
  type Observation,
} from './rule.js';

export interface Absence {
  readonly name: string;
  readonly addresses: readonly string[];
  /** When the instance failed; null if nobody has seen it fail. */
  readonly sinceMs: number | null;
  /** The instance has failed no later than this. */
  readonly lastHeardMs: number | null;
  readonly reason: string;
  readonly evidence: readonly Fact[];
  /** Builds the advice, given the names of all instances that have failed together with this one. */
  readonly steps: (names: readonly string[]) => readonly Step[];
}

const REPAIR_NAME_SERVER = advice('Fix DNS, or run this command on another machine.');
/** The findings that say more about an instance that seems to be down. */
const MORE_SPECIFIC_CODES = ['member-trouble', 'left-over-sentinels', 'unreachable-address'];
/** Instances that were last heard from within this time count as having failed together. */
const SAME_EVENT_MS = 10_000;
/** Longer for instances on one host, because a failover restarts the sentinels' count for its server, but not for its sentinel. */
const SAME_HOST_EVENT_MS = 60_000;

/** A process that hangs still has its port, so it cannot be started. */
export const RESUME = advice('Resume the process, or end it if it does not recover.');

export function* downInstances(context: AssessmentContext, earlier: readonly Observation[]): Explanations {
  const isManaged = isGroupContext(context);
  const explained = new Set(
    earlier.filter(({ code }) => MORE_SPECIFIC_CODES.includes(code)).flatMap(concernedBy),
  );
  const absences = (isManaged ? absentMembers(context) : absentInstances(context)).filter(
    ({ addresses }) => !addresses.some((address) => explained.has(address)),
  );
  const events = byEvent(absences, isManaged ? SAME_EVENT_MS : SAME_HOST_EVENT_MS);
  for (const alike of events.sort((a, b) => benefitOf(b, context) - benefitOf(a, context))) {
    const names = [...new Set(absences.filter((each) => alike.includes(each)).map(({ name }) => name))];
    yield {
      title: `${enumerated(names)} ${names.length === 1 ? 'is' : 'are'} down`.replace(/^the /, 'The '),
      absence: { sinceMs: commonTimeOf(alike) },
      members: alike.map(({ addresses }) => addresses[0]),
      concerns: alike.flatMap(({ addresses }) => addresses),
      reason: alike[0].reason,
      evidence: alike.flatMap(({ evidence }) => evidence),
      commands: alike.flatMap(({ steps }) => steps(names)),
    };
  }
}

/** How much the return of these instances would do to end the outages: first of all restore a majority, and then bring the latest data. */
function benefitOf(alike: readonly Absence[], { groups }: AssessmentContext): number {
  const returns = ({ address }: Peer): boolean => alike.some(({ addresses }) => addresses.includes(address));
  const hasMajority = (voters: readonly Peer[]): boolean =>
    voters.filter((voter) => voter.isAlive || returns(voter)).length >= majorityOf(voters.length);
  return groups.reduce((sum, group) => {
    const { verdict, voters, master, limits, electors } = group;
    if (verdict.outage === null) return sum;
    const needsServers = limits.membersOnly && electors !== 'servers';
    const canElect = hasMajority(voters) && (!needsServers || hasMajority(serversOf(group)));
    return sum + 2 * Number(canElect) + Number(returns(master));
  }, 0);
}

function absenceOf(instance: Peer, steps: readonly Step[]): Absence {
  const { name, address, lostMs: sinceMs, lastHeardMs, problem } = instance;
  const [reason, evidence] = [describeAbsence(problem), [responds(instance)]];
  return { name, addresses: [address], sinceMs, lastHeardMs, reason, evidence, steps: () => steps };
}

function absentInstances(context: AssessmentContext): Absence[] {
  const { topology, adviceWriter } = context;
  return instancesOf(topology).flatMap((instance) => {
    const { isAlive, problem } = instance;
    if (isAlive) return [];
    if (problem?.isUnresolved === true) return absenceOf(instance, [REPAIR_NAME_SERVER]);
    const step = topology.sentinels.includes(instance)
      ? adviceWriter.start(instance, 'sentinel')
      : startOf(instance, context);
    return absenceOf(instance, [
      ...(problem?.isReached === true ? [RESUME] : []),
      ...(step.kind === 'command' ? [advice('Start it with its service, or on its own host with:')] : []),
      step,
    ]);
  });
}

const REPLACE = advice('If a machine is lost, replace it (docs/operating.md has the steps).');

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

function absentMembers(context: GroupContext): Absence[] {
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
            // A group that waits cannot replace a member in the usual way.
            ...(reportsOutage(member, context) ? [] : [REPLACE]),
          ];
    return [{ ...common, reason: describeAbsence(problem), steps }];
  });
}

/** The servers that are down although their members run. */
function absentComponents(
  { name, components, state, conditions = [] }: Member,
  { members }: GroupContext,
): Absence[] {
  const wait = conditions.find(({ holdsServerBack }) => holdsServerBack === true)?.text;
  const usualReason =
    state === 'stopping'
      ? 'The member is stopping.'
      : state === 'idle'
        ? 'The member is running, but is not participating in the group. See its log for the cause.'
        : 'A member restarts a component that has exited or hangs. If this persists, see its log.';
  return components
    .filter((component) => !component.isAlive && members.isServer(component))
    .map((server) => ({
      ...absenceOf(server, []),
      name: name.includes('/') ? name : `the server of ${name}`,
      reason: wait === undefined ? usualReason : sanitized(wait),
    }));
}

/** The time at which several instances failed; null unless it is known to be right for each of them. */
function commonTimeOf(alike: readonly Absence[]): number | null {
  const [{ sinceMs: firstMs }] = alike;
  const isCommon = alike.every(({ sinceMs }) => (sinceMs ?? Infinity) - (firstMs ?? 0) <= SAME_EVENT_MS);
  return isCommon ? firstMs : null;
}

/** Groups the absences into failure events, earliest first. */
function byEvent(absences: readonly Absence[], onHostMs: number): Absence[][] {
  const timeOf = ({ sinceMs, lastHeardMs }: Absence): number =>
    sinceMs ?? lastHeardMs ?? Number.MAX_SAFE_INTEGER;
  const hostOf = ({ addresses }: Absence): string => splitAddress(addresses[0]).host;
  const events: Absence[][] = [];
  for (const absence of absences.toSorted((a, b) => timeOf(a) - timeOf(b))) {
    const event = events.find(([first]) => {
      const limitMs = hostOf(first) === hostOf(absence) ? onHostMs : SAME_EVENT_MS;
      return first.reason === absence.reason && timeOf(absence) - timeOf(first) <= limitMs;
    });
    if (event === undefined) events.push([absence]);
    else event.push(absence);
  }
  return events;
}

/** What this program has seen of an instance that is down, in sentences. */
export function describeAbsence(problem: Problem | null): string {
  if (problem === null) return 'No answer has come from there.';
  if (problem.isUnresolved === true)
    return 'The name server does not answer this machine, so the process may still be working.';
  if (problem.speaksTls === true) return 'The port speaks TLS.';
  if (problem.isDropped === true) return 'Connections are accepted, and then closed without a reply.';
  if (problem.kind === 'refused') return `Connecting fails (${problem.text}).`;
  if (problem.kind !== 'silent') return `It cannot be read (${problem.text}).`;
  return problem.isReached === true
    ? `Connections are accepted but get ${problem.text}, so the process hangs or a slow command keeps it busy.`
    : `There is ${problem.text}, so the process hangs, or the machine is down or cut off.`;
}

/** Replicas copy whatever their master comes back with, unless their guards cause a failover, so its start is not always safe. */
export function startOf(server: Peer, { groups, adviceWriter }: AssessmentContext): Step {
  const group = groups.find(({ master }) => master === server);
  if (group === undefined || adviceWriter.isManaged || !mayEraseReplicas(group))
    return adviceWriter.start(server, 'server');
  const { address } = server;
  const danger = 'its replicas would replace their data with whatever it has on disk';
  if (group.verdict.successor !== null)
    return advice(`Start ${address} only after a replica has taken over, because until then ${danger}.`);
  const text = `Start ${address} only if its files are current, because ${danger}. Otherwise promote a replica first.`;
  return processStep(text, 'start', [address], 'discards');
}

function mayEraseReplicas(group: JudgedGroup): boolean {
  const { master, replicas, limits } = group;
  if (limits.membersOnly || master.lastResponse?.settings.get('appendonly') === 'yes') return false;
  if (replicas.every(lacksDataset)) return false;
  // Without the votes for a failover, a refusal ends with the window.
  if (group.verdict.successor === null && group.replicaBlocker === null) return true;
  const running = replicas.filter(({ isAlive }) => isAlive);
  return !running.every(isGuarded) || !failsOverOnRefusal({ ...group, replicas: running });
}
