/** In front of Redis the proxy has no sessions, and judges by replication offsets whose writes a new master has. */
import { expect, onTestFinished, test } from 'vitest';
import { startSentinelTopology } from '../../../src/apps/topologies/sentinel-topology.js';
import { createNodePlatform } from '../../../src/index.js';
import { needs } from '../../support/programs.js';
import { CLOSED, RawClient } from '../../support/raw-client.js';

const PATIENTLY = { timeout: 60_000 };

async function stockGroup() {
  needs('redis');
  const group = await startSentinelTopology(createNodePlatform(), {
    servers: ['stock', 'stock'],
    sentinels: ['vedette'],
    proxyPort: 0,
  });
  onTestFinished(() => group.close());
  const [master, replica] = group.servers;
  return { master, replica, connect: () => new RawClient(group.proxy!.address.port) };
}

test('a busy writer stays connected over FAILOVER, and loses nothing', async () => {
  const { master, replica, connect } = await stockGroup();
  const writer = connect();
  let count = 0;
  const write = async (): Promise<void> => expect(await writer.call('INCR n')).toBe(++count);
  await write();
  const hasSwitched = master.call('FAILOVER');
  while ((await replica.info('role', 'replication')) !== 'master') await write();
  await hasSwitched;
  await write();
  expect(await replica.call('GET', 'n')).toBe(String(count));
});

test('a crash closes only the writer whose write the replica lacks', async () => {
  const { master, replica, connect } = await stockGroup();
  const [earlier, loser, reader] = [connect(), connect(), connect()];
  expect(await earlier.pipeline('SET safe 1', 'WAIT 1 0')).toEqual(['OK', 1]);
  const checks = async (): Promise<number> =>
    parseInt((await master.info('cmdstat_role', 'commandstats'))!.replace('calls=', ''));
  const before = await checks();
  await expect.poll(checks, PATIENTLY).toBeGreaterThan(before + 4);
  await reader.call('WAIT 1 0');
  await master.call('ACL', 'SETUSER', 'default', '-psync', '-sync');
  await master.call('CLIENT', 'KILL', 'TYPE', 'replica');
  expect(await loser.call('SET lock mine')).toBe('OK');
  await master.kill();
  expect(await reader.call('GET lock')).toBeNull();
  expect([await earlier.call('GET safe'), await loser.call('GET lock')]).toEqual(['1', CLOSED]);
  expect(await replica.info('role', 'replication')).toBe('master');
});
