/** EVAL, EVALSHA and SCRIPT: results, permissions, propagation, client tracking, and scripts that take long. */
import { beforeEach, describe, expect, test } from 'vitest';
import type { Scripting } from '../../../../src/engine/scripting/scripting.js';
import { errorReply } from '../../../support/resp.js';
import { TestServer, type TestClient } from '../../../support/test-server.js';
import { installScripting } from '../../../../src/engine/scripting/install-scripting.js';

let server: TestServer;
let client: TestClient;
let scripting: Scripting;
beforeEach(() => {
  server = new TestServer({ 'busy-reply-threshold': '1' });
  scripting = installScripting(server.server);
  client = server.connect();
});

const SHA = 'e0e1f9fabfc9d4800c877a703b823ac0578ff8db';

describe('a script', () => {
  test('scripts of the same length are told apart, and SCRIPT FLUSH forgets those that have run', () => {
    const comment = `--${'x'.repeat(5000)}\n`;
    for (const digit of [1, 2, 1, 3, 2]) {
      expect(client.call('eval', `${comment}return ${digit} ${comment}`, 0)).toBe(digit);
    }
    expect(client.call('eval', 'return 1', 0)).toBe(1);
    expect(client.call('evalsha', SHA.toUpperCase(), 0)).toBe(1);
    client.call('script', 'flush');
    expect(client.call('evalsha', SHA.toUpperCase(), 0)).toEqual(
      errorReply('NOSCRIPT No matching script. Please use EVAL.'),
    );
    client.call('eval', 'return 1', 0);
    expect(client.call('script', 'exists', SHA)).toEqual([1]);
  });

  test('its arguments and its result do not stay in memory until the next script', () => {
    const value = 'x'.repeat(1_000_000);
    expect(client.call('eval', 'return ARGV[1]', 0, value) === value).toBe(true);
    const { engine } = scripting.cache;
    expect(engine.usedBytes).toBeGreaterThan(value.length);
    for (const task of server.server.cronTasks) task(server.server.steadyNowMs);
    expect([engine.usedBytes < value.length, engine.machine.results]).toEqual([true, []]);
    expect(client.call('eval', 'return #ARGV', 0, 'a')).toBe(1);
  });

  test('SCRIPT SHOW returns the source of a cached script', () => {
    expect(client.call('script', 'show', SHA)).toEqual(errorReply('NOSCRIPT No matching script.'));
    client.call('script', 'load', 'return 1');
    expect(client.call('script', 'show', SHA)).toBe('return 1');
  });

  test('numbers reach a command in the form that Redis gives them', () => {
    client.call('eval', "redis.call('rpush', 'list', 0 * -1, -17, 2^53 - 1, 2^62, 0.5, 1e300)", 0);
    expect(client.call('lrange', 'list', 0, -1)).toEqual([
      '0',
      '-17',
      '9007199254740991',
      '4611686018427387904',
      '0.5',
      '1e+300',
    ]);
  });

  test('a script gets its keys and arguments, and its result becomes the reply', () => {
    expect(client.call('eval', 'return {KEYS[1], KEYS[2], ARGV[1], #ARGV}', 2, 'a', 'b', 'c')).toEqual([
      'a',
      'b',
      'c',
      1,
    ]);
    expect(client.call('eval', 'return {1.9, "x", false, {ok = "fine"}, nil, 5}', 0)).toEqual([
      1,
      'x',
      null,
      'fine',
    ]);
    expect(client.call('eval', 'return "\\0\\255\\r\\n"', 0)).toBe('\0\xff\r\n');
  });

  test('EVALSHA finds a script by its hash until SCRIPT FLUSH', () => {
    expect(client.call('evalsha', SHA, 0)).toEqual(
      errorReply('NOSCRIPT No matching script. Please use EVAL.'),
    );
    expect(client.call('script', 'load', 'return 1')).toBe(SHA);
    expect(client.call('evalsha', SHA.toUpperCase(), 0)).toBe(1);
    expect(client.call('script', 'exists', SHA, 'nope')).toEqual([1, 0]);
    expect(client.call('script', 'flush')).toBe('OK');
    expect(client.call('script', 'exists', SHA)).toEqual([0]);
  });

  test('a script begins in the database of its client, and SELECT in the script does not change that of the client', () => {
    client.call('select', 3);
    client.call(
      'eval',
      "redis.call('set', 'k', 'three') redis.call('select', 5) redis.call('set', 'k', 'five')",
      0,
    );
    expect(client.call('get', 'k')).toBe('three');
    client.call('select', 5);
    expect(client.call('get', 'k')).toBe('five');
  });

  test('an error of a command is returned by redis.pcall, and ends the script with redis.call', () => {
    client.call('set', 's', 'text');
    expect(client.call('eval', "return redis.pcall('incr', KEYS[1])['err']", 1, 's')).toBe(
      'ERR value is not an integer or out of range',
    );
    const reply = client.call('eval', "\nreturn redis.call('incr', KEYS[1])", 1, 's');
    expect(reply).toMatchObject({
      text: expect.stringMatching(
        /^ERR value is not an integer or out of range script: [0-9a-f]{40}, on @user_script:2\.$/,
      ) as string,
    });
  });

  test('a script cannot change globals or the tables of the libraries', () => {
    for (const source of [
      'x = 1',
      'redis.call = nil',
      'rawset(_G, "x", 1)',
      'getmetatable("").__index = nil',
      'string.rep = nil',
    ]) {
      expect(client.call('eval', source, 0)).toMatchObject({
        text: expect.stringContaining('Attempt to modify a readonly table') as string,
      });
    }
    expect(client.call('eval', 'return missing', 0)).toMatchObject({
      text: expect.stringContaining("nonexistent global variable 'missing'") as string,
    });
  });

  test('redis.setresp chooses the form of replies in the script, HELLO the protocol of the reply to the client', () => {
    client.call('zadd', 'z', 1.5, 'm');
    expect(client.call('eval', "redis.setresp(3) return redis.call('zscore', 'z', 'm').double * 2", 0)).toBe(
      3,
    );
    expect(client.callRaw('eval', "return redis.call('zscore', 'z', 'm')", 0).toString()).toBe(
      '$3\r\n1.5\r\n',
    );
    client.call('hello', 3);
    expect(
      client.callRaw('eval', "redis.setresp(3) return redis.call('zscore', 'z', 'm')", 0).toString(),
    ).toBe(',1.5\r\n');
  });

  test('a blocking command in a script returns at once', () => {
    expect(client.call('eval', "return redis.call('blpop', 'nothing', 0)", 0)).toBeNull();
  });

  test('keys do not expire while a script runs', () => {
    client.call('set', 'k', 'v', 'px', 5);
    const source = "local n = 0 while n < 3000000 do n = n + 1 end return redis.call('exists', 'k')";
    client.send('eval', source, 0);
    server.advance(10);
    expect(client.replies()).toEqual([1]);
    server.advance(10);
    expect(client.call('exists', 'k')).toBe(0);
  });
});

describe('the propagation of a script', () => {
  const propagatedBy = (source: string): string[] =>
    server.propagatedBy(() => client.call('eval', source, 0));

  test('a script is propagated as the writes that it calls, in one transaction', () => {
    expect(propagatedBy("redis.call('set', 'a', 1) redis.call('incr', 'a') return 0")).toEqual([
      'MULTI',
      'set a 1',
      'incr a',
      'EXEC',
    ]);
  });

  test('a single write is propagated without MULTI, and a script without writes is not propagated', () => {
    expect(propagatedBy("return redis.call('set', 'a', 1)")).toEqual(['set a 1']);
    expect(propagatedBy("return redis.call('get', 'a')")).toEqual([]);
  });

  test('the writes before an error are propagated', () => {
    expect(propagatedBy("redis.call('set', 'a', 1) error('late')")).toEqual(['set a 1']);
  });

  test('writes under REPL_NONE are not propagated', () => {
    expect(
      propagatedBy(
        "redis.call('set', 'a', 1) redis.set_repl(redis.REPL_NONE) redis.call('set', 'b', 1) redis.set_repl(redis.REPL_ALL) redis.call('set', 'c', 1)",
      ),
    ).toEqual(['MULTI', 'set a 1', 'set c 1', 'EXEC']);
  });

  test('redis.set_repl sends writes only to the replicas or only to the log', () => {
    const chosen = (audience: string): string[] =>
      propagatedBy(`redis.set_repl(redis.${audience}) redis.call('set', 'a', 1)`);
    expect(chosen('REPL_REPLICA')).toEqual(['set a 1']);
    expect(chosen('REPL_SLAVE')).toEqual(['set a 1']);
    expect(chosen('REPL_AOF')).toEqual([]);
  });

  test('the writes of a script in a transaction are part of that transaction', () => {
    const sent = server.propagatedBy(() => {
      client.call('multi');
      client.call('set', 'x', 1);
      client.call('eval', "redis.call('set', 'y', 1)", 0);
      client.call('exec');
    });
    expect(sent).toEqual(['MULTI', 'set x 1', 'set y 1', 'EXEC']);
  });
});

describe('the permissions of a script', () => {
  test('a script has the permissions of its client', () => {
    client.call('acl', 'setuser', 'app', 'on', 'nopass', '+eval', '+get', '~app:*');
    const app = server.connect();
    app.call('auth', 'app', 'x');
    expect(app.call('eval', "return redis.call('get', KEYS[1])", 1, 'app:k')).toBeNull();
    expect(app.call('eval', "return redis.call('get', 'other')", 0)).toMatchObject({
      text: expect.stringContaining('NOPERM ACL failure in script') as string,
    });
    expect(
      app.call(
        'eval',
        "return {redis.acl_check_cmd('get', 'app:x'), redis.acl_check_cmd('set', 'app:x', 1)}",
        0,
      ),
    ).toEqual([1, null]);
  });

  test('a script cannot write under EVAL_RO or with the flag no-writes', () => {
    const refusal = {
      text: expect.stringMatching(/^ERR Write commands are not allowed from read-only scripts\./) as string,
    };
    expect(client.call('eval_ro', "return redis.call('set', 'a', 1)", 0)).toMatchObject(refusal);
    expect(client.call('eval', "#!lua flags=no-writes\nreturn redis.call('set', 'a', 1)", 0)).toMatchObject(
      refusal,
    );
    // PUBLISH changes no key, but it is propagated to the replicas.
    expect(client.call('eval_ro', "return redis.call('publish', 'c', 'm')", 0)).toMatchObject(refusal);
    expect(client.call('eval', "return redis.call('publish', 'c', 'm')", 0)).toBe(0);
  });

  test('a script cannot call MULTI, SUBSCRIBE, CONFIG GET or EVAL', () => {
    for (const command of ['multi', 'subscribe", "c', 'config", "get", "port', 'eval", "return 1", "0']) {
      expect(client.call('eval', `return redis.call("${command}")`, 0)).toMatchObject({
        text: expect.stringContaining('This Redis command is not allowed from script') as string,
      });
    }
  });
});

describe('a script of a client that tracks keys', () => {
  let writer: TestClient;
  beforeEach(() => {
    writer = server.connect();
    client.call('hello', '3');
  });

  test('client tracking remembers the keys that a script reads, not those that it only declares', () => {
    client.call('client', 'tracking', 'on');
    client.call('eval', "redis.call('get', KEYS[1])", 2, 'read', 'declared');
    client.call('eval_ro', 'return 1', 1, 'declared');
    writer.call('mset', 'read', 1, 'declared', 1);
    expect(client.replies()).toEqual([{ push: ['invalidate', ['read']] }]);
  });

  test('CLIENT CACHING YES before a script applies to all keys that the script reads', () => {
    client.call('client', 'tracking', 'on', 'optin');
    client.call('client', 'caching', 'yes');
    client.call('eval', "redis.call('get', 'a') redis.call('get', 'b')", 0);
    client.call('get', 'c');
    writer.call('mset', 'a', 1, 'b', 1, 'c', 1);
    expect(client.replies()).toEqual([{ push: ['invalidate', ['a']] }, { push: ['invalidate', ['b']] }]);
  });

  test('NOLOOP suppresses messages for the writes of the script, also if it was suspended, but not for later writes', () => {
    client.call('client', 'tracking', 'on', 'noloop');
    client.send('eval', "redis.call('get', 'k') for n = 1, 3000000 do end redis.call('set', 'k', 1)", 0);
    server.advance(1000);
    expect(client.replies()).toEqual([null]);
    client.call('get', 'k');
    writer.call('set', 'k', 2);
    expect(client.replies()).toEqual([{ push: ['invalidate', ['k']] }]);
  });
});

describe('a script that takes long', () => {
  const ENDLESS = 'while true do end';
  let other: TestClient;
  beforeEach(() => {
    other = server.connect();
  });

  /** Starts a script and checks that the server has suspended it. */
  function startSlow(source: string): void {
    client.send('eval', source, 0);
    expect(client.replies()).toEqual([]);
    expect(server.logLines.some((line) => line.startsWith('Slow script detected'))).toBe(true);
  }

  test('other clients get -BUSY and can kill the script', () => {
    startSlow(ENDLESS);
    expect(other.call('get', 'x')).toEqual(
      errorReply('BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.'),
    );
    expect(other.call('script', 'kill')).toBe('OK');
    server.advance(20);
    expect(client.replies()).toMatchObject([
      { text: expect.stringContaining('Script killed by user with SCRIPT KILL') as string },
    ]);
    expect(other.call('get', 'x')).toBeNull();
    expect(other.call('script', 'kill')).toEqual(errorReply('NOTBUSY No scripts in execution right now.'));
  });

  test('a script cannot catch SCRIPT KILL with pcall', () => {
    startSlow('while true do pcall(function() while true do end end) end');
    other.call('script', 'kill');
    server.advance(20);
    expect(client.replies()).toHaveLength(1);
  });

  test('a script that has written cannot be killed', () => {
    startSlow("redis.call('set', 'x', 1) local n = 0 while n < 5000000 do n = n + 1 end return 'done'");
    expect(other.call('script', 'kill')).toMatchObject({
      text: expect.stringMatching(/^UNKILLABLE/) as string,
    });
    server.advance(100);
    expect(client.replies()).toEqual(['done']);
  });

  test('requests that the client sends during its script are executed after it', () => {
    startSlow("local n = 0 while n < 3000000 do n = n + 1 end redis.call('set', 'x', n) return n");
    client.send('get', 'x');
    server.advance(100);
    expect(client.replies()).toEqual([3000000, '3000000']);
  });

  test('the writes of a suspended script are propagated together at its end', () => {
    server.propagated.length = 0;
    startSlow(
      "redis.call('set', 'a', 1) local n = 0 while n < 3000000 do n = n + 1 end redis.call('set', 'b', 1)",
    );
    expect(server.propagated).toEqual([]);
    server.advance(100);
    expect(server.propagated).toEqual(['MULTI', 'set a 1', 'set b 1', 'EXEC']);
  });

  test('a suspended script delays the rest of its transaction', () => {
    client.call('multi');
    client.call('eval', 'local n = 0 while n < 3000000 do n = n + 1 end return n', 0);
    client.call('set', 'k', 'v');
    client.call('eval', 'local n = 0 while n < 3000000 do n = n + 1 end return n', 0);
    client.send('exec');
    const begun = client.takeBytes();
    expect(other.call('get', 'k')).toMatchObject({ text: expect.stringMatching(/^BUSY/) as string });
    server.advance(200);
    expect(begun + client.takeBytes()).toBe('*3\r\n:3000000\r\n+OK\r\n:3000000\r\n');
    expect(other.call('get', 'k')).toBe('v');
  });

  test('clients that are blocked on keys of the script are served after its end', () => {
    other.send('blpop', 'list', 0);
    startSlow("redis.call('rpush', 'list', 'a') local n = 0 while n < 3000000 do n = n + 1 end");
    expect(other.replies()).toEqual([]);
    server.advance(100);
    expect(other.replies()).toEqual([['list', 'a']]);
  });

  test('a signal ends the server only after the script, so that no partial result is saved', () => {
    const { shutdown } = server.server;
    const sizes: number[] = [];
    shutdown.addParticipant({
      finish: (_options, done) => {
        sizes.push(server.server.keyspace.databases[0]!.size);
        done(true);
      },
    });
    startSlow(
      "redis.call('set', 'a', 1) local n = 0 while n < 3000000 do n = n + 1 end redis.call('set', 'b', 1)",
    );
    shutdown.schedule({ save: 'save', now: false, force: false });
    expect(sizes).toEqual([]);
    expect(shutdown.isInProgress).toBe(true);
    server.advance(300);
    expect(sizes).toEqual([2]);
  });

  test('a script goes on when its client disconnects', () => {
    startSlow("local n = 0 while n < 3000000 do n = n + 1 end redis.call('set', 'x', 'late')");
    client.client.close();
    server.advance(100);
    expect(other.call('get', 'x')).toBe('late');
  });
});
