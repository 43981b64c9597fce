/** The dashboard in a browser, when the way to its own process fails: a freeze, a reverse proxy, a link, and a retired password. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startSentinelTopology } from '../../src/index.js';
import { formed } from '../support/counting-client.js';
import { newPage, serve, untilHeadline } from '../support/dashboard.js';
import { addressOf, stopped, WAIT } from '../support/monitoring.js';
import { freePort } from '../support/ports.js';
import { needs } from '../support/programs.js';

async function watched(flags = ''): Promise<string> {
  const topology = stopped(await startSentinelTopology({ replicas: 1, sentinels: 1 }));
  return serve(
    `vedette watch --sentinel ${addressOf(topology.sentinels[0])} --port ${await freePort()} ${flags}`,
  );
}

async function listening(listener: RequestListener): Promise<{ server: Server; port: number }> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return { server, port: (server.address() as AddressInfo).port };
}

test('the page and its title say that it is stale while its member is frozen', async () => {
  needs('loopback-addresses');
  needs('chromium');
  const members = await formed();
  const page = await newPage({ httpCredentials: { username: '', password: 'secret' } });
  await page.goto(`http://${members.hostOf(1)}:${members.port + 2000}/`);
  await untilHeadline(page, /^Healthy/);
  const pids = [1, 2].flatMap((number) => members.pidsOf(number));
  for (const pid of pids) process.kill(pid, 'SIGSTOP');
  try {
    await untilHeadline(page, /^Stale\. The current state is unknown/);
    expect(await page.title()).toBe('Stale · Vedette');
    expect(await page.locator('main.stale').count()).toBe(1);
  } finally {
    for (const pid of pids) process.kill(pid, 'SIGCONT');
  }
  await untilHeadline(page, /^Healthy/);
  // The member may still report its state from before the freeze, and then the recovery of the group.
  await expect.poll(() => page.title(), WAIT).toBe('Healthy · Vedette');
});

test('behind a reverse proxy the page reconnects after a 502 and after a silent connection, and its buttons work', async () => {
  needs('chromium');
  const url = new URL(await watched('--show-keys'));
  let isFailing = false;
  let silence = (): void => undefined;
  const { server, port } = await listening((incoming, outgoing) => {
    if (isFailing) return void outgoing.writeHead(502).end('Bad Gateway');
    const { method, headers } = incoming;
    const target = new URL(incoming.url!.replace('/vedette/', '/'), url);
    const upstream = request(target, { method, headers: { ...headers, host: url.host } }, (response) => {
      response.pipe(outgoing.writeHead(response.statusCode!, response.headers));
      if (target.pathname === '/events') silence = () => void response.unpipe(outgoing).resume();
    });
    outgoing.on('close', () => upstream.destroy());
    upstream.on('error', () => outgoing.destroy()).end();
  });
  const page = await newPage();
  await page.goto(`http://127.0.0.1:${port}/vedette/`);
  await untilHeadline(page, /^Healthy/);

  isFailing = true;
  server.closeAllConnections();
  await untilHeadline(page, /^Stale\..* 502/);
  isFailing = false;
  await untilHeadline(page, /^Healthy/);

  const reconnected = page.waitForResponse(/events$/);
  silence();
  await reconnected;
  await untilHeadline(page, /^Healthy/);

  const search = page.waitForResponse(/largest-keys$/);
  await page.getByText('Search').click();
  expect((await search).status()).toBe(202);
});

test('a link from another site leads to the login and the page, but its forms are refused', async () => {
  needs('chromium');
  const url = await watched('--http-password secret --show-keys');
  const { port } = await listening((_request, response) =>
    response
      .writeHead(200, { 'content-type': 'text/html' })
      .end(
        `<a href="${url}">Link</a><form method="post" action="${url}largest-keys"><button>Form</button></form>`,
      ),
  );
  const page = await newPage({ httpCredentials: { username: '', password: 'secret' } });
  await page.goto(`http://localhost:${port}/`);
  await page.getByText('Link').click();
  await untilHeadline(page, /^Healthy/);
  await page.goto(`http://localhost:${port}/`);
  await page.getByText('Form').click();
  await page.getByText('Cross-site requests are refused.').waitFor();
});

test.each(['events', 'load.json'])(
  'an open page needs a new login when its password is retired, as %s shows first',
  async (first) => {
    needs('chromium');
    const directory = mkdtempSync(join(tmpdir(), 'vedette-dashboard-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const file = join(directory, 'password');
    writeFileSync(file, 'new\nold\n');
    const url = await watched(`--http-password-file ${file}`);
    const page = await newPage();
    await page.goto(url.replace('//', '//anybody:old@'));
    await untilHeadline(page, /^Healthy/);
    await page.getByRole('region', { name: 'Memory' }).waitFor();

    // A route that never answers holds the other request back.
    const other = first === 'events' ? '**/load.json' : '**/events';
    await page.route(other, () => undefined);
    writeFileSync(file, 'new\n');
    await untilHeadline(page, /^Login required/);
    expect(await page.title()).toBe('Log in · Vedette');
    expect(await page.locator('main').count()).toBe(0);
    await page.unroute(other);
    await page.setExtraHTTPHeaders({ authorization: `Basic ${btoa('anybody:new')}` });
    await page.getByRole('button', { name: 'Log in' }).click();
    await untilHeadline(page, /^Healthy/);
  },
);
