/** The proxy of a cluster looks like one server: the commands that it splits, joins or answers itself. */
import { beforeEach, describe, expect, it } from 'vitest';
import { Kind } from '../../../../../src/proxy/commands/kinds.js';
import { kindOfName } from '../../../../../src/proxy/commands/command-table.js';
import {
  firstKeyIndex,
  NO_SLOT,
  slotOfPlainCommand,
} from '../../../../../src/proxy/cluster/commands/command-slot.js';
import { SeededRandom } from '../../../../../src/base/platform/virtual/index.js';
import { encodeCommand, requestOf } from '../../../../../src/base/resp/command-writer.js';
import { keySlot } from '../../../../../src/base/resp/key-slot.js';
import { Sequences } from '../../../../integration/proxy/random/sequences.js';
import { SEED } from '../../../../support/fixed-seeds.js';
import { ProxiedCluster, type VirtualClient } from '../../../../support/proxied-cluster.js';
import { ErrorReply } from '../../../../support/resp.js';

let cluster: ProxiedCluster;
let client: VirtualClient;

beforeEach(() => {
  cluster = new ProxiedCluster({ replicas: 0 });
  client = cluster.connect();
});

it("finds the first key where the server's key specifications do", () => {
  const { commands } = cluster.world.service('m1').server;
  const sequences = new Sequences(commands.all(), new SeededRandom(String(SEED)));
  for (let count = 0; count < 5000; count++) {
    const { words } = sequences.fromTable();
    const request = requestOf(words);
    const { routingKeys, spec } = commands.findCalled(request)!;
    const { positions, count: keyCount } = routingKeys.find(request);
    // The arguments do not fit the specification.
    if (keyCount === 0 && (spec.keys?.length ?? 0) > 0) continue;
    const named = kindOfName(Buffer.from(words[0]), 0, words[0].length);
    const keys = positions.slice(0, keyCount);
    const index = firstKeyIndex(words[0], words);
    expect(keyCount === 0 ? [-1] : keys, words.join(' ')).toContain(index);
    const slot = named <= Kind.Write ? slotOfPlainCommand(encodeCommand(words), 0) : NO_SLOT;
    expect([NO_SLOT, keySlot(words[index] ?? '')], words.join(' ')).toContain(slot);
  }
});

describe('keys in several slots', () => {
  it('are split for MGET, MSET, DEL and their like, in order and with duplicates', () => {
    expect(
      client.pipeline(
        'MSET a 1 b 2 c 3 a 4',
        'MGET c a x b a',
        'EXISTS a a b x',
        'TOUCH a b',
        'DEL a a b',
        'UNLINK c x',
      ),
    ).toEqual(['OK', ['3', '4', null, '2', '4'], 3, 2, 2, 1]);
  });

  it('give CROSSSLOT with a hint for other commands', () => {
    for (const reply of client.pipeline('RENAME a b', 'MSETNX a 1 b 2', 'BLPOP a b 0', [
      'EVAL',
      'return 1',
      '2',
      'a',
      'b',
    ]))
      expect(reply).toEqual(new ErrorReply(expect.stringMatching(/^CROSSSLOT .* hash tag/)));
  });

  it('give the error of one server if a value is missing', () => {
    expect(client.call('MSET a 1 b')).toEqual(
      new ErrorReply("ERR wrong number of arguments for 'mset' command"),
    );
  });

  it('give CROSSSLOT with the flag for MSET by default, and are split for the other commands', () => {
    const usual = new ProxiedCluster({ replicas: 0, settings: { splitCommands: undefined } }).connect();
    expect(usual.call('MSET a 1 b 2')).toEqual(
      new ErrorReply(expect.stringMatching(/^CROSSSLOT .* hash tag.* --split-commands yes/)),
    );
    expect(usual.codes('MSET a 1 {a}2 2', 'MGET a b', 'DEL {a}2 b')).toEqual(['OK', ['1', null], 1]);
  });

  it('give CROSSSLOT if splitting is off', () => {
    const strict = new ProxiedCluster({ replicas: 0, settings: { splitCommands: false } }).connect();
    expect(strict.codes('MSET a 1 b 2', 'MGET a b', 'MSET {a}1 1 {a}2 2')).toEqual([
      'CROSSSLOT',
      'CROSSSLOT',
      'OK',
    ]);
  });

  it('give PARTIAL if only some pieces of a write fail', () => {
    cluster.world.call('m1', 'CONFIG', 'SET', 'maxmemory', '1');
    expect(client.codes('MSET a 1 b 2', 'MSET b 1 {b}2 2', 'MGET a b')).toEqual([
      'PARTIAL',
      'OOM',
      ['1', null],
    ]);
  });
});

describe('a transaction', () => {
  it('runs in the slot of its first key, command by command or in one pipeline', () => {
    const commands = ['MULTI', 'PING', 'INCR a', 'INCR {a}2', 'EXEC'];
    expect(commands.map((command) => client.call(command))).toEqual([
      'OK',
      'QUEUED',
      'QUEUED',
      'QUEUED',
      ['PONG', 1, 1],
    ]);
    expect(client.pipeline(...commands).at(-1)).toEqual(['PONG', 2, 2]);
  });

  it.each(['INCR b', 'MGET a b', 'FLUSHALL', 'SUBSCRIBE news'])('fails with %s', (command) => {
    expect(client.codes('MULTI', 'INCR a', command, 'EXEC', 'GET a')).toEqual([
      'OK',
      'QUEUED',
      'CROSSSLOT',
      'EXECABORT',
      null,
    ]);
  });

  it('tells at EXEC why the server has refused a command that had got QUEUED', () => {
    const replies = ['MULTI', 'INCR a', 'GET', 'EXEC', 'GET a'].map((command) => client.call(command));
    expect(replies.slice(3)).toEqual([
      new ErrorReply(
        "EXECABORT Transaction discarded because of: wrong number of arguments for 'get' command",
      ),
      null,
    ]);
  });

  it('does not begin for a user without the right', () => {
    client.pipeline('ACL SETUSER app on >pw ~* +@all -multi', 'AUTH app pw');
    expect(client.codes('MULTI')).toEqual(['NOPERM']);
  });

  it('gives null after a change of a watched key, and after a move of its slot', () => {
    const attempt = (disturb: () => void): unknown => {
      client.pipeline('WATCH a');
      disturb();
      return client.pipeline('MULTI', 'INCR a', 'EXEC').at(-1);
    };
    expect(attempt(() => undefined)).toEqual([1]);
    expect(attempt(() => cluster.connect().call('INCR a'))).toBe(null);
    expect(attempt(() => (cluster.moveAtomically('a', 'm1'), cluster.world.advance(500)))).toBe(null);
    expect(attempt(() => undefined)).toEqual([3]);
  });

  it('fails after WATCH in two slots, and forgets WATCH at DISCARD', () => {
    expect(client.codes('WATCH a', 'WATCH b', 'MULTI', 'INCR a', 'EXEC')).toEqual([
      'OK',
      'CROSSSLOT',
      'OK',
      'QUEUED',
      'EXECABORT',
    ]);
    client.pipeline('WATCH a', 'MULTI', 'DISCARD', 'INCR a');
    expect(client.pipeline('MULTI', 'INCR a', 'EXEC').at(-1)).toEqual([2]);
  });
});

describe('commands for all shards', () => {
  const keys = Array.from({ length: 60 }, (_, index) => `key${index}`).sort();
  const scan = (between: (step: number) => void): string[] => {
    const found = new Set<string>();
    for (let cursor = '0', step = 0; step === 0 || cursor !== '0'; step++) {
      const [next, own] = client.call(`SCAN ${cursor} COUNT 5`) as [string, string[]];
      expect(Number.isSafeInteger(Number(next))).toBe(true);
      for (const key of own) found.add(key);
      cursor = next;
      if (cursor !== '0') between(step);
    }
    return [...found].sort();
  };

  beforeEach(() => void client.call(['MSET', ...keys.flatMap((key) => [key, '1'])]));

  it('join their replies', () => {
    expect((client.call('KEYS *') as string[]).sort()).toEqual(keys);
    expect(scan(() => undefined)).toEqual(keys);
    expect(keys).toContain(client.call('RANDOMKEY'));
    const info = client.call('INFO') as string;
    for (const line of ['redis_mode:standalone', 'role:master', 'cluster_enabled:0', 'db0:keys=60,'])
      expect(info).toContain(line);
    expect(client.pipeline('DBSIZE', 'FLUSHALL', 'DBSIZE', 'RANDOMKEY')).toEqual([60, 'OK', 0, null]);
  });

  it.each(['whole', 'by keys', 'left open'])('miss no key in a scan while slots move: %s', (way) => {
    const move = (step: number): void => {
      if (step !== 6) return;
      for (const key of keys.slice(0, 12)) {
        const source = cluster.ownerOf(key);
        const target = cluster.masters.filter((name) => name !== source)[key.length % 2];
        if (way === 'whole') cluster.moveAtomically(key, target);
        else cluster.moveByKeys(key, target, undefined, way === 'by keys' ? 4 : 3);
        cluster.world.advance(60);
        if (way === 'left open') return;
      }
    };
    expect(scan(move)).toEqual(keys);
    expect((client.call('KEYS *') as string[]).sort()).toEqual(keys);
  });

  it('leave a client only the connections that it has used', () => {
    const other = cluster.connect();
    other.pipeline('GET a', 'INFO', 'DBSIZE');
    client.connection.end();
    cluster.world.advance(50);
    const countAt = (name: string): number => cluster.world.service(name).server.proxyLinks.clientCount;
    expect(cluster.masters.map(countAt)).toEqual([0, 0, 1]);
  });

  it('open one connection for the commands with which a library connects, and close it if no key needs it', () => {
    const servers = cluster.masters.map((name) => cluster.world.service(name).server);
    const countConnections = (): number =>
      Number(/total_connections_received:(\d+)/.exec(client.call('INFO stats') as string)?.[1]);
    cluster.world.advance(1000);
    const before = countConnections();
    const others = [cluster.connect(), cluster.connect(), cluster.connect()];
    for (const other of others) other.pipeline('CLIENT SETINFO lib-name a', 'INFO');
    expect(countConnections() - before).toBe(3);
    for (const other of others) other.call('GET a');
    client.connection.end();
    cluster.world.advance(1100);
    expect(servers.map(({ proxyLinks }) => proxyLinks.clientCount)).toEqual([0, 0, 3]);
  });

  it('join the logs of denials', () => {
    client.pipeline('ACL SETUSER app on >pw +@all', 'AUTH app pw', 'GET a', 'GET b', 'GET c');
    expect(client.call('ACL LOG')).toHaveLength(3);
    expect(client.pipeline('ACL LOG RESET', 'ACL LOG')).toEqual(['OK', []]);
  });

  it('give INFO only to a user with the right', () => {
    expect(client.codes('ACL SETUSER app on >pw +@all -info', 'AUTH app pw', 'INFO').at(-1)).toBe('NOPERM');
  });

  it('reach the replicas with settings and users, and name a node that is away', () => {
    const { world } = (cluster = new ProxiedCluster({ replicas: 1 }));
    client = cluster.connect();
    expect(client.codes('CONFIG SET timeout 77', 'CONFIG SET nonsense 1')).toEqual(['OK', 'ERR']);
    for (const name of world.names)
      expect(world.call(name, 'CONFIG', 'GET', 'timeout')).toEqual(['timeout', '77']);
    expect(client.pipeline('MSET a 1 b 1', 'WAIT 1 1000')).toEqual(['OK', 1]);
    world.kill('r2-1');
    expect(client.call('ACL SETUSER app on')).toEqual(
      new ErrorReply(expect.stringMatching(`^PARTIAL .* ${world.address('r2-1')}:6379`)),
    );
    expect(client.pipeline('SET c 1', 'WAIT 1 50')).toEqual(['OK', 0]);
  });
});

describe('scripts', () => {
  const source = "return redis.call('INCR', KEYS[1])";

  it('are at every shard after SCRIPT LOAD and after EVAL, until SCRIPT FLUSH', () => {
    const digest = client.call(['SCRIPT', 'LOAD', source]) as string;
    const calls = ['a', 'b', 'c'].map((key) => `EVALSHA ${digest} 1 ${key}`);
    expect(client.codes(...calls, 'SCRIPT FLUSH', ...calls)).toEqual([
      1,
      1,
      1,
      'OK',
      'NOSCRIPT',
      'NOSCRIPT',
      'NOSCRIPT',
    ]);
    expect(
      client.codes(['EVAL', source, '1', 'a'], ...calls, `SCRIPT EXISTS ${digest} ${'0'.repeat(40)}`),
    ).toEqual([2, 3, 2, 2, [1, 0]]);
  });

  it('as functions are loaded at every shard', () => {
    client.call([
      'FUNCTION',
      'LOAD',
      "#!lua name=own\nredis.register_function('one', function() return 1 end)",
    ]);
    expect(client.pipeline('FCALL one 1 a', 'FCALL one 1 b', 'FCALL one 0')).toEqual([1, 1, 1]);
  });

  it('as functions are deleted without an error if only some shards have them', () => {
    const library = "#!lua name=own\nredis.register_function('one', function() return 1 end)";
    cluster.world.call('m2', 'FUNCTION', 'LOAD', library);
    expect(client.codes('FUNCTION DELETE own', 'FCALL one 1 c', 'FUNCTION DELETE own')).toEqual([
      'OK',
      'ERR',
      'ERR',
    ]);
  });
});

describe('a connection', () => {
  it('has its login, protocol and name at each shard, whether it has used that before or not', () => {
    client.pipeline('GET a', 'ACL SETUSER app on >pw ~* +@all -set');
    const { map } = client.call('HELLO 3 AUTH app pw SETNAME own') as { map: [string, unknown][] };
    expect(Object.fromEntries(map)).toMatchObject({ mode: 'standalone', id: client.call('CLIENT ID') });
    expect(client.codes('SET a 1', 'SET b 1', 'HGETALL b', 'CLIENT GETNAME')).toEqual([
      'NOPERM',
      'NOPERM',
      { map: [] },
      'own',
    ]);
    expect(client.codes('RESET', 'SET a 1', 'HGETALL b')).toEqual(['RESET', 'OK', []]);
  });

  it('gets the replies of a standalone server', () => {
    expect(client.codes('CLUSTER INFO', 'SELECT 0', 'SELECT 1', 'ROLE', 'SHUTDOWN', 'EXEC')).toEqual([
      'ERR',
      'OK',
      'ERR',
      ['master', 0, []],
      'ERR',
      'ERR',
    ]);
    client.connection.write(
      Buffer.from(
        '\r\nCLIENT REPLY SKIP\r\nSET a 1\r\nCLIENT REPLY OFF\r\nSET b 2\r\nCLIENT REPLY ON\r\nMGET a b\r\nQUIT\r\n',
      ),
    );
    expect(client.take(4)).toEqual(['OK', ['1', '2'], 'OK']);
  });

  it.each([
    ['CLIENT REPLY SKIP; SUBSCRIBE denied', 0],
    ['CLIENT REPLY SKIP; PSUBSCRIBE denied*', 0],
    ['CLIENT REPLY SKIP; SSUBSCRIBE {b}denied', 0],
    ['CLIENT REPLY OFF; SUBSCRIBE; CLIENT REPLY ON', 1],
    ['CLIENT REPLY OFF; MULTI; SUBSCRIBE allowed; DISCARD; CLIENT REPLY ON', 1],
    ['CLIENT REPLY OFF; SUBSCRIBE allowed; UNSUBSCRIBE; CLIENT REPLY ON', 3],
  ])('mutes the errors of subscriptions, but not their confirmations: %s', (commands, replyCount) => {
    for (const name of ['m1', 'm2', 'm3'])
      cluster.world.call(name, 'ACL', 'SETUSER', 'default', 'resetchannels', '&allowed');
    client.pipeline('HELLO 3', 'SET a value');
    client.send(...commands.split('; '), 'GET a');
    expect(client.take(replyCount + 1).at(-1)).toBe('value');
  });

  it('has one id, by which it is listed, unblocked and killed', () => {
    const other = cluster.connect();
    const [, id] = other.pipeline('MGET a b c', 'CLIENT ID') as [unknown, number];
    expect((client.call(`CLIENT LIST ID ${id}`) as string).match(/^id=\d+/gm)).toEqual([`id=${id}`]);
    other.send('BLPOP a 0');
    cluster.world.advance(20);
    expect(client.call(`CLIENT UNBLOCK ${id}`)).toBe(1);
    expect(other.take(1)).toEqual([null]);
    expect(client.call(`CLIENT KILL ID ${id}`)).toBe(1);
    cluster.world.until(() => other.isClosed, 1000);
    expect(client.call('PING')).toBe('PONG');
  });

  it.each(['a', 'b', 'c'])('is listed as blocked at whichever shard it waits: %s', (key) => {
    const other = cluster.connect();
    const [, id] = other.pipeline('MGET a b c', 'CLIENT ID') as [unknown, number];
    other.send(`BLPOP ${key} 0`);
    cluster.world.advance(20);
    expect(client.call(`CLIENT LIST ID ${id}`)).toMatch(/ flags=b .* cmd=blpop /);
  });

  it('is idle only if it uses no shard', () => {
    client.pipeline('CONFIG SET timeout 1', 'GET a');
    for (let count = 0; count < 8; count++) {
      expect(client.call('GET b')).toBe(null);
      cluster.world.advance(400);
    }
    expect(client.call('INCR a')).toBe(1);
    cluster.world.until(() => client.isClosed, 5000);
  });

  it('is not idle during a slow upload', () => {
    client.pipeline('CONFIG SET timeout 2', 'GET a');
    for (const piece of ['*3\r\n$3\r\nSET\r\n$1\r\na\r\n$8\r\n', ...'12345678'.split(''), '\r\n']) {
      client.connection.write(Buffer.from(piece));
      cluster.world.advance(600);
    }
    expect(client.take(1)).toEqual(['OK']);
  });

  it('is closed for a command that is too large to keep', () => {
    const small = new ProxiedCluster({ replicas: 0, settings: { maxClientBytes: 100_000 } }).connect();
    expect(small.pipeline('SETRANGE a 300000 x', 'GET a')[1]).toHaveLength(300_001);
    expect(small.call(['SET', 'a', 'x'.repeat(300_000)])).toEqual(
      new ErrorReply('ERR Protocol error: too big request for the proxy'),
    );
  });
});

describe('messages', () => {
  it('come once, and PUBLISH counts the subscribers', () => {
    const other = cluster.connect();
    expect(client.pipeline('SUBSCRIBE news', 'PSUBSCRIBE *', 'PING')).toEqual([
      ['subscribe', 'news', 1],
      ['psubscribe', '*', 2],
      ['pong', ''],
    ]);
    expect(other.call('PUBLISH news 1')).toBe(2);
    cluster.world.advance(50);
    expect(client.received.splice(0)).toEqual([
      ['message', 'news', '1'],
      ['pmessage', '*', 'news', '1'],
    ]);
    expect(client.codes('GET a', 'UNSUBSCRIBE', 'PUNSUBSCRIBE', 'MGET a b c')).toEqual([
      'ERR',
      ['unsubscribe', 'news', 1],
      ['punsubscribe', '*', 0],
      [null, null, null],
    ]);
  });

  it('come once on a channel of keyspace events, whose subscribers count once', () => {
    const channel = '__keyspace@0__:a';
    client.pipeline(`SUBSCRIBE ${channel}`, 'PSUBSCRIBE __keyevent*');
    expect(
      cluster.connect().pipeline(`PUBLISH ${channel} 1`, `PUBSUB NUMSUB ${channel}`, 'PUBSUB NUMPAT'),
    ).toEqual([1, [channel, 1], 1]);
    cluster.world.advance(50);
    expect(client.received).toEqual([['message', channel, '1']]);
  });

  it('include the keyspace events and the commands of all shards', () => {
    const [other, monitor] = [cluster.connect(), cluster.connect()];
    client.pipeline('CONFIG SET notify-keyspace-events EA', 'SUBSCRIBE __keyevent@0__:set');
    monitor.call('MONITOR');
    other.call('MSET a 1 b 1 c 1');
    cluster.world.advance(20);
    expect(client.received.map((message) => (message as string[])[2]).sort()).toEqual(['a', 'b', 'c']);
    expect(monitor.received.filter((line) => (line as string).includes('"MSET"'))).toHaveLength(3);
  });

  it.each([2, 3])('of a shard channel follow its slot in RESP%i, if gaps are accepted', (protocol) => {
    cluster = new ProxiedCluster({ replicas: 0, settings: { closeSubscribers: false } });
    client = cluster.connect();
    const other = cluster.connect();
    client.pipeline(`HELLO ${protocol}`, 'SSUBSCRIBE a', 'SSUBSCRIBE b');
    cluster.moveAtomically('a', 'm2');
    cluster.world.advance(500);
    expect(other.call('SPUBLISH a 1')).toBe(1);
    const message = ['smessage', 'a', '1'];
    expect(client.take(1)).toEqual([protocol === 3 ? { push: message } : message]);
    client.send('SUNSUBSCRIBE');
    client.take(2);
    expect([other.call('SPUBLISH a 1'), client.call('MGET a b c')]).toEqual([0, [null, null, null]]);
  });

  it('invalidate the cache of a client for each shard, and after a move', () => {
    const other = cluster.connect();
    client.pipeline('HELLO 3', 'GET a', 'CLIENT TRACKING ON OPTIN', 'CLIENT CACHING yes', 'MGET a b');
    other.pipeline('SET a 1');
    other.pipeline('SET b 1');
    cluster.moveAtomically('c', 'm1');
    expect(client.take(3)).toEqual([['a'], ['b'], null].map((keys) => ({ push: ['invalidate', keys] })));
    expect(other.codes('CLIENT TRACKING ON REDIRECT 1')).toEqual(['ERR']);
  });
});
