/** The faults of Redis 7.2 that Redis 8.8 and Valkey 9.1 have fixed, where the differential tests do not reach them. */
import { describe, expect, it } from 'vitest';
import { LOAD_EVICTABLE } from '../../../../src/base/resp/well-known-names.js';
import { startPair } from '../../../support/replication-world.js';
import type { TestReply } from '../../../support/resp.js';
import { TestServer } from '../../../support/test-server.js';
import { installScripting } from '../../../../src/engine/scripting/install-scripting.js';

type Caller = { call(...words: string[]): TestReply };

/** Sends commands and returns the last reply. */
function run(on: Caller, ...lines: string[]): TestReply {
  return lines.map((line) => on.call(...line.split(' '))).at(-1) ?? null;
}

function lagOf(on: Caller): TestReply {
  return (run(on, 'XINFO GROUPS s') as TestReply[][])[0]!.at(-1) ?? null;
}

const READ = 'XREADGROUP GROUP g c STREAMS s >';

describe('the lag of a consumer group', () => {
  it.each([['XTRIM s MAXLEN 1'], ['XDEL s 1 2 3']])('leaves out unread entries after %s', (removal) => {
    const client = new TestServer().connect();
    run(client, 'XGROUP CREATE s g $ MKSTREAM', 'XADD s 1 f v', READ);
    run(client, 'XADD s 2 f v', 'XADD s 3 f v', 'XADD s 4 f v', removal);
    expect(lagOf(client)).toBe(1);
    run(client, READ, 'XADD s 5 f v', READ);
    expect(lagOf(client)).toBe(0);
  });

  it('is the same on a replica', () => {
    const { world, master, replica } = startPair();
    run(
      master,
      'XGROUP CREATE s g $ MKSTREAM ENTRIESREAD 0',
      'XADD s 1 f v',
      'XADD s 2 f v',
      READ,
      'XADD s 3 f v',
    );
    world.settle(master, replica);
    expect([lagOf(master), lagOf(replica)]).toEqual([1, 1]);
  });

  it('is never negative', () => {
    const client = new TestServer().connect();
    run(client, 'XADD s 1 f v', 'XADD s 2 f v', 'XTRIM s MAXLEN 1', 'XGROUP CREATE s g $ ENTRIESREAD 100');
    expect(lagOf(client)).toBe(0);
    run(client, 'XSETID s 2 ENTRIESADDED 1');
    expect(lagOf(client)).toBe(0);
  });
});

describe('SORT with STORE', () => {
  it.each(['GET user:*->token', 'BY user:*->token'])(
    'stores the same on a replica if %s finds an expired field',
    (option) => {
      const { world, master, replica } = startPair();
      master.server.activeExpiry.enabled = false;
      run(master, 'RPUSH ids 1 2', 'HSET user:1 token 5', 'HSETEX user:2 PX 100 FIELDS 1 token 9');
      world.advance(200);
      run(master, `SORT ids ${option} STORE out`);
      world.settle(master, replica);
      expect(run(master, 'LRANGE out 0 -1')).toEqual(option.startsWith('GET') ? ['5', ''] : ['2', '1']);
      expect(run(replica, 'LRANGE out 0 -1')).toEqual(run(master, 'LRANGE out 0 -1'));
    },
  );

  it('propagates the result if the order of a set may decide', () => {
    const server = new TestServer();
    const client = server.connect();
    run(client, 'SADD members a b');
    expect(server.propagatedBy(() => run(client, 'SORT members BY text:* ALPHA STORE out'))).toEqual([
      'RPUSH out a b',
    ]);
  });
});

describe('the cache of scripts', () => {
  it('evicts scripts of EVAL that are not used, and keeps those of SCRIPT LOAD', () => {
    const server = new TestServer({ maxmemory: '32mb' });
    installScripting(server.server);
    const client = server.connect();
    const shaOf = (source: string): string =>
      client.call('EVAL', 'return redis.sha1hex(ARGV[1])', 0, source) as string;
    const [loaded, used, unused] = ['return 1', 'return 2', 'return 3'].map((source) => {
      client.call('EVAL', source, 0);
      return shaOf(source);
    });
    client.call('SCRIPT', 'LOAD', 'return 1');
    for (let i = 0; i < 2500; i++) {
      client.call('EVAL', `return ${i} --${'x'.repeat(10_000)}`, 0);
      if (i % 100 === 0) expect(client.call('EVALSHA', used!, 0)).toBe(2);
    }
    expect(client.call('SCRIPT', 'EXISTS', loaded!, used!, unused!)).toEqual([1, 1, 0]);
    const { cachedScripts, cachedScriptBytes } = server.server.ports.scripting.memory();
    expect(cachedScripts).toBeGreaterThan(500);
    expect(cachedScriptBytes).toBeLessThan(9 * 1024 * 1024);
    expect(run(client, 'INFO stats')).toContain(`evicted_scripts:${2504 - cachedScripts}\r\n`);
  });

  it('keeps fewer than 500 scripts of EVAL if they would exceed their share of maxmemory, also those that a proxy loads', () => {
    const server = new TestServer({ maxmemory: '32mb' });
    installScripting(server.server);
    const client = server.connect();
    for (let i = 0; i < 100; i++)
      client.call('SCRIPT', LOAD_EVICTABLE, `return ${i} --${'x'.repeat(200_000)}`);
    expect(server.server.ports.scripting.memory().cachedScriptBytes).toBeLessThan(9 * 1024 * 1024);
  });
});

it('CLIENT LIST names EXEC as the last command', () => {
  const server = new TestServer();
  run(server.connect(), 'MULTI', 'GET k', 'EXEC');
  expect(run(server.connect(), 'CLIENT LIST')).toContain('cmd=exec');
});

it('an ACL rule for keys without a pattern has the empty pattern', () => {
  expect(run(new TestServer().connect(), 'ACL SETUSER reader %R', 'ACL GETUSER reader')).toContain('%R~');
});

it('a smaller acllog-max-len keeps the entries so far', () => {
  expect(
    run(new TestServer().connect(), 'AUTH nobody x', 'CONFIG SET acllog-max-len 0', 'ACL LOG'),
  ).toHaveLength(1);
});

it('a float may be hexadecimal', () => {
  expect(run(new TestServer().connect(), 'INCRBYFLOAT f 0x1.8p1', 'INCRBYFLOAT f -0x.8')).toBe('2.5');
});

it('XREAD with BLOCK and WAITAOF reply at once in a script', () => {
  const { master } = startPair();
  installScripting(master.server);
  expect(master.call('EVAL', "return redis.call('XREAD', 'BLOCK', 0, 'STREAMS', 's', '$')", 0)).toBeNull();
  expect(master.call('EVAL', "return redis.call('WAITAOF', 0, 5, 0)", 0)).toEqual([0, 0]);
});

it('INFO counts subscribers, watchers, and clients that were closed at the limit of a buffer', () => {
  const server = new TestServer({ 'client-query-buffer-limit': '1mb' });
  const client = server.connect();
  run(server.connect(), 'SUBSCRIBE news');
  run(server.connect(), 'WATCH a b');
  server.connect().deliver(`*2\r\n$3\r\nGET\r\n$2000000\r\n${'x'.repeat(1_500_000)}`);
  run(client, `SET long ${'x'.repeat(100_000)}`);
  client.call('CONFIG', 'SET', 'client-output-buffer-limit', 'normal 50000 0 0');
  server.connect().deliver('GET long\r\n');
  server.endTurn();
  const fields = String(run(client, 'INFO')).split('\r\n');
  expect(fields.filter((field) => /^(pubsub_clients|.*watch|client_.*disconnections)/.test(field))).toEqual([
    'pubsub_clients:1',
    'watching_clients:1',
    'total_watched_keys:2',
    'client_query_buffer_limit_disconnections:1',
    'client_output_buffer_limit_disconnections:1',
  ]);
});
