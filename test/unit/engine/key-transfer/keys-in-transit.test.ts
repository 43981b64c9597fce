/** Clients and events that affect a key while MIGRATE moves it. */
import { beforeEach, describe, expect, test } from 'vitest';
import { keyEvent } from '../../../../src/data/keyspace/key-events.js';
import { setText } from '../../../../src/data/value-types/string/string.js';
import {
  type MemoryConnection,
  type ReplicatedServer,
  type ReplicationWorld,
  PORT,
} from '../../../support/replication-world.js';
import { errorText, MigrationPair, CONNECTION_MS } from './migration-pair.js';

let pair: MigrationPair;
let world: ReplicationWorld;
let source: ReplicatedServer;
let target: ReplicatedServer;
let mover: MemoryConnection;

beforeEach(() => {
  pair = new MigrationPair();
  ({ world, source, target, mover } = pair);
});

describe('while a key is in transit', () => {
  beforeEach(() => {
    source.call('SET', 'k', 'old');
    source.call('SET', 'other', '1');
  });

  test('clients can read it, and write other keys', () => {
    pair.begin(['k']);
    world.advance(CONNECTION_MS + 1);
    expect(source.call('INCR', 'other')).toBe(2);
    expect(source.call('GET', 'k')).toBe('old');
    expect(pair.outcome()).toBe('OK');
  });

  test('writers of the key wait, and run in order after it was deleted here', () => {
    pair.begin(['k']);
    world.advance(CONNECTION_MS + 1);
    const first = source.connect();
    const second = source.connect();
    source.send(first, 'APPEND', 'k', '-first');
    source.send(first, 'PING');
    source.send(second, 'APPEND', 'k', '-second');
    expect([first.replies(), second.replies()]).toEqual([[], []]);
    expect(source.server.keyLocks.waitingCount).toBe(2);
    expect(pair.outcome()).toBe('OK');
    // The writers have created the key again. In a cluster a gate redirects them to the target instead.
    expect(first.replies()).toEqual([6, 'PONG']);
    expect(second.replies()).toEqual([13]);
    expect(target.call('GET', 'k')).toBe('old');
    expect(source.server.keyLocks.waitingCount).toBe(0);
  });

  test('EXEC of a transaction that writes the key waits, but queueing the command does not', () => {
    const client = source.connect();
    source.callOn(client, 'MULTI');
    pair.begin(['k']);
    world.advance(CONNECTION_MS + 1);
    expect(source.callOn(client, 'SET', 'k', 'new')).toBe('QUEUED');
    expect(source.callOn(client, 'GET', 'other')).toBe('QUEUED');
    source.send(client, 'EXEC');
    expect(client.replies()).toEqual([]);
    expect(pair.outcome()).toBe('OK');
    expect(client.replies()).toEqual([['OK', '1']]);
  });

  test('FLUSHALL waits for the keys in transit, and deletes the keys that were not sent yet', () => {
    source.configure('rdbcompression', 'no');
    const keys = Array.from({ length: 2000 }, (_, i) => `key:${i}`);
    for (const key of keys) source.call('SET', key, 'x'.repeat(2000));
    pair.begin(keys);
    world.advance(CONNECTION_MS + 1);
    const operator = source.connect();
    source.send(operator, 'FLUSHALL');
    expect(operator.replies()).toEqual([]);
    expect(pair.outcome()).toBe('OK');
    world.advance(1);
    expect(operator.replies()).toEqual(['OK']);
    expect(source.call('DBSIZE')).toBe(0);
    expect(target.call('DBSIZE')).toBeLessThan(2000);
  });

  test('a second MIGRATE of the key waits, and replies NOKEY', () => {
    pair.begin(['k']);
    world.advance(CONNECTION_MS + 1);
    const other = source.connect();
    source.send(other, 'MIGRATE', target.host, PORT, 'k', 0, 1000);
    expect(other.replies()).toEqual([]);
    expect(pair.outcome()).toBe('OK');
    world.advance(1);
    expect(other.replies()).toEqual(['NOKEY']);
  });

  test('writers do not wait for the reply of the target if MIGRATE has the option COPY', () => {
    pair.begin(['k'], 'COPY');
    world.advance(CONNECTION_MS + 1);
    expect(source.call('SET', 'k', 'new')).toBe('OK');
    expect(pair.outcome()).toBe('OK');
    expect(target.call('GET', 'k')).toBe('old');
  });

  test('later commands of the client that sent MIGRATE wait for its reply', () => {
    pair.begin(['k']);
    source.send(mover, 'EXISTS', 'k');
    let replies: unknown[] = [];
    world.until(() => (replies = [...replies, ...mover.replies()]).length === 2);
    expect(replies).toEqual(['OK', 0]);
  });

  test('the key can expire, both here and at the target', () => {
    source.call('PEXPIRE', 'k', CONNECTION_MS + 5);
    pair.begin(['k']);
    world.advance(CONNECTION_MS + 6);
    expect(source.call('GET', 'k')).toBeNull();
    expect(pair.outcome()).toBe('OK');
    world.advance(100);
    expect(target.call('EXISTS', 'k')).toBe(0);
  });

  test('a script can change the key without declaring it, and the target gets the last value', () => {
    pair.begin(['k']);
    world.advance(CONNECTION_MS + 1);
    // A script that has not declared the key changes it in this way.
    const [database] = source.server.keyspace.databases;
    const entry = database.named('k').forWrite();
    setText(entry, 'new');
    entry.changed(keyEvent('String', 'set'));
    expect(pair.outcome()).toBe('OK');
    expect(source.call('EXISTS', 'k')).toBe(0);
    expect(target.call('GET', 'k')).toBe('new');
  });

  test('a blocked client whose command writes the key is served afterwards', () => {
    const popper = source.connect();
    source.call('RPUSH', 'list', 'z');
    source.send(popper, 'BLMOVE', 'feed', 'list', 'LEFT', 'RIGHT', 0);
    pair.begin(['list']);
    world.advance(CONNECTION_MS + 1);
    source.call('RPUSH', 'feed', 'fed');
    expect(popper.replies()).toEqual([]);
    expect(pair.outcome()).toBe('OK');
    world.advance(1);
    expect(popper.replies()).toEqual(['fed']);
    expect(target.call('LRANGE', 'list', 0, -1)).toEqual(['z']);
    expect(source.call('LRANGE', 'list', 0, -1)).toEqual(['fed']);
  });

  test('the client that sent MIGRATE can disconnect, and the key is moved nevertheless', () => {
    pair.begin(['k']);
    world.advance(CONNECTION_MS + 1);
    mover.handler.onEnd();
    world.until(() => source.migration.runningCount === 0);
    expect(source.call('EXISTS', 'k')).toBe(0);
    expect(target.call('GET', 'k')).toBe('old');
  });

  test('a pause of writes delays the deletion of the key here', () => {
    pair.begin(['k']);
    world.advance(CONNECTION_MS + 1);
    source.server.pause.begin('client', 500, true);
    world.advance(300);
    expect(target.call('GET', 'k')).toBe('old');
    expect(source.call('GET', 'k')).toBe('old');
    expect(mover.replies()).toEqual([]);
    expect(pair.outcome()).toBe('OK');
    expect(source.call('EXISTS', 'k')).toBe(0);
  });

  test('a change of the role ends MIGRATE with an error', () => {
    const master = world.start('master');
    pair.begin(['k']);
    world.advance(CONNECTION_MS + 1);
    source.call('REPLICAOF', master.host, PORT);
    world.advance(1);
    expect(errorText(mover.replies()[0])).toContain('UNBLOCKED');
    expect(source.migration.runningCount).toBe(0);
    expect(source.server.keyLocks.isIdle).toBe(true);
  });

  test('a shutdown of the server waits until the key was moved', () => {
    let hasExited = false;
    source.onExit = () => (hasExited = true);
    pair.begin(['k']);
    world.advance(CONNECTION_MS + 1);
    source.server.shutdown.begin({ save: 'nosave', now: false, force: false }, () => undefined);
    expect(hasExited).toBe(false);
    world.until(() => hasExited);
    expect(source.dataset()).not.toHaveProperty('0/k');
    expect(target.call('GET', 'k')).toBe('old');
  });
});
