/** Clients leave a former master that keeps running, also if their sentinel learns late of its successor. The time is virtual. */
import { describe, expect, test } from 'vitest';
import { ModelClient, strandedAmong } from '../../support/sentinel-client-models.js';
import { MASTER_NAME, SentinelWorld } from '../../support/sentinel-world.js';

const SERVERS = ['server-1', 'server-2', 'server-3'];
const SENTINELS = ['sentinel-1', 'sentinel-2', 'sentinel-3'];
const DEMOTIONS: Record<string, (world: SentinelWorld) => unknown> = {
  'SENTINEL FAILOVER': (world) => world.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME),
  'a coordinated failover': (world) =>
    world.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME, 'COORDINATED'),
  'FAILOVER at the master': (world) => world.call('server-1', 'FAILOVER'),
  'a freeze': (world) => {
    world.pause('server-1');
    world.advance(3000);
    world.resume('server-1');
  },
  'a restart': (world) => {
    world.kill('server-1');
    world.advance(3000);
    world.restart('server-1');
  },
};

describe.each([0, 1])('with min-replicas-to-acknowledge %i', (count) => {
  test.each(Object.keys(DEMOTIONS))('all clients write again after %s', (demotion) => {
    const world = new SentinelWorld();
    const { virtualWorld } = world;
    for (const name of SERVERS)
      world.startServer(name, name === 'server-1' ? null : 'server-1', [
        'appendonly yes',
        `min-replicas-to-acknowledge ${count}`,
      ]);
    world.advance(1000);
    for (const name of SENTINELS) world.startSentinel(name);
    world.untilReady(2, 2);
    const clients = ModelClient.startAll(virtualWorld, SENTINELS);
    expect(strandedAmong(virtualWorld, clients)).toEqual([]);
    const heal = virtualWorld.network.partition(['sentinel-3'], [...SERVERS, 'sentinel-1', 'sentinel-2']);
    DEMOTIONS[demotion](world);
    world.until(() => world.member('server-1').dataService?.server.role === 'replica');
    world.advance(5000);
    heal();
    world.advance(8000);
    expect(strandedAmong(virtualWorld, clients)).toEqual([]);
  });
});
