/** Eviction: of keys by `maxmemory-policy`, of clients by `maxmemory-clients`. */
import { beforeEach, describe, expect, test } from 'vitest';
import { errorReply } from '../../../../support/resp.js';
import { TestServer, type TestClient } from '../../../../support/test-server.js';

const OUT_OF_MEMORY = errorReply("OOM command not allowed when used memory > 'maxmemory'.");
const KEYS = 200;

let server: TestServer;
let client: TestClient;

beforeEach(() => {
  server = new TestServer();
  client = server.connect();
});

function infoField(name: string): number {
  return Number(new RegExp(`${name}:(\\d+)`).exec(String(client.call('info', 'everything')))?.[1]);
}

/** Sets the limit slightly above the used memory. */
function limitMemory(policy: string): void {
  client.call('config', 'set', 'maxmemory-policy', policy, 'maxmemory', infoField('used_memory') + 10_000);
}

function fill(prefix: string, ...options: string[]): void {
  for (let i = 0; i < KEYS; i++) client.call('set', `${prefix}${i}`, 'x'.repeat(100), ...options);
}

function countOf(pattern: string): number {
  return (client.call('keys', pattern) as string[]).length;
}

describe('keys', () => {
  test('short commands that copy values stop at a limit that was far away, without a periodic check', () => {
    const limitBytes = infoField('used_memory') + 12_000_000;
    client.call('config', 'set', 'maxmemory', limitBytes);
    client.call('set', 'k', 'x'.repeat(8000));
    for (let i = 0; i < 2000; i++) client.call('copy', 'k', i);
    expect(client.call('copy', 'k', 'last')).toEqual(OUT_OF_MEMORY);
    expect(infoField('used_memory')).toBeLessThan(limitBytes + 50_000);
  });

  test.each([
    ['allkeys-lrm', 10, 0],
    ['volatile-lrm', 10, 0],
    ['allkeys-lru', 0, 0],
  ])(
    'under %s a key is idle for %i seconds after a read, and for %i after a write',
    (policy, afterRead, afterWrite) => {
      client.call('config', 'set', 'maxmemory-policy', policy);
      client.call('hset', 'k', 'f', 'v');
      server.advance(10_000);
      client.call('hget', 'k', 'f');
      expect(client.call('object', 'idletime', 'k')).toBe(afterRead);
      client.call('hset', 'k', 'f', 'w');
      expect(client.call('object', 'idletime', 'k')).toBe(afterWrite);
    },
  );

  test.each(['allkeys-lru', 'allkeys-lfu', 'allkeys-random', 'allkeys-lrm'])(
    '%s evicts keys to allow writes',
    (policy) => {
      fill('old:');
      limitMemory(policy);
      fill('new:');
      expect(infoField('used_memory')).toBeLessThanOrEqual(infoField('maxmemory') + 1000);
      expect(infoField('evicted_keys')).toBeGreaterThan(KEYS / 4);
    },
  );

  test.each(['volatile-lru', 'volatile-lfu', 'volatile-random', 'volatile-ttl', 'volatile-lrm'])(
    '%s evicts only keys with an expiry, and refuses writes when there are none left',
    (policy) => {
      fill('kept:');
      fill('volatile:', 'ex', '1000');
      limitMemory(policy);
      for (let i = 0; client.call('set', `more:${i}`, 'x'.repeat(100)) === 'OK'; i++)
        expect(i).toBeLessThan(1000);
      expect(client.call('set', 'one', 'more')).toEqual(OUT_OF_MEMORY);
      expect(countOf('volatile:*')).toBe(0);
      expect(countOf('kept:*')).toBe(KEYS);
      expect(client.call('get', 'kept:0')).toHaveLength(100);
    },
  );

  test('LRU keeps recently used keys', () => {
    fill('key:');
    server.advance(10_000);
    for (let i = 0; i < KEYS; i += 2) client.call('get', `key:${i}`);
    limitMemory('allkeys-lru');
    for (let i = 0; i < KEYS / 2; i++) client.call('set', `more:${i}`, 'x'.repeat(100));
    const spared = (client.call('keys', 'key:*') as string[]).filter((key) => Number(key.slice(4)) % 2 === 0);
    expect(spared.length).toBeGreaterThan(KEYS * 0.4);
  });

  test('volatile-ttl evicts the keys that expire first', () => {
    for (let i = 0; i < KEYS; i++)
      client.call('set', `key:${i}`, 'x'.repeat(100), 'ex', i < 100 ? '100' : '9999');
    limitMemory('volatile-ttl');
    for (let i = 0; i < 100; i++) client.call('set', `more:${i}`, 'x'.repeat(80));
    const spared = (client.call('keys', 'key:*') as string[]).filter((key) => Number(key.slice(4)) >= 100);
    expect(spared.length).toBeGreaterThan(90);
  });

  test('each eviction is propagated as a DEL and published as an event', () => {
    client.call('config', 'set', 'notify-keyspace-events', 'Ee');
    const listener = server.connect();
    listener.call('subscribe', '__keyevent@0__:evicted');
    fill('key:');
    limitMemory('allkeys-random');
    const propagated = server.propagatedBy(() => fill('more:'));
    const deleted = propagated.filter((line) => line.startsWith('DEL '));
    expect(deleted.length).toBe(server.server.statistics.evictedKeys);
    expect(listener.replies()).toHaveLength(deleted.length);
  });

  test('the LFU counter grows with accesses and decays with time', () => {
    client.call('config', 'set', 'maxmemory-policy', 'allkeys-lfu');
    client.call('set', 'k', 'v');
    expect(client.call('object', 'freq', 'k')).toBe(5);
    for (let i = 0; i < 1000; i++) client.call('get', 'k');
    const frequency = client.call('object', 'freq', 'k') as number;
    expect(frequency).toBeGreaterThan(8);
    server.advance(3 * 60_000);
    expect(client.call('object', 'freq', 'k')).toBe(frequency - 3);
  });
});

describe('clients', () => {
  test('the client with the most memory is evicted first, and one with NO-EVICT is kept', () => {
    const [small, large, exempt] = [server.connect(), server.connect(), server.connect()];
    exempt.call('client', 'no-evict', 'on');
    client.call('config', 'set', 'maxmemory-clients', '1mb');
    small.deliver(`*2\r\n$500\r\n${'x'.repeat(400)}`);
    exempt.deliver(`*2\r\n$400000\r\n${'x'.repeat(390_000)}`);
    large.deliver(`*2\r\n$800000\r\n${'x'.repeat(790_000)}`);
    server.advance(100);
    expect([small.isOpen, large.isOpen, exempt.isOpen]).toEqual([true, false, true]);
    expect(infoField('evicted_clients')).toBe(1);
  });

  test("the buffer of an incomplete argument counts, and the evicted client's command is not executed", () => {
    client.call('config', 'set', 'maxmemory-clients', '500kb');
    const sender = server.connect();
    sender.deliver('*3\r\n$3\r\nset\r\n$1\r\nk\r\n$600000\r\nxxx');
    sender.deliver(`${'x'.repeat(599_997)}\r\n`);
    expect(sender.isOpen).toBe(false);
    expect(client.call('exists', 'k')).toBe(0);
  });

  test('a limit just above the used memory evicts no client', () => {
    const others = Array.from({ length: 3 }, () => server.connect());
    for (const other of others) other.sendBytes(`*2\r\n$300000\r\n${'x'.repeat(300_000)}`);
    const takenBytes = String(client.call('client', 'list'))
      .trim()
      .split('\n')
      .map((line) => Number(/tot-mem=(\d+)/.exec(line)?.[1]))
      .reduce((sum, bytes) => sum + bytes);
    // The request and the reply of CONFIG SET do not count, because they are gone when the limit applies.
    client.call('config', 'set', 'maxmemory-clients', takenBytes);
    expect(others.map((other) => other.isOpen)).toEqual([true, true, true]);
    client.call('config', 'set', 'maxmemory-clients', takenBytes - 1000);
    expect(others.filter((other) => other.isOpen)).toHaveLength(2);
  });
});
