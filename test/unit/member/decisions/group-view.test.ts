import { expect, test } from 'vitest';
import { VirtualWorld } from '../../../../src/base/platform/virtual/world.js';
import { GroupView } from '../../../../src/member/decisions/group-view.js';
import type { Leader } from '../../../../src/member/decisions/shard-view.js';
import { reportOf } from '../../../support/reports.js';

const NAMES = ['a', 'b', 'c'];
const GROUP = {
  group: { id: '1', founder: 'a', layout: null },
  list: { names: NAMES, witnesses: [], isCluster: false },
};

/** The view of the first member. */
function viewOf(servers: Record<string, object | null>) {
  const { shards, health } = GroupView.of(
    Object.entries(servers).map(([name, view]) => reportOf(name, view, GROUP)),
  )!;
  return { shard: shards[0], health };
}

const leading = (term: number, fields = {}) => ({ isLeading: true, term, ...fields });
const following = (master: string, term: number) => ({ master, term });

test('a whole group has its leader, term and voters', () => {
  const b = leading(2, { committed: { voters: NAMES } });
  expect(viewOf({ a: following('b', 2), b, c: following('b', 2) })).toMatchObject({
    health: 'healthy',
    shard: { leader: { name: 'b', term: 2 }, voters: NAMES, isWritable: true },
  });
  expect(viewOf({ a: following('b', 2), b }).health).toBe('degraded');
});

test('a later term wins, also before its leader can write', () => {
  const { shard, health } = viewOf({ a: leading(1), b: leading(2, { isInSync: false }) });
  expect([shard.master?.name, health]).toEqual(['b', 'unavailable']);
});

test('a replica names a leader whose member hangs, and the former one is not the master', () => {
  expect(viewOf({ a: leading(1), c: following('b', 2) }).shard).toMatchObject({
    leader: { name: 'b' },
    master: null,
  });
});

test('a claim of an earlier term replaces no master, and is not in sync', () => {
  const { shard } = viewOf({ a: leading(5), b: null, c: following('a', 5) });
  expect([6, 4].map((term) => shard.hasReplaced({ name: 'b', term } as Leader))).toEqual([false, true]);
  const { shard: later } = viewOf({ a: leading(5), b: leading(6), c: following('a', 5) });
  expect(later.members.filter((name) => later.isInSync(name))).toEqual(['b']);
});

test('without durable mode only the announced leader is the master', () => {
  const plain = leading(0, { acknowledgements: 0 });
  expect(viewOf({ b: plain, a: plain }).shard.master?.name).toBe('a');
  expect(viewOf({ b: plain }).shard).toMatchObject({ leader: { name: 'b' }, master: null });
});

test('any reports keep the invariants, and give all members the same leader', () => {
  const { random } = new VirtualWorld().createProcess('test');
  const server = () => ({
    isLeading: random.integer(2) === 0,
    isInSync: random.integer(2) === 0,
    master: NAMES[random.integer(4)] ?? null,
    term: random.integer(3),
    offset: random.integer(2),
    acknowledgements: random.integer(2),
  });
  for (let round = 0; round < 2000; round++) {
    const [a, b, c] = NAMES.map(() => (random.integer(5) === 0 ? null : server()));
    expect(viewOf({ c, b, a }).shard.leader).toEqual(viewOf({ a, b, c }).shard.leader);
  }
});
