/** The sentinels of a master, as the diagnoses need them. Pure. */
import type { SentinelView } from '../../reading/instance-responses.js';
import { effectsAt, failoverEffects, type FindingRef, type AssessmentContext } from '../findings/rule.js';
import { viewOf } from '../sentinel-views.js';
import type { Group, Peer } from '../topology.js';

export type JudgedGroup = AssessmentContext['groups'][number];

export function sentinelGroups({ groups }: AssessmentContext): JudgedGroup[] {
  return groups.filter((group) => group.electors === 'sentinels' && watchersOf(group).length > 0);
}

/** The sentinels that respond, and monitor a master of this name. */
export function watchersOf({ name, voters }: Group): { sentinel: Peer; view: SentinelView }[] {
  return voters.flatMap((sentinel) => {
    const view = viewOf(sentinel, name);
    return view === undefined ? [] : { sentinel, view };
  });
}

/** What follows if these sentinels cannot do their work. A failover depends on them only if the others are too few. */
export function effectsOfSentinels(sentinels: readonly Peer[], group: JudgedGroup): FindingRef[] {
  const others = group.voters.filter(
    (voter) => voter.isAlive && !sentinels.some(({ address }) => address === voter.address),
  );
  const own = effectsAt(sentinels, 'disagreement', 'no-quorum');
  return others.length >= group.votes.needed
    ? own
    : [
        ...own,
        ...failoverEffects(group),
        ...effectsAt([group.master], 'disagreement'),
        ...effectsAt(group.voters.length === 1 ? [group.master] : [], 'one-host'),
      ];
}
