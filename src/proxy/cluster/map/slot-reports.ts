/**
 * Each master's report of its own slots. Reports from before and after a command for all shards show whether keys can have escaped it. The
 * shard map cannot show that, because it merges second-hand views, and stays unchanged when a node does not respond. Pure.
 */
import { rangesOf, type NodeView } from '../../../client/cluster-nodes.js';
import { slotsText } from '../../../client/slot-map.js';
import type { Shard } from './shard.js';

export type SlotReports = ReadonlyMap<Shard, NodeView>;

/** Why the reports do not cover each key exactly once; null if they do. */
export function coverageError(reports: SlotReports, masters: readonly Shard[]): string | null {
  const views = [...reports.values()];
  const silent = masters.find((shard) => shard.slotCount > 0 && !reports.has(shard));
  if (silent !== undefined) return silent.problem;
  const shards = [...reports.keys()];
  for (const [slot, id] of views.flatMap(({ migrating }) => [...migrating]))
    if (!shards.some(({ masterId, members }) => masterId === id || members.has(id)))
      return `The target of slot ${slot} does not answer.`;
  // At the end of a move key by key the source may still claim the slot, but it has no keys of it.
  const ranges = views
    .flatMap((view) => (view.migrating.size > 0 ? [] : [...rangesOf(view)]))
    .sort((a, b) => a.first - b.first);
  const shared = ranges.find(({ first }, at) => at > 0 && first <= ranges[at - 1].last);
  return shared === undefined ? null : `Two masters claim slot ${shared.first}.`;
}

/**
 * The shards that may have received keys after running a command, or lost keys before running it. Empty if no key can have escaped.
 * @param targets the shards that have run the command after all others
 */
export function unsettledShards(
  before: SlotReports,
  after: SlotReports,
  targets: ReadonlySet<Shard>,
): Shard[] {
  const changed = [...new Set([...before.keys(), ...after.keys()])].filter((shard) => {
    const [old, now] = [before.get(shard), after.get(shard)];
    return textOf(old) !== textOf(now) || hasNewEpoch(old, now);
  });
  // A key-by-key resharding never pauses, but its keys only move to a shard that runs the command later.
  const followsQueryOrder = (shard: Shard): boolean => {
    const [old, now] = [before.get(shard), after.get(shard)];
    if (old === undefined || now === undefined) return false;
    return targets.has(shard)
      ? hasSlotsOf(now, old) && old.migrating.size + now.migrating.size === 0
      : hasSlotsOf(old, now) && now.importing.size === 0 && !hasNewEpoch(old, now);
  };
  const isHarmless =
    changed.filter((shard) => targets.has(shard)).length <= 1 && changed.every(followsQueryOrder);
  return isHarmless && targets.size > 0 ? [] : changed;
}

function textOf(view: NodeView | undefined): string {
  if (view === undefined) return '||';
  return [slotsText([...rangesOf(view)]), [...view.importing.keys()], [...view.migrating.keys()]].join('|');
}

/** A slot that leaves and comes back shows only in the epoch. */
function hasNewEpoch(old: NodeView | undefined, now: NodeView | undefined): boolean {
  return old?.id === now?.id && old?.configEpoch !== now?.configEpoch;
}

function hasSlotsOf(view: NodeView, other: NodeView): boolean {
  const ranges = [...rangesOf(view)];
  return [...rangesOf(other)].every(({ first, last }) =>
    ranges.some((range) => range.first <= first && last <= range.last),
  );
}
