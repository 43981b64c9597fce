/**
 * `node scripts/dashboard-picture.ts CHROMIUM` takes docs/images/page.png: the dashboard of three real members, just after their master was
 * killed under load. It needs Linux and the build.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { program } from 'commander';
import { Redis } from 'ioredis';
import { chromium } from 'playwright-core';
import { ServedMembers } from '../test/support/served-members.ts';
import { root } from './build/dist.ts';

const NUMBERS = [1, 2, 3];
/** The dashboard leaves the default port out of the members' names. */
const [CLIENT_PORT, HTTP_PORT] = [6379, 8379];
const KEY_COUNT = 5000;
/** The chart shows the load of these times before and after the kill. */
const [BEFORE_MS, AFTER_MS] = [20_000, 6000];

const [executablePath] = program.argument('<chromium>', 'the path of the browser').parse().args;
const members = new ServedMembers(CLIENT_PORT);
const password = members.environment.VEDETTE_PASSWORD;
const browser = await chromium.launch({ executablePath });
try {
  for (const number of NUMBERS) members.start(number, NUMBERS);
  await members.untilReady(...NUMBERS);
  const { output } = await members.run('status', members.nameOf(1));
  const master = NUMBERS.find((number) => new RegExp(`^${members.hostOf(number)} +master`, 'm').test(output));
  if (master === undefined) throw new Error(`The group has no master: ${output}`);
  await photograph(master, members.hostOf(NUMBERS.find((number) => number !== master)!));
} finally {
  await browser.close();
  await members.close();
}

async function photograph(master: number, survivor: string): Promise<void> {
  const client = new Redis({ host: survivor, password, connectionName: 'shop', retryStrategy: null });
  const end = new AbortController();
  const load = (async () => {
    for (let count = 0; !end.signal.aborted; count++) {
      const key = `session:${count % KEY_COUNT}`;
      await Promise.all([client.set(key, 'x'.repeat(1000)), client.get(key), sleep(5)]);
    }
    await client.quit();
  })();
  try {
    const page = await browser.newPage({
      viewport: { width: 1400, height: 800 },
      httpCredentials: { username: '', password },
    });
    await page.goto(`http://${survivor}:${HTTP_PORT}/`);
    await sleep(BEFORE_MS);
    await members.stop(master, 'SIGKILL');
    await page.locator('details.replaced').waitFor();
    await sleep(AFTER_MS);
    const { y, height } = (await page.locator('details.replaced').boundingBox())!;
    const clip = { x: 0, y: 0, width: 1400, height: y + height + 14 };
    await page.screenshot({ path: join(root, 'docs/images/page.png'), fullPage: true, clip });
  } finally {
    end.abort();
    await load;
  }
}
