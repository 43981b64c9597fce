/** Many clients of a proxy on one link, in virtual time: what the server shows of them, their rights, and their shared marks. */
import { expect, it } from 'vitest';
import { CommandLink } from '../../../../src/client/command-link.js';
import { ReplyError, type Reply } from '../../../../src/client/reply.js';
import { createLogger } from '../../../../src/base/log/logger.js';
import { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { Proxy } from '../../../../src/proxy/proxy.js';
import { SessionTable } from '../../../../src/instance/sessions/session-table.js';
import { applySharedMark } from '../../../../src/instance/sessions/shared-session-mark.js';
import type { VirtualConnection } from '../../../../src/base/multiplexing/virtual-connection.js';
import {
  MASTER_NAME,
  SENTINEL_PORT,
  SimulatedSentinels,
} from '../../../simulator/world/simulated-sentinels.js';
import { SEED } from '../../../support/fixed-seeds.js';
import { SessionWorld } from '../../../support/session-world.js';

const MASTER = 'server-1';
const REPLICA = 'server-2';

class TestClient {
  readonly replies: Reply[] = [];
  readonly link: CommandLink;

  constructor(
    private readonly world: SimulatedSentinels,
    name: string,
  ) {
    const owner = { onConnect: () => undefined, onClose: () => this.replies.push('closed') };
    const address = { host: world.address('proxy'), port: 6380 };
    this.link = new CommandLink(world.virtualWorld.createProcess(name).network, address, {}, owner);
  }

  send(command: string): void {
    this.link.send(command.split(' '), (reply) =>
      this.replies.push(reply instanceof ReplyError ? reply.code : reply),
    );
  }

  call(command: string): Reply | undefined {
    this.send(command);
    this.world.until(() => this.replies.length > 0);
    return this.replies.shift();
  }
}

function start(count: number, lines: string[] = [], further = {}) {
  const world = new SimulatedSentinels({ latency: 0.5 });
  world.startServer(MASTER, null, lines);
  world.startServer(REPLICA, MASTER, lines);
  world.startSentinel('sentinel-1', { quorum: 1, downAfterMs: 300 });
  world.untilReady(1, 0);
  const platform = world.virtualWorld.createProcess('proxy');
  const log = createLogger({ platform, level: 'warning', file: '', role: 'P', format: 'redis' });
  const sentinels = [{ host: world.address('sentinel-1'), port: SENTINEL_PORT }];
  const settings = { sentinels, name: MASTER_NAME, host: '0.0.0.0', port: 6380, protectedMode: false };
  const proxy = new Proxy(platform, { ...settings, ...further }, log);
  proxy.start(() => undefined);
  world.until(() => proxy.master !== null);
  const clients = Array.from({ length: count }, (_, at) => new TestClient(world, `client-${at}`));
  world.advance(50);
  /** Each client sends the command at the same moment. */
  const callAll = (command: string): Reply[] => {
    for (const client of clients) client.send(command);
    world.until(() => clients.every(({ replies }) => replies.length > 0));
    return clients.flatMap(({ replies }) => replies.splice(0));
  };
  return { world, proxy, clients, callAll, links: world.service(MASTER).server.proxyLinks };
}

const PROXY_LOGIN = { masterUsername: 'proxy', masterPassword: 'secret' };

it('each client has its own address and login on the one link, and is killed alone', () => {
  const users = ['user proxy on >secret +@all ~*', 'user app on >word +get ~*'];
  const { world, clients, links } = start(3, [...users, 'slowlog-log-slower-than 0'], PROXY_LOGIN);
  const [first, second, third] = clients;
  const host = world.address('client-1');
  expect([links.count, links.clientCount]).toEqual([1, 3]);
  const info = second.call('CLIENT INFO') as string;
  expect(info).toMatch(new RegExp(` addr=${host}:\\d+ .* user=default `));
  expect([second.call('AUTH app word'), second.call('SET k v')]).toEqual(['OK', 'NOPERM']);
  expect(JSON.stringify(first.call('ACL LOG'))).toContain(`addr=${host}:`);
  expect(JSON.stringify(first.call('SLOWLOG GET 128'))).toContain(`"${host}:`);
  expect(first.call(`CLIENT KILL ${/ addr=(\S+)/.exec(info)![1]}`)).toBe('OK');
  world.advance(200);
  expect([second.replies, third.call('SET k v'), links.clientCount]).toEqual([['closed'], 'OK', 2]);
});

it('a forwarded address gives no local right', () => {
  const { world, clients, links } = start(1, ['enable-debug-command local']);
  expect(clients[0].call('PING')).toBe('PONG');
  const { connection } = [...world.service(MASTER).server.clients.all()].find(
    (client) => client.connection?.shownAddress !== undefined,
  )!;
  Object.assign(connection!, { shownAddress: '127.0.0.1:5000' });
  expect(clients[0].call('CLIENT INFO')).toContain(' addr=127.0.0.1:5000 ');
  expect([clients[0].call('DEBUG SLEEP 0'), links.count]).toEqual(['ERR', 1]);
});

it('without the right of its login the proxy gives each client a link, and the server shows the proxy', () => {
  const { world, clients, links } = start(2, ['user proxy on >secret +ping +role +info'], PROXY_LOGIN);
  expect(clients[0].call('CLIENT INFO')).toContain(` addr=${world.address('proxy')}:`);
  expect(links.count).toBe(0);
});

it('clients go on when the right is taken from the login of their link', () => {
  const { world, clients, links } = start(1, ['user proxy on >secret +@all'], PROXY_LOGIN);
  expect([clients[0].call('INCR n'), clients[0].call('ACL SETUSER proxy -client|unblock')]).toEqual([
    1,
    'OK',
  ]);
  expect([new TestClient(world, 'late').call('INCR n'), clients[0].call('INCR n')]).toEqual([2, 3]);
  expect(links.count).toBe(0);
});

it('a blocked client and a paused write stop no other client', () => {
  const { world, clients } = start(3);
  const [blocked, paused, other] = clients;
  blocked.send('BLPOP list 0');
  other.call('CLIENT PAUSE 10000 WRITE');
  paused.send('RPUSH list a');
  world.advance(200);
  expect([other.call('GET k'), blocked.replies, paused.replies]).toEqual([null, [], []]);
  other.call('CLIENT UNPAUSE');
  world.advance(50);
  expect([blocked.replies, paused.replies]).toEqual([[['list', 'a']], [1]]);
});

it('a dead link is replaced for all its clients, and nothing runs twice', () => {
  const { world, callAll } = start(3);
  callAll('INCR n');
  const { connection } = [...world.service(MASTER).server.clients.all()].find(
    (client) => client.connection?.shownAddress !== undefined,
  )!;
  const { link } = connection as unknown as { link: { connection: object } };
  Object.assign(link.connection, { write: () => undefined, tryWrite: () => 0 });
  expect(callAll('INCR n').toSorted()).toEqual([4, 5, 6]);
  expect(callAll('GET n')).toEqual(['6', '6', '6']);
});

it.each([
  ['reset', 'room for a few', 4],
  ['reset', 'no room', 0],
  ['dropped', 'room for a few', 4],
  ['dropped', 'no room', 0],
])('a link that is %s without the server knowing leaves no clients there, with %s', (fault, _, room) => {
  const { world, clients, callAll, links } = start(12);
  const { network } = world.virtualWorld;
  // Two clients stay idle. That leaves room for the two old sockets of the proxy itself, which only `tcp-keepalive` ends.
  const [blocked, subscriber] = clients.splice(0, 4);
  blocked.send('BLPOP list 0');
  subscriber.call('SUBSCRIBE news');
  clients[0].call(`CONFIG SET maxclients ${world.service(MASTER).server.clients.count + room}`);
  callAll('GET k');
  if (fault === 'reset') network.cut('proxy', MASTER, true);
  else network.drop('proxy', MASTER);
  expect(callAll('GET k')).toEqual(clients.map(() => null));
  world.advance(1000);
  // The subscriber may have missed messages, so the proxy has disconnected it.
  expect([links.count, links.clientCount]).toEqual([1, 9]);
  expect(clients[0].call('PUBSUB NUMSUB news')).toEqual(['news', 0]);
  clients[0].call('RPUSH list a');
  world.advance(50);
  expect(blocked.replies).toEqual([['list', 'a']]);
});

it('a server with much room drops the clients of a link that its proxy has given up', () => {
  const { world, callAll, links } = start(3);
  callAll('GET k');
  world.virtualWorld.network.cut('proxy', MASTER, true);
  callAll('GET k');
  expect([links.count, links.clientCount]).toEqual([1, 3]);
});

it('a full server keeps a link that is only idle', () => {
  const { world, callAll } = start(2);
  const ids = callAll('CLIENT ID');
  callAll('CONFIG SET maxclients 2');
  const { network } = world.virtualWorld.createProcess('late');
  const owner = { onConnect: () => undefined, onClose: () => undefined };
  new CommandLink(network, { host: world.address(MASTER), port: 6379 }, {}, owner).send(['PING'], null);
  world.advance(5000);
  expect(world.service(MASTER).server.statistics.rejectedConnections).toBe(1);
  expect(callAll('CLIENT ID')).toEqual(ids);
});

it('idle clients resume at a new master a few at a time, and one with a command passes them', () => {
  const { world, clients, callAll } = start(60);
  const { proxyLinks } = world.service(REPLICA).server;
  callAll('INCR n');
  world.advance(20);
  world.losePower(MASTER);
  world.until(() => proxyLinks.clientCount > 0);
  expect(clients[59].call('INCR n')).toBe(61);
  expect(proxyLinks.clientCount).toBeLessThan(40);
  world.until(() => proxyLinks.clientCount === 60);
});

it('a large reply is confirmed with the next command, or soon without one', () => {
  const { world, clients } = start(1);
  const { statistics } = world.service(MASTER).server;
  const memoryBytes = (): number =>
    Number(/sessions_memory:(\d+)/.exec(world.call(MASTER, 'INFO', 'sessions') as string)![1]);
  clients[0].call('SETRANGE k 50000 x');
  const before = statistics.totalReadsProcessed;
  for (let count = 0; count < 20; count++) clients[0].call('GET k');
  expect(statistics.totalReadsProcessed - before).toBeLessThan(35);
  world.advance(20);
  expect(memoryBytes()).toBeLessThan(1000);
});

it('a command that waits behind the upload of another client is not on a dead link', () => {
  const { world, clients, callAll } = start(2);
  callAll('INCR n');
  const ids = callAll('CLIENT ID');
  const { connection } = world.service(MASTER).server.clients.find(ids[0] as number)!;
  const { handler } = (connection as VirtualConnection).link.connection;
  const deliver = handler.onData.bind(handler);
  let queued = Buffer.alloc(0);
  handler.onData = (chunk) => void (queued = Buffer.concat([queued, chunk]));
  clients[0].send(`SET k ${'x'.repeat(20_000)}`);
  world.advance(20);
  clients[1].send('INCR n');
  for (; queued.length > 0; world.advance(500)) {
    deliver(queued.subarray(0, 1000));
    queued = queued.subarray(1000);
  }
  handler.onData = deliver;
  expect(clients.map(({ replies }) => replies.shift())).toEqual(['OK', 3]);
  expect(callAll('CLIENT ID')).toEqual(ids);
});

it.each([false, true])('a hold that has ended leaves no deadline; after an earlier wait: %s', (hasWaited) => {
  const { world, clients, callAll } = start(1, [], { maxWaitMs: 4000 });
  const [client] = clients;
  callAll('INCR n');
  if (hasWaited) world.virtualWorld.network.cut('proxy', MASTER);
  callAll('INCR n');
  world.advance(2000);
  const { pubsub } = world.member('sentinel-1').service!.server;
  pubsub.publish('+try-failover', `master ${MASTER_NAME} ${world.address(MASTER)} 6379`);
  world.advance(20);
  client.send('INCR n');
  client.send('BLPOP list 0');
  world.advance(1000);
  expect(client.replies).toEqual([]);
  world.advance(5000);
  expect(client.replies).toEqual([3]);
});

it('the proxy does not collect a large command of a client that has to log in', () => {
  const { world, clients } = start(1, ['user proxy on >secret +@all'], PROXY_LOGIN);
  clients[0].call('CONFIG SET requirepass word');
  let received = '';
  const connection = world.virtualWorld.createProcess('late').network.connect(
    { host: world.address('proxy'), port: 6380 },
    {},
    {
      onConnect: () => connection.write(Buffer.from('*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1000000\r\n')),
      onData: (chunk) => (received += String(chunk)),
      onDrain: () => undefined,
      onEnd: () => (received += 'end'),
      onClose: () => undefined,
    },
  );
  world.advance(50);
  expect(received).toBe('-ERR Protocol error: unauthenticated bulk length\r\nend');
});

/** A client that sends its commands, and reads nothing until its connection is resumed. */
function connectWithoutReading(world: SimulatedSentinels, commands: string) {
  const seen = { bytes: 0 };
  const connection = world.virtualWorld.createProcess('stuck').network.connect(
    { host: world.address('proxy'), port: 6380 },
    {},
    {
      onConnect: () => {
        connection.pause();
        connection.write(Buffer.from(commands));
      },
      onData: (chunk) => (seen.bytes += chunk.length),
      onDrain: () => undefined,
      onEnd: () => connection.end(),
      onClose: () => undefined,
    },
  );
  world.advance(100);
  return { connection, seen };
}

it.each([
  ['a shared link', '+@all'],
  ['a link of its own', '+@all -client|unblock'],
])(
  'a subscriber that does not read loses its place at the proxy when the server drops it from %s',
  (_, rights) => {
    const lines = [`user proxy on >secret ${rights}`, 'client-output-buffer-limit pubsub 1mb 0 0'];
    const { world, proxy, clients } = start(1, lines, PROXY_LOGIN);
    connectWithoutReading(world, 'SUBSCRIBE news\r\n');
    const publish = () => clients[0].call(`PUBLISH news ${'x'.repeat(100_000)}`);
    while (publish() === 1) world.advance(10);
    expect(proxy.counters.clients).toBe(2);
    world.advance(60_000);
    expect([proxy.counters.clients, publish()]).toEqual([1, 0]);
  },
);

it.each(['', 'QUIT\r\n'])('a client that reads late gets its whole reply; its last command: %j', (last) => {
  const { world, clients } = start(1);
  clients[0].call('SETRANGE large 4999999 x');
  const { connection, seen } = connectWithoutReading(world, `GET large\r\n${last}`);
  world.advance(90_000);
  connection.resume();
  world.advance(1000);
  expect(seen.bytes).toBe(5_000_000 + `$5000000\r\n\r\n${last === '' ? '' : '+OK\r\n'}`.length);
});

it('the writes of a turn share one mark, from which the next master answers each client', () => {
  const { world, clients, callAll } = start(20);
  const { history } = world.service(MASTER).replication;
  callAll('SET k v');
  const { offset } = history;
  callAll('SET k v');
  const bytesOfSet = '*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n'.length;
  const taggedReplyBytes = '12:@=xyz\r\n+OK\r\n'.length;
  expect((history.offset - offset) / clients.length).toBeLessThan(bytesOfSet + taggedReplyBytes + 20);
  expect(callAll('WAIT 1 0')).toEqual(clients.map(() => 1));

  world.virtualWorld.network.partitionOneWay([MASTER], ['proxy']);
  for (const client of clients) client.send('INCR n');
  world.advance(20);
  world.losePower(MASTER);
  world.until(() => clients.every(({ replies }) => replies.length > 0));
  expect(new Set(clients.flatMap(({ replies }) => replies.splice(0)))).toEqual(
    new Set(clients.map((_, at) => at + 1)),
  );
  expect(clients[0].call('GET n')).toBe('20');
});

it('a proxy of 0.6.0 or earlier is refused with the upgrade step', () => {
  const proxy = new SessionWorld().start('a', null).connect('a');
  for (const command of [['OPEN'], ['VERSION', 2], ['SHARES', 1], ['SHARE', 1, 'name']])
    expect(JSON.stringify(proxy.call('SESSION', ...command))).toMatch(/OLDRELEASE .*one release at a time/);
});

it('a shared mark with random damage leaves whole replies, or is refused', () => {
  const random = new SeededRandom(String(SEED));
  const mark = 'session  \0\0\0\x01\x02\0\x02\x02\x0c4::1\r\n4::2\r\n\0\0\0\x01\x03\0\x03\x01\0';
  let refusedCount = 0;
  for (let run = 0; run < 1000; run++) {
    const table = new SessionTable({ 'session-max-memory': 1e6, 'session-max-reply-bytes': 1e4 });
    const { replies } = table.add('00000004', 'default');
    const bytes = Buffer.from(mark, 'latin1');
    if (run > 0) bytes[9 + random.integer(bytes.length - 9)] = random.integer(run % 2 === 0 ? 256 : 5);
    if (!applySharedMark(table, bytes, 0, bytes.length)) refusedCount++;
    const kept = replies.repliesFrom(replies.first);
    expect(kept).toHaveLength(replies.last + 1 - replies.first);
    if (run === 0) expect(kept.map(String)).toEqual([':1\r\n', ':2\r\n', '+OK\r\n']);
  }
  expect(refusedCount).toBeGreaterThan(200);
});
