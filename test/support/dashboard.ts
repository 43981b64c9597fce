/** Starts commands that serve the dashboard, and opens it in Chromium. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { chromium, type BrowserContextOptions, type Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { ROOT } from './documentation.js';
import { WAIT } from './monitoring.js';
import { pathOf } from './programs.js';

export const env = { ...process.env, PATH: `${join(ROOT, 'bin')}:${process.env.PATH}` };

/** Runs a command until the end of the test. Resolves to the address of its dashboard. */
export async function serve(command: string): Promise<string> {
  const child = spawn('sh', ['-c', `exec ${command}`], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  onTestFinished(async () => void (child.kill() && (await ended)));
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
  await expect.poll(() => output, WAIT).toMatch(/page +http.*\n/);
  return /page +(\S+)/.exec(output)![1];
}

/** An uncaught error of the page fails the test. */
export async function newPage(options: BrowserContextOptions = {}): Promise<Page> {
  const browser = await chromium.launch({ executablePath: pathOf('chromium')! });
  const errors: Error[] = [];
  onTestFinished(async () => {
    await browser.close();
    expect(errors).toEqual([]);
  });
  const page = await browser.newPage(options);
  page.setDefaultTimeout(WAIT.timeout);
  return page.on('pageerror', (error) => errors.push(error));
}

export async function untilHeadline(page: Page, pattern: RegExp): Promise<void> {
  await expect.poll(() => page.locator('h1').textContent(), WAIT).toMatch(pattern);
}
