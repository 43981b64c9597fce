/** The server stays within the memory limit of its container, with and without `maxmemory`. */
import { beforeEach, expect, test } from 'vitest';
import { Scripting } from '../../../src/scripting/scripting.js';
import { errorReply } from '../../support/resp.js';
import { TestServer, type TestClient } from '../../support/test-server.js';

const MB = 1024 * 1024;
const FULL = errorReply('OOM command not allowed when the process is near its memory limit.');
const TOO_LARGE = errorReply("OOM the reply does not fit in the server's memory");

let server: TestServer;
let client: TestClient;

function limit(containerMegabytes: number, residentMegabytes: number): void {
  server.memoryFigures.containerBytes = containerMegabytes * MB;
  server.memoryFigures.residentBytes = residentMegabytes * MB;
  server.advance(1100);
}

beforeEach(() => {
  server = new TestServer({ 'busy-reply-threshold': '1' });
  new Scripting(server.server);
  client = server.connect();
});

test('near the limit writes and new scripts are refused, and reads and deletions work', () => {
  client.call('set', 'k', 'v');
  limit(256, 230);
  expect([client.call('set', 'k', 'w'), client.call('script', 'load', 'return 1')]).toEqual([FULL, FULL]);
  expect([client.call('get', 'k'), client.call('del', 'k')]).toEqual(['v', 1]);
  expect(server.logLines).toContain('The process is near its memory limit of 256mb. Writes are refused.');
  limit(256, 200);
  expect(client.call('set', 'k', 'w')).toBe('OK');
});

test("writes are refused near the limit of V8's heap", () => {
  server.memoryFigures.heapUsedBytes = server.memoryFigures.heapLimitBytes * 0.95;
  server.advance(1100);
  expect(client.call('set', 'k', 'v')).toEqual(FULL);
});

test('a burst of writes is stopped between two periodic checks', () => {
  limit(256, 200);
  let written = 0;
  for (; written < 100 && client.call('setrange', `k${written}`, MB, 'x') === MB + 1; written++) {
    server.memoryFigures.residentBytes += MB;
  }
  expect(written).toBe(18);
});

test('a maxmemory that does not fit gets a warning with one that does', () => {
  limit(1024, 64);
  client.call('config', 'set', 'maxmemory', '608mb');
  expect(server.logLines).toEqual([]);
  client.call('config', 'set', 'maxmemory', '609mb');
  expect(server.logLines).toEqual([expect.stringMatching(/609mb does not fit .* of 1024mb.* at most 608mb/)]);
  expect(new TestServer({ maxmemory: '8gb' }).logLines).toEqual([expect.stringContaining('does not fit')]);
});

test.each([
  ['many replies', "local t = {} for i = 1, 50 do t[i] = redis.call('getrange', 'k', i, -1) end"],
  ['one reply', "return #redis.call('mget', unpack(cjson.decode('[' .. ('\"k\",'):rep(50) .. '\"k\"]')))"],
])('a script cannot hold %s beyond its share of the free memory', (_name, source) => {
  client.call('config', 'set', 'busy-reply-threshold', 0);
  client.call('setrange', 'k', MB, 'x');
  limit(256, 190);
  expect(client.call('eval', source, 0)).toMatchObject({
    text: expect.stringContaining('not enough memory'),
  });
  expect(client.call('eval', "return #redis.call('get', 'k')", 0)).toBe(MB + 1);
});

test('used_memory counts scripts and functions', () => {
  const used = (): number => server.server.memory.read();
  const before = used();
  client.call('script', 'load', `return 1 --${'x'.repeat(MB)}`);
  client.call('function', 'load', `#!lua name=a\nredis.register_function('f', next) --${'x'.repeat(MB)}`);
  expect(used() - before).toBeGreaterThan(2 * MB);
  client.call('script', 'flush');
  client.call('function', 'delete', 'a');
  expect(used()).toBe(before);
});

test('a reply that does not fit is replaced by an error, also in a transaction', () => {
  client.call('setrange', 'k', MB, 'x');
  limit(64, 54);
  const large = ['mget', ...Array<string>(10).fill('k')];
  expect(client.call(...large)).toEqual(TOO_LARGE);
  for (const command of [['multi'], ['incr', 'n'], large, ['incr', 'n']]) client.call(...command);
  expect(client.call('exec')).toEqual([1, TOO_LARGE, 2]);
});

test.each(['', 'for i = 1, 200000 do end'])(
  'the endless result of a script ends with an error: %s',
  (delay) => {
    const source = `${delay} local t = {("x"):rep(1000)} for i = 1, 100 do t = {t, t} end return t`;
    limit(64, 54);
    client.send('eval', source, 0);
    server.advance(100);
    expect(client.replies()).toEqual([TOO_LARGE]);
    client.send('client', 'reply', 'skip');
    client.send('eval', source, 0);
    server.advance(100);
    expect(client.call('ping')).toBe('PONG');
  },
);
