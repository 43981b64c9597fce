/** `vedette history` tells a failover with its phases, its votes, the choice and its reasons. */
import { expect, test } from 'vitest';
import { startCluster, startSentinelTopology } from '../../src/index.js';
import { addressOf, stopped, vedette, WAIT } from '../support/monitoring.js';

const historyAt =
  (...args: string[]) =>
  async () =>
    (await vedette('history', ...args)).output.replace(/\s+/g, ' ');

test('of sentinels', async () => {
  const topology = stopped(await startSentinelTopology({ downAfterMs: 1000 }));
  const [master, unfit, heir] = topology.servers;
  const history = historyAt('--sentinel', addressOf(topology.sentinels[0]));
  await unfit.call('CONFIG', 'SET', 'replica-priority', 0);
  await master.kill();
  await expect.poll(history, WAIT).toContain(`${addressOf(master)} was replaced by ${addressOf(heir)}`);
  expect(await history()).toMatch(
    /votes for 127.*chooses .*offset \d+; not \S+ \(priority 0\).*election .*promotion/,
  );
  expect(await history()).toMatch(/\+0 ms \S+ the master stops answering.*detection [\d.]+ s,/);
});

test('of a cluster', async () => {
  const cluster = stopped(await startCluster({ nodeTimeoutMs: 1000 }));
  await cluster.nodes[0].kill();
  const history = historyAt('--cluster', addressOf(cluster.nodes[1]));
  await expect.poll(history, WAIT).toMatch(/was replaced by .*its offset is \d+.*votes for 127.*wins epoch/);
  expect(await history()).toMatch(/detection [\d.]+ s,/);
});

test('the JSON log has the steps with their fields', async () => {
  const lines: Record<string, unknown>[] = [];
  const log = (line: string): void =>
    void (line.startsWith('{') && lines.push(JSON.parse(line) as (typeof lines)[0]));
  const directives = ['log-format json'];
  const group = stopped(await startSentinelTopology({ replicas: 1, sentinelDirectives: directives, log }));
  const cluster = stopped(await startCluster({ directives, log }));
  for (const [master, heir] of [group.servers, [cluster.nodes[0], cluster.nodes[3]]]) {
    await master.kill();
    const stepOf = (event: string) =>
      lines.find((line) => line.event === event && line.master === addressOf(master));
    await expect
      .poll(() => stepOf('switched'), WAIT)
      .toMatchObject({ to: addressOf(heir), configEpoch: expect.any(Number) });
    expect(stepOf('confirmed')).toMatchObject({ quorum: 2 });
    expect(stepOf('elected')).toMatchObject({ forced: false });
  }
});
