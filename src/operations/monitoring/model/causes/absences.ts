/** The causes that are members which are down. Those that have failed together, and in the same way, make one cause. Pure. */
import { enumerated } from '../../format.js';
import { partsOf } from '../../reading/member-text.js';
import { allServers, type Observation, type Scene } from '../findings/rule.js';
import { advice, type Step } from '../findings/shell.js';
import type { ServedMember, ServedMembers } from '../served-members.js';
import type { Peer } from '../topology.js';
import { concernedBy, type Draft } from './draft.js';

interface Absence {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly sinceMs: number | null;
  readonly reason: string;
  readonly steps: readonly Step[];
}

export const REPLACE = advice('If a machine is lost, replace it (docs/operating.md has the steps).');
const REPAIR_NAME_SERVER = advice('Fix DNS, or run this command on another machine.');
/** Each of these tells more about a member that seems to be down. */
const BETTER_CODES = ['member-trouble', 'left-over-sentinels', 'unreachable-address'];
/** The others have last heard of members that fail together within this time. */
const TOGETHER_MS = 10_000;
/** The same on one host. A failover makes the sentinels count anew for its server, but not for its sentinel. */
const TOGETHER_ON_HOST_MS = 60_000;

const REFUSALS = {
  'wrong-password': {
    reason: "Its process is running, but its password differs from the group's.",
    steps: [advice('Give it the password of the others.')],
  },
  'other-group': {
    reason: 'Its process is running, but its data directory belongs to another group.',
    steps: [advice('Start it with its own data directory, or with an empty one.')],
  },
};

export function absencesIn(scene: Scene, observations: readonly Observation[]): Draft[] {
  const explained = new Set(
    observations.flatMap((each) => (BETTER_CODES.includes(each.code) ? concernedBy(each, scene) : [])),
  );
  const absences = (
    scene.served === null ? absentInstances(scene) : absentMembers(scene, scene.served)
  ).filter(({ addresses }) => !addresses.some((address) => explained.has(address)));
  return byEvent(absences).map((alike) => {
    const distinct = new Set(absences.filter((each) => alike.includes(each)).map(({ name }) => name));
    const names = enumerated([...distinct]);
    const steps = [...new Set(alike.flatMap((absence) => absence.steps))];
    return {
      code: 'member-down',
      codes: ['member-down'],
      // An absence gets the severity of its effects.
      severity: 'advice',
      title: `${names} ${distinct.size === 1 ? 'is' : 'are'} down`.replace(/^the /, 'The '),
      isAbsence: true,
      sinceMs: alike[0].sinceMs,
      members: alike.flatMap(({ addresses }) => addresses),
      reason: alike[0].reason,
      // Members that are down altogether share their steps.
      commands: steps.includes(REPLACE) ? [scene.shell.start({ address: names }, 'server'), REPLACE] : steps,
    };
  });
}

/** The earliest comes first. */
function byEvent(absences: readonly Absence[]): Absence[][] {
  const timeOf = ({ sinceMs }: Absence): number => sinceMs ?? Number.MAX_SAFE_INTEGER;
  const hostOf = ({ addresses }: Absence): string => partsOf(addresses[0]).host;
  const events: Absence[][] = [];
  for (const absence of absences.toSorted((a, b) => timeOf(a) - timeOf(b))) {
    const event = events.find(([first]) => {
      const sharesHost = hostOf(first) === hostOf(absence) && !absence.steps.includes(REPLACE);
      const limitMs = sharesHost ? TOGETHER_ON_HOST_MS : TOGETHER_MS;
      return first.reason === absence.reason && timeOf(absence) - timeOf(first) <= limitMs;
    });
    if (event === undefined) events.push([absence]);
    else event.push(absence);
  }
  return events;
}

function absentInstances({ topology, shell }: Scene): Absence[] {
  const sentinels = new Set<Peer>(topology.sentinels);
  return [...allServers(topology), ...sentinels]
    .filter(({ isAlive }) => !isAlive)
    .map((member) => ({
      name: member.address,
      addresses: [member.address],
      sinceMs: member.lastHeardMs,
      reason: reasonFor(member),
      steps: [
        member.problem?.isUnresolved === true
          ? REPAIR_NAME_SERVER
          : shell.start(member, sentinels.has(member) ? 'sentinel' : 'server'),
      ],
    }));
}

function absentMembers({ readings, topology }: Scene, served: ServedMembers): Absence[] {
  const { absent } = served;
  return served.all.flatMap((member): Absence[] => {
    const { machine, addresses, parts } = member;
    const isMachineDown =
      machine !== undefined && served.all.every((each) => each.machine !== machine || absent.includes(each));
    const name = isMachineDown ? machine : member.name;
    if (!absent.includes(member)) return absentParts(member, served, topology.ports ?? []);
    const problem =
      parts.at(0)?.problem ?? addresses.map((each) => readings.byAddress.get(each)?.problem).find(Boolean);
    const sinceMs =
      parts
        .flatMap(({ lastHeardMs }) => lastHeardMs ?? [])
        .sort((a, b) => a - b)
        .at(0) ?? null;
    if (member.refuses !== undefined) return [{ name, addresses, sinceMs, ...REFUSALS[member.refuses] }];
    const steps = [problem?.isUnresolved === true ? REPAIR_NAME_SERVER : REPLACE];
    return [{ name, addresses, sinceMs, reason: reasonFor({ problem: problem ?? null }), steps }];
  });
}

function absentParts(
  { name, parts, state, serverWait }: ServedMember,
  served: ServedMembers,
  ports: readonly Peer[],
): Absence[] {
  const dead = parts.filter((part) => !part.isAlive && !ports.includes(part));
  if (dead.length === 0) return [];
  const kinds = [...new Set(dead.map((part) => served.kindOf(part)))];
  const usualReason =
    state === 'stopping'
      ? 'The member is stopping.'
      : state === 'idle'
        ? 'The member is running, but is not participating in the group. See its log for the cause.'
        : 'A member restarts a component that has exited or hangs. If this persists, see its log.';
  return kinds.map((kind) => {
    const own = dead.filter((part) => served.kindOf(part) === kind);
    const addresses = own.map(({ address }) => address);
    const reason = (kind === 'server' ? serverWait : undefined) ?? usualReason;
    return { name: `the ${kind} of ${name}`, addresses, sinceMs: own[0].lastHeardMs, reason, steps: [] };
  });
}

function reasonFor({ problem }: Pick<Peer, 'problem'>): string {
  const cause = `The cause: ${problem?.text ?? 'no answer'}.`;
  if (problem?.kind !== 'silent') return cause;
  if (problem.isUnresolved === true) return `${cause} The process may still be working.`;
  return problem.isReached === true
    ? `${cause} Connections are accepted, so the process hangs or a slow command keeps it busy. Wait, or kill it.`
    : `${cause} The process hangs, or the machine is down or cut off.`;
}
