/** The proxy of a cluster never answers for one shard as if for all. */
// Needs its own process, because hasFrozenValues also counts the snapshots that earlier files have abandoned.
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { hasFrozenValues } from '../../../../../src/data/keyspace/store/block-allocator.js';
import { Value } from '../../../../../src/data/keyspace/value.js';
import { ALL_SHARDS } from '../../../../../src/proxy/cluster/commands/broadcast-commands.js';
import { CONNECTIONS } from '../../../../../src/proxy/cluster/commands/client-id-commands.js';
import { SPLIT_STEPS } from '../../../../../src/proxy/cluster/commands/command-slot.js';
import { joinHistograms } from '../../../../../src/proxy/cluster/commands/stats-reply-merging.js';
import { NO_SLOTS, scopeOfCall } from '../../../../../src/base/resp/cluster-wide-script-commands.js';
import type { Command } from '../../../../../src/engine/server/dispatch/command.js';
import { ProxiedCluster, type VirtualClient } from '../../../../support/proxied-cluster.js';
import { ErrorReply, parseReply, type TestReply } from '../../../../support/resp.js';

let cluster: ProxiedCluster;
let client: VirtualClient;

beforeEach(() => {
  cluster = new ProxiedCluster({ replicas: 0 });
  client = cluster.connect();
});

const error = (pattern: RegExp): ErrorReply => new ErrorReply(expect.stringMatching(pattern));
const digests = (): unknown[] => cluster.masters.map((name) => cluster.world.call(name, 'DEBUG', 'DIGEST'));
const run = (source: string, ...args: string[]): TestReply => client.call(['EVAL', source, ...args]);

describe('the table of commands', () => {
  const words = (text: string): string[] => text.split(/\s+/);
  /** Each shard gives the same answer, or the command concerns only the connection. PING has a policy only to test all nodes. */
  const AT_ANY_SHARD = words(
    `ping echo time lolwut pfselftest publish swapdb select auth hello reset quit multi exec discard unwatch config|get
     function|list function|dump module|list acl|cat acl|dryrun acl|genpass acl|getuser acl|list acl|users acl|whoami
     client|caching client|getname client|getredir client|reply client|trackinginfo`,
  );
  /** The router has its own way to all shards for these. */
  const BY_STATE = words(
    `scan monitor subscribe unsubscribe psubscribe punsubscribe client|tracking client|setname client|setinfo client|capa
     client|no-evict client|no-touch`,
  );
  const commands = (): Command[] =>
    [...cluster.world.service('m1').server.commands.all()]
      .flatMap((command) => [...(command.subcommands?.values() ?? [command])])
      .filter(({ name, parent }) => name !== 'help' && parent?.name !== 'command');
  const policyOf = ({ spec }: Command): string | undefined =>
    spec.tips?.find((tip) => tip.startsWith('request_policy:'))?.split(':')[1];
  const isJoined = ({ fullName }: Command): boolean => ALL_SHARDS.has(fullName) || CONNECTIONS.has(fullName);
  const isKeyless = (command: Command): boolean => (command.spec.keys ?? []).length === 0;
  const callOf = ({ fullName, arity }: Command): string[] => {
    const names = fullName.split('|');
    return [...names, ...Array<string>(Math.max(0, Math.abs(arity) - names.length)).fill('0')];
  };

  it('has no command without a key that the proxy neither joins nor refuses, unless any shard can answer it', () => {
    const others = commands().filter(
      (command) =>
        isKeyless(command) &&
        !isJoined(command) &&
        ![...AT_ANY_SHARD, ...BY_STATE].includes(command.fullName),
    );
    for (const command of others)
      expect(client.call(callOf(command)), command.fullName).toEqual(
        error(/cannot be sent through|cluster support disabled/),
      );
    const spread = commands().filter((command) => policyOf(command) !== undefined);
    expect(spread.map(({ fullName }) => fullName).filter((name) => AT_ANY_SHARD.includes(name))).toEqual([
      'ping',
    ]);
  });

  it('has no command for several slots that is neither split nor refused', () => {
    const unsplit = commands().filter(
      (each) => policyOf(each) === 'multi_shard' && !SPLIT_STEPS.has(each.name),
    );
    expect(unsplit.map(({ name }) => name)).toEqual(['msetex']);
    expect(client.codes('MSETEX 2 a 1 b 2', 'DBSIZE')).toEqual(['CROSSSLOT', 0]);
  });

  it('has no command for all shards that a transaction runs', () => {
    const wide = commands().filter((each) => isJoined(each) || BY_STATE.includes(each.fullName));
    // A shard gets a script before its first call.
    for (const command of wide.filter(({ fullName }) => fullName !== 'script|load'))
      expect(
        client.codes('MULTI', 'SET a 1', callOf(command), 'EXEC', 'GET a').slice(2),
        command.fullName,
      ).toEqual(['CROSSSLOT', 'EXECABORT', null]);
  });

  it('has no command for all shards that a script runs', () => {
    const wide = commands().filter(
      (each) =>
        isKeyless(each) &&
        !each.deniedInScripts &&
        each.name !== 'ping' &&
        (isJoined(each) || policyOf(each)),
    );
    expect(wide.length).toBeGreaterThan(20);
    for (const command of wide) {
      expect(scopeOfCall(callOf(command)), command.fullName).not.toBe(NO_SLOTS);
      expect(run('return redis.call(unpack(ARGV))', '0', ...callOf(command)), command.fullName).toEqual(
        error(/^CROSSSLOT .* concerns all shards/),
      );
    }
  });
});

describe('a script', () => {
  const CLEAR =
    "for _, key in pairs(redis.call('KEYS', ARGV[1])) do redis.call('DEL', key) end return 'cleared'";
  const WRITES =
    "redis.call('RPUSH', KEYS[1], 'x') redis.call('DEL', KEYS[1] .. 'old') redis.call('SET', KEYS[1] .. 'new', 1) ";
  const fill = (): unknown[] => {
    client.pipeline(
      'MSET a 1 b 1 c 1',
      'RPUSH {b}list 1',
      'SET {b}listold 1 EX 1000',
      'SADD {b}set {c}1 b a',
    );
    return digests();
  };

  it.each([
    [CLEAR, '0', '*'],
    [CLEAR, '1', '{b}list', '{a}*'],
    [`${WRITES} redis.pcall('scan', 0) return 1`, '1', '{b}list'],
    [`${WRITES} local call = redis.call pcall(call, "FLUSHALL") return 1`, '1', '{b}list'],
    [`${WRITES} return redis.call(ARGV[1])`, '1', '{b}list', 'dbsize'],
    [`${WRITES} return redis.call('random' .. 'key')`, '1', '{b}list'],
    [`${WRITES} return redis.call(unpack(cjson.decode(ARGV[1])))`, '1', '{b}list', '["keys", "*"]'],
    [`${WRITES} local run = redis['call'] return run(string.reverse('nacs'), 0)`, '1', '{b}list'],
    ["for _, key in ipairs(ARGV) do redis.pcall('DEL', key) end return 1", '0', 'b', 'a', 'c'],
    ["for _, key in ipairs(ARGV) do redis.call('DEL', key) end", '1', '{f}', 'b', 'a'],
  ])('that needs other shards gets an error and changes nothing: %s', (source, ...args) => {
    const before = fill();
    expect(run(source, ...args)).toEqual(error(/Nothing was changed/));
    expect(digests()).toEqual(before);
  });

  it('is taken back whatever the size and the type of its keys', () => {
    const write = `for i = ARGV[1], ARGV[2] do local text = string.rep('x', 2000) .. i
      redis.call('APPEND', '{b}string', text) redis.call('LPUSH', '{b}list', text) redis.call('SADD', '{b}set', text)
      redis.call('HSET', '{b}hash', i % 600, text) redis.call('ZADD', '{b}sorted', i, text) redis.call('XADD', '{b}stream', '*', 'a', text) end`;
    expect(run(write, '1', 'b', '1', '600')).toBeNull();
    const before = digests();
    expect(
      run(
        `${write} redis.call('DEL', '{b}set', '{b}sorted') redis.call('KEYS', '*')`,
        '1',
        'b',
        '601',
        '610',
      ),
    ).toEqual(error(/Nothing was changed/));
    expect([digests(), hasFrozenValues()]).toEqual([before, false]);
  });

  describe('that changes a few elements of large keys', () => {
    const FILL = `for i = 1, 600 do local text = 'element' .. i
      redis.call('RPUSH', '{b}l', text) redis.call('LPUSH', '{b}m', text) redis.call('SADD', '{b}s', text)
      redis.call('HSET', '{b}h', text, i) redis.call('ZADD', '{b}z', i / 7, text) end redis.call('EXPIRE', '{b}z', 1000)`;
    const CALLS =
      'local call = redis.pcall for _, words in ipairs(cjson.decode(ARGV[1])) do call(unpack(words)) end';
    const commands = (text: string): string[][] => text.split(/,\s+/).map((each) => each.split(' '));
    const REVERSED = commands(
      `LPUSH {b}l x y, RPUSH {b}l x, LPOP {b}l 5, RPOP {b}l 3, RPOP {b}l, LPOP {b}l 1 1, RPOPLPUSH {b}l {b}m, LMOVE {b}l {b}m LEFT RIGHT,
       LMOVE {b}l {b}m UP LEFT, SADD {b}s x element1, SREM {b}s element2 y, HSET {b}h x 1 element1 2 x 3, HSET {b}h x 1 y,
       HDEL {b}h element2 element3 y, HINCRBY {b}h element4 1, ZADD {b}z GT 9 element1 inf x, ZINCRBY {b}z 0.1 element9, ZREM {b}z element8,
       ZPOPMIN {b}z, ZPOPMAX {b}z 3, ZREMRANGEBYRANK {b}z -9 -5, ZREMRANGEBYSCORE {b}z (3 5, EXPIRE {b}z 5, PEXPIRE {b}l 5000`,
    );
    const COPIED = commands(
      `RPOPLPUSH {b}l {b}l, RPOPLPUSH {b}l {b}s, LPOP {b}m 1500, ZPOPMAX {b}z x, ZREMRANGEBYSCORE {b}z x 1, EXPIRE {b}z 0,
       HEXPIRE {b}h 100 FIELDS 1 element1, RENAME {b}s {b}l`,
    );
    const state = (): unknown[] => [digests(), client.call(['PEXPIRETIME', '{b}z'])];

    beforeEach(() => void run(FILL, '1', 'b'));

    it('freezes none of them', () => {
      const freeze = vi.spyOn(Value.prototype, 'freeze');
      onTestFinished(() => freeze.mockRestore());
      expect(run(CALLS, '1', 'b', JSON.stringify(REVERSED))).toBeNull();
      expect(freeze.mock.calls.length).toBe(0);
      run(CALLS, '1', 'b', JSON.stringify(COPIED));
      expect(freeze.mock.calls.length).toBeGreaterThan(0);
    });

    it('is taken back, also if other writes follow', () => {
      const before = state();
      const mixed = COPIED.map((words) => [...REVERSED, words, ...REVERSED]);
      const many = Array.from({ length: 8 }, () => REVERSED).flat();
      for (const writes of [REVERSED, ...mixed, many]) {
        const calls = JSON.stringify([...writes, ['GET', 'a']]);
        expect(run(CALLS, '1', 'b', calls)).toEqual(error(/Nothing was changed/));
        expect(state(), calls).toEqual(before);
      }
    });

    it('leaves a replica equal to its master', () => {
      const { world } = (cluster = new ProxiedCluster({ replicas: 1 }));
      client = cluster.connect();
      run(FILL, '1', 'b');
      const stateOf = (name: string): unknown[] => [
        world.call(name, 'DEBUG', 'DIGEST'),
        world.service(name).server.keyspace.databases[0].get('{b}z')?.expiresAtMs,
      ];
      const offsetOf = (name: string): number => world.service(name).server.propagation.streamOffset;
      const before = stateOf('m1');
      const mixed = COPIED.map((words) => [...REVERSED, words, ...REVERSED]);
      for (const source of [CALLS, `redis.set_repl(redis.REPL_NONE) ${CALLS}`]) {
        for (const writes of [REVERSED, ...mixed]) {
          const calls = JSON.stringify([...writes, ['GET', 'a']]);
          expect(run(source, '1', 'b', calls)).toEqual(error(/Nothing was changed/));
          const offset = offsetOf('m1');
          world.advance(20);
          expect(offsetOf('r1-1')).toBeGreaterThanOrEqual(offset);
          expect([stateOf('m1'), stateOf('r1-1')], calls).toEqual([before, before]);
        }
      }
    });
  });

  describe('that appends to a large stream', () => {
    const APPEND = `local call = redis.call
      for i = 1, ARGV[1] do call('XADD', KEYS[1], 'MAXLEN', ARGV[2], ARGV[3], '*', 'field' .. i % 3, string.rep('x', 50)) end
      call('XTRIM', KEYS[1], 'MAXLEN', ARGV[2], ARGV[3])`;

    beforeEach(() => {
      run(APPEND, '1', 'b', '1000', '=', '1000');
      client.pipeline('XGROUP CREATE b group 0', 'XREADGROUP GROUP group reader COUNT 3 STREAMS b >');
    });

    it('freezes it only when entries are trimmed', () => {
      const freeze = vi.spyOn(Value.prototype, 'freeze');
      onTestFinished(() => freeze.mockRestore());
      expect(run(APPEND, '1', 'b', '3', '~', '1000')).toBeNull();
      expect(freeze.mock.calls.length).toBe(0);
      run(APPEND, '1', 'b', '300', '~', '1000');
      expect(freeze.mock.calls.length).toBe(1);
    });

    it('is taken back exactly, also if other writes follow', () => {
      const before = client.call('DUMP b');
      const others = [
        '',
        "call('DEL', KEYS[1])",
        "call('EXPIRE', KEYS[1], 5)",
        "call('XTRIM', KEYS[1], 'MINID', '9999999999999')",
      ];
      for (const limits of ['1 ~ 1000', '1 = 1000', '2 = 1001', '600 ~ 9000', '600 ~ 1000']) {
        for (const other of others) {
          const reply = run(`${APPEND} ${other} call('GET', 'a')`, '1', 'b', ...limits.split(' '));
          expect(reply).toEqual(error(/Nothing was changed/));
          expect(client.pipeline('DUMP b', 'TTL b'), `${limits} ${other}`).toEqual([before, -1]);
        }
      }
      expect(hasFrozenValues()).toBe(false);
    });
  });

  it('is taken back at the replicas too, also as a function', () => {
    const { world } = (cluster = new ProxiedCluster({ replicas: 1 }));
    client = cluster.connect();
    const before = fill();
    const functions = `redis.register_function('wide', function(KEYS) ${WRITES} return redis.call('DBSIZE') end)
      redis.register_function('narrow', function(KEYS) return redis.call('LLEN', KEYS[1]) end)`;
    client.call(['FUNCTION', 'LOAD', `#!lua name=own\n${functions}`]);
    expect(client.codes('FCALL wide 1 {b}list', 'FCALL narrow 1 {b}list')).toEqual(['CROSSSLOT', 1]);
    world.advance(20);
    expect(world.call('r1-1', 'DEBUG', 'DIGEST')).toBe(before[0]);
  });

  it('is told if its earlier calls cannot be taken back', () => {
    expect(run("redis.call('PUBLISH', 'a', 1) return redis.call('DBSIZE')", '0')).toEqual(
      error(/have taken effect/),
    );
  });

  it('may list the keys of its own hash tag, ask for the version, and have a call that it does not reach', () => {
    fill();
    expect(run(CLEAR, '1', '{b}list', '{b}*')).toBe('cleared');
    expect(client.call('DBSIZE')).toBe(3);
    expect(run("return redis.call('INFO', 'server')", '0')).toContain('redis_version');
    expect(
      run("if ARGV[1] then return redis.call('KEYS', '*') end return redis.call('INCR', KEYS[1])", '1', 'a'),
    ).toBe(2);
  });

  it("keeps Redis's behavior at a node", () => {
    fill();
    expect(cluster.world.call('m1', 'EVAL', CLEAR, 0, '*')).toBe('cleared');
    expect(client.call('DBSIZE')).toBe(2);
  });

  it('is judged by its source before nodes that do not guard it', () => {
    cluster = new ProxiedCluster({ replicas: 0, isEarlierRelease: true });
    client = cluster.connect();
    const before = fill();
    const digest = client.call(['SCRIPT', 'LOAD', CLEAR]) as string;
    const refused = [
      ['EVAL', `${WRITES} ${CLEAR}`, '1', '{b}list', '*'],
      ['EVALSHA', digest, '0', '*'],
      ['EVAL', 'return redis.pcall(ARGV[1])', '0', 'flushall'],
      ['EVAL_RO', 'return redis.call ( "scan", 0, "match", "page:*")', '1', '{b}'],
    ];
    expect(client.codes(...refused)).toEqual(refused.map(() => 'CROSSSLOT'));
    expect(client.codes('MULTI', refused[0], 'EXEC')).toEqual(['OK', 'CROSSSLOT', 'EXECABORT']);
    expect(digests()).toEqual(before);
    expect(client.call(`EVALSHA ${digest} 1 {b} {b}*`)).toBe('cleared');
    expect(
      run("-- redis.call('KEYS', '*')\nreturn redis.call('HSET', KEYS[1], 'keys', 'info')", '1', 'h'),
    ).toBe(1);
  });
});

describe('reports', () => {
  const fieldsOf = (reply: TestReply): Record<string, TestReply> =>
    Array.isArray(reply)
      ? Object.fromEntries(
          reply.flatMap((name, at) => (at % 2 === 0 ? [[name as string, reply[at + 1]]] : [])),
        )
      : Object.fromEntries((reply as { map: [string, TestReply][] }).map);

  it.each([2, 3])('count the keys and the calls of all shards in RESP%i', (protocol) => {
    client.pipeline(`HELLO ${protocol}`, 'SET a 1', 'SET b 1', 'SET c 1', 'SET {c}2 1');
    const own = fieldsOf(cluster.world.call('m1', 'MEMORY', 'STATS') as TestReply);
    const joined = fieldsOf(client.call('MEMORY STATS'));
    expect(Object.keys(joined)).toEqual(Object.keys(own));
    expect([joined['keys.count'], joined['startup.allocated']]).toEqual([
      4,
      3 * Number(own['startup.allocated']),
    ]);
    expect(fieldsOf(fieldsOf(client.call('LATENCY HISTOGRAM set')).set).calls).toBe(4);
  });

  it('add the buckets of histograms that have different bounds', () => {
    const histogram = (calls: number, ...buckets: number[]): Buffer =>
      Buffer.from(
        `*2\r\n$3\r\nget\r\n*4\r\n$5\r\ncalls\r\n:${calls}\r\n$1\r\nh\r\n*${buckets.length}\r\n${buckets.map((n) => `:${n}\r\n`).join('')}`,
      );
    expect(parseReply(joinHistograms([histogram(5, 1, 2, 8, 5), histogram(1, 4, 1)]))?.value).toEqual([
      'get',
      ['calls', 6, 'h', [1, 2, 4, 3, 8, 6]],
    ]);
  });

  it('have the latency events of all shards, until they are reset at all', () => {
    client.call('CONFIG SET latency-monitor-threshold 1');
    const sample = (name: string, event: string, ms: number): void => {
      const { server } = cluster.world.service(name);
      server.latencyMonitor.record(event, ms, server.nowMs);
      cluster.world.advance(1500);
    };
    sample('m2', 'command', 70);
    sample('m3', 'command', 20);
    sample('m3', 'fork', 5);
    const time = expect.any(Number);
    expect(client.call('LATENCY LATEST')).toEqual(
      expect.arrayContaining([
        ['command', time, 20, 70],
        ['fork', time, 5, 5],
      ]),
    );
    expect(client.call('LATENCY HISTORY command')).toEqual([
      [time, 70],
      [time, 20],
    ]);
    expect(client.call('LATENCY GRAPH fork')).toContain(`# ${cluster.world.address('m3')}:`);
    expect((client.call('LATENCY DOCTOR') as string).match(/^# /gm)).toHaveLength(3);
    expect(client.codes('LATENCY RESET', 'LATENCY LATEST', 'LATENCY GRAPH fork')).toEqual([3, [], 'ERR']);
  });
});

describe('nothing is missed silently:', () => {
  it('EXEC fails if a watched key has been made at the target of its slot', () => {
    client.pipeline('SET {b}old 1', 'WATCH {b}lock');
    cluster.moveByKeys('b', 'm2', undefined, 2);
    cluster.world.advance(20);
    cluster.connect().call('SET {b}lock 1');
    expect(client.pipeline('MULTI', 'INCR {b}old', 'EXEC').at(-1)).toBe(null);
  });

  it('an invalidation follows the split read that has its key', () => {
    client.pipeline('HELLO 3', 'CLIENT TRACKING ON', 'MSET a old b old');
    cluster.world.pause('m1');
    client.send('MGET a b');
    cluster.world.advance(20);
    cluster.world.call('m3', 'SET', 'a', 'new');
    cluster.world.advance(20);
    cluster.world.resume('m1');
    expect(client.take(2)).toEqual([['old', 'old'], { push: ['invalidate', ['a']] }]);
  });

  it('a monitor is closed when it loses one shard', () => {
    client.call('MONITOR');
    cluster.network.cut('proxy', 'm2');
    cluster.world.advance(200);
    expect(client.isClosed).toBe(true);
  });

  it('a blocked XREAD gets the answer to a request that its pipeline has made', () => {
    client.call('INCR b');
    cluster.world.send('m1', ['BLPOP', '{b}requests', '0'], () =>
      cluster.world.send('m1', ['XADD', '{b}answers', '1-0', 'f', 'v'], () => undefined),
    );
    cluster.world.advance(5);
    cluster.network.setLatency(['proxy'], ['m1'], 5);
    expect(client.pipeline('RPUSH {b}requests 1', 'XREAD BLOCK 500 STREAMS {b}answers $')[1]).not.toBe(null);
  });
});
