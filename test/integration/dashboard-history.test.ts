/** The failovers on the dashboard of `vedette up`, which also knows the faults that it has injected. */
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { namesOf, newPage, press, started, untilHeadline } from '../support/dashboard.js';
import { WAIT } from '../support/monitoring.js';
import { needs } from '../support/programs.js';

async function up(kind: string): Promise<{ page: Page; output: string }> {
  needs('chromium');
  const { url, output } = await started(`vedette up ${kind} --port 0`);
  const page = await newPage();
  await page.goto(url);
  await untilHeadline(page, /^Healthy/);
  return { page, output };
}

function titlesOf(page: Page): Promise<string[]> {
  return page.locator('details.card summary b').allTextContents();
}

test('a failover before a reset and one after it are two', async () => {
  const { page, output } = await up('sentinel --watch --json');
  const [master] = await namesOf(page.locator('.member.master'));
  const title = expect.stringMatching(new RegExp(`: ${master} was replaced by .* \\(epoch \\d\\)$`));
  await press(page, 'Kill', master);
  await expect.poll(() => titlesOf(page), WAIT).toEqual([title]);
  const { url, token } = (JSON.parse(output.split('\n')[0]) as { control: { url: string; token: string } })
    .control;
  const response = await fetch(new URL('reset', url), {
    method: 'POST',
    headers: { authorization: `Bearer ${token}` },
  });
  expect(response.status).toBe(200);
  await untilHeadline(page, /^Healthy\./);
  await press(page, 'Kill', master);
  await expect.poll(() => titlesOf(page), WAIT).toEqual([title, title]);
});

test('the outage of a cluster ends when all its nodes are back', async () => {
  const { page } = await up('cluster --watch');
  const nodes = [
    ...(await namesOf(page.locator('.member.replica'))),
    ...(await namesOf(page.locator('.member.master'))),
  ];
  for (const name of nodes) await press(page, 'Kill', name);
  await expect.poll(() => page.locator('details.open').count(), WAIT).toBe(3);
  for (const name of nodes.toReversed()) await press(page, 'Restart', name);
  await untilHeadline(page, /^Healthy/);
  await expect.poll(() => page.locator('details.open').count(), WAIT).toBe(0);
});

test.each(['serve', 'serve --shards 2'])(
  'the steps of `up %s` have one epoch, and the ports of the members',
  async (kind) => {
    const { page } = await up(kind);
    const members = await namesOf(page.locator('.member', { hasText: 'Kill' }));
    const [master] = await namesOf(page.locator('.member.master'));
    await press(page, 'Kill', master.split('/')[0]);
    await page.locator('details.replaced').first().getByText('is a master').waitFor({ state: 'attached' });
    const text = (await page.locator('details.replaced').first().textContent())!;
    expect(new Set(text.match(/epoch \d+/g)).size, text).toBe(1);
    const ports = new Set(members.map((name) => name.split(':')[1]));
    expect(new Set(text.match(/(?<=127\.0\.0\.\d+:)\d+/g)).difference(ports), text).toEqual(new Set());
  },
);
