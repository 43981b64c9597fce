import { describe, expect, it } from 'vitest';
import { ReplicationWorld, startPair } from '../../../support/replication-world.js';

describe('a writable replica', () => {
  it('does not send the writes of its clients to its own replicas', () => {
    const world = new ReplicationWorld();
    const [a, b, c] = [world.start('a'), world.start('b', { 'replica-read-only': 'no' }), world.start('c')];
    world.follow(b, a);
    world.follow(c, b);
    const { offset } = b;
    b.call('SET', 'local', '1');
    world.advance(100);
    expect(b.offset).toBe(offset);
    expect(c.call('EXISTS', 'local')).toBe(0);
  });

  it('deletes expired keys of its clients, but not those of the master', () => {
    const { world, master, replica } = startPair();
    replica.configure('replica-read-only', 'no');
    master.server.activeExpiry.enabled = false;
    master.call('SET', 'ofMaster', '1', 'PX', 100);
    world.settle(master, replica);
    replica.call('SET', 'own', '1', 'PX', 100);
    replica.call('SET', 'later', '1', 'PX', 10_000);
    world.advance(1000);
    expect(Object.keys(replica.dataset())).toEqual(['0/later', '0/ofMaster']);
    world.advance(10_000);
    expect(Object.keys(replica.dataset())).toEqual(['0/ofMaster']);
  });

  it('deletes a short-lived key and field of a client in time among many lasting keys', () => {
    const { world, replica } = startPair();
    replica.configure('replica-read-only', 'no');
    for (let i = 1; i <= 20_000; i++) replica.call('SET', i, 1, 'EX', 3600);
    replica.call('PEXPIRE', 15_000, 100);
    replica.call('HSETEX', 'hash', 'PX', 100, 'FIELDS', 1, 'field', 1);
    world.advance(250);
    expect(replica.call('DBSIZE')).toBe(19_999);
  });
});
