/** A replica leaves its shard by itself only if the shard keeps the data. */
import { expect, it } from 'vitest';
import { ClusterWorld } from '../../../support/cluster-world.js';

/** m1 has a key and two replicas, and m2 has just lost its only one. The first replica is due to migrate in five seconds. */
function beforeMigration(directives: readonly string[] = []) {
  const lines = ['cluster-node-timeout 8000', ...directives];
  const cluster = ClusterWorld.of(3, 1, lines);
  cluster.start('spare', lines);
  cluster.meet('m1', 'spare');
  cluster.until(() => cluster.cluster('spare').view.nodeCount === 7);
  cluster.replicate('spare', 'm1');
  cluster.untilReady();
  cluster.call('m1', 'SET', '{b}key', '1');
  const [mover, other] = ['r1-1', 'spare'].sort((a, b) => (cluster.id(a) < cluster.id(b) ? -1 : 1));
  cluster.kill('r2-1');
  cluster.until(() => cluster.seen(mover, 'r2-1').health === 'failed');
  const masterId = () => cluster.cluster(mover).view.myself.master?.id ?? null;
  return { cluster, mover, other, masterId };
}

it('a replica of a healthy shard migrates', () => {
  const { cluster, masterId } = beforeMigration();
  cluster.advance(5500);
  expect(masterId()).toBe(cluster.id('m2'));
});

it.each(['kill', 'losePower'] as const)(
  'the last replica takes over with its keys after a %s of the others',
  (fault) => {
    const { cluster, mover, other, masterId } = beforeMigration();
    cluster.advance(4900);
    cluster[fault]('m1');
    cluster[fault](other);
    cluster.advance(20_000);
    expect([masterId(), cluster.call(mover, 'GET', '{b}key')]).toEqual([null, '1']);
  },
);

it('a replica stays while the other one is silent', () => {
  const { cluster, other, masterId } = beforeMigration();
  cluster.advance(4000);
  cluster.losePower(other);
  cluster.advance(5000);
  expect(masterId()).toBe(cluster.id('m1'));
});

it.each([
  ['yes', 1],
  ['no', 0],
])(
  'with data-loss-guards %s a replica has %i keys after another shard took the slots of its dead master',
  (guards, keys) => {
    const cluster = ClusterWorld.of(3, 1, ['cluster-replica-no-failover yes', `data-loss-guards ${guards}`]);
    cluster.call('m1', 'SET', '{b}key', '1');
    cluster.advance(100);
    const slots = [...cluster.cluster('m1').view.myself.slots];
    cluster.kill('m1');
    cluster.advance(100);
    const taker = cluster.cluster('m2');
    taker.actions.assignSlots(slots, taker.view.myself);
    taker.actions.bumpEpoch();
    cluster.advance(20_000);
    expect(cluster.call('r1-1', 'DBSIZE')).toBe(keys);
    expect(cluster.hasLine('r1-1', 'CLUSTER REPLICATE')).toBe(keys === 1);
  },
);
