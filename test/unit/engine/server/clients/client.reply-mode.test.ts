/**
 * CLIENT REPLY: suppressed replies, and messages that are still sent. The tests of the command itself are in
 * commands/client/index.test.ts.
 */
import { beforeEach, expect, test } from 'vitest';
import { TestServer, type TestClient } from '../../../../support/test-server.js';

let server: TestServer;
let client: TestClient;
let other: TestClient;
beforeEach(() => {
  server = new TestServer();
  client = server.connect();
  other = server.connect();
});

test('commands of a client with REPLY OFF are executed', () => {
  client.send('client', 'reply', 'off');
  client.send('set', 'a', 1);
  client.send('incr', 'a');
  client.send('nonsense');
  client.send('multi');
  client.send('incr', 'a');
  client.send('exec');
  expect(client.replies()).toEqual([]);
  expect(other.call('get', 'a')).toBe('3');
  expect(String(other.call('info', 'errorstats'))).toContain('errorstat_ERR:count=1');
});

test('large replies are neither sent nor kept with REPLY OFF', () => {
  other.call('set', 'large', 'x'.repeat(100_000));
  client.send('client', 'reply', 'off');
  for (let i = 0; i < 10; i++) client.send('get', 'large');
  expect(client.client.reply.pendingBytes).toBe(0);
  expect(client.takeBytes()).toBe('');
});

test('SKIP suppresses the reply of the next command, also of a blocking one', () => {
  client.deliver('CLIENT REPLY SKIP\r\nBLPOP list 0\r\nPING\r\n');
  server.endTurn();
  other.call('rpush', 'list', 'a');
  expect(client.replies()).toEqual(['PONG']);
  expect(other.call('exists', 'list')).toBe(0);
});

test('SKIP suppresses the reply of the next command, also of one that waits for a pause', () => {
  other.call('client', 'pause', 1000, 'write');
  client.deliver('CLIENT REPLY SKIP\r\nSET a 1\r\nPING\r\n');
  server.endTurn();
  server.advance(1000);
  expect(client.replies()).toEqual(['PONG']);
  expect(other.call('get', 'a')).toBe('1');
});

test('OFF suppresses the reply of a wait that ends by its timeout, too', () => {
  client.send('client', 'reply', 'off');
  client.send('blpop', 'list', 1);
  server.advance(1000);
  expect(client.replies()).toEqual([]);
  client.send('client', 'reply', 'on');
  expect(client.replies()).toEqual(['OK']);
});

test('two SKIPs suppress one reply, and SKIP has no effect under OFF', () => {
  client.send('client', 'reply', 'skip');
  client.send('client', 'reply', 'skip');
  client.send('ping', 'skipped');
  expect(client.call('ping')).toBe('PONG');
  client.send('client', 'reply', 'off');
  client.send('client', 'reply', 'skip');
  client.send('ping');
  client.send('ping');
  expect(client.replies()).toEqual([]);
});

test('messages and confirmations of subscriptions are sent with REPLY OFF', () => {
  client.send('client', 'reply', 'off');
  client.send('subscribe', 'news');
  expect(client.replies()).toEqual([['subscribe', 'news', 1]]);
  other.call('publish', 'news', 'hello');
  expect(client.replies()).toEqual([['message', 'news', 'hello']]);
  client.send('ping');
  expect(client.replies()).toEqual([]);
});

test('a message of the client to itself is sent under SKIP, the reply to PUBLISH is not', () => {
  client.call('hello', 3);
  client.call('subscribe', 'news');
  client.send('client', 'reply', 'skip');
  client.send('publish', 'news', 'to myself');
  expect(client.replies()).toEqual([{ push: ['message', 'news', 'to myself'] }]);
});

test('RESET ends REPLY OFF', () => {
  client.send('client', 'reply', 'off');
  client.send('reset');
  expect(client.replies()).toEqual(['RESET']);
  expect(client.call('ping')).toBe('PONG');
});
