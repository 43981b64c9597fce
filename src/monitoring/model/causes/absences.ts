/** The causes that are members which are down. Several of them make one cause. Pure. */
import { maxOf } from '../../../platform/arrays.js';
import { enumerated } from '../../format.js';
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

const REPLACE = advice('If a machine is lost, replace it (docs/operating.md has the steps).');
/** Each of these tells more about a member that seems to be down. */
const BETTER_CODES = ['member-trouble', 'left-over-sentinels', 'unreachable-address'];

export function absencesIn(scene: Scene, observations: readonly Observation[]): Draft[] {
  const explained = new Set(
    observations.flatMap((each) => (BETTER_CODES.includes(each.code) ? concernedBy(each, scene) : [])),
  );
  const absences = (
    scene.served === null ? absentInstances(scene) : absentMembers(scene, scene.served)
  ).filter(({ addresses }) => !addresses.some((address) => explained.has(address)));
  const kindOf = ({ reason, steps }: Absence): string => (steps.includes(REPLACE) ? 'whole members' : reason);
  return [...new Set(absences.map(kindOf))].map((kind) => {
    const alike = absences.filter((absence) => kindOf(absence) === kind);
    const isUniform = alike.every(({ reason }) => reason === alike[0].reason);
    const times = alike.flatMap(({ sinceMs }) => sinceMs ?? []);
    const names = enumerated(alike.map(({ name }) => name));
    const steps = alike.flatMap((absence) => absence.steps);
    return {
      code: 'member-down',
      codes: ['member-down'],
      severity: 'advice',
      title: `${names} ${alike.length === 1 ? 'is' : 'are'} down`.replace(/^the /, 'The '),
      isAbsence: true,
      sinceMs: times.length === alike.length ? maxOf(times) : null,
      members: alike.flatMap(({ addresses }) => addresses),
      reason: isUniform
        ? alike[0].reason
        : alike.map(({ name, reason }) => reason.replace('The cause', `The cause at ${name}`)).join(' '),
      // Members that are down altogether share their steps.
      commands: steps.includes(REPLACE) ? [scene.shell.start({ address: names }, 'server'), REPLACE] : steps,
    };
  });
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
      steps: [shell.start(member, sentinels.has(member) ? 'sentinel' : 'server')],
    }));
}

function absentMembers({ readings }: Scene, served: ServedMembers): Absence[] {
  const { absent } = served;
  return served.all.flatMap((member): Absence[] => {
    const { name, addresses, parts } = member;
    // The sentinel of a member with another list knows the names of that list.
    if (absent.includes(member) && member.state === 'unlisted' && served.roster.otherLists !== undefined)
      return [];
    if (!absent.includes(member)) return absentParts(member, served);
    const problem =
      parts.at(0)?.problem ?? addresses.map((each) => readings.byAddress.get(each)?.problem).find(Boolean);
    // A failover makes the sentinels count anew for the server.
    const sinceMs =
      parts
        .flatMap(({ lastHeardMs }) => lastHeardMs ?? [])
        .sort((a, b) => a - b)
        .at(0) ?? null;
    return [{ name, addresses, sinceMs, reason: reasonFor({ problem: problem ?? null }), steps: [REPLACE] }];
  });
}

function absentParts({ name, parts, state }: ServedMember, served: ServedMembers): Absence[] {
  const dead = parts.filter(({ isAlive }) => !isAlive);
  if (dead.length === 0) return [];
  const kinds = [...new Set(dead.map((part) => served.kindOf(part)))];
  const reason =
    state === 'stopping'
      ? 'The member is stopping.'
      : state === 'idle'
        ? 'The member runs, but takes no part in the group. Its log tells why.'
        : 'A member restarts a part that has ended or hangs. If this lasts, its log tells why.';
  return kinds.map((kind) => {
    const own = dead.filter((part) => served.kindOf(part) === kind);
    const addresses = own.map(({ address }) => address);
    return { name: `the ${kind} of ${name}`, addresses, sinceMs: own[0].lastHeardMs, reason, steps: [] };
  });
}

function reasonFor({ problem }: Pick<Peer, 'problem'>): string {
  const cause = `The cause: ${problem?.text ?? 'no answer'}.`;
  if (problem?.kind !== 'silent') return cause;
  return problem.isReached === true
    ? `${cause} Connections are accepted, so the process hangs or a slow command keeps it busy. Wait, or end it.`
    : `${cause} The process hangs, or the machine is down or cut off.`;
}
