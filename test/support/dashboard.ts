/** Starts commands that serve the dashboard, and opens it in Chromium. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { chromium, type BrowserContextOptions, type Locator, type Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { ROOT } from './documentation.js';
import { WAIT } from './monitoring.js';
import { pathOf } from './programs.js';

export const env = { ...process.env, PATH: `${join(ROOT, 'bin')}:${process.env.PATH}` };

/** Runs a command until the end of the test. Resolves to the address of its dashboard. */
export async function serve(command: string): Promise<string> {
  return (await started(command)).url;
}

/** As {@link serve}, with the output up to that address. */
export async function started(command: string): Promise<{ url: string; output: string }> {
  const child = spawn('sh', ['-c', `exec ${command}`], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  onTestFinished(async () => void (child.kill() && (await ended)));
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
  await expect.poll(() => output, WAIT).toMatch(/page\W+http.*\n/);
  return { url: /page\W+([^\s"]+)/.exec(output)![1], output };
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

export async function opened(command: string): Promise<Page> {
  const url = await serve(command);
  const page = await newPage();
  await page.goto(url);
  return page;
}

export async function namesOf(cards: Locator): Promise<string[]> {
  return cards.locator('header b').allTextContents();
}

export function press(page: Page, button: string, name: string): Promise<void> {
  return page.getByLabel(name, { exact: true }).getByRole('button', { name: button }).click();
}
