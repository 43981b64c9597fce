/** The causes that are instances or members which are down. Those that have failed together, and in the same way, make one cause. Pure. */
import { enumerated } from '../../../../base/text/format.js';
import { splitAddress } from '../../../../client/printable-text.js';
import { startOf } from '../advice/restarts.js';
import { advice, type Step } from '../advice/step.js';
import { responds, type Fact } from '../facts/observed-fact.js';
import { describeAbsence, RESUME } from '../findings/instance-rules.js';
import { allServers, type Observation, type AssessmentContext } from '../findings/rule.js';
import type { Peer } from '../topology.js';
import { concernedBy, type CauseDraft } from './root-cause-draft.js';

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

export const REPAIR_NAME_SERVER = advice('Fix DNS, or run this command on another machine.');
/** The findings that say more about an instance that seems to be down. */
const MORE_SPECIFIC_CODES = ['member-trouble', 'left-over-sentinels', 'unreachable-address'];
/** Instances that were last heard from within this time count as having failed together. */
const SAME_EVENT_MS = 10_000;
/** Longer for instances on one host, because a failover restarts the sentinels' count for its server, but not for its sentinel. */
const SAME_HOST_EVENT_MS = 60_000;

export function absentInstances(context: AssessmentContext): Absence[] {
  const sentinels = new Set<Peer>(context.topology.sentinels);
  return [...allServers(context.topology), ...sentinels]
    .filter(({ isAlive }) => !isAlive)
    .map((member) => ({
      name: member.name,
      addresses: [member.address],
      sinceMs: member.lostMs,
      lastHeardMs: member.lastHeardMs,
      reason: describeAbsence(member.problem),
      evidence: [responds(member)],
      steps: () => {
        if (member.problem?.isUnresolved === true) return [REPAIR_NAME_SERVER];
        const step = sentinels.has(member)
          ? context.adviceWriter.start(member, 'sentinel')
          : startOf(member, context);
        return [
          ...(member.problem?.isReached === true ? [RESUME] : []),
          ...(step.kind === 'command' ? [advice('Start it with its service, or on its own host with:')] : []),
          step,
        ];
      },
    }));
}

export function absenceCauses(
  absences: readonly Absence[],
  { adviceWriter }: AssessmentContext,
  observations: readonly Observation[],
): CauseDraft[] {
  const explained = new Set(
    observations.flatMap((each) => (MORE_SPECIFIC_CODES.includes(each.code) ? concernedBy(each) : [])),
  );
  const unexplained = absences.filter(
    ({ addresses }) => !addresses.some((address) => explained.has(address)),
  );
  return byEvent(unexplained, adviceWriter.isManaged ? SAME_EVENT_MS : SAME_HOST_EVENT_MS).map((alike) => {
    const names = [...new Set(unexplained.filter((each) => alike.includes(each)).map(({ name }) => name))];
    return {
      code: 'member-down',
      codes: ['member-down'],
      // An absence gets the severity of its effects.
      severity: 'advice',
      title: `${enumerated(names)} ${names.length === 1 ? 'is' : 'are'} down`.replace(/^the /, 'The '),
      isAbsence: true,
      sinceMs: commonTimeOf(alike),
      members: alike.flatMap(({ addresses }) => addresses),
      reason: alike[0].reason,
      evidence: alike.flatMap(({ evidence }) => evidence),
      commands: alike.flatMap(({ steps }) => steps(names)),
    };
  });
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
