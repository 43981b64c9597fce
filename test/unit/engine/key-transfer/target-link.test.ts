/** The connections of MIGRATE, and its behavior when the network or the target fails. */
import { beforeEach, describe, expect, test } from 'vitest';
import {
  type MemoryConnection,
  type ReplicatedServer,
  type ReplicationWorld,
  PORT,
} from '../../../support/replication-world.js';
import { errorText, MigrationPair, ROUND_TRIP_MS } from './migration-pair.js';

/** The remote port of every {@link MemoryConnection}. */
const OPERATOR_PORT = 50000;

let pair: MigrationPair;
let world: ReplicationWorld;
let source: ReplicatedServer;
let target: ReplicatedServer;
let mover: MemoryConnection;

beforeEach(() => {
  pair = new MigrationPair();
  ({ world, source, target, mover } = pair);
});

/** Closes the connections that other servers have to this one. */
function closeConnections({ server }: ReplicatedServer): void {
  for (const client of [...server.clients.all()]) {
    if (client.connection?.remotePort !== OPERATOR_PORT) client.close();
  }
}

describe('MIGRATE', () => {
  test('keeps its connection for the next MIGRATE to the same server, for ten seconds', () => {
    for (const key of ['a', 'b']) source.call('SET', key, key);
    pair.begin(['a']);
    pair.outcome();
    const { server } = source;
    expect(server.ports.keyTransfer.cachedLinks()).toBe(1);
    pair.begin(['b']);
    // A new connection would take a further round trip.
    world.advance(ROUND_TRIP_MS + 1);
    expect(mover.replies()).toEqual(['OK']);
    expect(server.ports.keyTransfer.cachedLinks()).toBe(1);
    world.advance(9000);
    expect(server.ports.keyTransfer.cachedLinks()).toBe(1);
    world.advance(1500);
    expect(server.ports.keyTransfer.cachedLinks()).toBe(0);
  });

  test('opens a new connection when the target has closed the cached one', () => {
    source.call('SET', 'a', 'a');
    pair.begin(['a']);
    pair.outcome();
    closeConnections(target);
    source.call('SET', 'b', 'b');
    pair.begin(['b']);
    expect(pair.outcome()).toBe('OK');
    expect(target.call('GET', 'b')).toBe('b');
  });

  test('uses a connection of its own while another MIGRATE is running', () => {
    for (const key of ['a', 'b']) source.call('SET', key, key);
    const other = source.connect();
    pair.begin(['a']);
    source.send(other, 'MIGRATE', target.host, PORT, 'b', 5, 1000);
    expect(pair.outcome()).toBe('OK');
    // Its connection has to select the database first.
    world.advance(ROUND_TRIP_MS + 1);
    expect(other.replies()).toEqual(['OK']);
    expect(target.call('EXISTS', 'a')).toBe(1);
    target.call('SELECT', 5);
    expect(target.call('EXISTS', 'b')).toBe(1);
  });
});

describe('MIGRATE over a network that fails', () => {
  beforeEach(() => {
    for (const key of ['a', 'b', 'c']) source.call('SET', key, key);
  });

  function expectNothingLost(): void {
    expect(source.server.keyLocks.isIdle).toBe(true);
    expect(source.migration.runningCount).toBe(0);
    for (const key of ['a', 'b', 'c']) expect(source.call('GET', key)).toBe(key);
  }

  test('replies with an error when the port is closed', () => {
    source.send(mover, 'MIGRATE', target.host, 1, 'a', 0, 1000);
    expect(errorText(pair.outcome())).toBe('IOERR error or timeout writing to target instance');
    expectNothingLost();
  });

  test('replies with an error when the connection is not accepted before the timeout', () => {
    world.world.network.partition('source', 'target');
    pair.beginWith(300, ['a']);
    world.advance(299);
    expect(mover.replies()).toEqual([]);
    world.advance(2);
    expect(errorText(mover.replies()[0])).toBe('IOERR error or timeout connecting to the client');
    expectNothingLost();
  });

  test('replies with an error after the timeout when the target stalls, and lets writers continue', () => {
    pair.begin(['a']);
    expect(pair.outcome()).toBe('OK');
    source.call('SET', 'a', 'a');
    target.process.pause();
    pair.beginWith(300, ['a', 'b', 'c']);
    const writer = source.connect();
    source.send(writer, 'SET', 'b', 'b');
    expect(writer.replies()).toEqual([]);
    world.advance(301);
    expect(errorText(mover.replies()[0])).toBe('IOERR error or timeout reading to target instance');
    expect(writer.replies()).toEqual(['OK']);
    expectNothingLost();
  });

  test('does not time out while the target replies slowly', () => {
    world.world.network.setLatency('source', 'target', 250);
    pair.beginWith(600, ['a', 'b', 'c']);
    expect(pair.outcome()).toBe('OK');
  });

  test('prevents a late RESTORE of a failed MIGRATE from replacing a newer value', () => {
    // Two connections are cached. The commands over the first one arrive late.
    const other = source.connect();
    source.send(other, 'MIGRATE', target.host, PORT, 'b', 0, 1000);
    pair.begin(['c']);
    pair.outcome();
    world.until(() => source.server.ports.keyTransfer.cachedLinks() === 2);
    world.world.network.setLatency('source', 'target', 500);
    pair.beginWith(100, ['a'], 'REPLACE');
    expect(errorText(pair.outcome())).toBe('IOERR error or timeout reading to target instance');
    world.world.network.setLatency('source', 'target', 1);
    source.call('SET', 'a', 'newer');
    pair.begin(['a'], 'REPLACE');
    expect(pair.outcome()).toBe('OK');
    target.call('APPEND', 'a', ' still');
    world.advance(1000);
    expect(target.call('GET', 'a')).toBe('newer still');
  });

  test('tries once more when the target dies, then replies with an error', () => {
    pair.begin(['a']);
    pair.outcome();
    source.call('SET', 'a', 'a');
    pair.begin(['a', 'b', 'c']);
    target.process.kill();
    expect(errorText(pair.outcome())).toBe('IOERR error or timeout writing to target instance');
    expectNothingLost();
  });

  test('replaces a cached connection that has broken, without an error', () => {
    pair.begin(['a']);
    pair.outcome();
    // The source does not learn that the connection was closed, because the network is partitioned.
    const heal = world.world.network.partition('source', 'target');
    closeConnections(target);
    pair.begin(['b']);
    heal();
    expect(pair.outcome()).toBe('OK');
    expect(target.call('GET', 'b')).toBe('b');
  });
});
