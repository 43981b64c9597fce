import { describe, expect, it } from 'vitest';
import { startPair } from '../../../support/replication-world.js';

describe('the shutdown of a master', () => {
  it('waits until the replicas have acknowledged all writes', () => {
    const { world, master, replica } = startPair({ 'shutdown-timeout': '10' });
    let ended = false;
    master.onExit = () => (ended = true);
    replica.process.pause();
    master.call('SET', 'last', '1');
    master.server.shutdown.begin({ save: 'nosave', now: false, force: false }, () => undefined);
    world.advance(3000);
    expect(ended).toBe(false);
    replica.process.resume();
    expect(world.until(() => ended)).toBeLessThan(50);
    expect(replica.call('GET', 'last')).toBe('1');
    expect(master.logged('1 of 1 replicas are in sync when shutting down.')).toHaveLength(1);
  });

  it('continues after shutdown-timeout, and logs the replicas that lag', () => {
    const { world, master, replica } = startPair({ 'shutdown-timeout': '10' });
    let ended = false;
    master.onExit = () => (ended = true);
    replica.process.pause();
    master.call('SET', 'last', '1');
    master.server.shutdown.begin({ save: 'nosave', now: false, force: false }, () => undefined);
    world.advance(9990);
    expect(ended).toBe(false);
    world.advance(20);
    expect(ended).toBe(true);
    expect(master.logged('Lagging replica')).toHaveLength(1);
  });
});
