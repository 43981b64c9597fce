/** Subscribers of a cluster's proxy, in virtual time: they get every message in order, or their connection ends. */
import { expect, it } from 'vitest';
import type { Slot } from '../../../../../src/cluster/view/slots.js';
import { keySlot } from '../../../../../src/base/resp/key-slot.js';
import { moveSlotsAtomically } from '../../../../simulator/run/atomic-slot-move.js';
import { PORT } from '../../../../support/cluster-world.js';
import { ProxiedCluster, SERVED, VirtualClient } from '../../../../support/proxied-cluster.js';
import type { TestReply } from '../../../../support/resp.js';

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
    moveSlotsAtomically(world, { slot: keySlot('b'), count: 1, target });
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

it('a subscriber that is blocked at the former owner of a slot gets its messages in order, and stays blocked', () => {
  const cluster = new ProxiedCluster();
  const { world } = cluster;
  const subscriber = cluster.connect();
  subscriber.pipeline('HELLO 3', 'SSUBSCRIBE b');
  expect(cluster.ownerOf('f')).toBe('m1');
  subscriber.send('BLPOP f 0');
  world.advance(20);
  cluster.network.setLatency(['proxy'], ['m1'], 200);
  world.call('m1', 'SPUBLISH', 'b', 'earlier');
  cluster.moveAtomically('b', 'm2');
  world.until(() => world.cluster('m2').view.myself.slots.has(keySlot('b') as Slot));
  world.call('m2', 'SPUBLISH', 'b', 'later');
  world.advance(900);
  expect(textsOf(subscriber)).toEqual(['earlier', 'later']);
  world.call('m1', 'RPUSH', 'f', 'element');
  expect(subscriber.take(1)).toEqual([['f', 'element']]);
});

it.each([
  ['has heard of it', ['del', 'set']],
  ['has not heard of it', []],
])(
  'the source of a move takes a greater epoch, and no event comes too early if the target %s',
  (_, events) => {
    const cluster = new ProxiedCluster({ directives: ['notify-keyspace-events K$g'] });
    const { world, network } = cluster;
    cluster.startProxy('other-proxy');
    const [subscriber, writer] = [cluster.connect(), cluster.connect('other-proxy')];
    writer.call('SET b 1');
    subscriber.call('SUBSCRIBE __keyspace@0__:b');
    cluster.moveByKeys('b', 'm2', undefined, 2);
    world.advance(200);
    if (events.length === 0)
      network.partition(
        ['m2'],
        world.names.filter((name) => !/^.2/.test(name)),
      );
    world.send('m1', ['CLUSTER', 'BUMPEPOCH'], () => undefined);
    world.advance(events.length === 0 ? 20 : 2000);
    network.setLatency(['proxy'], ['m1'], 100);
    expect(writer.pipeline('DEL b', 'SET b 2')).toEqual([1, 'OK']);
    world.advance(600);
    expect(textsOf(subscriber)).toEqual(events);
    expect(closings(cluster).includes('whose order is unknown')).toBe(events.length === 0);
  },
);

it('a subscriber is closed if a slot moves on to a node that has not heard of its last move', () => {
  const cluster = new ProxiedCluster();
  const { world, network } = cluster;
  const subscriber = cluster.connect();
  subscriber.call('SSUBSCRIBE b');
  network.partition(
    ['m3'],
    world.names.filter((name) => !/^.3/.test(name)),
  );
  world.pause('proxy');
  for (const [source, target] of [
    ['m1', 'm2'],
    ['m2', 'm3'],
  ]) {
    for (const [node, step, peer] of [
      [target, 'IMPORTING', source],
      [source, 'MIGRATING', target],
      [target, 'NODE', target],
      [source, 'NODE', target],
    ]) {
      world.send(
        node,
        ['CLUSTER', 'SETSLOT', keySlot('b'), step, world.cluster(peer).view.myself.id],
        () => undefined,
      );
      world.advance(20);
    }
    expect(world.call(target, 'SPUBLISH', 'b', target)).toBe(1);
  }
  world.advance(20);
  world.resume('proxy');
  world.advance(100);
  expect(textsOf(subscriber)).toEqual([]);
  expect(closings(cluster)).toContain('whose order is unknown');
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

function finishMove(cluster: ProxiedCluster): void {
  let isDone = false;
  cluster.moveByKeys('b', 'm2', () => (isDone = true));
  cluster.world.untilHolds(() => isDone);
  cluster.world.advance(500);
}

it.each(['a MIGRATE without a reply', 'a failover of the source'])(
  'a key expires once when %s has left it on two shards',
  (cause) => {
    const { cluster, subscriber } = withExpiringKey();
    const heal = copyWithoutReply(cluster, 100);
    if (cause === 'a failover of the source') cluster.world.losePower('m1');
    cluster.world.advance(200);
    heal();
    cluster.world.until(() => subscriber.isClosed || subscriber.received.length > 0, 20_000);
    cluster.world.advance(500);
    expect(textsOf(subscriber)).toEqual(['b']);
    finishMove(cluster);
    expect([textsOf(subscriber), closings(cluster)]).toEqual([[], '']);
  },
);

it.each([
  ['PERSIST b', 'finished'],
  ['DEL b', 'finished'],
  ['PERSIST b', 'given up'],
])('the outdated copy of a key has no expiry after %s, when the move is %s', (change, end) => {
  const { cluster, subscriber } = withExpiringKey();
  const { world } = cluster;
  const heal = copyWithoutReply(cluster, 100);
  world.advance(200);
  heal();
  const client = cluster.connect();
  expect(client.call(change)).toBe(1);
  world.advance(1200);
  world.call('m2', 'SCAN', 0);
  for (let left = 10; left > 0; left--) world.call('m2', 'RANDOMKEY');
  if (end === 'finished') finishMove(cluster);
  else world.send('m2', ['CLUSTER', 'SETSLOT', keySlot('b'), 'STABLE'], () => undefined);
  world.advance(500);
  expect([textsOf(subscriber), closings(cluster)]).toEqual([[], '']);
  expect(client.call('TTL b')).toBe(change === 'DEL b' ? -2 : -1);
});

it('a key that is written again just after its time in an interrupted move keeps the new value', () => {
  const { cluster, subscriber } = withExpiringKey();
  const { world } = cluster;
  const { activeExpiry } = world.service('m1').server;
  const heal = copyWithoutReply(cluster, 100);
  activeExpiry.enabled = false;
  world.advance(200);
  heal();
  world.advance(1000);
  const client = cluster.connect();
  client.call('SET b new');
  activeExpiry.enabled = true;
  finishMove(cluster);
  expect([client.call('GET b'), textsOf(subscriber)]).toEqual(['new', ['b']]);
});

it.each(['PING', 'GET b'])(
  'a key whose time ends while MIGRATE waits for the target expires once: %s',
  (read) => {
    const { cluster, subscriber } = withExpiringKey();
    const heal = copyWithoutReply(cluster, 5000);
    cluster.world.advance(1100);
    cluster.connect().call(read);
    heal();
    cluster.world.advance(2000);
    finishMove(cluster);
    expect([textsOf(subscriber), closings(cluster)]).toEqual([['b'], '']);
  },
);

it('a key that MIGRATE finds expired closes no subscriber', () => {
  const { cluster, subscriber } = withExpiringKey();
  const { world } = cluster;
  world.service('m1').server.activeExpiry.enabled = false;
  cluster.moveByKeys('b', 'm2', undefined, 2);
  world.advance(1100);
  world.send(
    'm1',
    ['MIGRATE', world.address('m2'), PORT, '', 0, 1000, 'KEYS', '{b}first', 'b'],
    () => undefined,
  );
  world.advance(100);
  expect([textsOf(subscriber), closings(cluster)]).toEqual([['b'], '']);
});

it('keys that expire while the former owner of their slot deletes them have one event each', () => {
  const cluster = new ProxiedCluster({ directives: ['notify-keyspace-events Ex'] });
  const { world } = cluster;
  const [subscriber, writer] = [cluster.connect(), cluster.connect()];
  subscriber.call('SUBSCRIBE __keyevent@0__:expired');
  const keys = Array.from({ length: 300 }, (_, index) => `{b}${index}`);
  writer.pipeline(...keys.map((key) => `SET ${key} 1 PX 1000`));
  const { server } = world.service('m1');
  cluster.moveAtomically('b', 'm2');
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
    cluster.moveAtomically('b', 'm2');
    cluster.world.advance(1000);
    expect([subscriber.isClosed, other.isClosed]).toEqual([closeSubscribers, false]);
  },
);
