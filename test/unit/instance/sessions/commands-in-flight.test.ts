/** The proxy's sessions in virtual time: what clients get for the commands that were in flight when their master was lost. */
import { expect, it } from 'vitest';
import { CommandLink } from '../../../../src/client/command-link.js';
import { ReplyError, type Reply } from '../../../../src/client/reply.js';
import { createLogger } from '../../../../src/base/log/logger.js';
import { Proxy } from '../../../../src/proxy/proxy.js';
import {
  MASTER_NAME,
  SENTINEL_PORT,
  SimulatedSentinels,
} from '../../../simulator/world/simulated-sentinels.js';

const MASTER = 'server-1';
const REPLICA = 'server-2';

/** A master, a replica, a sentinel, a proxy and a client that has written once. */
class Group {
  readonly world = new SimulatedSentinels({ latency: 0.5 });
  readonly network = this.world.virtualWorld.network;
  readonly logLines: string[] = [];
  readonly proxy: Proxy;
  private client: CommandLink;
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
    this.client = this.connect('client');
    this.call('INCR n');
  }

  /** Goes on with a new client, which has sent nothing. */
  changeClient(): void {
    this.client = this.connect('second client');
    this.world.advance(20);
  }

  private connect(name: string): CommandLink {
    const owner = { onConnect: () => undefined, onClose: () => this.replies.push('closed') };
    const address = { host: this.world.address('proxy'), port: 6380 };
    return new CommandLink(this.world.virtualWorld.createProcess(name).network, address, {}, owner);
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

  /** Whether the proxy closes the client within two seconds. */
  isClosedSoon(): boolean {
    this.world.advance(2000);
    return this.replies.includes('closed');
  }

  /** The bytes by which an action makes the master's stream grow. */
  growthOf(act: () => void): number {
    const { history } = this.world.service(MASTER).replication;
    const { offset } = history;
    act();
    return history.offset - offset;
  }

  memoryAt(name: string): number {
    return Number(
      /sessions_memory:(\d+)/.exec(this.world.service(name).server.info.render(['sessions']))![1],
    );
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

it('a read whose reply was too large is not repeated after a later write', () => {
  const group = new Group('session-max-reply-bytes 50');
  group.call(`SET k ${'x'.repeat(100)}`);
  group.sendWithoutReplies('GET k', 'SET k new');
  expect(group.failOver()).toEqual(['TRYAGAIN', 'OK']);
});

it('a client is disconnected if a transaction with SELECT has an unknown outcome', () => {
  const group = new Group('session-max-memory 0');
  group.sendWithoutReplies('MULTI', 'SELECT 1', 'INCR n', 'EXEC');
  expect([...group.failOver(), ...group.call()]).toEqual(['OK', 'QUEUED', 'QUEUED', 'UNCONFIRMED', 'closed']);
});

it('the EXEC of a failed transaction has a known outcome without a session', () => {
  const group = new Group('session-max-memory 0');
  group.call('MULTI', 'INCR n', 'WATCH');
  group.world.advance(200);
  group.sendWithoutReplies('EXEC');
  expect(group.failOver()).toEqual(['EXECABORT']);
});

it('without a session reads are sent again, and writes get an error', () => {
  const group = new Group('session-max-memory 0');
  group.world.advance(200);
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

it('a new client whose session cannot be opened in time is not taken for an idle one', () => {
  const group = new Group('min-replicas-to-acknowledge 1');
  group.changeClient();
  group.world.pause(REPLICA);
  group.send('INCR n');
  expect([group.isClosedSoon(), group.isClosedSoon()]).toEqual([false, false]);
  group.world.resume(REPLICA);
  expect(group.call()).toEqual([2]);
});

it('a command that is not replicated is never sent again', () => {
  const group = new Group();
  group.sendWithoutArrival('CONFIG SET maxclients 500', 'INCR n');
  expect(group.failOver()).toEqual(['UNCONFIRMED', 2]);
});

it('answered writes that the new master lacks are counted and logged, and their client is closed, also an idle one', () => {
  const group = new Group();
  group.network.partition([MASTER], [REPLICA]);
  group.call('INCR n', 'LPOP empty', 'INCR n', 'GET n');
  group.world.kill(MASTER);
  group.world.advance(5000);
  expect(group.proxy.counters.lostWrites).toBe(2);
  expect(group.logLines.filter((line) => line.includes('Lost writes: 2 '))).toHaveLength(1);
  expect(group.isClosedSoon()).toBe(true);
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

it('FLUSHALL gets its reply although it saves a snapshot', () => {
  const group = new Group('save 3600 1');
  group.sendWithoutReplies('FLUSHALL', 'INCR n');
  expect(group.failOver()).toEqual(['OK', 1]);
});

it('values are not copied into the stream, and their replies stay true when the keys change later', () => {
  const group = new Group();
  const value = 'v'.repeat(20_000);
  const fields = Array.from({ length: 200 }, (_, index) => `field${index} ${index}`).join(' ');
  const script = "redis.call('EXPIRE',KEYS[1],99);return(redis.call('GET',KEYS[1]))";
  group.call(`SET k ${value}`, `HSET h ${fields}`);
  const commands = [
    'GET k',
    'EXPIRE k 99',
    'GETEX k EX 99',
    'MULTI',
    'HGETALL h',
    'EXPIRE h 99',
    'EXEC',
    `EVAL ${script} 1 k`,
  ];
  expect(group.growthOf(() => group.sendWithoutReplies(...commands))).toBeLessThan(2000);
  group.world.call(MASTER, 'DEL', 'k', 'h');
  group.world.advance(20);
  const hash = expect.arrayContaining(fields.split(' ')) as unknown;
  expect(group.failOver()).toEqual([value, 1, value, 'OK', 'QUEUED', 'QUEUED', [hash, 1], value]);
});

it('a small reply that the client has got is not copied with its next write', () => {
  const group = new Group();
  const { stream } = group.world.service(MASTER).replication.history;
  group.call(`SET k ${'v'.repeat(100)}`);
  const growthOfWrite = (): number => {
    const before = stream.lastWriteOffset;
    group.call('INCR n');
    return stream.lastWriteOffset - before;
  };
  const alone = growthOfWrite();
  group.call('GET k');
  expect(growthOfWrite()).toBe(alone);
});

it('a value that the same pipeline replaces is copied', () => {
  const group = new Group();
  const value = 'v'.repeat(1000);
  group.call(`SET k ${value}`);
  group.sendWithoutReplies('GET k', 'SETRANGE k 0 w');
  expect(group.failOver()).toEqual([value, 1000]);
});

it('no secret reaches a replica, and the state after a command that is sent again is right', () => {
  const group = new Group();
  const { world } = group;
  for (const name of [MASTER, REPLICA]) world.call(name, 'CONFIG', 'SET', 'masterauth', 'hidden-word');
  const { snapshots } = world.service(REPLICA).persistence;
  group.sendWithoutReplies('CONFIG GET masterauth', 'AUHT hidden-word', 'SELECT 1', 'INCR n');
  const recorded = [...snapshots.auxFields.values()].map((field) => field()).join();
  expect(recorded).toContain('+OK');
  expect(recorded).not.toContain('hidden-word');
  expect(group.failOver()).toEqual([['masterauth', 'hidden-word'], 'ERR', 'OK', 1]);
  expect(group.call('INCR n', 'SELECT 0', 'GET n')).toEqual([2, 'OK', '1']);
});

it('master and replicas drop the replies of an idle client', () => {
  const group = new Group();
  group.call(`RPUSH list ${'v'.repeat(100_000)}`, 'LPOP list');
  group.world.advance(300);
  expect([group.memoryAt(MASTER), group.memoryAt(REPLICA)]).toEqual([400, 400]);
});

it('a refused script waits only if it has had no effect', () => {
  const group = new Group();
  const { world } = group;
  const write = "return(redis.call('INCR','n'))";
  world.call(MASTER, 'CONFIG', 'SET', 'min-replicas-to-write', 2);
  expect(group.call(`EVAL redis.call('PUBLISH','c',1);${write} 0`)).toEqual(['NOREPLICAS']);
  group.send(`EVAL ${write}--publish 0`);
  world.advance(500);
  world.call(MASTER, 'CONFIG', 'SET', 'min-replicas-to-write', 0);
  expect(group.call()).toEqual([2]);
});

it('a transaction that the server has failed fails at the next master too', () => {
  const group = new Group();
  expect(group.call('MULTI', 'INCR n', 'WATCH')).toEqual(['OK', 'QUEUED', 'ERR']);
  group.failOver();
  expect(group.call('EXEC', 'GET n')).toEqual(['EXECABORT', '1']);
});

it.each([
  ['CLIENT KILL USER app', true],
  ['ACL DELUSER app', true],
  ['CONFIG SET timeout 1', true],
  ['CLIENT KILL TYPE normal', false],
])('%s ends the client too: %s', (command, isClosed) => {
  const group = new Group('user app on >pw ~* +@all');
  group.call('AUTH app pw', 'GET n');
  group.world.call(MASTER, ...command.split(' '));
  group.world.advance(1500);
  expect(group.isClosedSoon()).toBe(isClosed);
});

it('a long block and a pause are no dead link', () => {
  const group = new Group();
  group.world.call(MASTER, 'CLIENT', 'PAUSE', 6000, 'WRITE');
  group.send('INCR n', 'BLPOP list 8');
  group.world.advance(16_000);
  expect(group.call()).toEqual([2, null]);
  expect(group.logLines.filter((line) => line.includes('dead'))).toEqual([]);
});

it('the proxy stays with the successor of a hand-over whose election is slow', () => {
  const group = new Group('min-replicas-to-acknowledge 1');
  const { world, proxy } = group;
  world.advance(2000);
  world.pause('sentinel-1');
  world.virtualWorld.host(REPLICA).disk.syncLatency = 150;
  world.send(MASTER, ['FAILOVER'], () => undefined);
  expect(world.until(() => world.service(REPLICA).replication.asReplica === null)).toBeGreaterThan(200);
  world.pause(MASTER);
  expect(world.until(() => proxy.master?.host === world.address(REPLICA))).toBeLessThan(50);
});
