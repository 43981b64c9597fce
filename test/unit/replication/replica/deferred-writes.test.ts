/** A durable replica acknowledges short writes when it has logged them. */
import { describe, expect, it } from 'vitest';
import type { Client } from '../../../../src/engine/server/clients/client.js';
import { BATCH_MS } from '../../../../src/replication/group/master-timings.js';
import { Group } from '../../../support/simulated-group.js';

/** Sends INCR until the master has acknowledged one that the replica `b` has not executed. */
function withDeferredWrite(policy = 'always') {
  const group = new Group(['a', 'b', 'c'], ['appendonly yes', `appendfsync ${policy}`]);
  group.untilSafe('a');
  const client = group.client('a', []);
  let count = 0;
  const increment = (): void => {
    const before = count;
    client.send(['INCR', 'n'], (reply) => (count = Number(reply)));
    group.virtualWorld.runUntil(() => count > before, 1000);
  };
  const isDeferredAt = (name: string): boolean =>
    group.service(name).server.deferredWork !== null &&
    group.service(name).replication.history.offset === group.service('a').replication.history.offset;
  for (let i = 0; i < 200 && !isDeferredAt('b'); i++) increment();
  expect(isDeferredAt('b')).toBe(true);
  return { group, count: String(count), replica: group.service('b') };
}

describe('an acknowledged write that a replica has only logged', () => {
  it('is executed with the next batch', () => {
    const { group, replica } = withDeferredWrite();
    const changes = replica.server.keyspace.dirty;
    group.advance(BATCH_MS);
    expect(replica.server.keyspace.dirty).toBeGreaterThan(changes);
    expect(replica.server.deferredWork).toBeNull();
  });

  it('is seen by a read there', () => {
    const { group, count } = withDeferredWrite();
    expect(group.call('b', 'GET', 'n')).toBe(count);
  });

  it('is in the base of a rewrite, and only there', () => {
    const { group, count, replica } = withDeferredWrite();
    replica.persistence.aof.rewrites.begin();
    group.advance(1000);
    for (const name of 'abc') group.kill(name);
    group.restart('b');
    group.advance(1000);
    expect(group.call('b', 'GET', 'n')).toBe(count);
  });

  it.each([
    ['always', 'losePower'],
    ['everysec', 'kill'],
  ] as const)('is loaded after a restart (%s, %s)', (policy, fault) => {
    const { group, count } = withDeferredWrite(policy);
    for (const name of 'abc') group[fault](name);
    group.restart('b');
    group.advance(1000);
    expect(group.call('b', 'GET', 'n')).toBe(count);
  });

  it('is executed when the link ends', () => {
    const { replica } = withDeferredWrite();
    const changes = replica.server.keyspace.dirty;
    replica.replication.role!.link.reconnect();
    expect(replica.server.keyspace.dirty).toBeGreaterThan(changes);
  });

  it('leaves the replica without a position if it fails', () => {
    const { group, replica } = withDeferredWrite();
    const incr = replica.server.commands.find('incr')!;
    Object.assign(incr, { handler: (client: Client) => client.reply.error('ERR broken') });
    group.advance(BATCH_MS);
    expect(replica.replication.role!.link.problem?.kind).toBe('command-failed');
    expect(replica.persistence.snapshots.streamPosition()).toBeNull();
  });
});
