/** Clients that wait for keys: the order in which a push serves them, and the other ends of a wait. */
import { beforeEach, describe, expect, test } from 'vitest';
import { errorReply } from '../../../../support/resp.js';
import { TestServer, type TestClient } from '../../../../support/test-server.js';

let server: TestServer;
let pusher: TestClient;
beforeEach(() => {
  server = new TestServer();
  pusher = server.connect();
});

function waiting(...command: (string | number)[]): TestClient {
  const client = server.connect();
  client.send(...command);
  expect(client.replies()).toEqual([]);
  return client;
}

describe('a push', () => {
  test('a push serves the client that has waited longest', () => {
    const first = waiting('blpop', 'list', 0);
    const second = waiting('brpop', 'list', 0);
    expect(pusher.call('rpush', 'list', 'a')).toBe(1);
    expect(first.replies()).toEqual([['list', 'a']]);
    expect(second.replies()).toEqual([]);
    pusher.call('rpush', 'list', 'b', 'c');
    expect(second.replies()).toEqual([['list', 'c']]);
    expect(pusher.call('lrange', 'list', 0, -1)).toEqual(['b']);
  });

  test('a push serves as many clients as it adds elements', () => {
    const clients = ['a', 'b', 'c'].map(() => waiting('blpop', 'list', 0));
    pusher.call('rpush', 'list', '1', '2');
    expect(clients.map((client) => client.replies())).toEqual([[['list', '1']], [['list', '2']], []]);
    expect(pusher.call('exists', 'list')).toBe(0);
  });

  test('a push serves the remaining clients in order after others have left the queue', () => {
    const clients = ['a', 'b', 'c', 'd', 'e'].map(() => waiting('blpop', 'list', 'list', 0));
    for (const index of [2, 0, 4]) clients[index].close();
    const last = waiting('blpop', 'list', 0);
    pusher.call('rpush', 'list', '1', '2', '3', '4');
    const elements = [clients[1], clients[3], last].map((client) => client.replies());
    expect(elements).toEqual([[['list', '1']], [['list', '2']], [['list', '3']]]);
    expect(pusher.call('info', 'clients')).toContain('total_blocking_keys:0\r');
  });

  test('a push is an execution unit of its own, and so is each served client', () => {
    waiting('blpop', 'list', 0);
    waiting('brpop', 'list', 0);
    expect(server.propagatedBy(() => pusher.call('rpush', 'list', 'a', 'b'))).toEqual([
      'rpush list a b',
      'LPOP list',
      'RPOP list',
    ]);
  });

  test('a push in a transaction serves clients after the transaction', () => {
    const client = waiting('blpop', 'list', 0);
    pusher.call('multi');
    pusher.call('rpush', 'list', 'a');
    pusher.call('lpush', 'list', 'b');
    const sent = server.propagatedBy(() => pusher.call('exec'));
    expect(sent).toEqual(['MULTI', 'rpush list a', 'lpush list b', 'EXEC', 'LPOP list']);
    expect(client.replies()).toEqual([['list', 'b']]);
  });

  test('a push that is undone in its transaction serves no client', () => {
    const client = waiting('blpop', 'list', 0);
    pusher.call('multi');
    pusher.call('rpush', 'list', 'a');
    pusher.call('del', 'list');
    pusher.call('exec');
    expect(client.replies()).toEqual([]);
    pusher.call('rpush', 'list', 'b');
    expect(client.replies()).toEqual([['list', 'b']]);
  });

  test('a push to any awaited key serves the client and ends its wait for all keys', () => {
    const client = waiting('blpop', 'x', 'y', 'z', 0);
    pusher.call('rpush', 'z', '1');
    expect(client.replies()).toEqual([['z', '1']]);
    pusher.call('rpush', 'x', '2');
    expect(client.replies()).toEqual([]);
    expect(pusher.call('llen', 'x')).toBe(1);
    expect(server.server.blocking.waitedKeyCount).toBe(0);
  });

  test('clients are served in the order of pushes when one unit adds to several keys', () => {
    const client = waiting('blpop', 'x', 'y', 0);
    pusher.call('multi');
    pusher.call('rpush', 'y', '2');
    pusher.call('rpush', 'x', '1');
    pusher.call('exec');
    // The push to y woke the client, but the command checks its keys in their order.
    expect(client.replies()).toEqual([['x', '1']]);
  });

  test('a value of another type or in another database wakes no client', () => {
    const client = waiting('blpop', 'key', 0);
    pusher.call('set', 'key', 'text');
    pusher.call('select', 1);
    pusher.call('rpush', 'key', 'a');
    expect(client.replies()).toEqual([]);
    pusher.call('select', 0);
    pusher.call('del', 'key');
    pusher.call('rpush', 'key', 'b');
    expect(client.replies()).toEqual([['key', 'b']]);
  });

  test('a chain of blocked moves is served within the same turn', () => {
    const end = waiting('blpop', 'c', 0);
    const middle = waiting('blmove', 'b', 'c', 'left', 'left', 0);
    const start = waiting('brpoplpush', 'a', 'b', 0);
    const sent = server.propagatedBy(() => pusher.call('rpush', 'a', 'x'));
    expect([start, middle, end].map((client) => client.replies())).toEqual([['x'], ['x'], [['c', 'x']]]);
    expect(sent).toEqual(['rpush a x', 'RPOPLPUSH a b', 'LMOVE b c left left', 'LPOP c']);
  });

  test("the next client is served when the first one's command fails", () => {
    const failing = waiting('blmove', 'list', 'text', 'left', 'left', 0);
    const next = waiting('blpop', 'list', 0);
    pusher.call('set', 'text', 'x');
    pusher.call('rpush', 'list', 'a');
    expect(failing.replies()).toEqual([
      errorReply('WRONGTYPE Operation against a key holding the wrong kind of value'),
    ]);
    expect(next.replies()).toEqual([['list', 'a']]);
  });

  test('the push of a client that blocks afterwards serves the other clients first', () => {
    const client = waiting('blpop', 'list', 0);
    pusher.deliver('RPUSH list a\r\nBLPOP list 0\r\n');
    server.endTurn();
    expect(client.replies()).toEqual([['list', 'a']]);
    expect(pusher.replies()).toEqual([1]);
  });
});

test('keys that other commands create serve clients, too', () => {
  const renamed = waiting('blpop', 'renamed', 0);
  pusher.call('rpush', 'other', '1');
  pusher.call('rename', 'other', 'renamed');
  expect(renamed.replies()).toEqual([['renamed', '1']]);

  const copied = waiting('blpop', 'copied', 0);
  pusher.call('rpush', 'other', '2');
  pusher.call('copy', 'other', 'copied');
  expect(copied.replies()).toEqual([['copied', '2']]);

  const swapped = waiting('blpop', 'swapped', 0);
  pusher.call('select', 1);
  pusher.call('rpush', 'swapped', '3');
  pusher.call('swapdb', 0, 1);
  expect(swapped.replies()).toEqual([['swapped', '3']]);

  const moved = waiting('blpop', 'moved', 0);
  pusher.call('rpush', 'moved', '4');
  pusher.call('move', 'moved', 0);
  expect(moved.replies()).toEqual([['moved', '4']]);
});

describe('a wait', () => {
  test('a wait ends exactly at its timeout', () => {
    const client = waiting('blpop', 'list', '0.25');
    server.advance(249);
    expect(client.replies()).toEqual([]);
    server.advance(1);
    expect(client.replies()).toEqual([null]);
    pusher.call('rpush', 'list', 'a');
    expect(client.replies()).toEqual([]);
    expect(pusher.call('llen', 'list')).toBe(1);
    expect(server.server.blocking.blockedClients).toBe(0);
  });

  test('a timeout of 0 means no limit', () => {
    const client = waiting('blpop', 'list', 0);
    server.advance(20_000_000);
    expect(client.replies()).toEqual([]);
  });

  test('a client that stays blocked after a wake-up keeps its timeout', () => {
    const first = waiting('blpop', 'list', 1);
    const second = waiting('blpop', 'list', 1);
    server.advance(500);
    pusher.call('rpush', 'list', 'a');
    expect(first.replies()).toEqual([['list', 'a']]);
    server.advance(500);
    expect(second.replies()).toEqual([null]);
  });

  test('a client that stays blocked after a wake-up keeps its place in the queue', () => {
    const [first, second] = [waiting('blpop', 'list', 0), waiting('blpop', 'list', 0)];
    // Adds to the key and empties it again before a client is served.
    pusher.call('multi');
    pusher.call('rpush', 'list', 'a');
    pusher.call('lpop', 'list');
    pusher.call('exec');
    pusher.call('rpush', 'list', 'b');
    expect(first.replies()).toEqual([['list', 'b']]);
    expect(second.replies()).toEqual([]);
  });

  test('a wait ends when the client disconnects, and the client takes no element', () => {
    const client = waiting('blpop', 'list', 0);
    client.close();
    expect(client.isOpen).toBe(false);
    pusher.call('rpush', 'list', 'a');
    expect(pusher.call('llen', 'list')).toBe(1);
  });

  test('a blocking command in a transaction replies at once', () => {
    pusher.call('multi');
    pusher.call('blpop', 'list', 0);
    pusher.call('blmove', 'list', 'other', 'left', 'right', 0);
    expect(pusher.call('exec')).toEqual([null, null]);
  });

  test('later commands of a blocked client wait, and the replies keep their order', () => {
    const client = server.connect();
    client.deliver('PING 1\r\nBLPOP list 0\r\nPING 2\r\nBLPOP list 0\r\nPING 3\r\n');
    server.endTurn();
    expect(client.replies()).toEqual(['1']);
    client.deliver('PING 4\r\n');
    server.endTurn();
    pusher.call('rpush', 'list', 'a');
    expect(client.replies()).toEqual([['list', 'a'], '2']);
    pusher.call('rpush', 'list', 'b');
    expect(client.replies()).toEqual([['list', 'b'], '3', '4']);
  });

  test('a wake-up ends with an error if the ACL rules no longer allow the command', () => {
    pusher.call('acl', 'setuser', 'worker', 'on', 'nopass', '~*', '+@all');
    const client = server.connect();
    client.call('auth', 'worker', '');
    client.send('blpop', 'list', 0);
    pusher.call('acl', 'setuser', 'worker', 'resetkeys');
    pusher.call('rpush', 'list', 'a');
    expect(client.replies()).toEqual([errorReply('NOPERM No permissions to access a key')]);
    expect(pusher.call('llen', 'list')).toBe(1);
  });

  test('the deletion of an expired key does not end a wait', () => {
    server.server.activeExpiry.enabled = false;
    const client = waiting('blpop', 'list', 0);
    pusher.call('multi');
    pusher.call('rpush', 'list', 'a');
    pusher.call('pexpire', 'list', 0);
    pusher.call('exec');
    expect(client.replies()).toEqual([]);
    expect(pusher.call('exists', 'list')).toBe(0);
  });
});
