/** `vedette watch` and `vedette up --watch`: the commands of docs/monitoring.md, health, metrics, access, and the page. */
import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { get as getWithTls, type RequestOptions } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { startSentinelTopology } from '../../src/index.js';
import type { Failover } from '../../src/operations/monitoring/history/failovers.js';
import type { Status } from '../../src/operations/monitoring/model/status.js';
import { env, newPage, serve } from '../support/dashboard.js';
import { shellBlocks, textOf } from '../support/documentation.js';
import { addressOf, stopped, vedette, WAIT } from '../support/monitoring.js';
import { freeFirstPort, freePort, freePorts } from '../support/ports.js';
import { needs } from '../support/programs.js';
import { certificates } from '../support/tls-settings.js';

function statusOf(url: string, headers = {}): Promise<number | undefined> {
  return new Promise((resolve, reject) =>
    get(url, { headers }, (response) => resolve(response.resume().statusCode)).on('error', reject),
  );
}

test('health checks and metrics follow a failover, and strangers are refused', async () => {
  const topology = stopped(await startSentinelTopology({ replicas: 1 }));
  const [master, replica] = topology.servers.map(addressOf);
  const port = String(await freePort());
  const shown = shellBlocks('docs/monitoring.md#sentinels-and-clusters')[0].replaceAll(
    '127.0.0.1:26379',
    addressOf(topology.sentinels[0]),
  );
  const [status, history, watch] = shown.replace('8379', port).split('\n');
  await promisify(execFile)('sh', ['-c', `${status}\n${history}`], { env });
  const url = await serve(watch.replace(/#.*/, '--http-password secret'));
  const headers = { authorization: `Basic ${btoa('anybody:secret')}` };
  const checks = [
    `master?member=${master}`,
    `master?member=${replica}`,
    `replica?member=${replica}&lag=1mb`,
    'failover',
  ];
  const health = () => Promise.all(checks.map((check) => statusOf(`${url}health/${check}`, headers)));
  await expect.poll(health, WAIT).toEqual([200, 503, 200, 200]);
  const strangers = [
    { authorization: 'Bearer wrong' },
    { host: 'other.example' },
    { origin: 'http://other.example' },
  ];
  expect(await Promise.all(strangers.map((odd) => statusOf(url, { ...headers, ...odd })))).toEqual([
    401, 403, 403,
  ]);
  const fromOtherSite = (dest: string) =>
    statusOf(`${url}status.json`, { ...headers, 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': dest });
  expect(await Promise.all(['document', 'iframe', 'script', 'empty'].map(fromOtherSite))).toEqual([
    200, 403, 403, 403,
  ]);
  expect((await fetch(`${url}lab/kill?member=${master}`, { method: 'POST', headers })).status).toBe(405);

  await topology.servers[0].kill();
  await expect.poll(health, WAIT).toEqual([503, 200, 503, 503]);
  const metrics = async () => (await fetch(`${url}metrics`, { headers })).text();
  await expect.poll(metrics, WAIT).toContain('vedette_failover_phase_seconds_count{phase="announcement"} 1');
  expect(await metrics()).toContain(`redis_up{addr="${master}"} 0`);
  expect(await metrics()).toContain('vedette_failovers_total 1');
  const emitted = (await metrics()).match(/(?<=^# TYPE )\w+/gm)!;
  const reference = textOf('docs/reference/metrics.md');
  expect(emitted.filter((name) => !reference.includes(`\`${name}\``))).toEqual([]);
});

test('status and the page work with TLS, and the page can require a certificate', async () => {
  const topology = stopped(await startSentinelTopology({ replicas: 1, sentinels: 1, tls: true }));
  const directory = mkdtempSync(join(tmpdir(), 'vedette-watch-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [ca, cert, key] = (['ca', 'cert', 'key'] as const).map((name) => {
    writeFileSync(join(directory, name), topology.tls![name]);
    return join(directory, name);
  });
  const target = ['--sentinel', addressOf(topology.sentinels[0])];
  const tls = ['--tls', '--cacert', ca, '--cert', cert, '--cert-key', key];
  await expect.poll(async () => (await vedette('status', ...target, ...tls)).exit, WAIT).toBe(0);
  expect((await vedette('status', ...target)).exit).toBe(2);

  const identity = join(directory, 'page.pem');
  writeFileSync(identity, certificates.server.certificate + certificates.server.key);
  const listen = ['--port', await freePort(), '--listen-cert', identity, '--listen-cacert', ca];
  const url = await serve(['vedette watch', ...target, ...tls, ...listen].join(' '));
  const health = (options: RequestOptions) =>
    new Promise((resolve, reject) =>
      getWithTls(`${url}health/failover`, { ca: certificates.ca, ...options }, (response) =>
        resolve(response.resume().statusCode),
      ).on('error', reject),
    );
  await expect.poll(() => health({ cert: readFileSync(cert), key: readFileSync(key) }), WAIT).toBe(200);
  await expect(health({})).rejects.toThrow(/certificate required|ECONNRESET|socket hang up/);
});

test('the buttons freeze, restart and cut off, and a node that is cut off begins no failover of others', async () => {
  const port = await freeFirstPort(3, 10_000);
  const url = await serve(`vedette up cluster --watch --replicas 0 --port ${port}`);
  const [first, second] = [port, port + 1].map((each) => `127.0.0.1:${each}`);
  const press = async (button: string, member: string) =>
    (await fetch(`${url}lab/${button}?member=${member}`, { method: 'POST' })).status;
  const read = async <Value>(path: string) => (await (await fetch(url + path)).json()) as Value;
  const rowOf = (member: string) => async () =>
    (await read<Status>('status.json')).members.find(({ address }) => address === member);
  const open = async () =>
    (await read<{ failovers: Failover[] }>('history.json')).failovers
      .filter(({ outcome }) => outcome === 'open')
      .map(({ master }) => master);

  if (process.platform === 'linux') {
    expect(await press('cut', first)).toBe(200);
    await expect
      .poll(async () => (await vedette('status', '--cluster', first)).output, WAIT)
      .toContain('considers');
    await expect.poll(rowOf(first), WAIT).toMatchObject({ state: 'suspected' });
    await expect.poll(open, WAIT).toEqual([first]);
    expect(await press('heal', first)).toBe(200);
    await expect.poll(open, WAIT).toEqual([]);
  }
  expect(await press('resume', second)).toBe(409);
  for (const repair of ['resume', 'restart']) {
    expect(await press('freeze', second)).toBe(200);
    await expect.poll(rowOf(second), WAIT).toMatchObject({ state: 'down' });
    expect(await press(repair, second)).toBe(200);
    await expect.poll(rowOf(second), WAIT).toMatchObject({ state: 'up' });
    await expect.poll(open, WAIT).toEqual([]);
  }
});

test('the proxy has metrics', async () => {
  const [sentinel, port, metricsPort] = (await freePorts(3)).map(String);
  const child = spawn(
    'vedette',
    ['proxy', '--sentinel', `127.0.0.1:${sentinel}`, '--port', port, '--metrics-port', metricsPort],
    { env, stdio: 'ignore' },
  );
  onTestFinished(() => void child.kill('SIGKILL'));
  const metrics = async () => (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
  await expect.poll(metrics, WAIT).toContain('vedette_proxy_commands_total 0');
});

test('listening beyond this machine needs a password', async () => {
  const { exit, output } = await vedette(
    'watch',
    '--sentinel',
    `127.0.0.1:${await freePort()}`,
    '--http-bind',
    '0.0.0.0',
  );
  expect([exit, output]).toEqual([1, expect.stringContaining('--http-password')]);
});

test('a master is killed by its button, and each phase appears', async () => {
  needs('chromium');
  const [sentinelPort, proxyPort] = await freePorts(2);
  const port = await freeFirstPort(2, 0);
  const url = await serve(
    `vedette up sentinel --watch --proxy --proxy-port ${proxyPort} --replicas 1 --sentinels 1 --port ${port} --sentinel-port ${sentinelPort}`,
  );
  const page = await newPage({ viewport: { width: 400, height: 800 } });
  await page.goto(url);
  await page.getByText('Start test writes').press('Enter');
  await page.getByText('Stop test writes').waitFor();
  await page.getByLabel(`127.0.0.1:${port}`).getByText('Kill').click();
  for (const event of [
    'fault',
    'suspected',
    'confirmed',
    'elected',
    'replica-chosen',
    'promoted',
    'switched',
  ]) {
    await page.locator(`[data-event=${event}]`).first().waitFor();
  }
  await page.getByLabel(`127.0.0.1:${proxyPort}`).getByText('1 failover').waitFor();
  await page.getByText('Pause of').first().waitFor();
  expect(await page.locator('aside h2').allTextContents()).toEqual(['Access', 'Findings', 'Failovers']);
  expect(await page.locator('[data-event=elected]').textContent()).toContain(
    `ms127.0.0.1:${sentinelPort} wins`,
  );
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(400);
  await page.setViewportSize({ width: 1400, height: 900 });
  await page.evaluate("document.querySelector('aside').style.height = '5000px'");
  const load = await page.locator('.cards').first().boundingBox();
  expect(load!.y + Number(await page.evaluate('scrollY')), 'the load is beside a long sidebar').toBeLessThan(
    5000,
  );
});
