/** SENTINEL FAILOVER after the CLIENT PAUSE that charts send first, with real processes. */
import { expect, onTestFinished, test } from 'vitest';
import { startSentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { LIMIT_MS, send, waitFor, waitForMaster } from '../support/procedures.js';

/** Longer than the test, so that neither the end of the pause nor a timeout can help. */
const LONG_MS = 10 * LIMIT_MS;

test('a master that holds the hellos of all sentinels switches over', { timeout: 2 * LIMIT_MS }, async () => {
  const group = await startSentinelTopology(createNodePlatform(), {
    downAfterMs: LONG_MS,
    sentinelDirectives: ['data-loss-guards yes'],
  });
  onTestFinished(() => group.close());
  const { sentinels, servers } = group;
  const [former] = servers;
  await send(former, 'SET key value');
  await send(former, `CLIENT PAUSE ${LONG_MS} WRITE`);
  await waitFor(async () => Number(await former.info('blocked_clients', 'clients')) === sentinels.length);
  expect(await send(sentinels[0], 'SENTINEL FAILOVER mymaster')).toBe('OK');
  const [, port] = (await send(sentinels[0], 'SENTINEL GET-MASTER-ADDR-BY-NAME mymaster')) as string[];
  const successor = servers.find(({ address }) => address.port === Number(port))!;
  await waitForMaster(sentinels, successor);
  expect(await send(successor, 'GETSET key next')).toBe('value');
  expect(await former.info('role', 'replication')).toBe('slave');
});
