/** The dashboard in a browser, while the topology fails. */
import type { Locator, Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { newPage, serve, untilHeadline } from '../support/dashboard.js';
import { WAIT } from '../support/monitoring.js';
import { needs } from '../support/programs.js';

async function opened(command: string): Promise<Page> {
  const url = await serve(command);
  const page = await newPage();
  await page.goto(url);
  return page;
}

async function namesOf(cards: Locator): Promise<string[]> {
  return cards.locator('header b').allTextContents();
}

function press(page: Page, button: string, name: string): Promise<void> {
  return page.getByLabel(name, { exact: true }).getByRole('button', { name: button }).click();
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
