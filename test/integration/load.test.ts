/** The load of three real members: in the metrics, in the terminal and in a browser, while clients have all connections. */
import { join } from 'node:path';
import { chromium } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import type { Load } from '../../src/operations/monitoring/load/workload-model.js';
import { clientAt, formed } from '../support/counting-client.js';
import { needs, pathOf } from '../support/programs.js';
import { missingLines, outputOf } from '../support/documented-output.js';

const KEY = '<img src=x>\x1b[2J';
const SHOWN_KEY = '<img src=x>\\x1b[2J';
const NAME = '<b>shop</b>';

test(
  'a full group shows its load with keys and names as text, and is backed up',
  { timeout: 300_000 },
  async () => {
    needs('loopback-addresses');
    needs('chromium');
    const members = await formed();
    const client = clientAt(members, 1, { connectionName: NAME });
    await client.config('SET', 'slowlog-log-slower-than', '0');
    await client.set(KEY, 'x'.repeat(100_000));
    await client.config('SET', 'slowlog-log-slower-than', '-1', 'maxclients', '1');

    const url = `http://${members.hostOf(1)}:${members.port + 2000}/`;
    expect(await members.statusOf(1, '/load.json')).toBe(401);
    expect(await members.statusOf(1, '/largest-keys', { method: 'POST' })).toBe(401);
    const metrics = await (
      await fetch(`${url}metrics`, { headers: { authorization: 'Bearer secret' } })
    ).text();
    expect(metrics).toMatch(/^redis_commands_total\{addr="[^"]+",cmd="set"\} 1$/m);
    expect(metrics).toMatch(/^vedette_proxy_wait_seconds_bucket\{le="\+Inf"\} [1-9]/m);
    expect(metrics).not.toMatch(/img|shop/);

    const printed = await members.run('load', members.nameOf(2), '--largest-keys');
    expect(printed.output).toContain(`"${SHOWN_KEY}"  string`);
    expect(printed.output.split('\n').filter((line) => line.length > 80 || line.includes('\x1b'))).toEqual(
      [],
    );
    const headings = outputOf('docs/monitoring.md', 'load').match(/^(The load.*|[A-Z/ ]+)$/gm)!;
    expect(missingLines(headings.join('\n'), printed.output)).toEqual([]);
    const { slowLog, waits } = JSON.parse(
      (await members.run('load', members.nameOf(3), '--json')).output,
    ) as Load;
    expect(slowLog.filter(({ words }) => words[1] === SHOWN_KEY)).toMatchObject([{ clientName: NAME }]);
    expect(waits?.proxies).toBe(3);
    const backup = await members.run('backup', members.nameOf(2), '--to', join(members.directory, 'backups'));
    expect(backup).toEqual({ status: 0, output: expect.stringContaining('1 key,') as string });

    const browser = await chromium.launch({ executablePath: pathOf('chromium')! });
    onTestFinished(() => browser.close());
    const page = await browser.newPage({
      viewport: { width: 400, height: 800 },
      httpCredentials: { username: '', password: 'secret' },
    });
    const errors: Error[] = [];
    page.on('pageerror', (error) => errors.push(error));
    await page.goto(url);
    const card = (name: string) => page.getByRole('region', { name, exact: true });
    await card('Slow log').getByText(SHOWN_KEY).waitFor();
    await card('Largest keys').getByRole('button').press('Enter');
    await card('Largest keys').getByText(SHOWN_KEY).waitFor();
    const afterCommand = async (): Promise<string> => {
      await client.strlen(KEY);
      return (
        await Promise.all(['Latency', 'Commands', 'Clients'].map((name) => card(name).textContent()))
      ).join();
    };
    await expect
      .poll(afterCommand, { timeout: 60_000, interval: 200 })
      .toMatch(/50% within.*STRLEN.*<b>shop<\/b> at 127/);
    expect(await page.locator('img, td b').count()).toBe(0);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(400);
    expect(errors).toEqual([]);
  },
);
