/** Rates each server of a group or shard as a potential master, and decides when a degraded master switches over. Pure. */
import { MAX_ELECTION_PENALTY } from '../../base/config/directives/replication.js';
import type { MemberName } from '../model/member-list.js';
import type { MemberCondition } from '../model/status-conditions.js';
import { WEAKNESSES, type Fitness, type Report, type Weakness } from '../model/status-report.js';
import { HARMFUL_DELAYS_MS } from '../timeouts.js';
import type { LinkHealth } from './link-health.js';
import type { LocalGroupView } from './local-group-view.js';

/** A delay is significantly shorter than another one if they differ by this factor. Servers on one overloaded machine differ by less. */
export const SIGNIFICANT_FACTOR = 4;

export type ServerFitness = Pick<Report, 'name'> & Fitness;

export interface SwitchoverDecision {
  readonly successor: MemberName;
  readonly weakness: Exclude<Weakness, 'link' | 'clock'>;
}

export function weaknessesOf({ delaysMs }: Fitness, all: readonly Fitness[]): Weakness[] {
  const isHarmful = (weakness: Weakness): boolean => delaysMs[weakness] >= HARMFUL_DELAYS_MS[weakness];
  // Distance is a weakness only relative to other members, because a group may span a continent on purpose. A member that is starved of CPU
  // measures long round trips wherever it is.
  const isOutlier =
    !isHarmful('cpu') &&
    all.some((other) => SIGNIFICANT_FACTOR * other.delaysMs.distance <= delaysMs.distance);
  return WEAKNESSES.filter((weakness) => isHarmful(weakness) && (weakness !== 'distance' || isOutlier));
}

/** The server's election penalty (`durable-handicap`). It grows by one when the delays double. */
export function electionPenaltyOf({ delaysMs }: Pick<Fitness, 'delaysMs'>): number {
  const harm = WEAKNESSES.reduce((sum, each) => sum + delaysMs[each] / HARMFUL_DELAYS_MS[each], 0);
  return Math.min(MAX_ELECTION_PENALTY, Math.round(Math.log2(1 + SIGNIFICANT_FACTOR * harm)));
}

/**
 * Chooses a successor for a degraded master; null if the master should stay.
 * @param accepted the weaknesses that the master already had when an operator chose it
 * @param fitsLayout whether the masters of a cluster are spread evenly with this successor
 */
export function decideSwitchover(
  master: ServerFitness,
  replicas: readonly ServerFitness[],
  accepted: readonly Weakness[],
  fitsLayout: (successor: MemberName) => boolean,
): SwitchoverDecision | null {
  const all = [master, ...replicas];
  for (const weakness of weaknessesOf(master, all)) {
    // The replicas act on bad links themselves, and a master's clock is corrected.
    if (weakness === 'link' || weakness === 'clock') continue;
    // If a former master lost this weakness together with the role, the load causes it, and it would move to the next master. That holds
    // only for the CPU, because replicas write as much to disk as their master.
    const followsRole =
      weakness === 'cpu' &&
      replicas.some((each) => each.yieldedFor === weakness && !weaknessesOf(each, all).includes(weakness));
    if (followsRole || accepted.includes(weakness)) continue;
    const best = replicas
      .filter((each) => each.yieldedFor === undefined && isClearlyBetter(each, master, weakness, all))
      .filter((each) => each.priority !== 0 && comparePreferences(each, master) <= 0 && fitsLayout(each.name))
      .sort((a, b) => comparePreferences(a, b) || electionPenaltyOf(a) - electionPenaltyOf(b))
      .at(0);
    if (best !== undefined) return { successor: best.name, weakness };
  }
  return null;
}

/** The best replica to succeed a master whose data differ from those of the majority. Priorities and zones do not protect such a master. */
export function successorOfOutvoted(replicas: readonly ServerFitness[]): MemberName | undefined {
  return replicas
    .filter(({ priority }) => priority !== 0)
    .sort((a, b) => comparePreferences(a, b) || electionPenaltyOf(a) - electionPenaltyOf(b))
    .at(0)?.name;
}

/** The replicas that should replace a master with bad links, best first. As in an election, priorities and zones do not protect it. */
export function rankSuccessors(
  master: MemberName,
  servers: readonly ServerFitness[],
  links: LinkHealth,
): MemberName[] {
  if (links.inboundDelayMs(master) === 0) return [];
  return servers
    .filter(({ name, priority }) => name !== master && priority !== 0 && links.isClearlyBetter(name, master))
    .sort(
      (a, b) =>
        comparePreferences(a, b) || electionPenaltyOf(a) - electionPenaltyOf(b) || (a.name < b.name ? -1 : 1),
    )
    .map(({ name }) => name);
}

/** Whether this member's priority, links or clock rule out a voluntary switchover to it. */
export function isFaulty({ localServer, links }: LocalGroupView): boolean {
  if (localServer.fitness?.priority === 0) return true;
  return (
    links.isSuspect(localServer.name) || (localServer.fitness?.delaysMs.clock ?? 0) >= HARMFUL_DELAYS_MS.clock
  );
}

/** Whether the replica is far better than the master in this weakness, and has no weakness that the master lacks. */
function isClearlyBetter(
  replica: ServerFitness,
  master: ServerFitness,
  weakness: Weakness,
  all: readonly ServerFitness[],
): boolean {
  return (
    SIGNIFICANT_FACTOR * replica.delaysMs[weakness] <= master.delaysMs[weakness] &&
    weaknessesOf(replica, all).every((each) => each !== weakness && weaknessesOf(master, all).includes(each))
  );
}

/** Negative if the operator's settings prefer `a` as the master. */
function comparePreferences(a: Fitness, b: Fitness): number {
  const rankOf = ({ priority }: Fitness): number => priority || Number.MAX_SAFE_INTEGER;
  return rankOf(a) - rankOf(b) || Number(b.isInPreferredZone) - Number(a.isInPreferredZone);
}

/** A distant replica is not reported if the settings prefer another server as the master, because it is far away on purpose. */
export function isWorthReporting(
  weakness: Weakness,
  localServer: ServerFitness,
  peers: readonly ServerFitness[],
  isMaster: boolean,
): boolean {
  return (
    weakness !== 'distance' || isMaster || !peers.some((peer) => comparePreferences(peer, localServer) < 0)
  );
}

export function weaknessCondition(
  { name, delaysMs, clockCorrectionMs = 0 }: ServerFitness,
  weakness: Exclude<Weakness, 'link'>,
): MemberCondition {
  const ms = `about ${delaysMs[weakness]} ms`;
  switch (weakness) {
    case 'cpu':
      return {
        kind: 'weakness',
        text: `${name} is starved of CPU time.`,
        detail: `It often waits ${ms} before it can run. Raise its CPU limit, or move other work off its machine, and check that it does not swap.`,
      };
    case 'disk':
      return {
        kind: 'weakness',
        text: `${name} has a slow disk.`,
        detail: `An fsync takes ${ms}, and a failover waits for at least four. Raise the IOPS of its volume, or move its data directory to a faster disk.`,
      };
    case 'clock':
      return {
        kind: 'fault',
        text: `${name} has a wrong clock.`,
        detail: `It is about ${Math.round(delaysMs.clock / 1000)} s ${clockCorrectionMs < 0 ? 'ahead of' : 'behind'} the group's time, by which keys expire. Synchronize it, for example with NTP.`,
      };
    case 'distance':
      return {
        kind: 'weakness',
        text: `${name} is distant from the other members.`,
        detail: `A round trip takes ${ms}, and each write waits for one while it is the master. Move it closer, or put \`replica-priority 200\` into its --config if it is far away on purpose.`,
      };
  }
}
