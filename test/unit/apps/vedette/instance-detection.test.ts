import { expect, test } from 'vitest';
import { hasSentinel, serverKind } from '../../../../src/apps/vedette/instance-detection.js';
import { SentinelWorld } from '../../../support/sentinel-world.js';

test('a sentinel is recognized without its password, and neither a server nor a closed port is', async () => {
  const world = new SentinelWorld();
  world.startServer('server-1', null, ['requirepass word']);
  world.startSentinel('sentinel-1', { lines: ['requirepass word', 'port 5000'] });
  world.advance(100);
  const process = world.virtualWorld.createProcess('status');
  const addresses = [
    { host: 'sentinel-1', port: 5000 },
    { host: 'server-1', port: 6379 },
    { host: 'server-1', port: 26379 },
  ];
  const answers = addresses.map((address) => hasSentinel(process, [address], 1000));
  world.advance(2000);
  expect(await Promise.all(answers)).toEqual([true, false, false]);
});

test('a server outside `vedette serve` tells its kind only after a login', async () => {
  const world = new SentinelWorld();
  world.startServer('server-1', null, ['requirepass word']);
  world.advance(100);
  const process = world.virtualWorld.createProcess('status');
  const answers = ['word', 'wrong'].map((password) =>
    serverKind(process, { host: 'server-1', port: 6379 }, { password }, 1000),
  );
  world.advance(2000);
  expect(await Promise.all(answers)).toEqual(['standalone', 'refusing']);
});
