/** A member of a cluster leaves its node as it is while the reports do not show who leads its shard. */
import { expect, test } from 'vitest';
import type { NodeView } from '../../../../src/client/cluster-nodes.js';
import { masterToFollow } from '../../../../src/member/decisions/shard-roles.js';
import { localViewOf, reportOf } from '../../../support/reports.js';

const shard = { members: ['a', 'b', 'c'] };

/**
 * The member that `a` is to follow. No report has slots, and no server is in sync.
 * @param views what differs from a master without slots, as the node of `a` sees it
 */
function headAtA(holders: string, views: Record<string, object>, areAllSlotsServed: boolean): string | null {
  const cluster = {
    group: { id: '1', layout: { shards: [shard, { members: ['d'] }] } },
    list: { names: shard.members, witnesses: [], isCluster: true },
  };
  const reports = shard.members.map((name) =>
    reportOf(
      name,
      { isInSync: false, node: { id: name, slots: 0 } },
      { ...cluster, server: { hasData: holders.includes(name) } },
    ),
  );
  if (areAllSlotsServed)
    reports.push(reportOf('d', { isLeading: true, node: { id: 'd', slots: 16_384 } }, cluster));
  const nodes = shard.members.map((id) => ({ id, masterId: null, slots: [], ...views[id] }));
  return masterToFollow(localViewOf(...reports), nodes as unknown as NodeView[])?.name ?? null;
}

test('empty members begin a shard only while other masters have all slots', () => {
  expect([headAtA('', {}, true), headAtA('', {}, false), headAtA('c', {}, false)]).toEqual(['a', null, null]);
});

test('a former master keeps its node before the report of its successor has the slots', () => {
  const views = { a: { masterId: 'b' }, b: { slots: [[0, 100]] }, c: { masterId: 'a' } };
  expect(headAtA('abc', views, true)).toBeNull();
});
