import { describe, expect, it } from 'vitest';
import { ReplicationWorld, startPair } from '../../../support/replication-world.js';

describe('a replica', () => {
  it('hides an expired key, and keeps it until the master deletes it', () => {
    const { world, master, replica } = startPair();
    master.server.activeExpiry.enabled = false;
    master.call('SET', 'k', '5', 'PX', 100);
    world.settle(master, replica);
    world.advance(200);
    expect(replica.call('GET', 'k')).toBeNull();
    expect(replica.call('TTL', 'k')).toBe(-2);
    expect(replica.call('DBSIZE')).toBe(1);
    expect(master.call('GET', 'k')).toBeNull();
    world.settle(master, replica);
    expect(replica.call('DBSIZE')).toBe(0);
  });

  it('applies a command of the stream to an expired key in the same way as the master', () => {
    const world = new ReplicationWorld({ latency: 150 });
    const [master, replica] = [world.start('master'), world.start('replica')];
    world.follow(replica, master);
    master.server.activeExpiry.enabled = false;
    master.call('SET', 'k', '5', 'PX', 100);
    master.call('INCR', 'k');
    world.settle(master, replica);
    expect(replica.dataset()['0/k']).toBe(master.dataset()['0/k']);
    expect(replica.call('EXISTS', 'k')).toBe(0);
  });

  it('deletes expired keys itself after its promotion', () => {
    const { world, master, replica } = startPair();
    master.call('SET', 'k', '5', 'PX', 5000);
    world.settle(master, replica);
    replica.call('REPLICAOF', 'NO', 'ONE');
    world.advance(6000);
    expect(replica.call('DBSIZE')).toBe(0);
  });
});
