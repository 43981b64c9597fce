/** A member of a cluster leaves its node as it is while the reports do not show who leads its shard. */
import { expect, test } from 'vitest';
import type { NodeView } from '../../../src/client/cluster-nodes.js';
import type { GroupView } from '../../../src/member/decisions/group-view.js';
import { headOf } from '../../../src/member/decisions/shard.js';
import type { Shard } from '../../../src/member/model/report.js';

const shard = { members: ['a', 'b', 'c'] } as unknown as Shard;

/**
 * The member that `a` is to follow. No report has slots, and no server counts.
 * @param views what differs from a master without slots, as the node of `a` sees it
 */
function headAtA(holders: string, views: Record<string, object>, knowsAllOwners: boolean): string | null {
  const all = shard.members.map((name) => ({
    name,
    hasData: holders.includes(name),
    server: { counts: false, isLeading: false, node: { id: name, slots: 0 } },
  }));
  const groupView = {
    own: all[0],
    all,
    group: { layout: { shards: [shard] } },
    reportOf: (wanted: string) => all.find(({ name }) => name === wanted),
  } as unknown as GroupView;
  const nodes = shard.members.map((id) => ({ id, masterId: null, slots: [], ...views[id] }));
  return headOf(groupView, shard, nodes as unknown as NodeView[], knowsAllOwners)?.name ?? null;
}

test('empty members begin a shard, but not beside the member with its data while slots have no known owner', () => {
  expect([headAtA('', {}, false), headAtA('c', {}, false)]).toEqual(['a', null]);
});

test('a former master keeps its node before the report of its successor has the slots', () => {
  const views = { a: { masterId: 'b' }, b: { slots: [[0, 100]] }, c: { masterId: 'a' } };
  expect(headAtA('abc', views, true)).toBeNull();
});
