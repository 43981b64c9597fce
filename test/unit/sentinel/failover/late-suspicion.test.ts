/** Replicas stay eligible although the sentinel suspects their master long after they have lost their links. */
import { expect, it } from 'vitest';
import { SentinelWorld, SERVER_PORT } from '../../../support/sentinel-world.js';

it('a replica is promoted after the master has become a replica of nobody', () => {
  const group = SentinelWorld.of(2, 1, { quorum: 1 });
  group.call('server-1', 'REPLICAOF', '10.9.9.9', SERVER_PORT);
  group.call('server-1', 'CLIENT', 'KILL', 'TYPE', 'replica');
  group.advance(40_000);
  expect(group.masterAt('sentinel-1')).toBe('server-2');
});

it('a replica is promoted after the master has died in TILT mode', () => {
  const group = SentinelWorld.of(2, 1, { quorum: 1 });
  group.pause('sentinel-1');
  group.advance(3000);
  group.resume('sentinel-1');
  group.untilPublished('+tilt');
  group.advance(100);
  group.kill('server-1');
  group.advance(35_000);
  expect(group.masterAt('sentinel-1')).toBe('server-2');
});
