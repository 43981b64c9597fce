/** RESTORE of a large value: other clients are served while it is read, and it takes effect in one step. */
import { beforeEach, describe, expect, test } from 'vitest';
import { GateRank } from '../../../../../src/engine/server/dispatch/command-gates.js';
import {
  type MemoryConnection,
  ReplicationWorld,
  type ReplicatedServer,
} from '../../../../support/replication-world.js';
import { encodeRequest, ErrorReply } from '../../../../support/resp.js';

const MEMBERS = Array.from({ length: 20_000 }, (_, i) => `member:${i}`);

let world: ReplicationWorld;
let server: ReplicatedServer;
let restorer: MemoryConnection;
let other: MemoryConnection;
let payload: string;

beforeEach(() => {
  world = new ReplicationWorld();
  server = world.start('server');
  restorer = server.connect();
  other = server.connect();
  server.call('SADD', 'model', ...MEMBERS);
  payload = String(server.call('DUMP', 'model'));
  server.call('DEL', 'model');
});

/** Sends a command without any further turn, so that it only begins. */
function begin(connection: MemoryConnection, ...args: (string | number)[]): void {
  connection.handler.onData(encodeRequest(args));
}

function isReading({ server: { argumentParsing } }: ReplicatedServer): boolean {
  return argumentParsing.readingCount > 0;
}

function textOf(reply: unknown): string {
  return reply instanceof ErrorReply ? reply.text : `no error but ${JSON.stringify(reply)}`;
}

describe('while the value is read', () => {
  test('other clients are served between the slices and do not see the new value', () => {
    begin(restorer, 'RESTORE', 'k', 0, payload);
    let turns = 0;
    world.until(() => {
      if (!isReading(server)) return true;
      turns++;
      begin(other, 'EXISTS', 'k');
      return false;
    });
    expect(turns).toBeGreaterThan(5);
    world.advance(0);
    expect(restorer.replies()).toEqual(['OK']);
    expect(new Set(other.replies())).toEqual(new Set([0]));
    expect(server.call('SCARD', 'k')).toBe(MEMBERS.length);
  });

  test('the old value can be read, and writers of the key wait', () => {
    server.call('SET', 'k', 'old');
    begin(restorer, 'RESTORE', 'k', 0, payload, 'REPLACE');
    begin(other, 'GET', 'k');
    begin(other, 'SADD', 'k', 'new');
    world.advance(0);
    expect(other.replies()).toEqual(['old', 1]);
    expect(server.call('SCARD', 'k')).toBe(MEMBERS.length + 1);
  });

  test('a second RESTORE of the key waits for the first', () => {
    begin(restorer, 'RESTORE', 'k', 0, payload);
    begin(other, 'RESTORE', 'k', 0, payload);
    world.advance(0);
    expect(restorer.replies()).toEqual(['OK']);
    expect(textOf(other.replies()[0])).toBe('BUSYKEY Target key name already exists.');
  });

  test('FLUSHALL waits for the RESTORE, and a later RESTORE waits for FLUSHALL', () => {
    begin(restorer, 'RESTORE', 'k', 0, payload);
    begin(other, 'FLUSHALL');
    const third = server.connect();
    begin(third, 'RESTORE', 'l', 0, payload);
    world.advance(0);
    expect([restorer, other, third].map((connection) => connection.replies())).toEqual([
      ['OK'],
      ['OK'],
      ['OK'],
    ]);
    expect(server.call('KEYS', '*')).toEqual(['l']);
  });

  test('later commands of the client wait, also after the client has closed its side', () => {
    begin(restorer, 'RESTORE', 'k', 0, payload);
    begin(restorer, 'SADD', 'k', 'new');
    restorer.handler.onEnd();
    world.advance(0);
    expect(restorer.replies()).toEqual(['OK', 1]);
    expect(restorer.isClosed).toBe(true);
  });

  test('the client does not count as idle while its command waits', () => {
    server.configure('timeout', '1');
    server.call('CLIENT', 'PAUSE', 3000, 'WRITE');
    server.send(restorer, 'RESTORE', 'k', 0, payload);
    world.advance(3001);
    expect(restorer.replies()).toEqual(['OK']);
    expect(restorer.isClosed).toBe(false);
  });

  test('the RESTORE has no effect if its client is killed', () => {
    const id = Number(server.callOn(restorer, 'CLIENT', 'ID'));
    begin(restorer, 'RESTORE', 'k', 0, payload);
    begin(other, 'CLIENT', 'KILL', 'ID', id);
    expect(isReading(server)).toBe(false);
    world.advance(0);
    expect(other.replies()).toEqual([1]);
    expect(server.server.keyLocks.isIdle).toBe(true);
    expect(server.call('EXISTS', 'k')).toBe(0);
  });

  test('a node that has lost the slot meanwhile refuses the RESTORE', () => {
    begin(restorer, 'RESTORE', 'k', 0, payload);
    server.server.gates.add({
      rank: GateRank.Cluster,
      refusal: (_client, command) => (command.name === 'restore' ? 'MOVED 1 elsewhere:6379' : null),
    });
    world.advance(0);
    expect(textOf(restorer.replies()[0])).toBe('MOVED 1 elsewhere:6379');
    expect(server.call('EXISTS', 'k')).toBe(0);
  });
});

describe('an invalid payload', () => {
  test('a payload with a wrong checksum is refused', () => {
    server.send(restorer, 'RESTORE', 'k', 0, `${payload.slice(0, -1)}${payload.endsWith('x') ? 'y' : 'x'}`);
    expect(textOf(restorer.replies()[0])).toBe('ERR DUMP payload version or checksum are wrong');
  });

  test('a payload with invalid content is refused', () => {
    server.persistence.snapshots.verifiesChecksums = false;
    server.send(restorer, 'RESTORE', 'k', 0, `${payload.slice(0, 100_000)}${payload.slice(-10)}`);
    expect(textOf(restorer.replies()[0])).toBe('ERR Bad data format');
    expect(server.server.keyLocks.isIdle).toBe(true);
  });
});

test('in a transaction and in a script the value is read at once', () => {
  server.callOn(restorer, 'MULTI');
  server.callOn(restorer, 'RESTORE', 'k', 0, payload);
  server.callOn(restorer, 'SCARD', 'k');
  begin(restorer, 'EXEC');
  expect(isReading(server)).toBe(false);
  world.advance(0);
  expect(restorer.replies()).toEqual([['OK', MEMBERS.length]]);
});

describe('a replica', () => {
  let replica: ReplicatedServer;

  beforeEach(() => {
    replica = world.start('replica');
    world.follow(replica, server);
    server.send(restorer, 'RESTORE', 'k', 0, payload);
    server.call('SADD', 'k', 'new');
  });

  test('a replica serves clients meanwhile and applies the rest of the stream in order', () => {
    world.until(() => isReading(replica));
    expect(replica.offset).toBeLessThan(server.offset);
    begin(other, 'PING');
    const reader = replica.connect();
    begin(reader, 'EXISTS', 'k');
    world.settle(server, replica);
    expect(reader.replies()).toEqual([0]);
    expect(replica.dataset()).toEqual(server.dataset());
  });

  test('a replica that loses its master applies the received stream before it can be promoted', () => {
    world.until(() => isReading(replica));
    server.process.kill();
    world.until(() => !replica.isUp);
    replica.call('REPLICAOF', 'NO', 'ONE');
    expect(Number(replica.call('SCARD', 'k'))).toBeGreaterThanOrEqual(MEMBERS.length);
  });

  test('a replica that is promoted meanwhile has the value at once, and its own replica gets it once', () => {
    const last = world.start('last');
    world.follow(last, replica);
    // With an append-only log the writes are collected for the log. They must not get into the stream as well.
    replica.configure('appendonly', 'yes');
    world.advance(1000);
    server.call('DEL', 'k');
    server.send(restorer, 'RESTORE', 'k', 0, payload);
    world.until(() => isReading(replica));
    const promoter = replica.connect();
    begin(promoter, 'REPLICAOF', 'NO', 'ONE');
    expect(isReading(replica)).toBe(false);
    expect(replica.call('SCARD', 'k')).toBe(MEMBERS.length);
    replica.call('SADD', 'k', 'newest');
    world.settle(replica, last);
    expect(last.dataset()).toEqual(replica.dataset());
    expect(last.logged('CRITICAL')).toEqual([]);
  });
});
