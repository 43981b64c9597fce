/** `vedette history` tells a failover with its phases, its votes, the choice and its reasons. */
import { expect, test } from 'vitest';
import { startCluster, startSentinelTopology } from '../../src/index.js';
import { addressOf, stopped, vedette, WAIT } from '../support/monitoring.js';

const historyAt =
  (...args: string[]) =>
  async () =>
    (await vedette('history', ...args)).output.replace(/\s+/g, ' ');

test('of sentinels', async () => {
  const topology = stopped(await startSentinelTopology());
  const [master, unfit, heir] = topology.servers;
  const history = historyAt('--sentinel', addressOf(topology.sentinels[0]));
  await unfit.call('CONFIG', 'SET', 'replica-priority', 0);
  await master.kill();
  await expect.poll(history, WAIT).toContain(`${addressOf(master)} was replaced by ${addressOf(heir)}`);
  expect(await history()).toMatch(
    /votes for 127.*chooses .*offset \d+; not \S+ \(priority 0\).*election .*promotion/,
  );
});

test('of a cluster', async () => {
  const cluster = stopped(await startCluster());
  await cluster.nodes[0].kill();
  const history = historyAt('--cluster', addressOf(cluster.nodes[1]));
  await expect.poll(history, WAIT).toMatch(/was replaced by .*its offset is \d+.*votes for 127.*wins epoch/);
});
