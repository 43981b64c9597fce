/** The proxy's sessions in virtual time: what clients get for the commands that were in flight when their master was lost. */
import { expect, it } from 'vitest';
import { CommandLink } from '../../../src/client/command-link.js';
import { ReplyError, type Reply } from '../../../src/client/reply.js';
import { createLogger } from '../../../src/log/logger.js';
import { Proxy } from '../../../src/proxy/proxy.js';
import {
  MASTER_NAME,
  SENTINEL_PORT,
  SimulatedSentinels,
} from '../../../src/simulator/world/simulated-sentinels.js';

const MASTER = 'server-1';
const REPLICA = 'server-2';

/** A master, a replica, a sentinel, a proxy and a client that has written once. */
class Group {
  readonly world = new SimulatedSentinels({ latency: 0.5 });
  readonly network = this.world.virtualWorld.network;
  readonly logLines: string[] = [];
  readonly proxy: Proxy;
  private readonly client: CommandLink;
  private readonly replies: Reply[] = [];

  constructor(...lines: string[]) {
    const { world } = this;
    world.startServer(MASTER, null, lines);
    world.startServer(REPLICA, MASTER, lines);
    world.startSentinel('sentinel-1', { quorum: 1, downAfterMs: 300 });
    world.untilReady(1, 0);
    const platform = world.virtualWorld.createProcess('proxy');
    world.virtualWorld.onLogLine = (process, line) => process === platform && this.logLines.push(line);
    const log = createLogger({ platform, level: 'notice', file: '', role: 'P', format: 'redis' });
    const sentinels = [{ host: world.address('sentinel-1'), port: SENTINEL_PORT }];
    const settings = { sentinels, name: MASTER_NAME, host: '0.0.0.0', port: 6380, protectedMode: false };
    this.proxy = new Proxy(platform, settings, log);
    this.proxy.start(() => undefined);
    world.until(() => this.proxy.master !== null);
    const owner = { onConnect: () => undefined, onClose: () => this.replies.push('closed') };
    const address = { host: world.address('proxy'), port: 6380 };
    this.client = new CommandLink(world.virtualWorld.createProcess('client').network, address, {}, owner);
    this.call('INCR n');
  }

  send(...commands: string[]): void {
    this.client.cork();
    for (const command of commands) {
      this.client.send(command.split(' '), (reply) =>
        this.replies.push(reply instanceof ReplyError ? reply.code : reply),
      );
    }
    this.client.uncork();
    this.world.advance(20);
  }

  /** Sends commands, and returns all replies since the last call. An error is shown by its code. */
  call(...commands: string[]): Reply[] {
    this.send(...commands);
    this.world.until(() => this.client.pendingCount === 0);
    return this.replies.splice(0);
  }

  /** The master executes the commands, and its replies never arrive. */
  sendWithoutReplies(...commands: string[]): void {
    this.network.partitionOneWay([MASTER], ['proxy']);
    this.send(...commands);
  }

  /** The master never gets the commands. */
  sendWithoutArrival(...commands: string[]): void {
    this.network.partitionOneWay(['proxy'], [MASTER]);
    this.send(...commands);
  }

  /** Returns the replies that the client gets after the loss of the master's machine. */
  failOver(): Reply[] {
    this.world.losePower(MASTER);
    return this.call();
  }

  close(): void {
    this.client.close();
  }

  sessionsAt(name: string): number {
    return Number(/sessions:(\d+)/.exec(this.world.service(name).server.info.render(['sessions']))![1]);
  }
}

it('commands that have run get their replies, and the others run at the new master', () => {
  const group = new Group();
  group.sendWithoutReplies('GET n', 'INCR n', 'SELECT 1', 'MULTI', 'INCR n', 'EXEC', 'MULTI', 'INCR n');
  group.sendWithoutArrival('EXEC', 'INCR n');
  expect(group.failOver()).toEqual(['1', 2, 'OK', 'OK', 'QUEUED', [1], 'OK', 'QUEUED', [2], 3]);
  expect(group.proxy.counters).toMatchObject({ unknownOutcomes: 0, lostWrites: 0 });
});

it('a transaction that was being queued is in a session at the new master', () => {
  const group = new Group();
  group.call('MULTI', 'INCR n');
  group.failOver();
  expect(group.call('INCR n')).toEqual(['QUEUED']);
  const heal = group.network.partitionOneWay([REPLICA], ['proxy']);
  group.send('EXEC', 'INCR n');
  group.network.cut(['proxy'], [REPLICA]);
  heal();
  expect(group.call()).toEqual([[2, 3], 4]);
});

it('a blocking pop that was served does not take a second element', () => {
  const group = new Group();
  group.sendWithoutReplies('BLPOP list 0', 'LLEN list');
  group.world.call(MASTER, 'RPUSH', 'list', 'a', 'b');
  group.world.advance(20);
  expect(group.failOver()).toEqual([['list', 'a'], 1]);
});

it('a session continues correctly after a reply of the proxy itself, and after a login', () => {
  const group = new Group('user app on >pw ~* +incr');
  expect(group.call('INCR n', 'SESSION END', 'INCR n', 'AUTH app pw', 'INCR n')).toEqual([
    2,
    'ERR',
    3,
    'OK',
    4,
  ]);
  group.sendWithoutReplies('INCR n');
  expect(group.failOver()).toEqual([5]);
});

it('a write whose reply was too large gets an error, and a later one that has not run is sent again', () => {
  const group = new Group('session-max-reply-bytes 50');
  group.call(`SET k ${'x'.repeat(100)}`);
  group.sendWithoutReplies('GETDEL k');
  group.sendWithoutArrival('GET n', 'INCR n');
  expect(group.failOver()).toEqual(['UNCONFIRMED', '1', 2]);
});

it('without a session reads are sent again, and writes get an error', () => {
  const group = new Group('session-max-memory 0');
  group.sendWithoutReplies('GET k', 'INCR n');
  expect(group.failOver()).toEqual([null, 'UNCONFIRMED']);
  expect(group.call('GET n')).toEqual(['2']);
});

it('a write that is refused for the moment is not overtaken by a later one', () => {
  const group = new Group();
  const { world, network } = group;
  world.call(MASTER, 'CONFIG', 'SET', 'min-replicas-to-write', 2);
  const heal = network.partitionOneWay([MASTER], ['proxy']);
  group.send('RPUSH list a');
  world.call(MASTER, 'CONFIG', 'SET', 'min-replicas-to-write', 0);
  group.send('RPUSH list b');
  heal();
  expect(group.call('LRANGE list 0 -1')).toEqual([1, 2, ['a', 'b']]);
});

it('a further link asks again while no new session has taken over the commands', () => {
  const group = new Group();
  const { world, network } = group;
  group.sendWithoutArrival('INCR n');
  world.losePower(MASTER);
  const resumed = (): boolean =>
    world.service(REPLICA).server.info.render(['sessions']).includes('resumed:1');
  world.until(resumed);
  // The answer arrives, and the connection breaks before that to SESSION OPEN.
  world.advance(0.7);
  network.cut(['proxy'], [REPLICA]);
  expect(group.call()).toEqual([2]);
  expect(world.service(REPLICA).server.info.render(['sessions'])).toContain('resumed:2');
});

it('the proxy asks again if the replicas of a durable group have not confirmed the answer', () => {
  const group = new Group('min-replicas-to-acknowledge 1', 'min-replicas-acknowledge-timeout 100');
  const heal = group.network.partitionOneWay([REPLICA], [MASTER]);
  group.send('INCR n');
  group.network.cut(['proxy'], [MASTER]);
  group.world.advance(600);
  heal();
  expect(group.call()).toEqual([2]);
});

it('a command that is not replicated is never sent again', () => {
  const group = new Group();
  group.sendWithoutArrival('CONFIG SET maxclients 500', 'INCR n');
  expect(group.failOver()).toEqual(['UNCONFIRMED', 2]);
});

it('answered writes that the new master lacks are counted and logged, also for an idle client', () => {
  const group = new Group();
  group.network.partition([MASTER], [REPLICA]);
  group.call('INCR n', 'LPOP empty', 'INCR n', 'GET n');
  group.world.kill(MASTER);
  group.world.advance(5000);
  expect(group.proxy.counters.lostWrites).toBe(2);
  expect(group.logLines.filter((line) => line.includes('Lost writes: 2 '))).toHaveLength(1);
  expect([group.call('INCR n'), group.proxy.counters.lostWrites]).toEqual([[2], 2]);
});

it('no session is left when a client has gone, also after a failover', () => {
  const group = new Group();
  group.sendWithoutArrival('INCR n');
  group.failOver();
  group.world.advance(20);
  expect(group.sessionsAt(REPLICA)).toBe(1);
  group.close();
  group.world.advance(20);
  expect(group.sessionsAt(REPLICA)).toBe(0);
});
