/** The results of the last consistency checks, from the servers' INFO. Pure. */
import { maxOf } from '../../../base/platform/arrays.js';
import { counted, enumerated, formatDuration } from '../../../base/text/format.js';
import { numberIn, type Fields } from '../../../client/printable-text.js';
import type { ConsistencyStatus, Status } from './status.js';
import type { Group } from './topology.js';

/** The outcomes, in the order of their values in the metric. */
export const CONSISTENCY_OUTCOMES = ['consistent', 'incomplete', 'inconsistent'] as const;

/** The newest result that a server of the group knows; undefined before the first check. */
export function consistencyOf(
  { master, replicas }: Pick<Group, 'master' | 'replicas'>,
  nowMs: number,
  nameOf = (server: string): string => server,
): ConsistencyStatus | undefined {
  const number = (info: Fields, name: string): number => numberIn(info, `consistency_${name}`) ?? 0;
  const newest = [master, ...replicas]
    .flatMap(({ response }) => (response?.info.has('consistency_outcome') === true ? [response.info] : []))
    .sort((a, b) => number(b, 'term') - number(a, 'term') || number(b, 'offset') - number(a, 'offset'))
    .at(0);
  if (newest === undefined) return undefined;
  const names = (name: string): string[] =>
    newest.get(`consistency_${name}`)?.match(/[^,]+/g)?.map(nameOf) ?? [];
  return {
    outcome: CONSISTENCY_OUTCOMES.find((each) => each === newest.get('consistency_outcome')) ?? 'incomplete',
    ageMs: Math.max(0, nowMs - number(newest, 'time_ms')),
    hasMajority: number(newest, 'has_majority') === 1,
    differing: names('differing'),
    unanswered: names('unanswered'),
  };
}

/** One sentence for all groups; null before the first check. */
export function consistencyText({ groups }: Status): string | null {
  const results = groups.flatMap(({ consistency }) => consistency ?? []);
  if (results.length === 0) return null;
  const differing = results.flatMap((each) => each.differing);
  const unchecked = results.flatMap((each) => each.unanswered);
  if (results.length < groups.length) unchecked.push(counted(groups.length - results.length, 'shard'));
  const age = formatDuration(maxOf(results.map(({ ageMs }) => ageMs)));
  const found = differing.length === 0 ? 'no difference' : `different data at ${enumerated(differing)}`;
  return `The last check, ${age} ago, found ${found}${unchecked.length === 0 ? '' : `, but did not cover ${enumerated(unchecked)}`}.`;
}
