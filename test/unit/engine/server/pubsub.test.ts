/** Publishing and subscribing in RESP2 and RESP3. */
import { beforeEach, describe, expect, test } from 'vitest';
import { errorReply } from '../../../support/resp.js';
import { TestServer, type TestClient } from '../../../support/test-server.js';

let server: TestServer;
let publisher: TestClient;
let client: TestClient;
beforeEach(() => {
  server = new TestServer();
  publisher = server.connect();
  client = server.connect();
});

describe('a subscriber', () => {
  test('a subscriber gets the messages of its channels in order', () => {
    client.send('subscribe', 'a', 'b');
    expect(client.replies()).toEqual([
      ['subscribe', 'a', 1],
      ['subscribe', 'b', 2],
    ]);
    expect(publisher.call('publish', 'a', '1')).toBe(1);
    expect(publisher.call('publish', 'c', '2')).toBe(0);
    expect(publisher.call('publish', 'b', '\0\xff')).toBe(1);
    expect(client.replies()).toEqual([
      ['message', 'a', '1'],
      ['message', 'b', '\0\xff'],
    ]);
  });

  test('a subscriber gets a message once for each matching pattern and once for the channel', () => {
    client.send('psubscribe', 'news.*', 'n*', 'x');
    client.send('subscribe', 'news.art');
    client.replies();
    expect(publisher.call('publish', 'news.art', 'm')).toBe(3);
    expect(client.replies()).toEqual([
      ['message', 'news.art', 'm'],
      ['pmessage', 'news.*', 'news.art', 'm'],
      ['pmessage', 'n*', 'news.art', 'm'],
    ]);
  });

  test('a channel that is named twice is subscribed once', () => {
    client.send('subscribe', 'a', 'a');
    expect(client.replies()).toEqual([
      ['subscribe', 'a', 1],
      ['subscribe', 'a', 1],
    ]);
    expect(publisher.call('publish', 'a', 'm')).toBe(1);
  });

  test('a subscriber can leave single channels or all, and channels and patterns have one count', () => {
    client.send('subscribe', 'a', 'b');
    client.send('psubscribe', 'c*');
    client.replies();
    client.send('unsubscribe', 'a', 'nothing');
    expect(client.replies()).toEqual([
      ['unsubscribe', 'a', 2],
      ['unsubscribe', 'nothing', 2],
    ]);
    client.send('unsubscribe');
    client.send('punsubscribe');
    expect(client.replies()).toEqual([
      ['unsubscribe', 'b', 1],
      ['punsubscribe', 'c*', 0],
    ]);
    client.send('unsubscribe');
    client.send('punsubscribe');
    client.send('sunsubscribe');
    expect(client.replies()).toEqual([
      ['unsubscribe', null, 0],
      ['punsubscribe', null, 0],
      ['sunsubscribe', null, 0],
    ]);
    expect(client.client.kind).toBe('normal');
  });

  test('a RESP2 subscriber may not send other commands', () => {
    client.send('subscribe', 'a');
    client.replies();
    expect(client.call('get', 'key')).toEqual(
      errorReply(
        "ERR Can't execute 'get': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context",
      ),
    );
    expect(client.call('ping')).toEqual(['pong', '']);
    client.send('unsubscribe');
    client.replies();
    expect(client.call('get', 'key')).toBeNull();
  });

  test('a RESP3 subscriber may send all commands, and gets messages as pushes', () => {
    client.call('hello', 3);
    client.send('subscribe', 'a');
    expect(client.replies()).toEqual([{ push: ['subscribe', 'a', 1] }]);
    expect(client.call('set', 'key', 1)).toBe('OK');
    publisher.call('publish', 'a', 'm');
    expect(client.replies()).toEqual([{ push: ['message', 'a', 'm'] }]);
  });

  test('a client gets its own message after the reply to PUBLISH', () => {
    client.call('hello', 3);
    client.call('subscribe', 'a');
    client.send('publish', 'a', 'm');
    expect(client.replies()).toEqual([1, { push: ['message', 'a', 'm'] }]);
  });

  test('the subscriptions of a closed client are removed', () => {
    client.send('subscribe', 'a');
    client.send('psubscribe', 'a*');
    client.send('ssubscribe', 'a');
    client.close();
    expect(publisher.call('publish', 'a', 'm')).toBe(0);
    expect(publisher.call('spublish', 'a', 'm')).toBe(0);
    expect(publisher.call('pubsub', 'channels')).toEqual([]);
    expect(publisher.call('pubsub', 'numpat')).toBe(0);
    expect(publisher.call('pubsub', 'shardchannels')).toEqual([]);
  });
});

test('shard channels are independent of other channels', () => {
  client.send('ssubscribe', 'a');
  expect(client.replies()).toEqual([['ssubscribe', 'a', 1]]);
  expect(publisher.call('publish', 'a', 'm')).toBe(0);
  expect(publisher.call('spublish', 'a', 'm')).toBe(1);
  expect(client.replies()).toEqual([['smessage', 'a', 'm']]);
  expect(publisher.call('pubsub', 'channels')).toEqual([]);
  expect(publisher.call('pubsub', 'shardnumsub', 'a', 'b')).toEqual(['a', 1, 'b', 0]);
  client.send('sunsubscribe');
  expect(client.replies()).toEqual([['sunsubscribe', 'a', 0]]);
});

test('PUBSUB reports the subscriptions', () => {
  client.send('subscribe', 'a', 'b');
  client.send('psubscribe', 'p*', 'q*');
  const another = server.connect();
  another.send('subscribe', 'a');
  another.send('psubscribe', 'p*');
  expect(publisher.call('pubsub', 'channels')).toEqual(['a', 'b']);
  expect(publisher.call('pubsub', 'channels', '[b-z]')).toEqual(['b']);
  expect(publisher.call('pubsub', 'numsub', 'a', 'b', 'c')).toEqual(['a', 2, 'b', 1, 'c', 0]);
  expect(publisher.call('pubsub', 'numpat')).toBe(2);
});

describe('a transaction', () => {
  test('messages of a transaction are published by EXEC', () => {
    client.send('subscribe', 'a');
    client.replies();
    publisher.call('multi');
    publisher.call('publish', 'a', '1');
    publisher.call('publish', 'a', '2');
    expect(client.replies()).toEqual([]);
    expect(publisher.call('exec')).toEqual([1, 1]);
    expect(client.replies()).toEqual([
      ['message', 'a', '1'],
      ['message', 'a', '2'],
    ]);
  });
});

describe('keyspace notifications', () => {
  const events = (classes: string, run: () => void): unknown[] => {
    publisher.call('config', 'set', 'notify-keyspace-events', classes);
    client.send('psubscribe', '__key*__:*');
    client.replies();
    run();
    return client.replies().map((reply) => (reply as string[]).slice(2).join(' '));
  };

  test('keyspace notifications are off by default', () => {
    expect(events('', () => publisher.call('set', 'a', 1))).toEqual([]);
    expect(events('E', () => publisher.call('set', 'a', 1))).toEqual([]);
    expect(events('A', () => publisher.call('set', 'a', 1))).toEqual([]);
  });

  test('notifications have the event, the key and the database', () => {
    publisher.call('select', 3);
    expect(events('KEA', () => publisher.call('set', 'a', 1, 'ex', 10))).toEqual([
      '__keyspace@3__:a set',
      '__keyevent@3__:set a',
      '__keyspace@3__:a expire',
      '__keyevent@3__:expire a',
    ]);
  });

  test('notifications can be limited to classes of events', () => {
    expect(
      events('El', () => {
        publisher.call('set', 'a', 1);
        publisher.call('rpush', 'list', 1);
        publisher.call('lpop', 'list');
      }),
    ).toEqual(['__keyevent@0__:rpush list', '__keyevent@0__:lpop list']);
  });

  test('the event of an expiry is published when the key is deleted', () => {
    publisher.call('set', 'a', 1, 'px', 100);
    expect(events('Ex', () => server.advance(500))).toEqual(['__keyevent@0__:expired a']);
  });
});
