/** An overloaded server, with clients on sockets and on a proxy's shared link. */
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { OBSERVER_NAME } from '../../../../../src/base/resp/well-known-names.js';
import type { Client } from '../../../../../src/engine/server/clients/client.js';
import { MonitoredServer } from '../../../../../src/proxy/servers/monitored-server.js';
import { patch } from '../../../../simulation/mutations/patch.js';
import { ProxiedCluster, type VirtualClient } from '../../../../support/proxied-cluster.js';
import { MASTER, ProxiedGroup } from '../../../../support/proxied-group.js';
import { makeSlow } from '../../../../support/slow-commands.js';

const SLOW = 'KEYS none';
const SLOW_MS = 25;
const times = <Item>(count: number, item: Item): Item[] => new Array<Item>(count).fill(item);

let group: ProxiedGroup;
let callers: Client[];

beforeEach(() => {
  group = new ProxiedGroup();
  callers = makeSlow('keys', SLOW_MS);
});

function connect(target: string, count: number): VirtualClient[] {
  const clients = times(count, target).map((name) => group.connect(name));
  for (const client of clients) client.call('SET ready 1');
  return clients;
}

function burst(target: string, count: number, command = SLOW): VirtualClient[] {
  const clients = connect(target, count);
  for (const client of clients) client.send(command);
  group.world.advance(100);
  return clients;
}

function latencyMs(client: VirtualClient, command: string): number {
  const sentMs = group.world.nowMs;
  client.send(command);
  group.world.until(() => client.received.length > 0);
  client.take(1);
  return group.world.nowMs - sentMs;
}

const master = () => group.world.service(MASTER).server;

describe.each([MASTER, 'proxy'])('at %s', (target) => {
  test('a burst delays other commands by a few of its own, and is served without a failover', () => {
    const [bystander] = connect(target, 1);
    const clients = burst(target, 300);
    for (const command of ['PING', 'INCR count', 'HGETALL hash'])
      expect(latencyMs(bystander, command)).toBeLessThan(4 * SLOW_MS);
    expect(clients.map((client) => client.take(1)[0])).toEqual(times(300, []));
    expect([master().role, callers.length]).toEqual(['master', 300]);
    expect(group.logLines.join()).not.toContain('is dead');
  });

  test('a pipeline takes turns with a client that sends the same command, and keeps its order', () => {
    const [sender, other] = connect(target, 2);
    sender.send(...times(50, [SLOW, 'INCR count', 'PING']).flat());
    group.world.advance(100);
    expect(latencyMs(other, SLOW)).toBeLessThan(5 * SLOW_MS);
    expect(sender.take(150)).toEqual(times(50, 0).flatMap((_, index) => [[], index + 1, 'PONG']));
  });

  test('a transaction stays atomic', () => {
    const [sender, other] = connect(target, 2);
    sender.send(SLOW, 'MULTI', 'INCR count', SLOW, SLOW, 'INCR count', 'EXEC');
    const seen = new Set(times(10, 'GET count').map((command) => other.call(command)));
    expect([...seen].filter((value) => value !== null)).toEqual(['2']);
  });

  test('the writes of a client that sends and closes all run', () => {
    const [sender] = connect(target, 1);
    sender.send(...times(20, [SLOW, 'INCR count']).flat());
    sender.connection.end();
    group.world.advance(2000);
    expect(group.world.call(MASTER, 'GET', 'count')).toBe('20');
  });

  test.each([
    ['keys', [SLOW]],
    ['client|list', ['CLIENT LIST']],
    ['keys', [SLOW, 'INFO', 'CLIENT SETNAME late', 'SELECT 1']],
  ])('%s is skipped for clients that have timed out after %j', (name, commands) => {
    if (name !== 'keys') callers = makeSlow(name, SLOW_MS);
    const clients = connect(target, 300);
    for (const client of clients) client.send(...commands);
    group.world.advance(100);
    group.world.advance(900);
    for (const client of clients) client.connection.end();
    group.world.advance(10_000);
    expect(callers.length).toBeLessThan(150);
    expect(master().clients.count).toBeLessThan(10);
  });

  test('a client with a backlog is not read further, and so stays within its query buffer limit', () => {
    group.world.call(MASTER, 'CONFIG', 'SET', 'client-query-buffer-limit', '1mb');
    const [sender] = connect(target, 1);
    sender.send(...times(100, ['KEYS', 'x'.repeat(50_000)]));
    expect(sender.take(100)).toEqual(times(100, []));
  });
});

describe('the write of a client that has closed', () => {
  const LOCK = ['EVAL', "return redis.call('SET', KEYS[1], ARGV[1])", '1', 'lock', 'job'];
  const REPORT = ['EVAL', 'return 1', '0'];
  const ORDERS: Record<string, { writes: (string | string[])[]; waitMs: number; close?: 'reset' }> = {
    'after a timeout': { writes: [LOCK], waitMs: 1000 },
    immediately: { writes: [LOCK], waitMs: 0 },
    'with a reset': { writes: [LOCK], waitMs: 1000, close: 'reset' },
    'after a transaction': { writes: ['MULTI', LOCK, 'EXEC'], waitMs: 1000 },
    'after a pipeline': { writes: [REPORT, 'GET lock', REPORT, 'SET lock job'], waitMs: 1000 },
    'after more input than is read ahead': {
      writes: [REPORT, ...times(100, ['SET', 'page', 'x'.repeat(4000)]), LOCK],
      waitMs: 1000,
    },
  };

  function expectCleanupLast(
    job: VirtualClient,
    cleaner: VirtualClient,
    workers: VirtualClient[],
    how: string,
  ): void {
    const { writes, waitMs, close } = ORDERS[how];
    makeSlow('eval', SLOW_MS);
    for (const worker of workers) worker.send(REPORT);
    group.world.advance(100);
    job.send(...writes);
    group.world.advance(waitMs);
    job.connection[close ?? 'end']();
    group.world.advance(1);
    expect(cleaner.call('DEL lock')).toBe(1);
    for (const worker of workers) worker.take(1);
    expect(cleaner.call('GET lock')).toBe(null);
  }

  describe.each([
    [MASTER, MASTER],
    ['proxy', 'proxy'],
    ['proxy', MASTER],
  ])('at %s runs before a cleanup at %s', (target, cleanupTarget) => {
    test.each(Object.keys(ORDERS))('%s', (how) => {
      expectCleanupLast(connect(target, 1)[0], connect(cleanupTarget, 1)[0], connect(target, 150), how);
    });
  });

  // After a slow command epoll first reports the sockets that it has reported before it, whichever input has arrived first.
  test.each([
    ['a burst', 50],
    ['a single slow command', 1],
  ])('runs before a cleanup that is read first after %s', (_title, count) => {
    const [job, cleaner, ...workers] = connect(MASTER, 2 + count);
    for (const worker of workers) worker.send(SLOW);
    group.world.until(() => callers.length > 0);
    cleaner.send('DEL lock');
    job.send('SET lock job');
    job.connection.end();
    expect(cleaner.take(1)).toEqual([1]);
  });

  describe.each([MASTER, 'proxy'])(
    'at %s runs before a cleanup that follows within milliseconds',
    (target) => {
      test.each([
        ['a value of 200 kB', [['SET', 'lock', 'x'.repeat(200_000)]]],
        ['a pipeline of 200 kB', [...times(200, ['SET', 'page', 'x'.repeat(1000)]), ['SET', 'lock', 'job']]],
      ])('%s', (_title, writes) => {
        const [job, cleaner] = connect(target, 2);
        const workers = burst(target, 50);
        job.send(...writes);
        job.connection.end();
        group.world.advance(2);
        expect(cleaner.call('DEL lock')).toBe(1);
        for (const worker of workers) worker.take(1);
        expect(cleaner.call('GET lock')).toBe(null);
      });
    },
  );

  test('still runs if its link takes nothing for longer than the other clients wait', () => {
    const [job, bystander] = connect('proxy', 2);
    job.call(SLOW);
    callers[0].connection!.pause();
    job.send(['SET', 'page', 'x'.repeat(200_000)]);
    job.connection.end();
    group.world.advance(100);
    expect(latencyMs(bystander, 'GET other')).toBeCloseTo(1900, -2);
    callers[0].connection!.resume();
    group.world.advance(100);
    expect(bystander.call('STRLEN page')).toBe(200_000);
  });

  test('runs before its cleanup if the proxy cannot announce the close', () => {
    const applied = patch(
      MonitoredServer,
      'updateMode',
      (noteMode) =>
        function (this: MonitoredServer, info) {
          Object.defineProperty(this, 'sharesLinks', { get: () => false, set: () => undefined });
          noteMode.call(this, info);
        },
    );
    onTestFinished(() => applied[0].remove());
    group = new ProxiedGroup();
    const [job, cleaner, ...workers] = connect('proxy', 150);
    expect([...master().clients.all()].some(({ connection }) => connection?.announcesEnd)).toBe(false);
    expectCleanupLast(job, cleaner, workers, 'after a timeout');
  });

  test('runs before its cleanup if it still waits in the proxy', () => {
    const [job, cleaner] = connect('proxy', 2);
    const workers = burst('proxy', 80);
    // The proxy sends a login only when all earlier commands have their replies.
    job.send(SLOW, 'HELLO 2', 'SET lock job');
    group.world.advance(1000);
    job.connection.end();
    group.world.advance(1);
    expect(cleaner.call('DEL lock')).toBe(1);
    for (const worker of workers) worker.take(1);
    expect(cleaner.call('GET lock')).toBe(null);
  });

  test('runs before its cleanup at a shard', () => {
    const cluster = new ProxiedCluster();
    makeSlow('eval', SLOW_MS);
    const [job, cleaner, ...workers] = times(100, 0).map(() => cluster.connect());
    for (const client of [job, cleaner, ...workers]) client.call('GET lock');
    for (const worker of workers) worker.send(['EVAL', 'return 1', '1', 'lock']);
    cluster.world.advance(100);
    job.send(LOCK);
    cluster.world.advance(1000);
    job.connection.end();
    cluster.world.advance(1);
    expect(cleaner.call('DEL lock')).toBe(1);
  });

  test.each([MASTER, 'proxy'])(
    'at %s delays others by its own duration, and not by the burst before it',
    (target) => {
      makeSlow('eval', SLOW_MS);
      const [job, bystander, ...workers] = connect(target, 200);
      for (const worker of workers) worker.send(REPORT);
      group.world.advance(100);
      job.send(LOCK);
      job.connection.end();
      group.world.advance(1);
      expect(latencyMs(bystander, 'GET other')).toBeLessThan(5 * SLOW_MS);
    },
  );
});

test('queued commands run once when their shared link breaks', () => {
  const [sender] = connect('proxy', 1);
  sender.send(...times(40, [SLOW, 'INCR count']).flat());
  group.world.advance(300);
  group.breakLinks();
  expect(sender.take(80)).toEqual(times(40, 0).flatMap((_, index) => [[], index + 1]));
});

test('a client that closes only its side gets the replies to its queued inline commands', () => {
  const [sender] = connect(MASTER, 1);
  sender.connection.write(Buffer.from(`${SLOW}\r\n`.repeat(50)));
  group.world.until(() => callers.length > 0);
  callers[0].onEnd();
  expect(sender.take(50)).toEqual(times(50, []));
});

test('a burst of administrative commands does not delay health checks', () => {
  makeSlow('client|list', SLOW_MS);
  const [checker] = connect(MASTER, 1);
  burst(MASTER, 50, 'CLIENT LIST');
  expect(latencyMs(checker, 'PING')).toBeLessThan(4 * SLOW_MS);
});

test('a storm of INFO is an overload, and does not delay the INFO of monitoring tools', () => {
  makeSlow('info', SLOW_MS);
  const [observer] = connect(MASTER, 1);
  observer.call(`CLIENT SETNAME ${OBSERVER_NAME}`);
  burst(MASTER, 100, 'INFO');
  group.world.advance(1200);
  expect(latencyMs(observer, 'INFO')).toBeLessThan(4 * SLOW_MS);
  expect(master().runQueue.overload?.command).toBe('info');
});

test('queued INFO requests share a text, but never one from before their own earlier commands', () => {
  const [blocker, setter, ...others] = connect(MASTER, 22);
  blocker.send(SLOW, SLOW, SLOW);
  group.world.advance(5);
  for (const client of others) client.send('INFO');
  setter.send('INFO', 'CONFIG SET maxclients 777', 'INFO');
  expect(new Set(others.map((client) => client.take(1)[0])).size).toBe(1);
  expect(setter.take(3)[2]).toContain('maxclients:777');
});

test('many large uploads are an overload, and a single one is not', () => {
  const overloadOf = (count: number): string | undefined => {
    const clients = connect(MASTER, count);
    const piece = Buffer.alloc(Math.ceil(master().knobs.streamWindowBytes / count / 4));
    for (const { connection } of clients)
      connection.write(Buffer.from('*3\r\n$6\r\nAPPEND\r\n$1\r\nk\r\n$99000000\r\n'));
    for (let step = 0; step < 8; step++) {
      for (const { connection } of clients) connection.write(piece);
      group.world.advance(500);
    }
    return master().runQueue.overload?.command;
  };
  expect([overloadOf(1), overloadOf(10)]).toEqual([undefined, 'append']);
});

test('the commands that a pause has held do not all run in one turn', () => {
  const [checker, ...clients] = connect(MASTER, 51);
  checker.call('CLIENT PAUSE 100');
  for (const client of clients) client.send(SLOW);
  group.world.advance(150);
  expect(latencyMs(checker, 'PING')).toBeLessThan(4 * SLOW_MS);
  expect(clients.map((client) => client.take(1)[0])).toEqual(times(50, []));
});

test('a queued client is not idle', () => {
  const clients = burst(MASTER, 150);
  group.world.call(MASTER, 'CONFIG', 'SET', 'timeout', 1);
  expect(clients.map((client) => client.take(1)[0])).toEqual(times(150, []));
});

test('an overload names its command and client while it lasts, and the queue is unused before and after', () => {
  const { runQueue } = master();
  const [sender, other] = connect(MASTER, 2);
  expect(runQueue.turns).toBe(0);
  sender.send(...times(80, SLOW));
  group.world.advance(1500);
  other.call('GET key');
  expect(runQueue.overload?.command).toBe('keys');
  expect(runQueue.overload?.client.id).toBe(callers[0].id);
  group.world.advance(2000);
  const { turns } = runQueue;
  other.call('GET key');
  expect([runQueue.overload, runQueue.turns]).toEqual([null, turns]);
});

test('a shard serves a burst, and skips the reads of clients that have timed out', () => {
  const cluster = new ProxiedCluster();
  const readers = makeSlow('hgetall', 100);
  const owner = cluster.ownerOf('hash');
  const [patient, ...impatient] = times(100, 0).map(() => cluster.connect());
  for (const client of [...impatient, patient]) client.send('HGETALL hash');
  cluster.world.advance(1000);
  for (const client of impatient) client.connection.end();
  expect(patient.take(1)).toEqual([[]]);
  cluster.world.advance(10_000);
  expect(readers.length).toBeLessThan(50);
  expect(cluster.ownerOf('hash')).toBe(owner);
});
