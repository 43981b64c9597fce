/** The dashboard in a browser, while the topology fails. */
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import type { Status } from '../../src/operations/monitoring/model/status.js';
import { namesOf, opened, press, untilHeadline } from '../support/dashboard.js';
import { addressOf, WAIT } from '../support/monitoring.js';
import { needs } from '../support/programs.js';
import { Deployment, LOGINS, PASSWORD, wordsOf } from './mistakes/deployment.js';

const QUICK_SYNC = 'repl-diskless-sync-delay 0';

/** `vedette watch` gets only the first of three sentinels. */
async function watchedGroup(): Promise<{ deployment: Deployment; page: Page }> {
  const deployment = new Deployment('vedette');
  onTestFinished(() => deployment.close());
  await deployment.startGroup({ servers: [QUICK_SYNC] });
  const page = await opened(
    `vedette watch ${deployment.flags.join(' ')} --port ${await deployment.freePort()}`,
  );
  await expect.poll(() => page.locator('.member.up').count(), WAIT).toBe(6);
  await untilHeadline(page, /^Healthy/);
  return { deployment, page };
}

test('the page of `up serve` shows the proxy, and its buttons kill and restart a member', async () => {
  needs('chromium');
  const page = await opened('vedette up serve --port 0');
  await untilHeadline(page, /^Healthy/);
  const [master] = await namesOf(page.locator('.member.master'));
  await press(page, 'Kill', master);
  await page.locator('.member.proxy').getByText('1 failover').waitFor();
  await untilHeadline(page, new RegExp(`^At risk\\. ${master} is down`));
  await press(page, 'Restart', master);
  await untilHeadline(page, /^Healthy/);
  expect(await namesOf(page.locator('.member'))).toHaveLength(4);
});

test('with shards the buttons belong to whole members', async () => {
  needs('chromium');
  const page = await opened('vedette up serve --port 0 --shards 2');
  await untilHeadline(page, /^Healthy/);
  expect(await page.locator('.member.proxy').count()).toBe(1);
  const members = await namesOf(page.locator('.member', { hasText: 'Kill' }));
  expect(members).toHaveLength(3);
  await press(page, 'Kill', members[0]);
  await expect
    .poll(() => namesOf(page.locator('.member.down')), WAIT)
    .toEqual([`${members[0]}/shard-1`, `${members[0]}/shard-2`, members[0]]);
});

test('when all sentinels are killed, the servers stay in the picture and each sentinel can be restarted', async () => {
  needs('chromium');
  const page = await opened('vedette up sentinel --watch --port 0');
  await untilHeadline(page, /^Healthy/);
  const sentinels = await namesOf(page.locator('.member.sentinel'));
  for (const name of sentinels) await press(page, 'Kill', name);
  await expect
    .poll(() => namesOf(page.locator('.member.sentinel.down', { hasText: 'Restart' })), WAIT)
    .toEqual(sentinels);
  expect(sentinels).toHaveLength(3);
  expect(await namesOf(page.locator('.member.up.master, .member.up.replica'))).toHaveLength(3);
  for (const name of sentinels) await press(page, 'Restart', name);
  await untilHeadline(page, /^Healthy/);
});

test('the page finds the group again through sentinels that it was not given', async () => {
  needs('chromium');
  const { deployment, page } = await watchedGroup();
  const [given, ...others] = deployment.sentinels;
  await Promise.all(deployment.sentinels.map((sentinel) => sentinel.kill()));
  await expect.poll(() => page.locator('.member.sentinel.down').count(), WAIT).toBe(3);
  for (const sentinel of others) await sentinel.restart();
  await untilHeadline(page, new RegExp(`^Healthy.* ${addressOf(given.address)} is down`));
  expect(await namesOf(page.locator('.member.up'))).toHaveLength(5);
});

test('a replica stays down since the same time when the sentinels restart', async () => {
  needs('chromium');
  const { deployment, page } = await watchedGroup();
  const address = addressOf(deployment.servers[2].address);
  const headline = new RegExp(`^[^.]*\\. ${address} is down since \\d\\d:\\d\\d\\.`);
  // The headline has only minutes.
  const since = async () => {
    await untilHeadline(page, headline);
    const { causes } = (await (await page.request.get(`${page.url()}status.json`)).json()) as Status;
    return [
      headline.exec((await page.locator('h1').textContent())!)?.[0],
      causes.find(({ members }) => members.includes(address))?.sinceMs,
    ];
  };
  await deployment.servers[2].kill();
  const first = await since();
  await Promise.all(deployment.sentinels.map((sentinel) => sentinel.kill()));
  await expect.poll(() => page.locator('.member.sentinel.down').count(), WAIT).toBe(3);
  for (const sentinel of deployment.sentinels) await sentinel.restart();
  await expect.poll(() => page.locator('.member.sentinel.up').count(), WAIT).toBe(3);
  await expect.poll(since, WAIT).toEqual(first);
});

test('a group whose password the page lacks is called that, beside a group without one', async () => {
  needs('chromium');
  const { deployment, page } = await watchedGroup();
  const master = await deployment.startServer(LOGINS);
  await deployment.startServer([...LOGINS, `replicaof ${wordsOf(master)}`, QUICK_SYNC]);
  await deployment.untilInfo(master, /state=online/);
  for (const sentinel of deployment.sentinels) {
    await sentinel.call('SENTINEL', 'MONITOR', 'locked', ...wordsOf(master).split(' '), '2');
    await sentinel.call('SENTINEL', 'SET', 'locked', 'auth-pass', PASSWORD);
  }
  await page.locator('.branches .member.unreachable').waitFor();
  await untilHeadline(page, /no login for .*locked/i);
  expect(await page.locator('aside').textContent()).not.toMatch(/requirepass|auth-pass|masterauth|remove/i);
});

test("a cluster's master that is cut off is named, before and after its failover", async () => {
  needs('chromium', 'loopback-addresses');
  const page = await opened('vedette up cluster --watch --port 0');
  await untilHeadline(page, /^Healthy/);
  const [master] = await namesOf(page.locator('.member.master'));
  await press(page, 'Cut off', master);
  await page.locator('details.replaced').waitFor();
  await untilHeadline(page, new RegExp(`^At risk\\..*${master}`));
  expect(await page.locator('aside').textContent()).not.toContain('Add a replica');
  await press(page, 'Reconnect', master);
  await untilHeadline(page, /^Healthy/);
});
