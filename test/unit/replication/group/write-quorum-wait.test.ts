/** Late acknowledgement on the master of a durable group, with a simple group and real replicas. */
import { describe, expect, it } from 'vitest';
import { DurableWorld, recordOf } from '../../../support/durable-world.js';
import { errorReply } from '../../../support/resp.js';
import type { MemoryConnection } from '../../../support/replication-world.js';

const LATENCY_MS = 5;
const ROUND_TRIP_MS = 2 * LATENCY_MS;
const TIMEOUT_MS = 2000;
const LEASE_MS = 250;

const UNCONFIRMED = errorReply(
  'UNCONFIRMED The outcome is unknown: too few replicas have confirmed it in time. It may or may not have taken effect.',
);
const NOREPLICAS = errorReply('NOREPLICAS Not enough good replicas to write.');
const NOREPLICAS_TO_READ = errorReply(
  'NOREPLICAS Not enough replicas to confirm that this is still the master.',
);
const NOTLEADING = errorReply(
  'NOTLEADING This server cannot confirm that it is still the master of its group.',
);

type Options = ConstructorParameters<typeof DurableWorld>[0];

function start(options: Options = {}): DurableWorld & { client: MemoryConnection; other: MemoryConnection } {
  const durable = new DurableWorld({
    world: { latency: LATENCY_MS },
    ...options,
    directives: { 'durable-lease': String(LEASE_MS), ...options.directives },
  });
  return Object.assign(durable, { client: durable.master.connect(), other: durable.master.connect() });
}

/** Until the master has no promise of its replicas any more. */
function outliveLease({ world }: DurableWorld): void {
  world.advance(LEASE_MS * 3);
}

describe('a write', () => {
  it('is acknowledged when a replica has it, one round trip later', () => {
    const { world, master, replicas, client } = start();
    master.send(client, 'SET', 'a', '1');
    world.advance(ROUND_TRIP_MS - 1);
    expect(client.replies()).toEqual([]);
    world.advance(1);
    expect(client.replies()).toEqual(['OK']);
    expect(replicas.map((replica) => replica.call('GET', 'a'))).toEqual(['1', '1']);
  });

  it('is seen by nobody before that: readers, subscribers, blocked clients, caches and monitors', () => {
    const { world, master, client, other } = start();
    const [subscriber, blocked, cache, monitor] = [1, 2, 3, 4].map(() => master.connect());
    const all = [other, subscriber, blocked, cache, monitor];
    master.send(subscriber, 'SUBSCRIBE', 'news');
    master.send(blocked, 'BLPOP', 'list', 0);
    for (const args of [
      ['HELLO', 3],
      ['CLIENT', 'TRACKING', 'ON'],
      ['GET', 'a'],
    ])
      master.send(cache, ...args);
    master.send(monitor, 'MONITOR');
    world.advance(ROUND_TRIP_MS);
    for (const connection of all) connection.replies();

    master.send(client, 'SET', 'a', '1');
    master.send(client, 'RPUSH', 'list', 'x');
    master.send(client, 'PUBLISH', 'news', 'a changed');
    master.send(other, 'GET', 'a');
    world.advance(ROUND_TRIP_MS - 1);
    expect(all.map((connection) => connection.replies())).toEqual(all.map(() => []));
    world.advance(1);
    expect(other.replies()).toEqual(['1']);
    expect(subscriber.replies()).toEqual([['message', 'news', 'a changed']]);
    expect(blocked.replies()).toEqual([['list', 'x']]);
    expect(cache.replies()).toEqual([{ push: ['invalidate', ['a']] }]);
    expect(monitor.replies().length).toBeGreaterThan(2);
  });

  it('needs as many replicas as the record says', () => {
    const durable = start({ replicas: 3, acknowledgements: 2 });
    const { world, master, replicas, client } = durable;
    durable.cutOff(replicas[0], replicas[1]);
    master.send(client, 'SET', 'a', '1');
    world.advance(ROUND_TRIP_MS * 5);
    expect(client.replies()).toEqual([]);
    world.world.network.heal();
    world.advance(ROUND_TRIP_MS);
    expect(client.replies()).toEqual(['OK']);
  });

  it('counts no replica that is not a member', () => {
    const durable = start({ replicas: 2 });
    const { world, master, client } = durable;
    durable.change({ record: recordOf(1, 1) });
    durable.cutOff(durable.replicas[0]);
    master.send(client, 'SET', 'a', '1');
    world.advance(ROUND_TRIP_MS * 5);
    expect(client.replies()).toEqual([]);
  });

  it('needs the former and the new members while these change', () => {
    const durable = start({ replicas: 3 });
    const { world, master, replicas, client } = durable;
    const all = recordOf(3, 1);
    const [lead, first, ...rest] = all.members;
    const former = { acknowledgements: 1, members: [lead, first] };
    durable.change({ record: { ...all, members: [lead, ...rest], former } });
    durable.cutOff(replicas[0]);
    master.send(client, 'SET', 'a', '1');
    world.advance(ROUND_TRIP_MS * 5);
    expect(client.replies()).toEqual([]);
    durable.change({ record: { ...all, version: 2, members: [lead, ...rest] } });
    expect(client.replies()).toEqual(['OK']);
  });
});

describe('a reply that tells nothing of the dataset', () => {
  const PLAIN = [
    ['PING'],
    ['INFO', 'server'],
    ['CONFIG', 'GET', 'port'],
    ['CLIENT', 'ID'],
    ['ROLE'],
    ['SELECT', 0],
  ];

  it.each(PLAIN)('does not wait: %s', (...args) => {
    const { master, client, other } = start();
    master.send(client, 'SET', 'a', '1');
    expect(master.callOn(other, ...args)).toBeDefined();
    expect(client.replies()).toEqual([]);
  });

  it('does not wait if it comes from EXEC', () => {
    const { master, client, other } = start();
    master.send(client, 'SET', 'a', '1');
    expect(master.callOn(other, 'MULTI')).toBe('OK');
    expect(master.callOn(other, 'PING')).toBe('QUEUED');
    expect(master.callOn(other, 'EXEC')).toEqual(['PONG']);
    expect(master.callOn(other, 'MULTI')).toBe('OK');
    expect(master.callOn(other, 'GET', 'a')).toBe('QUEUED');
    master.send(other, 'EXEC');
    expect(other.replies()).toEqual([]);
  });

  it('waits if it comes from an EXEC that tells whether watched keys have changed', () => {
    const { world, master, client, other } = start();
    master.send(other, 'WATCH', 'a');
    world.advance(ROUND_TRIP_MS);
    expect(other.replies()).toEqual(['OK']);
    master.send(client, 'SET', 'a', '1');
    master.callOn(other, 'MULTI');
    master.callOn(other, 'PING');
    master.send(other, 'EXEC');
    expect(other.replies()).toEqual([]);
    world.advance(ROUND_TRIP_MS);
    expect(other.replies()).toEqual([null]);
  });

  it('does not wait if it comes from another sentinel', () => {
    const { master, client, other } = start();
    const subscriber = master.connect();
    master.send(client, 'SET', 'a', '1');
    expect(master.callOn(subscriber, 'SUBSCRIBE', '__sentinel__:hello')).toBeDefined();
    expect(master.callOn(other, 'PUBLISH', '__sentinel__:hello', 'hello')).toBe(1);
    expect(subscriber.replies()).toEqual([['message', '__sentinel__:hello', 'hello']]);
  });

  it('keeps its place behind an earlier reply of the same client', () => {
    const { world, master, client } = start();
    master.send(client, 'SET', 'a', '1');
    master.send(client, 'PING');
    expect(client.replies()).toEqual([]);
    world.advance(ROUND_TRIP_MS);
    expect(client.replies()).toEqual(['OK', 'PONG']);
  });
});

describe('a read', () => {
  it('is answered at once while the replicas are bound, and after one round trip when they are not', () => {
    const durable = start();
    const { world, master, client } = durable;
    outliveLease(durable);
    master.send(client, 'GET', 'a');
    world.advance(ROUND_TRIP_MS - 1);
    expect(client.replies()).toEqual([]);
    world.advance(1);
    expect(client.replies()).toEqual([null]);
    expect(master.callOn(client, 'GET', 'a')).toBeNull();
  });

  it('never waits under traffic, because the promises are renewed in advance', () => {
    const { world, master, client } = start();
    master.send(client, 'GET', 'a');
    world.advance(ROUND_TRIP_MS);
    client.replies();
    const offset = master.offset;
    for (let i = 0; i < 400; i++) {
      expect(master.callOn(client, 'GET', 'a')).toBeNull();
      world.advance(5);
    }
    const requests = (master.offset - offset) / '*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n'.length;
    expect(requests).toBeGreaterThan(2000 / LEASE_MS);
    expect(requests).toBeLessThan(12);
  });

  it('is not answered by a master that was cut off', () => {
    const durable = start();
    const { world, master, replicas, client } = durable;
    master.send(client, 'GET', 'a');
    world.advance(ROUND_TRIP_MS);
    client.replies();
    durable.cutOff(...replicas);
    world.advance(LEASE_MS);
    master.send(client, 'GET', 'a');
    world.advance(TIMEOUT_MS - 1);
    expect(client.replies()).toEqual([]);
    world.advance(1);
    expect(client.replies()).toEqual([UNCONFIRMED]);
    expect(client.isClosed).toBe(true);
  });

  it('waits after the machine was suspended, although its monotonic clock stood still', () => {
    const { world, master, client } = start();
    master.send(client, 'GET', 'a');
    world.advance(ROUND_TRIP_MS);
    client.replies();
    master.process.wallClockOffsetMs += LEASE_MS;
    master.send(client, 'GET', 'a');
    expect(client.replies()).toEqual([]);
    world.advance(ROUND_TRIP_MS);
    expect(client.replies()).toEqual([null]);
  });

  it('is answered although a round trip takes longer than the promises last', () => {
    const durable = start({ world: { latency: LEASE_MS } });
    const { world, master, client, other } = durable;
    outliveLease(durable);
    master.send(client, 'GET', 'a');
    world.advance(20);
    master.send(other, 'GET', 'a');
    world.advance(LEASE_MS * 2);
    expect(client.replies()).toEqual([null]);
    expect(other.replies()).toEqual([]);
    world.advance(LEASE_MS * 2 + 100);
    expect(other.replies()).toEqual([null]);
  });

  it('is refused by a master without replicas, which may have lost its data', () => {
    expect(start({ replicas: 0 }).master.call('GET', 'a')).toEqual(NOREPLICAS_TO_READ);
  });

  it('is answered by a master that an operator has forced to go on alone, which refuses writes', () => {
    const durable = start({ replicas: 0 });
    durable.change({ servesAlone: true, record: recordOf(0, 1) });
    expect(durable.master.call('GET', 'a')).toBeNull();
    expect(durable.master.call('SET', 'a', '1')).toEqual(NOREPLICAS);
  });

  it('does not make the stream longer during a failover, which needs its end to stay', () => {
    const durable = start();
    const { world, master, client } = durable;
    outliveLease(durable);
    master.server.pause.begin('failover', Infinity, true);
    const { offset } = master;
    master.send(client, 'GET', 'a');
    world.advance(LEASE_MS);
    expect(master.offset).toBe(offset);
    expect(client.replies()).toEqual([]);
    master.server.pause.end('failover');
    world.advance(100 + ROUND_TRIP_MS);
    expect(client.replies()).toEqual([null]);
  });
});

describe('a client whose replies wait too long', () => {
  it('gets one error in their place and is disconnected', () => {
    const durable = start();
    const { world, master, replicas, client, other } = durable;
    durable.cutOff(...replicas);
    master.send(client, 'SET', 'a', '1');
    world.advance(1000);
    master.send(client, 'INCR', 'a');
    master.send(client, 'PING');
    master.send(other, 'INCR', 'a');
    world.advance(TIMEOUT_MS - 1000);
    expect(client.replies()).toEqual([UNCONFIRMED]);
    expect(client.isClosed).toBe(true);
    expect(other.replies()).toEqual([]);
    world.advance(1000);
    expect(other.replies()).toEqual([UNCONFIRMED]);
  });

  it('is disconnected without an error if it wants no replies', () => {
    const durable = start();
    const { world, master, replicas, client } = durable;
    master.send(client, 'SUBSCRIBE', 'news');
    world.advance(ROUND_TRIP_MS);
    client.replies();
    durable.cutOff(...replicas);
    master.send(client, 'CLIENT', 'REPLY', 'OFF');
    world.advance(TIMEOUT_MS);
    expect(client.replies().length).toBeLessThan(2);
  });
});

describe('a master with too few replicas', () => {
  it('refuses writes and reads at once, also in transactions and scripts', () => {
    const durable = start();
    const { world, master } = durable;
    master.replication.replicas.disconnectAll();
    world.advance(0);
    expect(master.call('SET', 'a', '1')).toEqual(NOREPLICAS);
    expect(master.call('GET', 'a')).toEqual(NOREPLICAS_TO_READ);
    expect(master.call('MULTI')).toBe('OK');
    expect(master.call('GET', 'a')).toEqual(NOREPLICAS_TO_READ);
    expect(master.call('EXEC')).toMatchObject({ text: expect.stringContaining('EXECABORT') as string });
    expect(master.call('PING')).toBe('PONG');
  });

  it('serves again when they are back', () => {
    const durable = start();
    const { world, master, client } = durable;
    master.replication.replicas.disconnectAll();
    world.advance(0);
    expect(master.call('SET', 'a', '1')).toEqual(NOREPLICAS);
    world.advance(100);
    durable.nameMembers();
    master.send(client, 'SET', 'a', '1');
    world.advance(ROUND_TRIP_MS);
    expect(client.replies()).toEqual(['OK']);
  });
});

describe('a new master', () => {
  function startLeading(): ReturnType<typeof start> {
    const durable = start();
    durable.change({ isLeading: false, isCampaigningMaster: true });
    durable.master.replication.replicas.disconnectAll();
    durable.change({ isLeading: true, isCampaigningMaster: false });
    return durable;
  }

  it('lets clients wait until its replicas have connected', () => {
    const durable = startLeading();
    const { world, master, client } = durable;
    master.send(client, 'SET', 'a', '1');
    world.advance(100);
    expect(client.replies()).toEqual([]);
    durable.nameMembers();
    world.advance(ROUND_TRIP_MS);
    expect(client.replies()).toEqual(['OK']);
  });

  it('refuses writes if its replicas have not connected after a second', () => {
    const { world, master } = startLeading();
    world.advance(1100);
    expect(master.call('SET', 'a', '1')).toEqual(NOREPLICAS);
  });
});

describe('a master that asks whether it may lead', () => {
  it('executes commands, and replies when it leads', () => {
    const durable = start();
    const { world, master, client } = durable;
    durable.change({ isLeading: false, isCampaigningMaster: true });
    master.send(client, 'SET', 'a', '1');
    expect(master.call('PING')).toBe('PONG');
    world.advance(ROUND_TRIP_MS * 5);
    expect(client.replies()).toEqual([]);
    expect(master.dataset()).toHaveProperty('0/a');
    durable.change({ isLeading: true, isCampaigningMaster: false });
    world.advance(ROUND_TRIP_MS + 1);
    expect(client.replies()).toEqual(['OK']);
  });
});

describe('a master that does not lead', () => {
  it('refuses everything but administrative commands', () => {
    const durable = start();
    const { master } = durable;
    durable.change({ isLeading: false });
    for (const args of [
      ['PING'],
      ['GET', 'a'],
      ['SET', 'a', '1'],
      ['PUBLISH', 'a', 'b'],
      ['DBSIZE'],
      ['WATCH', 'a'],
    ]) {
      expect(master.call(...args), args.join(' ')).toEqual(NOTLEADING);
    }
    expect(master.call('CONFIG', 'GET', 'port')).toEqual(['port', '6379']);
    expect(master.call('ROLE')).toHaveLength(3);
    expect(master.call('MULTI')).toBe('OK');
    expect(master.call('REPLICAOF', 'NO', 'ONE')).toBe('QUEUED');
    expect(master.call('EXEC')).toEqual(['OK']);
  });
});

describe('a master that becomes a replica', () => {
  it('never acknowledges what its replicas have not confirmed', () => {
    const durable = start();
    const { world, master, replicas, client, other } = durable;
    master.send(client, 'SET', 'a', '1');
    world.advance(ROUND_TRIP_MS);
    expect(client.replies()).toEqual(['OK']);
    durable.cutOff(...replicas);
    master.send(client, 'SET', 'a', '2');
    world.advance(1);
    other.handler.onData(Buffer.from('SET b 1\r\n'));
    expect(master.call('REPLICAOF', replicas[0].host, '6379')).toBe('OK');
    expect(client.replies()).toEqual([UNCONFIRMED]);
    expect(other.replies()).toEqual([UNCONFIRMED]);
    expect(other.isClosed).toBe(true);
  });

  it('replies to the transaction of a sentinel that changes the role', () => {
    const durable = start();
    const { master, replicas, client, other } = durable;
    durable.cutOff(...replicas);
    master.send(client, 'SET', 'a', '1');
    expect(master.callOn(other, 'MULTI')).toBe('OK');
    expect(master.callOn(other, 'REPLICAOF', replicas[0].host, '6379')).toBe('QUEUED');
    expect(master.callOn(other, 'CONFIG', 'GET', 'port')).toBe('QUEUED');
    expect(master.callOn(other, 'EXEC')).toEqual(['OK', ['port', '6379']]);
    expect(client.replies()).toEqual([UNCONFIRMED]);
  });

  it('sends the replies that are confirmed', () => {
    const { world, master, replicas, client, other } = start();
    master.send(client, 'SET', 'a', '1');
    world.advance(ROUND_TRIP_MS);
    expect(client.replies()).toEqual(['OK']);
    other.handler.onData(Buffer.from('GET a\r\n'));
    expect(master.call('REPLICAOF', replicas[0].host, '6379')).toBe('OK');
    expect(other.replies()).toEqual(['1']);
  });
});

describe('a replica of a durable group', () => {
  it('acknowledges once at the end of each turn in which it has applied something', () => {
    const { world, master, replicas, client } = start();
    const [replica] = replicas;
    const session = master.replication.replicas.find(replica.host, 6379);
    const received: string[] = [];
    const { handler } = session!.connection;
    session!.connection.handler = Object.assign(Object.create(handler) as typeof handler, {
      onData: (chunk: Buffer) => {
        received.push(chunk.latin1Slice());
        handler.onData(chunk);
      },
    });
    for (let i = 0; i < 3; i++) master.send(client, 'SET', 'a', i);
    world.advance(ROUND_TRIP_MS);
    expect(received.join('').match(/ACK/g)).toHaveLength(1);
    expect(session?.ackOffset).toBe(master.offset);
  });
});

describe('with appendfsync always', () => {
  it('the reply to that setting waits for the log, and later replies without data do not', () => {
    const syncLatency = 20;
    const { world, master, client, other } = start({
      directives: { appendfsync: 'no' },
      world: { latency: LATENCY_MS, syncLatency },
    });
    master.configure('appendonly', 'yes');
    world.advance(3000);
    master.send(other, 'SET', 'a', '1');
    world.advance(ROUND_TRIP_MS);
    master.send(client, 'CONFIG', 'SET', 'appendfsync', 'always');
    world.advance(syncLatency - 1);
    expect(client.replies()).toEqual([]);
    world.advance(2);
    expect(client.replies()).toEqual(['OK']);

    master.send(other, 'SET', 'b', '1');
    master.send(client, 'ECHO', 'plain');
    expect(client.replies()).toEqual(['plain']);
  });

  it('a write is acknowledged when a replica has it on disk', () => {
    const syncLatency = 20;
    const durable = start({
      directives: { appendonly: 'yes', appendfsync: 'always' },
      world: { latency: LATENCY_MS, syncLatency },
    });
    const { world, master, client } = durable;
    world.advance(3000);
    master.send(client, 'SET', 'a', '1');
    world.advance(ROUND_TRIP_MS + syncLatency - 1);
    expect(client.replies()).toEqual([]);
    world.advance(2);
    expect(client.replies()).toEqual(['OK']);
  });
});
