/** The verdict comes true with stock servers and sentinels, which cannot check a failover themselves. */
import { expect, onTestFinished, test } from 'vitest';
import type { Status } from '../../src/operations/monitoring/model/status.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { startSentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { addressOf, vedette, WAIT } from '../support/monitoring.js';
import { oracleEngine, ORACLES, type Oracle } from '../support/oracles.js';
import { needs } from '../support/programs.js';

async function stockGroup(oracle: Oracle) {
  needs(oracle);
  const engine = oracleEngine(oracle);
  const topology = await startSentinelTopology(createNodePlatform(), {
    servers: [engine, engine, engine],
    sentinels: [engine],
    serverDirectives: ['user sentinel on >secret allchannels +@all'],
    sentinelDirectives: ['sentinel auth-user mymaster sentinel', 'sentinel auth-pass mymaster secret'],
  });
  onTestFinished(() => topology.close());
  const [sentinel] = topology.sentinels;
  const status = async (): Promise<Status> =>
    JSON.parse(
      (await vedette('status', '--json', '--sentinel', addressOf(sentinel.address))).output,
    ) as Status;
  const verdict = async () => (await status()).groups[0].verdict;
  await expect.poll(verdict, WAIT).toMatchObject({ health: 'healthy', unchecked: [] });
  const [master, first] = topology.servers;
  await first.call('CONFIG', 'SET', 'replica-priority', '1');
  const named = async () =>
    String(await sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster')).replace(',', ':');
  return { master, first, sentinel, verdict, named };
}

test.each(ORACLES)(
  '%s: a master at maxmemory is down, and a replica without a link loses writes',
  async (oracle) => {
    const { master, first, sentinel, verdict, named } = await stockGroup(oracle);
    await master.call('CONFIG', 'SET', 'maxmemory', '1');
    await expect
      .poll(verdict, WAIT)
      .toMatchObject({ health: 'down', outage: expect.stringContaining('OOM') as string });
    await master.call('CONFIG', 'SET', 'maxmemory', '0');
    // The link must not be down for so long that the replica is refused.
    await sentinel.call('SENTINEL', 'SET', 'mymaster', 'down-after-milliseconds', '3000');
    await first.call('CONFIG', 'SET', 'masteruser', 'unknown', 'masterauth', 'wrong');
    await first.call('CLIENT', 'KILL', 'TYPE', 'master');
    await master.call('SET', 'late', '1');
    const successor = addressOf(first.address);
    expect(await verdict()).toMatchObject({
      health: 'at-risk',
      successor,
      risks: [expect.stringContaining('no link')],
    });
    await master.kill();
    await expect.poll(named, WAIT).toBe(successor);
    expect(await first.call('EXISTS', 'late')).toBe(0);
  },
);

test.each([
  ['redis', 'slaveof'],
  ['valkey9', 'config'],
] as const)(
  '%s: sentinels that may not run %s at the best replica promote no other one',
  async (oracle, command) => {
    const { master, first, sentinel, verdict, named } = await stockGroup(oracle);
    await sentinel.call('SENTINEL', 'SET', 'mymaster', 'failover-timeout', '1000');
    await first.call('ACL', 'SETUSER', 'sentinel', `-${command}`);
    const obstacle = expect.stringContaining(`may not run ${command.toUpperCase()}`) as string;
    await expect.poll(verdict, WAIT).toMatchObject({ health: 'at-risk', successor: null, obstacle });
    await master.kill();
    await expect
      .poll(async () => String(await first.call('INFO', 'errorstats')), WAIT)
      .toMatch(/EXECABORT:count=[2-9]/);
    expect(await verdict()).toMatchObject({ health: 'down', successor: null, obstacle });
    expect(await named()).toBe(addressOf(master.address));
  },
);
