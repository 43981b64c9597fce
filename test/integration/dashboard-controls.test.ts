/** The dashboard's buttons, charts and notices in a browser, also with Valkey and behind nginx. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Chart } from 'chart.js';
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { namesOf, newPage, opened, press, serve, untilHeadline } from '../support/dashboard.js';
import { addressOf, WAIT } from '../support/monitoring.js';
import { oracleEngine } from '../support/oracles.js';
import { freePort } from '../support/ports.js';
import { needs, NGINX } from '../support/programs.js';
import { Deployment } from './mistakes/deployment.js';

async function sentinelPage(): Promise<{ page: Page; master: string }> {
  needs('chromium');
  const page = await opened('vedette up sentinel --watch --port 0');
  await untilHeadline(page, /^Healthy/);
  return { page, master: (await namesOf(page.locator('.member.master')))[0] };
}

function buttonOf(page: Page, name: string, member: string) {
  return page.getByLabel(member, { exact: true }).getByRole('button', { name });
}

test('a slow double click on Kill sends one action, and sentinels without a password get a warning', async () => {
  const { page, master } = await sentinelPage();
  expect(await page.locator('aside').textContent()).toContain('No password protects the sentinels');
  const actions: string[] = [];
  page.on(
    'request',
    (request) => request.method() === 'POST' && actions.push(new URL(request.url()).pathname),
  );
  await press(page, 'Kill', master);
  // By now another member's card is under the pointer.
  await page.locator('details.replaced').waitFor();
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await page.getByRole('button', { name: 'Start test writes' }).click();
  await expect.poll(() => actions, WAIT).toEqual(['/lab/kill', '/lab/start-load']);
  expect(await namesOf(page.locator('.member.down'))).toEqual([master]);
});

test('after Kill with the keyboard, Tab leads to Restart, and the restarted master is no split brain', async () => {
  const { page, master } = await sentinelPage();
  await buttonOf(page, 'Kill', master).focus();
  await page.keyboard.press('Enter');
  await page.locator('.branches .member.down').waitFor();
  await page.keyboard.press('Tab');
  expect(await buttonOf(page, 'Restart', master).and(page.locator(':focus')).count()).toBe(1);
  await page.keyboard.press('Enter');
  const headlines = new Set<string | null>();
  const isReplica = async (): Promise<boolean> => {
    headlines.add(await page.locator('h1').textContent());
    return (await namesOf(page.locator('.member.up.replica'))).includes(master);
  };
  await expect.poll(isReplica, WAIT).toBe(true);
  expect([...headlines].join()).not.toMatch(/Split brain|repair the network/);
});

test('requests that hang get a notice, and the error of an action is in view until it is resolved', async () => {
  const { page, master } = await sentinelPage();
  await page.route('**/load.json', () => undefined);
  await page.getByText('These figures are stale').waitFor();
  await page.unroute('**/load.json');
  await page.getByText('These figures are stale').waitFor({ state: 'detached' });

  await page.setViewportSize({ width: 800, height: 300 });
  await page.route('**/lab/**', (route) =>
    route.fulfill({ status: 502, contentType: 'text/html', body: '<html>' }),
  );
  await page.getByRole('button', { name: 'Start test writes' }).click();
  const alert = page.getByRole('alert');
  expect(await alert.textContent()).toContain('HTTP status 502');
  const { y, height } = (await alert.boundingBox())!;
  expect([y >= 0, y + height <= 300]).toEqual([true, true]);
  await page.request.post(`${page.url()}lab/start-load`);
  await alert.waitFor({ state: 'detached' });
  await page.unroute('**/lab/**');

  await press(page, 'Kill', master);
  await page.getByText('Pause of').waitFor();
  await page.getByRole('button', { name: 'Stop test writes' }).click();
  await page.getByRole('button', { name: 'Start test writes' }).waitFor();
  expect(await page.getByText('Pause of').count()).toBeGreaterThan(0);

  for (const width of [1400, 400]) {
    await page.setViewportSize({ width, height: 800 });
    await expect.poll(() => page.locator('canvas').evaluateAll(smallestLabelGap), WAIT).toBeGreaterThan(0);
  }
});

/** Runs in the browser. The narrowest space between two time labels, in pixels. */
function smallestLabelGap(canvases: readonly object[]): number {
  const charts = (globalThis as unknown as { Chart: typeof Chart }).Chart;
  const gaps = canvases.flatMap((canvas) => {
    const { scales, ctx } = charts.getChart(canvas as never)!;
    const { ticks } = scales.x;
    const roomOf = (at: number): number => scales.x.getPixelForTick(at + 1) - scales.x.getPixelForTick(at);
    return ticks.slice(1).map(({ label }, at) => roomOf(at) - ctx.measureText(String(label)).width);
  });
  return gaps.length === 0 ? 0 : gaps.reduce((a, b) => Math.min(a, b));
}

test("a cluster's proxy is drawn once", async () => {
  needs('chromium');
  const page = await opened('vedette up cluster --watch --proxy --port 0');
  await untilHeadline(page, /^Healthy/);
  await expect.poll(() => page.locator('.member.proxy').count(), WAIT).toBe(1);
});

/** Resolves to the address of the dashboard below a path of an nginx with default buffering. */
async function behindNginx(upstream: string): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'vedette-nginx-'));
  const port = await freePort();
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${name};`,
  );
  const server = `server { listen 127.0.0.1:${port}; location /vedette/ { proxy_pass ${upstream}; } }`;
  const config = `daemon off; master_process off; pid pid; events {} http { access_log off; ${paths.join(' ')} ${server} }`;
  writeFileSync(join(directory, 'nginx.conf'), config);
  const child = spawn(NGINX, ['-p', directory, '-c', 'nginx.conf', '-e', 'error.log'], { stdio: 'inherit' });
  const ended = once(child, 'exit');
  onTestFinished(async () => {
    child.kill();
    await ended;
    rmSync(directory, { recursive: true });
  });
  const url = `http://127.0.0.1:${port}/vedette/`;
  await expect.poll(async () => (await fetch(url, { method: 'HEAD' })).status, WAIT).toBe(200);
  return url;
}

test('behind nginx the page follows a failover of Valkey, and does not claim that it has no clients', async () => {
  needs('chromium', 'nginx', 'valkey9');
  const deployment = new Deployment(oracleEngine('valkey9'));
  onTestFinished(() => deployment.close());
  await deployment.startGroup({ servers: ['repl-diskless-sync-delay 0'] });
  const url = await serve(
    `vedette watch ${deployment.flags.join(' ')} --show-keys --port ${await deployment.freePort()}`,
  );
  const page = await newPage();
  await page.goto(await behindNginx(url));
  await untilHeadline(page, /^Healthy/);
  expect(await page.locator('.member.master').textContent()).toContain('valkey 9');
  expect(await page.getByLabel('Clients').textContent()).toContain('Unknown');
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByLabel('Largest keys').getByText(/^of /).waitFor();

  const [master] = deployment.servers;
  await master.kill();
  await page.locator('details.replaced').waitFor();
  await master.restart();
  await untilHeadline(
    page,
    new RegExp(`${addressOf(master.address)} has restarted as a master, and is being demoted`),
  );
  await untilHeadline(page, /^Healthy/);
  expect(await page.locator('details.card').count()).toBe(1);
});
