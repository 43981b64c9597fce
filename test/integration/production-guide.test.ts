/** Servers, sentinels, a proxy and a monitor with conf/recommended/, as written except for addresses and directories. */
import { readFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { createNodePlatform, startCluster } from '../../src/index.js';
import { MemberPool } from '../../src/apps/topologies/member-pool.js';
import { startCommand } from '../support/commands.js';
import { GuideProject, ROOT } from '../support/documentation.js';

const PATIENTLY = { timeout: 60_000 };
const LIMIT = { timeout: 180_000 };
/** The tests have their own addresses and directories. */
const PLACE = /^(bind|dir) /;
const project = new GuideProject();

afterAll(() => project.remove());

function linesOf(name: string): string[] {
  const lines = readFileSync(`${ROOT}/conf/recommended/${name}.conf`, 'utf8')
    .replaceAll('<your password>', 'secret')
    .split('\n');
  return lines.filter((line) => !PLACE.test(line));
}

test('a client of the proxy counts on over the death of the master', LIMIT, async () => {
  const pool = new MemberPool(createNodePlatform(), PATIENTLY.timeout);
  onTestFinished(() => pool.close());
  const password = 'secret';
  const master = await pool.start('vedette', linesOf('redis'), { password });
  const place = `127.0.0.1 ${master.address.port}`;
  const replica = [...linesOf('redis'), `replicaof ${place}`];
  for (let count = 0; count < 2; count++) await pool.start('vedette', replica, { password });
  await expect
    .poll(() => master.call('INFO', 'replication'), PATIENTLY)
    .toContain('durable_survives_failure:1');
  const sentinelPorts = [await pool.freePort(), await pool.freePort(), await pool.freePort()];
  for (const port of sentinelPorts) {
    const lines = linesOf('sentinel').map((line) => line.replace('10.0.0.1 6379', place));
    const configuration = [`port ${port}`, 'bind 127.0.0.1', ...lines];
    await pool.start('vedette', [], {
      role: 'sentinel',
      address: { host: '127.0.0.1', port },
      configuration,
      password,
    });
  }
  const [proxyPort, pagePort] = [await pool.freePort(), await pool.freePort()];
  const sentinels = sentinelPorts.map((port) => `--sentinel 127.0.0.1:${port}`).join(' ');
  const proxy = `vedette proxy ${sentinels} --port ${proxyPort}`;
  const watch = `vedette watch ${sentinels} --port ${pagePort}`;
  const env = project.environment({ VEDETTE_PASSWORD: 'secret' });
  await startCommand(proxy, env, /Ready to accept connections/);
  await startCommand(watch, env, /page +http/);
  const canFailOver = async () => (await fetch(`http://127.0.0.1:${pagePort}/health/failover`)).ok;
  await expect.poll(canFailOver, PATIENTLY).toBe(true);
  const client = new Redis({ port: proxyPort, password: 'secret', retryStrategy: null });
  onTestFinished(() => client.disconnect());

  expect(await client.incr('counter')).toBe(1);
  const [counted] = await Promise.all([client.incr('counter'), master.kill()]);
  expect([counted, await client.incr('counter')]).toEqual([2, 3]);
});

test('a cluster keeps an acknowledged write over the death of its master', LIMIT, async () => {
  const directives = [...linesOf('redis'), ...linesOf('cluster')];
  await using cluster = await startCluster({ password: 'secret', replicas: 2, directives });
  const master = await cluster.master('key');
  await expect
    .poll(() => master.call('INFO', 'replication'), PATIENTLY)
    .toContain('durable_survives_failure:1');
  await master.call('SET', 'key', 'kept');
  await master.kill();
  const successor = await cluster.waitForFailover(PATIENTLY.timeout);
  await expect.poll(() => successor.call('GET', 'key'), PATIENTLY).toBe('kept');
});
