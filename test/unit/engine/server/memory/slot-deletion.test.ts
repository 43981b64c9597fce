/** Deletion of slots that a master has lost. */
import { beforeEach, expect, test } from 'vitest';
import { keySlot } from '../../../../../src/base/resp/key-slot.js';
import { TestServer, type TestClient } from '../../../../support/test-server.js';

let server: TestServer;
let client: TestClient;
beforeEach(() => {
  server = new TestServer({ databases: '1' }, { mode: 'cluster' });
  client = server.connect();
});

const SLOT = keySlot('{a}');

function storeMany(count: number): void {
  for (let i = 0; i < count; i++) client.deliver(`SET {a}${i} x\r\n`);
  server.endTurn();
  client.takeBytes();
}

test('a slot is deleted in slices, between which clients are served, and each key is propagated as a DEL', () => {
  storeMany(2000);
  client.call('set', 'other', 1);
  const index = server.server.keyspace.slotIndex!;
  const counts: number[] = [];
  const propagated = server.propagatedBy(() => {
    server.server.slotDeletion.begin([SLOT]);
    counts.push(index.countIn(SLOT));
    for (let i = 0; i < 30; i++) {
      expect(client.call('get', 'other')).toBe('1');
      server.advance(1);
      counts.push(index.countIn(SLOT));
    }
  });
  expect(counts.slice(0, 4)).toEqual([1900, 1800, 1700, 1600]);
  expect(new Set(propagated)).toEqual(new Set(Array.from({ length: 2000 }, (_, i) => `DEL {a}${i}`)));
  expect(server.server.slotDeletion.isPending(SLOT)).toBe(false);
  expect(client.call('dbsize')).toBe(1);
});

test('the rest of a slot can be deleted at once, before the node takes the slot again', () => {
  storeMany(2000);
  const { slotDeletion, keyspace } = server.server;
  slotDeletion.begin([SLOT]);
  expect(slotDeletion.isPending(SLOT)).toBe(true);
  slotDeletion.complete(SLOT);
  expect(keyspace.slotIndex!.countIn(SLOT)).toBe(0);
  client.call('set', '{a}new', 1);
  server.advance(100);
  expect(client.call('dbsize')).toBe(1);
});

test('each deletion is published as an event and breaks WATCH', () => {
  client.call('config', 'set', 'notify-keyspace-events', 'KEA');
  client.call('set', '{a}1', 1);
  const listener = server.connect();
  listener.call('psubscribe', '__keyevent@0__:del');
  client.call('watch', '{a}1');
  client.call('multi');
  client.call('set', '{a}2', 1);
  server.server.slotDeletion.begin([SLOT]);
  server.endTurn();
  expect(listener.replies()).toEqual([['pmessage', '__keyevent@0__:del', '__keyevent@0__:del', '{a}1']]);
  expect(client.call('exec')).toBeNull();
});

test.each(['shutdown', 'failover', 'client'] as const)(
  'no key is deleted during a pause for %s',
  (purpose) => {
    storeMany(200);
    const { slotDeletion, keyspace, pause } = server.server;
    pause.begin(purpose, Infinity, true);
    slotDeletion.begin([SLOT]);
    server.advance(100);
    expect(keyspace.slotIndex!.countIn(SLOT)).toBe(200);
    pause.end(purpose);
    server.advance(100);
    expect(keyspace.slotIndex!.countIn(SLOT)).toBe(0);
  },
);

test('a replica does not delete keys by itself', () => {
  storeMany(2000);
  const { slotDeletion, keyspace } = server.server;
  slotDeletion.begin([SLOT]);
  server.server.role = 'replica';
  server.advance(100);
  expect(keyspace.slotIndex!.countIn(SLOT)).toBe(1900);
  expect(slotDeletion.isPending(SLOT)).toBe(false);
});
