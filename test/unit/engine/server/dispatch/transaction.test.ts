/** MULTI, EXEC and WATCH: commands that a transaction refuses, and changes that break WATCH. */
import { beforeEach, describe, expect, test } from 'vitest';
import { errorReply } from '../../../../support/resp.js';
import { TestServer, type TestClient } from '../../../../support/test-server.js';
import { GateRank } from '../../../../../src/engine/server/dispatch/command-gates.js';

let server: TestServer;
let client: TestClient;
let other: TestClient;
beforeEach(() => {
  server = new TestServer();
  client = server.connect();
  other = server.connect();
});

const ABORTED = errorReply('EXECABORT Transaction discarded because of previous errors.');

describe('a transaction', () => {
  test('commands are queued until EXEC', () => {
    client.call('multi');
    expect(client.call('set', 'a', 1)).toBe('QUEUED');
    expect(client.call('get', 'a')).toBe('QUEUED');
    expect(other.call('exists', 'a')).toBe(0);
    expect(client.call('exec')).toEqual(['OK', '1']);
  });

  test('a failed command does not stop a transaction', () => {
    client.call('multi');
    client.call('set', 'a', 'text');
    client.call('incr', 'a');
    client.call('append', 'a', '!');
    expect(client.call('exec')).toEqual(['OK', errorReply('ERR value is not an integer or out of range'), 5]);
  });

  test('EXEC is refused if a command could not be queued', () => {
    for (const wrong of [['nonsense'], ['get'], ['config', 'nonsense']]) {
      client.call('multi');
      client.call('set', 'a', 1);
      client.call(...wrong);
      expect(client.call('set', 'b', 1)).toBe('QUEUED');
      expect(client.call('exec')).toEqual(ABORTED);
      expect(client.call('exists', 'a', 'b')).toBe(0);
    }
  });

  test('MULTI and WATCH are refused in a transaction, which stays active', () => {
    client.call('multi');
    expect(client.call('multi')).toEqual(errorReply('ERR MULTI calls can not be nested'));
    expect(client.call('watch', 'a')).toEqual(errorReply('ERR WATCH inside MULTI is not allowed'));
    client.call('set', 'a', 1);
    expect(client.call('exec')).toEqual(['OK']);
  });

  test('MONITOR is refused in a transaction, because each command has one reply', () => {
    client.call('multi');
    client.call('monitor');
    client.call('ping');
    expect(client.call('exec')).toEqual([
      errorReply("ERR MONITOR isn't allowed for DENY BLOCKING client"),
      'PONG',
    ]);
  });

  test('EXEC and DISCARD are refused without MULTI', () => {
    expect(client.call('exec')).toEqual(errorReply('ERR EXEC without MULTI'));
    expect(client.call('discard')).toEqual(errorReply('ERR DISCARD without MULTI'));
  });

  test('DISCARD removes the queued commands and the watched keys', () => {
    client.call('watch', 'a');
    client.call('multi');
    client.call('set', 'a', 1);
    expect(client.call('discard')).toBe('OK');
    other.call('set', 'a', 2);
    client.call('multi');
    client.call('get', 'a');
    expect(client.call('exec')).toEqual(['2']);
  });

  test('EXEC reports the reason if it may no longer run', () => {
    client.call('multi');
    client.call('set', 'a', 1);
    server.server.gates.add({
      rank: GateRank.Misconfiguration,
      refusal: (_client, _command, _args, writes) => (writes ? 'MISCONF no disk' : null),
    });
    expect(client.call('exec')).toEqual(
      errorReply('EXECABORT Transaction discarded because of: MISCONF no disk'),
    );
    expect(client.call('get', 'a')).toBeNull();
    client.call('multi');
    client.call('get', 'a');
    expect(client.call('exec')).toEqual([null]);
    client.call('multi');
    expect(client.call('exec', 'much')).toEqual(
      errorReply("EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command"),
    );
    expect(client.call('exec')).toEqual(errorReply('ERR EXEC without MULTI'));
  });

  test('EXEC refuses each command that the ACL rules no longer allow', () => {
    other.call('acl', 'setuser', 'worker', 'on', 'nopass', '~*', '+@all');
    client.call('auth', 'worker', '');
    client.call('multi');
    client.call('set', 'a', 1);
    client.call('get', 'a');
    other.call('acl', 'setuser', 'worker', '-set');
    const [first, second] = client.call('exec') as unknown[];
    expect(String((first as { text: string }).text)).toMatch(
      /^NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call\. /,
    );
    expect(second).toBeNull();
  });

  test('SELECT in a transaction applies to the commands after it', () => {
    client.call('multi');
    client.call('set', 'a', 0);
    client.call('select', 5);
    client.call('set', 'a', 5);
    expect(client.call('exec')).toEqual(['OK', 'OK', 'OK']);
    expect(client.call('get', 'a')).toBe('5');
    expect(other.call('get', 'a')).toBe('0');
  });

  test('the time is constant within a transaction', () => {
    client.call('set', 'a', 1, 'px', 10);
    client.call('multi');
    client.call('get', 'a');
    client.call('debug', 'sleep', '0.1');
    client.call('get', 'a');
    const replies = client.call('exec') as unknown[];
    expect([replies[0], replies[2]]).toEqual(['1', '1']);
  });
});

describe('a watched key', () => {
  /** Whether EXEC runs after this change. */
  const succeedsAfter = (change: () => void, ...keys: string[]): boolean => {
    expect(client.call('watch', ...(keys.length > 0 ? keys : ['key']))).toBe('OK');
    change();
    client.call('multi');
    client.call('ping');
    return client.call('exec') !== null;
  };

  test('EXEC runs if the watched key has not changed', () => {
    other.call('set', 'key', 1);
    expect(succeedsAfter(() => other.call('get', 'key'))).toBe(true);
    expect(succeedsAfter(() => other.call('set', 'another', 1))).toBe(true);
    expect(succeedsAfter(() => other.call('srem', 'nothing', 'x'))).toBe(true);
  });

  test.each([
    ['SET with a new value', ['set', 'key', '2']],
    ['SET with the same value', ['set', 'key', '1']],
    ['DEL', ['del', 'key']],
    ['RENAME to another key', ['rename', 'key', 'other']],
    ['RENAME from another key', ['rename', 'source', 'key']],
    ['EXPIRE', ['expire', 'key', '100']],
    ['MOVE', ['move', 'key', '1']],
    ['FLUSHDB', ['flushdb']],
    ['FLUSHALL', ['flushall']],
    ['SWAPDB', ['swapdb', '0', '1']],
  ])('EXEC is refused after %s on a watched key', (_how, command) => {
    other.call('set', 'key', 1);
    other.call('set', 'source', 1);
    expect(succeedsAfter(() => other.call(...command))).toBe(false);
    expect(succeedsAfter(() => undefined)).toBe(true);
  });

  test('a change by the watching client itself stops EXEC, unless it is inside the transaction', () => {
    expect(succeedsAfter(() => client.call('set', 'key', 1))).toBe(false);
    client.call('watch', 'key');
    client.call('multi');
    client.call('set', 'key', 2);
    expect(client.call('exec')).toEqual(['OK']);
  });

  test('a key of the same name in another database does not stop EXEC', () => {
    const change = (): void => {
      other.call('select', 1);
      other.call('set', 'key', 1);
    };
    expect(succeedsAfter(change)).toBe(true);
  });

  test('a watched key that is created stops EXEC, even if it is deleted again', () => {
    const change = (): void => {
      other.call('set', 'key', 1);
      other.call('del', 'key');
    };
    expect(succeedsAfter(change)).toBe(false);
  });

  test('a change of any watched key stops EXEC', () => {
    expect(succeedsAfter(() => other.call('set', 'b', 1), 'a', 'b', 'a')).toBe(false);
  });

  test('UNWATCH removes the watched keys', () => {
    const change = (): void => {
      other.call('set', 'key', 1);
      client.call('unwatch');
    };
    expect(succeedsAfter(change)).toBe(true);
  });

  test('a watched key that expires stops EXEC, whether it is deleted or not', () => {
    for (const deletes of [true, false]) {
      server.server.activeExpiry.enabled = deletes;
      other.call('set', 'key', 1, 'px', 100);
      expect(succeedsAfter(() => server.advance(500))).toBe(false);
    }
  });

  describe('a watched key that had expired before WATCH', () => {
    beforeEach(() => {
      server.server.activeExpiry.enabled = false;
      other.call('select', 1);
      other.call('set', 'key', 'stale', 'px', 1);
      other.call('select', 0);
      other.call('set', 'key', 'stale', 'px', 1);
      server.advance(10);
    });

    test.each([
      ['GET', ['get', 'key']],
      ['FLUSHDB', ['flushdb']],
      ['FLUSHALL', ['flushall']],
      ['SWAPDB with an empty database', ['swapdb', '0', '1']],
    ])('EXEC runs after %s', (_how, command) => {
      expect(succeedsAfter(() => other.call(...command))).toBe(true);
    });

    test('EXEC runs if active expiry deletes the key', () => {
      const change = (): void => {
        server.server.activeExpiry.enabled = true;
        server.advance(1000);
      };
      expect(succeedsAfter(change)).toBe(true);
    });

    test('a new value stops EXEC', () => {
      expect(succeedsAfter(() => other.call('set', 'key', 1))).toBe(false);
    });

    test('SWAPDB with an existing key stops EXEC', () => {
      other.call('select', 2);
      other.call('set', 'key', 1);
      expect(succeedsAfter(() => other.call('swapdb', 0, 2))).toBe(false);
    });
  });
});

test('watched keys and queued commands are removed with the client', () => {
  client.call('watch', 'key');
  client.call('multi');
  client.call('set', 'key', 1);
  client.close();
  other.call('set', 'key', 2);
  expect(other.call('get', 'key')).toBe('2');
  expect(server.server.isTransactionDirty(client.client)).toBe(false);
});
