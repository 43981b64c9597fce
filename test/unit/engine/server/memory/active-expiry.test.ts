/** Active expiry: deleted keys, the size of a slice, and the conditions under which it stops. */
import { beforeEach, expect, test } from 'vitest';
import { SeededRandom } from '../../../../../src/base/platform/virtual/seeded-random.js';
import { TestServer, type TestClient } from '../../../../support/test-server.js';

let server: TestServer;
let client: TestClient;
beforeEach(() => {
  server = new TestServer();
  client = server.connect();
});

function storeMany(count: number, lifetimeMs: number, prefix = 'key'): void {
  const { server: core } = server;
  const database = client.client.database;
  for (let i = 0; i < count; i++) client.deliver(`SET ${prefix}:${i} x PX ${lifetimeMs}\r\n`);
  server.endTurn();
  client.takeBytes();
  expect(database.size).toBeGreaterThanOrEqual(count);
  expect(core.dispatcher.isExecuting).toBe(false);
}

test('expired keys are deleted and propagated within two ticks, in every database', () => {
  client.call('set', 'a', 1, 'px', 50);
  client.call('select', 9);
  client.call('set', 'b', 1, 'px', 50);
  client.call('set', 'c', 1, 'px', 60_000);
  expect(server.propagatedBy(() => server.advance(300)).sort()).toEqual(['DEL a', 'DEL b']);
  expect(client.call('dbsize')).toBe(1);
  expect(String(client.call('info', 'stats'))).toContain('expired_keys:2\r\n');
});

test('many expired keys are deleted in small slices, between which clients are served', () => {
  const count = 20_000;
  storeMany(count, 1000);
  const sizes = [count];
  for (let elapsedMs = 0; elapsedMs < 1500; elapsedMs++) {
    server.advance(1);
    sizes.push(client.client.database.size);
  }
  expect(sizes.at(-1)).toBe(0);
  const deleted = sizes.slice(1).map((size, i) => sizes[i]! - size);
  expect(Math.max(...deleted)).toBeLessThanOrEqual(2000);
});

test('the deletion of many expired keys stops while writes are paused', () => {
  storeMany(20_000, 1000);
  while (client.client.database.size === 20_000) server.advance(1);
  const left = client.client.database.size;
  expect(left).toBeGreaterThan(0);
  client.call('client', 'pause', 1000, 'write');
  server.advance(999);
  expect(client.client.database.size).toBe(left);
  server.advance(1000);
  expect(client.client.database.size).toBe(0);
});

test.each(['before', 'after', 'among'])(
  'a few keys that are written %s many lasting ones expire in time',
  (place) => {
    if (place === 'before') storeMany(20, 100, 'short');
    storeMany(20_000, 1_000_000, 'live');
    if (place === 'after') storeMany(20, 100, 'short');
    if (place === 'among') for (let i = 0; i < 20; i++) client.call('pexpire', `live:${i * 997}`, 100);
    expect(server.propagatedBy(() => server.advance(200))).toHaveLength(20);
  },
);

test('no key outlives its time by more than a tick, whichever commands have set, moved and removed the times', () => {
  const random = new SeededRandom('expiry');
  const { databases } = server.server.keyspace;
  for (let round = 0; round < 40; round++) {
    // The number of keys rises above three blocks of the list, and falls again.
    for (let i = 0; i < (round < 8 ? 4000 : 100); i++) {
      const [key, other] = [0, 1].map(() => `k${random.integer(40_000)}`);
      const lifetimeMs = 1 + random.integer(random.integer(10) === 0 ? 100_000 : 5000);
      const rare = [
        `PEXPIRE ${key} ${lifetimeMs}`,
        `PERSIST ${key}`,
        `DEL ${key}`,
        `APPEND ${key} ${'x'.repeat(100)}`,
        `RENAME ${key} ${other}`,
        `COPY ${key} ${other} DB 1`,
      ];
      client.deliver(`${rare[random.integer(20)] ?? `SET ${key} v PX ${lifetimeMs}`}\r\n`);
    }
    server.endTurn();
    client.takeBytes();
    server.advance(200);
    let earliestMs = Infinity;
    for (const database of databases)
      database.forEach(({ expiresAtMs }) => (earliestMs = Math.min(earliestMs, expiresAtMs ?? Infinity)));
    expect(earliestMs).toBeGreaterThan(server.server.nowMs - 110);
  }
  server.advance(100_000);
  expect(databases.map(({ expiringSize }) => expiringSize).slice(0, 2)).toEqual([0, 0]);
});

test('slices grow with the writes between them, so that long pipelines do not outrun expiry', () => {
  storeMany(20_000, 50);
  while (client.client.database.size === 20_000) server.advance(1);
  storeMany(10_000, 60_000, 'later');
  server.advance(1);
  expect(client.client.database.size).toBeLessThan(10_100);
});

test('no key is deleted while active expiry is switched off', () => {
  client.call('set', 'a', 1, 'px', 10);
  server.server.activeExpiry.enabled = false;
  server.advance(1000);
  expect(client.call('dbsize')).toBe(1);
  server.server.activeExpiry.enabled = true;
  server.advance(1000);
  expect(client.call('dbsize')).toBe(0);
});

test('a replica hides an expired key and does not delete it by itself', () => {
  client.call('set', 'a', 1, 'px', 10);
  server.server.keyspace.expiryMode = 'hide';
  expect(server.propagatedBy(() => server.advance(1000))).toEqual([]);
  expect(client.call('dbsize')).toBe(1);
  expect(client.call('get', 'a')).toBeNull();
  expect(client.call('dbsize')).toBe(1);
});

test('a key that is written again without expiry is not deleted', () => {
  client.call('set', 'a', 1, 'px', 10);
  client.call('set', 'a', 2);
  client.call('set', 'b', 1, 'px', 10);
  client.call('persist', 'b');
  client.call('set', 'c', 1, 'px', 10);
  client.call('pexpire', 'c', 5000);
  server.advance(1000);
  expect(client.call('mget', 'a', 'b', 'c')).toEqual(['2', '1', '1']);
});

test('a higher active-expire-effort deletes more keys in a slice', () => {
  const deletedByFirstTick = (effort: number): number => {
    server = new TestServer({ 'active-expire-effort': String(effort) });
    client = server.connect();
    storeMany(5000, 1000);
    while (client.client.database.size === 5000) server.advance(1);
    return 5000 - client.client.database.size;
  };
  const least = deletedByFirstTick(1);
  expect(deletedByFirstTick(10)).toBeGreaterThan(1.5 * least);
});
