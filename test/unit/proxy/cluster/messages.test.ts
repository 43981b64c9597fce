/** Subscribers of a cluster's proxy, in virtual time: they get every message in order, or their connection ends. */
import { expect, it } from 'vitest';
import { keySlot } from '../../../../src/resp/key-slot.js';
import { moveWholeSlots } from '../../../../src/simulator/run/whole-slot-move.js';
import { PORT } from '../../../support/cluster-world.js';
import { ProxiedCluster, SERVED, VirtualClient } from '../../../support/proxied-cluster.js';
import type { TestReply } from '../../../support/resp.js';

function textsOf({ received }: VirtualClient): unknown[] {
  return received
    .splice(0)
    .map((message) => (Array.isArray(message) ? message : (message as { push: TestReply[] }).push).at(-1));
}

function closings({ logLines }: ProxiedCluster): string {
  return logLines.filter((line) => line.includes('Closing the client')).join('');
}

it.each([2, 3])(
  'a subscriber in RESP%i gets the messages of a lost master before the later ones of their publisher',
  (protocol) => {
    const cluster = new ProxiedCluster();
    const { world } = cluster;
    const [subscriber, publisher] = [cluster.connect(), cluster.connect()];
    subscriber.pipeline(`HELLO ${protocol}`, 'SUBSCRIBE news', 'SSUBSCRIBE b');
    expect(publisher.pipeline('PUBSUB NUMSUB news', 'PUBSUB SHARDNUMSUB b')).toEqual([
      ['news', 1],
      ['b', 1],
    ]);
    world.call('m2', 'PUBLISH', 'news', 'at another master');
    world.advance(10);
    world.call('r3-1', 'PUBLISH', 'news', 'at a replica');
    world.advance(10);
    cluster.network.partitionOneWay(['m1'], ['proxy']);
    world.call('m1', 'PUBLISH', 'news', 'missed');
    world.call('m1', 'SPUBLISH', 'b', 'missed in the shard');
    world.losePower('m1');
    world.advance(1000);
    expect(publisher.call('PUBLISH news later')).toBeTypeOf('number');
    world.advance(100);
    expect(textsOf(subscriber)).toEqual([
      'at another master',
      'at a replica',
      'missed',
      'missed in the shard',
      'later',
    ]);
  },
);

it('a shard that is added and removed again costs no message and no connection', () => {
  const cluster = new ProxiedCluster();
  const { world } = cluster;
  const [subscriber, publisher] = [cluster.connect(), cluster.connect()];
  subscriber.call('SSUBSCRIBE b');
  const added = ['m4', 'r4-1', 'r4-2'];
  for (const name of added) world.start(name, SERVED);
  for (const name of added) world.meet(name, 'm1');
  world.untilHolds(() => world.isConverged());
  for (const name of added.slice(1)) world.replicate(name, 'm4');
  cluster.untilDurable();
  const sent: string[] = [];
  for (const target of ['m4', 'm1']) {
    moveWholeSlots(world, { slot: keySlot('b'), count: 1, target });
    for (let left = 50; left > 0; left -= Number(cluster.ownerOf('b') === target))
      publisher.call(`SPUBLISH b ${sent[sent.push(String(sent.length)) - 1]}`);
  }
  for (const name of added) world.losePower(name);
  world.advance(4000);
  expect(textsOf(subscriber)).toEqual(sent);
  expect(closings(cluster)).toBe('');
});

it('the other shards go on while one is lost with all its nodes, and a subscriber from that time ends at its return', () => {
  const cluster = new ProxiedCluster();
  const { world } = cluster;
  const [early, late, publisher] = [cluster.connect(), cluster.connect(), cluster.connect()];
  early.call('SUBSCRIBE news');
  publisher.call('PUBLISH news 1');
  const shard = ['m1', 'r1-1', 'r1-2'];
  const others = ['proxy', ...world.names.filter((name) => !shard.includes(name))];
  for (const name of shard) world.pause(name);
  world.untilHolds(() =>
    others
      .slice(1)
      .every((name) => String(world.call(name, 'CLUSTER', 'NODES')).match(/,fail /g)?.length === 3),
  );
  world.advance(300);
  const startMs = world.nowMs;
  late.call('SUBSCRIBE news');
  publisher.call('PUBLISH news 2');
  world.advance(10);
  expect(world.nowMs - startMs).toBeLessThan(100);
  expect([textsOf(early), textsOf(late)]).toEqual([['1', '2'], ['2']]);
  for (const name of shard) world.resume(name);
  world.until(() => late.isClosed);
  expect(closings(cluster)).toContain('was away when the client subscribed');
  expect(early.isClosed).toBe(false);
});

it('a subscriber is closed if a shard returns with messages that later ones have passed', () => {
  const cluster = new ProxiedCluster({ settings: { maxWaitMs: 6000 } });
  const { world } = cluster;
  const subscriber = cluster.connect();
  subscriber.call('SUBSCRIBE news');
  const heal = cluster.network.partition(['m2'], ['proxy']);
  world.call('m2', 'PUBLISH', 'news', 'earlier');
  world.advance(5000);
  world.call('m1', 'PUBLISH', 'news', 'later');
  world.advance(10);
  heal();
  world.until(() => subscriber.isClosed);
  expect(textsOf(subscriber)).toEqual(['later']);
  expect(closings(cluster)).toContain('has sent older ones too late');
});

/** A subscriber of expiries, and a key of m1 that expires after a second. */
function withExpiringKey(): { cluster: ProxiedCluster; subscriber: VirtualClient } {
  const cluster = new ProxiedCluster({ directives: ['notify-keyspace-events Ex'] });
  const subscriber = cluster.connect();
  subscriber.call('SUBSCRIBE __keyevent@0__:expired');
  cluster.connect().pipeline('SET {b}first 1', 'SET b 1 PX 1000');
  return { cluster, subscriber };
}

/** Opens the key's slot, and lets m2 store the key while its reply is held back. Returns the end of that. */
function copyWithoutReply(cluster: ProxiedCluster, timeoutMs: number): () => void {
  const { world } = cluster;
  cluster.moveByKeys('b', 'm2', undefined, 2);
  world.advance(100);
  const operator = new VirtualClient(world, 'mover', { host: world.address('m1'), port: PORT });
  const migrate = (key: string): string => `MIGRATE ${world.address('m2')} ${PORT} ${key} 0 ${timeoutMs}`;
  // The connection to the target must exist before the partition.
  expect(operator.pipeline(migrate('{b}first'))).toEqual(['OK']);
  const heal = cluster.network.partitionOneWay(['m2'], ['m1']);
  operator.send(migrate('b'));
  world.advance(20);
  expect(world.call('m2', 'CLUSTER', 'COUNTKEYSINSLOT', String(keySlot('b')))).toBe(2);
  return heal;
}

it.each(['a MIGRATE without a reply', 'a failover of the source'])(
  'only the subscriber of an expiry ends, and gets no second event, when %s has left the key on two shards',
  (cause) => {
    const { cluster, subscriber } = withExpiringKey();
    const other = cluster.connect();
    other.call('SUBSCRIBE news');
    const heal = copyWithoutReply(cluster, 100);
    if (cause === 'a failover of the source') cluster.world.losePower('m1');
    cluster.world.advance(200);
    heal();
    cluster.world.until(() => subscriber.isClosed || subscriber.received.length > 1, 20_000);
    expect(subscriber.received.length).toBeLessThan(2);
    expect(closings(cluster)).toContain('may also be on the target of an interrupted move');
    expect(other.isClosed).toBe(false);
  },
);

it('a replay does not bring the second expiry of a key on two shards', () => {
  const { cluster, subscriber } = withExpiringKey();
  const { world } = cluster;
  const heal = copyWithoutReply(cluster, 100);
  world.advance(200);
  heal();
  cluster.network.partitionOneWay(['m1'], ['proxy']);
  world.advance(1000);
  world.losePower('m1');
  world.until(() => subscriber.isClosed || subscriber.received.length > 1, 20_000);
  expect(subscriber.received.length).toBeLessThan(2);
  expect(closings(cluster)).toContain('may also be on the target of an interrupted move');
});

it('a key whose time ends while MIGRATE waits for the target expires once', () => {
  const { cluster, subscriber } = withExpiringKey();
  const heal = copyWithoutReply(cluster, 5000);
  cluster.world.advance(1100);
  heal();
  cluster.world.advance(3000);
  expect(textsOf(subscriber)).toEqual(['b']);
  expect(subscriber.isClosed).toBe(false);
});

it('keys that expire while the former owner of their slot deletes them have one event each', () => {
  const cluster = new ProxiedCluster({ directives: ['notify-keyspace-events Ex'] });
  const { world } = cluster;
  const [subscriber, writer] = [cluster.connect(), cluster.connect()];
  subscriber.call('SUBSCRIBE __keyevent@0__:expired');
  const keys = Array.from({ length: 300 }, (_, index) => `{b}${index}`);
  writer.pipeline(...keys.map((key) => `SET ${key} 1 PX 1000`));
  const { server } = world.service('m1');
  cluster.moveWhole('b', 'm2');
  world.until(() => server.slotDeletion.isPending(keySlot('b')));
  world.pause('m1');
  world.advance(1100);
  // Active expiry runs before the next slice of the deletion.
  server.beginTurn();
  server.keyspace.databases[0].expireDue(Infinity);
  expect(server.keyspace.expiredKeys).toBeGreaterThan(0);
  world.resume('m1');
  world.advance(1000);
  expect(textsOf(subscriber).sort()).toEqual(keys.sort());
});

it.each([false, true])(
  'without durable nodes a slot that moves closes its subscriber only with the option: %s',
  (closeSubscribers) => {
    const cluster = new ProxiedCluster({ replicas: 0, settings: { closeSubscribers } });
    const [subscriber, other] = [cluster.connect(), cluster.connect()];
    subscriber.call('SSUBSCRIBE b');
    other.call('SSUBSCRIBE a');
    cluster.moveWhole('b', 'm2');
    cluster.world.advance(1000);
    expect([subscriber.isClosed, other.isClosed]).toEqual([closeSubscribers, false]);
  },
);
