/** The proxy of a cluster while masters fail, slots move and shards come and go. */
import { describe, expect, it } from 'vitest';
import type { HostAndPort } from '../../../../src/client/address.js';
import { keySlot } from '../../../../src/base/resp/key-slot.js';
import { GateRank, type Gate } from '../../../../src/engine/server/dispatch/command-gates.js';
import { moveSlotsAtomically } from '../../../simulator/run/atomic-slot-move.js';
import { ProxiedCluster, SERVED, type VirtualClient } from '../../../support/proxied-cluster.js';
import { ErrorReply } from '../../../support/resp.js';

const KEYS = ['a', 'b', 'c'];

/** Increments a key of each shard until the condition has held for a moment. Returns the longest wait for the replies. */
function longestPauseUntil({ world }: ProxiedCluster, client: VirtualClient, isOver: () => boolean): number {
  const limitMs = world.nowMs + 20_000;
  let count = Number(client.call('GET a'));
  let longestMs = 0;
  for (let endMs = Infinity; world.nowMs < endMs;) {
    const startMs = world.nowMs;
    count++;
    expect(client.pipeline(...KEYS.map((key) => `INCR ${key}`))).toEqual([count, count, count]);
    longestMs = Math.max(longestMs, world.nowMs - startMs);
    if (endMs === Infinity && isOver()) endMs = world.nowMs + 100;
    expect(world.nowMs).toBeLessThan(limitMs);
  }
  return longestMs;
}

it('gives the true replies to the commands in flight at a master that is lost', () => {
  const cluster = new ProxiedCluster();
  const client = cluster.connect();
  client.call('INCR b');
  cluster.network.partitionOneWay(['m1'], ['proxy']);
  client.send('INCR b', 'INCR a', 'MULTI', 'INCR b', 'EXEC', 'MGET a b');
  cluster.world.advance(20);
  cluster.world.losePower('m1');
  expect(client.take(6)).toEqual([2, 1, 'OK', 'QUEUED', [3], ['1', '3']]);
  expect(cluster.proxy.counters.failovers).toBe(1);
});

it('drops the command of a client that has gone only at the shard whose master is lost', () => {
  const cluster = new ProxiedCluster();
  const [gone, patient] = [cluster.connect(), cluster.connect()];
  gone.pipeline('INCR a', 'INCR b');
  cluster.world.losePower('m1');
  gone.send('INCR b', 'INCR a');
  gone.connection.end();
  expect(patient.call('INCR b')).toBe(2);
  cluster.world.advance(2000);
  expect(patient.call('MGET a b')).toEqual(['2', '2']);
  expect(cluster.proxy.counters.clients).toBe(1);
});

it('meets the targets for a killed master and for a hand-over, in virtual time', () => {
  const cluster = new ProxiedCluster();
  const client = cluster.connect();
  longestPauseUntil(cluster, client, () => true);
  cluster.world.kill('m1');
  expect(longestPauseUntil(cluster, client, () => true)).toBeLessThan(250);
  cluster.world.send('r2-1', ['CLUSTER', 'FAILOVER'], () => undefined);
  expect(longestPauseUntil(cluster, client, () => cluster.ownerOf('c') === 'r2-1')).toBeLessThan(150);
});

it('completes a hand-over at a shutdown with slow disks in one election', () => {
  const cluster = new ProxiedCluster();
  const { world } = cluster;
  const epoch = () => Number(world.cluster('m2').view.currentEpoch);
  const before = epoch();
  for (const name of world.names) world.virtualWorld.host(name).disk.syncLatency = 150;
  world.send('m1', ['SHUTDOWN', 'FAILOVER'], () => undefined);
  world.untilHolds(() => ['r1-1', 'r1-2'].some((name) => world.cluster(name).view.myself.isMaster), 2000);
  expect(epoch()).toBe(before + 1);
});

it('answers a split read while one of its slots stays half moved', () => {
  const cluster = new ProxiedCluster({ replicas: 0 });
  const client = cluster.connect();
  client.call('MSET {b}1 old a other');
  cluster.moveByKeys('b', 'm2', undefined, 2);
  cluster.world.advance(1000);
  expect(client.pipeline('SET {b}2 new', 'MGET {b}1 a {b}2 {b}3')).toEqual([
    'OK',
    ['old', 'other', 'new', null],
  ]);
});

describe.each([
  ['no', 2],
  ['yes', 0],
  ['yes', 2],
])('with cluster-allow-replica-migration %s and %i replicas', (migration, replicas) => {
  it('follows a fourth shard that is added and removed again', () => {
    const directives = [`cluster-allow-replica-migration ${migration}`];
    const cluster = new ProxiedCluster({ replicas, directives });
    const { world } = cluster;
    const client = cluster.connect();
    const added = ['m4', 'r4-1', 'r4-2'].slice(0, 1 + replicas);
    for (const name of added) world.start(name, [...SERVED.slice(replicas === 2 ? 0 : 1), ...directives]);
    for (const name of added) world.meet(name, 'm1');
    world.untilHolds(() => world.isConverged());
    for (const name of added.slice(1)) world.replicate(name, 'm4');
    if (replicas === 2) cluster.untilDurable();
    else world.untilReady();
    for (const target of ['m4', 'm1']) {
      moveSlotsAtomically(world, { slot: keySlot('b'), count: 100, target });
      expect(longestPauseUntil(cluster, client, () => cluster.ownerOf('b') === target)).toBeLessThan(500);
    }
    for (const name of added) world.losePower(name);
    const endMs = world.nowMs + 300;
    expect(longestPauseUntil(cluster, client, () => world.nowMs > endMs)).toBeLessThan(20);
    expect(client.call('DBSIZE')).toBe(3);
  });
});

describe('a shard without a master', () => {
  it.each(['kill', 'pause'] as const)(
    'delays WAIT only for writes that it has not confirmed: %s',
    (fault) => {
      const directives = ['cluster-replica-no-failover yes'];
      const cluster = new ProxiedCluster({ replicas: 1, directives });
      const { world } = cluster;
      const clients = Array.from({ length: 5 }, () => cluster.connect());
      const [confirmed, withoutOtherShard, writesAgain, wantsMore, wantsDisk] = clients;
      for (const client of clients) expect(client.pipeline('SET b 1', 'WAIT 1 1000')).toEqual(['OK', 1]);
      writesAgain.call('SET b 2');
      world[fault]('m1');
      writesAgain.send('WAIT 1 100');
      wantsMore.send('WAIT 2 100');
      wantsDisk.send('WAITAOF 0 1 100');
      confirmed.send('SET c 1', 'WAIT 1 1000');
      expect(confirmed.take(2, 3000)).toEqual(['OK', 1]);
      const startMs = world.nowMs;
      expect(confirmed.pipeline('SET c 2', 'WAIT 1 1000')).toEqual(['OK', 1]);
      expect(withoutOtherShard.call('WAIT 1 1000')).toBe(1);
      expect(world.nowMs - startMs).toBeLessThan(100);
      world.advance(1000);
      expect([writesAgain, wantsMore, wantsDisk].flatMap(({ received }) => received)).toEqual([]);
    },
  );

  it.each(['kill', 'pause'] as const)('delays only the clients that use it: %s', (fault) => {
    const cluster = new ProxiedCluster({
      replicas: 0,
      settings: { maxWaitMs: 8000, closeSubscribers: false },
    });
    const { world } = cluster;
    const [user, other, subscriber] = [cluster.connect(), cluster.connect(), cluster.connect()];
    other.pipeline('GET a', 'GET b');
    subscriber.call('SUBSCRIBE news');
    world[fault]('m1');
    user.send('INCR b', 'INCR a');
    world.advance(2500);
    const startMs = world.nowMs;
    expect(other.pipeline('PING', 'INCR c', 'HELLO 2', 'INFO', 'PUBLISH news 1').at(-1)).toBe(1);
    for (let count = 0; count < 3; count++)
      expect(cluster.connect().pipeline('CLIENT SETNAME new', 'GET a')[0]).toBe('OK');
    expect(world.nowMs - startMs).toBeLessThan(100);
    expect([subscriber.take(1), user.received, cluster.proxy.isReady]).toEqual([
      [['message', 'news', '1']],
      [],
      true,
    ]);
    if (fault === 'pause') world.resume('m1');
    expect(user.take(2)).toEqual([
      fault === 'pause' ? 1 : new ErrorReply(expect.stringMatching(/^MASTERDOWN /)),
      1,
    ]);
  });

  it('is explained if no node answers', () => {
    const settings = { maxWaitMs: 500, cluster: [{ host: '127.0.0.1', port: 1 }] };
    const client = new ProxiedCluster({ replicas: 0, settings }).connect();
    for (const reply of client.pipeline('GET a', 'DBSIZE', 'SCAN 0', 'INFO', 'SUBSCRIBE a', 'MGET a b'))
      expect(reply).toEqual(
        new ErrorReply(expect.stringMatching(/^MASTERDOWN .* did not return the cluster topology/)),
      );
  });
});

it('waits for the replies of a silent master that has lost its last slot', () => {
  const cluster = new ProxiedCluster({ replicas: 0 });
  const { world, network } = cluster;
  const [client, late] = [cluster.connect(), cluster.connect()];
  client.call('INCR b');
  network.partitionOneWay(['m1'], ['proxy']);
  client.send('INCR b');
  late.send('INCR {b}2');
  world.advance(20);
  world.call('m1', 'CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', 0, 5460, 'NODE', world.id('m2'));
  expect(late.take(1, 2000)).toEqual([1]);
  world.advance(3000);
  network.heal();
  expect(client.take(1)).toEqual([2]);
});

it.each(['full', 'busy'])('lets clients of other shards connect while a master is %s', (state) => {
  const cluster = new ProxiedCluster({ replicas: 0 });
  const { world } = cluster;
  world.advance(500);
  // No virtual time passes in a script.
  const busy: Gate = {
    rank: GateRank.Busy,
    refusal: (_, command) => (command.allowedWhenBusy ? null : 'BUSY Redis is busy running a script.'),
  };
  if (state === 'full') world.call('m1', 'CONFIG', 'SET', 'maxclients', 1);
  else world.service('m1').server.gates.add(busy);
  world.advance(20);
  for (let count = 0; count < 3; count++) {
    const replies = cluster.connect().pipeline('HELLO 2', 'PING', 'CLIENT SETNAME a', 'INFO server', 'GET a');
    expect(replies.slice(1)).toEqual(['PONG', 'OK', expect.stringContaining('standalone'), null]);
  }
});

describe('a master without its quorum', () => {
  it.each(['kill', 'pause'] as const)('delays no command without a key: %s', (fault) => {
    const cluster = new ProxiedCluster();
    const { world } = cluster;
    const [publisher, subscriber] = [cluster.connect(), cluster.connect()];
    publisher.pipeline('ACL SETUSER app on >pw ~* &* +@all', 'INCR b', 'PUBLISH news 0');
    subscriber.call('SUBSCRIBE news');
    for (const name of ['r1-1', 'r1-2']) world[fault](name);
    world.advance(5000);
    const commands = [
      ...['AUTH app pw', 'HELLO 2', 'PING', 'INFO', 'CLIENT SETINFO lib-name a', 'CLIENT SETNAME a'],
      ...['SELECT 0', 'CLIENT ID', 'COMMAND COUNT', 'CONFIG GET save', 'ECHO a', 'TIME', 'MULTI', 'EXEC'],
      ...['SCRIPT LOAD return', 'EVAL return 0', 'PUBSUB NUMPAT', 'PUBLISH news 1', 'PSUBSCRIBE __key*'],
    ];
    for (const client of [publisher, cluster.connect(), cluster.connect(), cluster.connect()]) {
      client.send(...commands);
      expect(client.take(commands.length, 200).filter((reply) => reply instanceof ErrorReply)).toEqual([]);
      expect(subscriber.take(1, 50)).toEqual([['message', 'news', '1']]);
    }
  });

  it('loses a PUBLISH that it has refused to another shard', () => {
    const cluster = new ProxiedCluster();
    const client = cluster.connect();
    client.call('PUBLISH news 0');
    for (const name of ['r1-1', 'r1-2']) cluster.world.kill(name);
    cluster.world.advance(5);
    client.send('PUBLISH news 1');
    expect(client.take(1, 1500)).toEqual([0]);
  });

  it('still answers if no shard has a quorum', () => {
    const cluster = new ProxiedCluster();
    for (const name of cluster.world.names) if (name.startsWith('r')) cluster.world.kill(name);
    cluster.world.advance(1000);
    expect(cluster.connect().call('INFO server')).toContain('redis_mode:standalone');
  });

  it('is left out of the commands for all shards if it has no slots', () => {
    const cluster = new ProxiedCluster();
    const client = cluster.connect();
    cluster.world.start('m4', SERVED);
    cluster.world.meet('m4', 'm1');
    for (let round = 0; round < 10; round++) {
      client.send('SET a 1', 'DBSIZE', 'KEYS *', 'RANDOMKEY', 'FLUSHALL');
      expect(client.take(5, 1000)).toEqual(['OK', 1, ['a'], 'a', 'OK']);
      cluster.world.advance(300);
    }
  });
});

describe('another cluster at the address of a node', () => {
  function replaceFirst({ world }: ProxiedCluster): void {
    const address = world.address('m1');
    world.losePower('m1');
    world.virtualWorld.changeAddress('m1');
    world.start('other', SERVED.slice(1));
    world.call('other', 'CLUSTER', 'ADDSLOTSRANGE', 0, 16383);
    world.losePower('other');
    world.virtualWorld.changeAddress('other', address);
    world.restart('other');
  }

  it.each([[[]], [['m2', 'm3']]])('gets no command, and the other shards work; also down: %j', (down) => {
    const cluster = new ProxiedCluster({ replicas: 0, settings: { maxWaitMs: 1000 } });
    const { world } = cluster;
    const client = cluster.connect();
    client.call('SET b 1');
    for (const name of down) world.kill(name);
    replaceFirst(cluster);
    world.advance(8000);
    expect(client.codes('SET b 2', 'CONFIG SET timeout 77')[0]).toBe('MASTERDOWN');
    expect(world.call('other', 'DBSIZE')).toBe(0);
    expect(world.call('other', 'CONFIG', 'GET', 'timeout')).toEqual(['timeout', '0']);
    expect(cluster.logLines.filter((line) => line.includes('is not found'))).toHaveLength(1);
    for (const name of down) world.restart(name);
    world.advance(4000);
    expect(client.call('SET a 1')).toBe('OK');
  });

  it('is reported only when it lasts, because the nodes of a new cluster look the same', () => {
    const cluster = new ProxiedCluster({ replicas: 0 });
    const reports = () => cluster.logLines.filter((line) => line.includes('belongs to another cluster'));
    for (const name of ['m2', 'm3']) cluster.world.kill(name);
    replaceFirst(cluster);
    cluster.world.advance(4500);
    expect(reports()).toEqual([]);
    cluster.world.advance(20_000);
    expect(reports()).toHaveLength(1);
  });

  it('gets no command on a new link while the first connection still reaches the own node', () => {
    const addressMap = (address: HostAndPort): HostAndPort => ({ ...address, host: `at-${address.host}` });
    const cluster = new ProxiedCluster({ replicas: 0, settings: { maxWaitMs: 1000, addressMap } });
    const { world, network } = cluster;
    network.names.set(`at-${world.address('m1')}`, world.address('m1'));
    world.start('other', SERVED.slice(1));
    world.call('other', 'CLUSTER', 'ADDSLOTSRANGE', 0, 16383);
    world.advance(3000);
    expect(cluster.proxy.isReady).toBe(true);
    network.names.set(`at-${world.address('m1')}`, world.address('other'));
    expect(cluster.connect().call('SET b 1')).toEqual(new ErrorReply(expect.stringMatching(/another node/)));
    expect(world.call('other', 'DBSIZE')).toBe(0);
  });

  it('is left when the name that has led there leads to the own node again', () => {
    const addressMap = (address: HostAndPort): HostAndPort => ({ ...address, host: `at-${address.host}` });
    const cluster = new ProxiedCluster({ replicas: 0, settings: { maxWaitMs: 1000, addressMap } });
    const { world, network } = cluster;
    const name = `at-${world.address('m1')}`;
    network.names.set(name, world.address('m2'));
    world.advance(3000);
    expect(cluster.connect().call('SET b 1')).toBeInstanceOf(ErrorReply);
    network.names.set(name, world.address('m1'));
    world.advance(10_000);
    expect(cluster.connect().call('SET b 1')).toBe('OK');
  });
});

describe.each(['moveAtomically', 'moveByKeys'] as const)('a move of a slot (%s)', (move) => {
  it('lets no blocked reader of a stream miss an entry', () => {
    const cluster = new ProxiedCluster({ replicas: 0 });
    const { world, network } = cluster;
    cluster.connect().pipeline('XADD b 1-0 f old', 'XGROUP CREATE b own $');
    const readers = [
      'XREAD BLOCK 0 STREAMS b $',
      'XREAD BLOCK 0 STREAMS {b}new $',
      'XREAD BLOCK 0 STREAMS {b}new +',
      'XREADGROUP GROUP own me BLOCK 0 STREAMS b >',
    ].map((command) => {
      const reader = cluster.connect();
      reader.send(command);
      return reader;
    });
    world.advance(50);
    network.partitionOneWay(['m1'], ['proxy']);
    cluster[move]('b', 'm2');
    world.advance(300);
    for (const key of ['b', '{b}new'])
      for (const id of ['2-0', '3-0']) world.call('m2', 'XADD', key, id, 'f', 'v');
    network.heal();
    const entries = ['2-0', '3-0'].map((id) => [id, ['f', 'v']]);
    for (const reader of readers) expect(reader.take(1)).toEqual([[[expect.any(String), entries]]]);
  });

  it('adds no keyspace event', () => {
    const cluster = new ProxiedCluster({ replicas: 0, directives: ['notify-keyspace-events EAn'] });
    const [client, subscriber] = [cluster.connect(), cluster.connect()];
    client.call('MSET b 0 {b}2 0');
    subscriber.call('PSUBSCRIBE __keyevent@0__:*');
    cluster[move]('b', 'm2');
    for (let count = 0; count < 100; count++) client.call('INCR b');
    client.call('DEL b');
    cluster.world.advance(100);
    expect(cluster.ownerOf('b')).toBe('m2');
    const events = subscriber.received.map((message) => (message as string[])[2].split(':')[1]);
    expect(events).toEqual([...Array<string>(100).fill('incrby'), 'del']);
  });
});

describe('a slot that moves key by key', () => {
  const open = (): { cluster: ProxiedCluster; client: VirtualClient; finish: () => void } => {
    const cluster = new ProxiedCluster({ replicas: 0 });
    const client = cluster.connect();
    client.call('SET {b}old 1');
    cluster.moveByKeys('b', 'm2', undefined, 2);
    cluster.world.advance(20);
    return { cluster, client, finish: () => cluster.moveByKeys('b', 'm2') };
  };

  it.each([false, true])('lets no command pass one that has to wait; the link breaks: %s', (breaks) => {
    const { cluster, client, finish } = open();
    if (breaks) cluster.network.partitionOneWay(['m1'], ['proxy']);
    client.send('MSET {b}old 10 {b}new 10', 'INCR {b}old', 'INCR {b}new');
    cluster.world.advance(100);
    cluster.network.cut('proxy', 'm1');
    cluster.network.heal();
    cluster.world.advance(300);
    expect(client.received).toEqual([]);
    finish();
    expect(client.take(3)).toEqual(['OK', 11, 11]);
  });

  it('is named as the reason when a command has waited too long', () => {
    const cluster = new ProxiedCluster({ replicas: 0, settings: { maxWaitMs: 500 } });
    const client = cluster.connect();
    client.pipeline('SET {b}old 1', 'ACL SETUSER app on >pw ~* +@all -asking', 'AUTH app pw');
    cluster.moveByKeys('b', 'm2', undefined, 2);
    cluster.world.advance(20);
    const reasons = {
      'MSET {b}old 2 {b}new 2': 'only some of its keys have moved',
      'SET {b}new 2': "the right to 'asking'",
    };
    for (const [command, reason] of Object.entries(reasons))
      expect(client.call(command)).toEqual(
        new ErrorReply(expect.stringMatching(`^MASTERDOWN .* its slot was still moving .*${reason}`)),
      );
  });

  it('serves a client that was blocked before the slot was opened', () => {
    const cluster = new ProxiedCluster({ replicas: 0 });
    const client = cluster.connect();
    client.send('BLPOP b 0');
    cluster.world.advance(20);
    cluster.moveByKeys('b', 'm2', undefined, 2);
    cluster.world.advance(20);
    cluster.connect().call('RPUSH b 1');
    expect(client.take(1, 100)).toEqual([['b', '1']]);
  });

  it('drops the cache of a tracking client when it is opened', () => {
    const cluster = new ProxiedCluster({ replicas: 0 });
    const client = cluster.connect();
    client.pipeline('HELLO 3', 'CLIENT TRACKING ON', 'GET b');
    cluster.moveByKeys('b', 'm2', undefined, 2);
    expect(client.take(1, 1000)).toEqual([{ push: ['invalidate', null] }]);
  });

  it('takes new keys, transactions and WATCH at its target', () => {
    const { cluster, client } = open();
    expect(
      client.pipeline('INCR {b}new', 'INCR {b}old', 'WATCH {b}new', 'MULTI', 'INCR {b}new', 'EXEC'),
    ).toEqual([1, 2, 'OK', 'OK', 'QUEUED', [2]]);
    expect(cluster.world.call('m2', 'DBSIZE')).toBe(1);
  });
});

it('moves a blocked command with its slot, for the rest of its timeout', () => {
  const cluster = new ProxiedCluster({ replicas: 0 });
  const { world } = cluster;
  const [first, second] = [cluster.connect(), cluster.connect()];
  const startMs = world.nowMs;
  first.send('BLPOP b 0');
  second.send('BLPOP {b}empty 2');
  world.advance(1000);
  cluster.moveAtomically('b', 'm2');
  expect(second.take(1)).toEqual([null]);
  expect(world.nowMs - startMs).toBeLessThan(2200);
  second.call('RPUSH b 1');
  expect(first.take(1)).toEqual([['b', '1']]);
});

it('writes the replies of a pipeline together, unless a shard is slow', () => {
  const cluster = new ProxiedCluster({ replicas: 0 });
  const { world } = cluster;
  const client = cluster.connect();
  client.call('MGET a b');
  world.pause('m1');
  client.send('INCRBY a 7', 'GET b');
  world.advance(4);
  expect(client.received).toEqual([]);
  expect(client.take(1, 10)).toEqual([7]);
});

it('bounds the replies that wait behind a slow shard', () => {
  const cluster = new ProxiedCluster({ replicas: 0, settings: { maxClientBytes: 200_000 } });
  const client = cluster.connect();
  client.pipeline('SETRANGE a 99999 x', 'GET b');
  cluster.world.pause('m1');
  client.send('GET b', ...Array.from({ length: 100 }, () => 'GET a'));
  cluster.world.advance(300);
  expect(String(cluster.world.call('m3', 'CLIENT', 'LIST'))).toMatch(/ omem=[1-9]\d{6}/);
  cluster.world.resume('m1');
  expect(client.take(101).filter((reply) => (reply as string | null)?.length === 100_000)).toHaveLength(100);
});

describe('at its limits of memory the proxy', () => {
  const settings = { maxClientBytes: 200_000, maxTotalBytes: 400_000, maxWaitMs: 1000 };

  it('refuses a split read', () => {
    const client = new ProxiedCluster({ replicas: 0, settings }).connect();
    const keys = Array.from({ length: 20 }, (_, index) => `key${index}`);
    client.pipeline(...keys.map((key) => `SETRANGE ${key} 49999 x`));
    expect(client.codes(['MGET', ...keys], 'MGET a b')).toEqual(['ERR', [null, null]]);
  });

  it('closes a client that takes no replies', () => {
    const cluster = new ProxiedCluster({ replicas: 0, settings, socketBufferBytes: 65_536 });
    const client = cluster.connect();
    client.connection.pause();
    client.send(...Array.from({ length: 60 }, () => ['SET', 'a', 'x'.repeat(50_000), 'GET']));
    cluster.world.advance(4000);
    expect(cluster.proxy.counters.clients).toBe(0);
  });
});

it('the proxy keeps no large command of a client that has to log in', () => {
  const cluster = new ProxiedCluster({ replicas: 0 });
  const begin = () => {
    const client = cluster.connect();
    client.connection.write(Buffer.from('*2\r\n$3\r\nGET\r\n$100000\r\n'));
    cluster.world.advance(50);
    return client;
  };
  const admitted = begin();
  admitted.connection.write(Buffer.from(`${'k'.repeat(100_000)}\r\n`));
  expect(admitted.take(1)).toEqual([null]);
  for (const name of ['m1', 'm2', 'm3']) cluster.world.call(name, 'CONFIG', 'SET', 'requirepass', 'word');
  expect(begin()).toMatchObject({
    received: [{ text: 'ERR Protocol error: unauthenticated bulk length' }],
    isClosed: true,
  });
});
