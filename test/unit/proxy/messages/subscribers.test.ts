/** Subscribers of a group's proxy, in virtual time: they get every message, or their connection ends. */
import { describe, expect, it } from 'vitest';
import { createLogger } from '../../../../src/base/log/logger.js';
import { Proxy } from '../../../../src/proxy/proxy.js';
import type { ProxySettings } from '../../../../src/proxy/settings.js';
import {
  MASTER_NAME,
  SENTINEL_PORT,
  SimulatedSentinels,
} from '../../../simulator/world/simulated-sentinels.js';
import { VirtualClient, type Args } from '../../../support/proxied-cluster.js';
import type { TestReply } from '../../../support/resp.js';

const SERVERS = ['server-1', 'server-2', 'server-3'];
const [MASTER] = SERVERS;
const DURABLE = 'min-replicas-to-acknowledge 1';
const [PORT, REPLICA_PORT] = [6380, 6381];

class Group {
  readonly world = new SimulatedSentinels({ latency: 0.5 });
  readonly network = this.world.virtualWorld.network;
  readonly logLines: string[] = [];
  private clientCount = 0;

  constructor(lines: readonly string[], settings: Partial<ProxySettings> = {}) {
    const { world } = this;
    for (const name of SERVERS) world.startServer(name, name === MASTER ? null : MASTER, lines);
    world.startSentinel('sentinel-1', { quorum: 1, downAfterMs: 300 });
    world.untilReady(2, 0);
    const platform = world.virtualWorld.createProcess('proxy');
    world.virtualWorld.onLogLine = (process, line) => process === platform && this.logLines.push(line);
    const log = createLogger({ platform, level: 'notice', file: '', role: 'P', format: 'redis' });
    const sentinels = [{ host: world.address('sentinel-1'), port: SENTINEL_PORT }];
    const ports = { host: '0.0.0.0', port: PORT, protectedMode: false };
    const proxy = new Proxy(platform, { sentinels, name: MASTER_NAME, ...ports, ...settings }, log);
    proxy.start(() => undefined);
    world.until(() => proxy.master !== null);
    world.advance(500);
  }

  get closings(): string {
    return this.logLines.filter((line) => line.includes('Closing the client')).join('');
  }

  /** Returns a client that has the replies to these commands. */
  connect(commands: readonly Args[], port = PORT): VirtualClient {
    const client = new VirtualClient(this.world, `client-${++this.clientCount}`, {
      host: this.world.address('proxy'),
      port,
    });
    client.send(...commands);
    this.world.advance(50);
    client.received.length = 0;
    return client;
  }

  /** The master answers these commands, and is lost before its messages have reached the proxy. */
  loseMasterAfter(...commands: string[]): void {
    this.network.partitionOneWay([MASTER], ['proxy']);
    for (const command of commands) this.world.call(MASTER, ...command.split(' '));
    this.world.losePower(MASTER);
    this.world.advance(2000);
  }
}

function textsOf({ received }: VirtualClient): string[] {
  const wordsOf = (reply: TestReply): string =>
    JSON.stringify(reply)
      .replace('"push":', '')
      .match(/[\w@:*?-]+/g)!
      .join(' ');
  return received.splice(0).map(wordsOf);
}

describe('before durable servers', () => {
  it.each([2, 3])(
    'a subscriber in RESP%i gets the messages and events that it has missed, once and in order',
    (protocol) => {
      const group = new Group([DURABLE, 'notify-keyspace-events E$x']);
      const subscriber = group.connect([
        `HELLO ${protocol}`,
        'SUBSCRIBE news',
        'PSUBSCRIBE n?ws n* __keyevent*',
        'SSUBSCRIBE news',
      ]);
      group.world.call(MASTER, 'PUBLISH', 'news', '1');
      group.world.advance(10);
      group.loseMasterAfter(
        'PUBLISH news 2',
        'PUBLISH elsewhere 3',
        'SPUBLISH news 4',
        'INCRBYFLOAT sum 1',
        'SET brief 1 PX 100',
      );
      expect(textsOf(subscriber)).toEqual([
        ...['1', '2'].flatMap((text) => [
          `message news ${text}`,
          `pmessage n* news ${text}`,
          `pmessage n?ws news ${text}`,
        ]),
        'smessage news 4',
        'pmessage __keyevent* __keyevent@0__:incrbyfloat sum',
        'pmessage __keyevent* __keyevent@0__:set brief',
        'pmessage __keyevent* __keyevent@0__:expired brief',
      ]);
      expect(subscriber.isClosed).toBe(false);
    },
  );

  it('messages that are not kept do not displace one that is', () => {
    const group = new Group([DURABLE, 'notify-keyspace-events Em']);
    const subscriber = group.connect(['HELLO 3', 'CLIENT TRACKING on BCAST', 'PSUBSCRIBE *']);
    for (const command of ['GET missing', 'SET a 1', 'PUBLISH __sentinel__:hello x'])
      group.world.call(MASTER, ...command.split(' '));
    group.world.advance(10);
    group.loseMasterAfter('PUBLISH news 1');
    expect(textsOf(subscriber).filter((text) => text.includes('news'))).toEqual(['pmessage * news 1']);
  });

  it('a client gets its own message once, although the reply to its PUBLISH was lost', () => {
    const group = new Group([DURABLE]);
    const client = group.connect(['HELLO 3', 'SUBSCRIBE news', 'SET a 1']);
    group.network.partitionOneWay([MASTER], ['proxy']);
    client.send('PUBLISH news 1');
    group.world.advance(10);
    group.loseMasterAfter();
    expect(textsOf(client).sort()).toEqual(['1', 'message news 1']);
  });

  it('a message of a script that is not replicated is kept too', () => {
    const group = new Group([DURABLE]);
    const subscriber = group.connect(['SUBSCRIBE news']);
    group.network.partitionOneWay([MASTER], ['proxy']);
    group.world.call(MASTER, 'EVAL', "redis.set_repl(redis.REPL_NONE) redis.call('PUBLISH', 'news', 1)", 0);
    group.loseMasterAfter();
    expect(textsOf(subscriber)).toEqual(['message news 1']);
  });

  it('a message of a script that never ends is not delivered, because the failover takes it back', () => {
    const group = new Group([DURABLE, 'busy-reply-threshold 1']);
    const subscriber = group.connect(['SUBSCRIBE news']);
    group.world.send(
      MASTER,
      ['EVAL', "redis.call('PUBLISH', 'news', 1) while true do end", 0],
      () => undefined,
    );
    group.world.until(() => group.world.service(MASTER).server.suspension.isActive);
    group.world.advance(5);
    group.loseMasterAfter();
    group.connect(['PUBLISH news 2']);
    expect(textsOf(subscriber)).toEqual(['message news 2']);
  });

  it.each([
    ['messages', Array<string>(40).fill(`PUBLISH news ${'x'.repeat(1000)}`), 'exceed'],
    ['an event', [`SET ${'x'.repeat(20_000)} 1`], 'cannot send them again'],
  ])(
    'a subscriber that has missed %s above the limit is closed, and the log says why',
    (_what, commands, reason) => {
      const group = new Group([DURABLE, 'message-backlog-size 16kb', 'notify-keyspace-events E$']);
      const subscriber = group.connect(['PSUBSCRIBE *']);
      group.loseMasterAfter(...commands);
      expect(subscriber.isClosed).toBe(true);
      expect(group.closings).toMatch(new RegExp(`may have missed messages, because .*${reason}`));
    },
  );

  it('the place of a quiet subscriber follows the messages for others', () => {
    const group = new Group([DURABLE, 'message-backlog-size 16kb']);
    const subscriber = group.connect(['SUBSCRIBE news']);
    for (let count = 0; count < 40; count++)
      group.world.call(MASTER, 'PUBLISH', 'elsewhere', 'x'.repeat(1000));
    group.world.advance(1200);
    group.loseMasterAfter('PUBLISH news 1');
    expect(textsOf(subscriber)).toEqual(['message news 1']);
  });

  it('a subscriber of the replica port is closed when its replica is lost', () => {
    const group = new Group([DURABLE], { replicaPort: REPLICA_PORT });
    const subscriber = group.connect(['SUBSCRIBE news'], REPLICA_PORT);
    group.world.kill(SERVERS.find((name) => group.world.service(name).server.pubsub.channels.has('news'))!);
    group.world.advance(1000);
    expect(subscriber.isClosed).toBe(true);
  });

  it('a subscription inside a transaction brings no notices to the client', () => {
    const group = new Group([DURABLE]);
    const client = group.connect(['SUBSCRIBE first', 'UNSUBSCRIBE', 'PUBLISH first 1']);
    expect(client.pipeline('MULTI', 'SUBSCRIBE news', 'EXEC')).toEqual([
      'OK',
      'QUEUED',
      [['subscribe', 'news', 1]],
    ]);
    group.connect(['PUBLISH news 1']);
    group.world.advance(1200);
    expect(textsOf(client)).toEqual(['message news 1']);
  });

  it('the servers keep messages only while a proxy has subscribers, and for the timeout of sessions', () => {
    const group = new Group([DURABLE, 'session-timeout 1']);
    const keeping = (): boolean[] =>
      SERVERS.map(
        (name) =>
          !group.world.service(name).server.info.render(['sessions']).includes('message_backlog_memory:0'),
      );
    group.connect(['PUBLISH news 1']);
    expect(keeping()).toEqual([false, false, false]);
    const subscriber = group.connect(['SUBSCRIBE news']);
    expect(keeping()).toEqual([true, true, true]);
    subscriber.call('UNSUBSCRIBE');
    group.world.advance(2500);
    expect(keeping()).toEqual([false, false, false]);
  });

  it('a replay from a place that no server has told is refused', () => {
    const group = new Group([DURABLE]);
    group.connect(['SUBSCRIBE news', 'PING']);
    const peer = new VirtualClient(group.world, 'peer', { host: group.world.address(MASTER), port: 6379 });
    const replies = peer.codes(
      'SESSION REPLAY a:0 0',
      'SESSION LISTEN NOW',
      'SESSION LISTEN PAUSED',
      'SESSION REPLAY a:0 0',
      'SESSION REPLAY : 0',
      'SESSION REPLAY a:0 -1',
    );
    expect(replies).toEqual(['NOMESSAGES', 'ERR', 'OK', 'NOMESSAGES', 'NOMESSAGES', 'ERR']);
  });
});

it.each([false, true])(
  'in front of other servers a failover closes a subscriber unless the option is off: %s',
  (closeSubscribers) => {
    const group = new Group([], closeSubscribers ? {} : { closeSubscribers });
    const [subscriber, other] = [group.connect(['SUBSCRIBE news']), group.connect(['GET a'])];
    group.loseMasterAfter('PUBLISH news 1');
    other.call('PUBLISH news 2');
    group.world.advance(10);
    expect([subscriber.isClosed, other.isClosed]).toEqual([closeSubscribers, false]);
    expect(textsOf(subscriber)).toEqual(closeSubscribers ? [] : ['message news 2']);
  },
);

it('a subscriber is closed at a gap if the group has become durable since the proxy connected', () => {
  const group = new Group([]);
  const { world } = group;
  const subscriber = group.connect(['SUBSCRIBE news']);
  // A master that lacks replicas disconnects its clients, and has told them no place.
  for (const count of [3, 1]) {
    for (const name of SERVERS) world.call(name, 'CONFIG', 'SET', 'min-replicas-to-acknowledge', count);
    world.advance(5000);
  }
  expect([subscriber.isClosed, group.closings]).toEqual([true, expect.stringContaining('has kept none')]);
});

it('a replica that has caught up from the log of its master keeps the later messages', () => {
  const group = new Group([DURABLE, 'appendonly yes', 'repl-backlog-size 16kb']);
  const { world } = group;
  const subscriber = group.connect([['SUBSCRIBE', 'news']]);
  world.call('server-3', 'CONFIG', 'SET', 'replica-priority', 0);
  const heal = group.network.partition([MASTER], ['server-2']);
  world.call(MASTER, 'CLIENT', 'KILL', 'TYPE', 'replica');
  world.advance(500);
  for (let count = 0; count < 3; count++) world.call(MASTER, 'PUBLISH', 'news', 'x'.repeat(20_000));
  world.call(MASTER, 'SET', 'key', 1);
  heal();
  world.untilHolds(() => world.service(MASTER).replication.diskBacklog.resumeCount === 1);
  world.advance(2000);
  group.loseMasterAfter('PUBLISH news last');
  world.untilHolds(() => subscriber.received.length === 4);
  expect([textsOf(subscriber)[3], group.closings]).toEqual([expect.stringContaining('last'), '']);
});
