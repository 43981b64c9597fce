/**
 * The delay from a step of a failover to its line on the dashboard, and the CPU time of `vedette watch` for a large cluster.
 * Needs Linux, Chromium and redis-server.
 *
 *   npm run bench -- watch [delay|cost] [directory for screenshots]
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { chromium } from 'playwright-core';
import { startClusterTopology } from '../../dist/apps/topologies/cluster/cluster-topology.js';
import { executablePath } from '../../dist/apps/topologies/programs.js';
import { cpuNs, platform, using } from './support/harness.mjs';

const MASTERS = 50;
const COST_SECONDS = 20;
const [part, folder] = process.argv.slice(2);
const browser = await chromium.launch({
  executablePath: execFileSync('which', ['chromium']).toString().trim(),
});
try {
  if (part !== 'cost') await withPage(['up', 'sentinel', '--watch'], delay);
  if (part !== 'delay') await cost();
} finally {
  await browser.close();
}

async function withPage(args, measure) {
  const child = spawn(executablePath('vedette'), args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  try {
    let output = '';
    child.stdout.on('data', (chunk) => (output += chunk));
    while (!/page +\S+\n/.test(output)) {
      if (child.exitCode !== null) throw new Error(`vedette has ended:\n${output}`);
      await sleep(50);
    }
    const page = await browser.newPage({ viewport: { width: 1600, height: 1000 } });
    await page.goto(/page +(\S+)/.exec(output)[1]);
    await measure(page, child);
    await page.close();
  } finally {
    child.kill();
    await ended;
  }
}

async function delay(page) {
  await page.getByText('Start test writes').click();
  await sleep(3000);
  await page.evaluate(() => {
    const delays = (globalThis.delays = {});
    const note = () => {
      for (const { dataset } of document.querySelectorAll('[data-event]'))
        delays[dataset.event] ??= Date.now() - dataset.time;
    };
    new MutationObserver(note).observe(document.body, { childList: true, subtree: true, attributes: true });
  });
  await page.locator('.master').getByText('Kill').click();
  await sleep(4000);
  console.log('Milliseconds from each step to the dashboard:', await page.evaluate('delays'));
  await screenshots(page, 'failover');
}

async function cost() {
  // Nodes of Redis, because a hundred of them leave CPU time for the measured process.
  const nodes = Array(MASTERS).fill('stock');
  const settings = { masters: nodes, replicas: nodes, nodeTimeoutMs: 15_000, startTimeoutMs: 180_000 };
  await using(startClusterTopology(platform, settings), ({ nodes: [{ address }] }) =>
    withPage(['watch', '--cluster', `127.0.0.1:${address.port}`], async (page, watch) => {
      await sleep(10_000);
      const beforeNs = cpuNs(watch);
      await sleep(COST_SECONDS * 1000);
      console.log(
        `${2 * MASTERS} nodes: ${((cpuNs(watch) - beforeNs) / 1e7 / COST_SECONDS).toFixed(1)} % of a core`,
      );
      await screenshots(page, 'cluster');
    }),
  );
}

async function screenshots(page, name) {
  if (folder === undefined) return;
  await page.screenshot({ path: `${folder}/${name}-1600.png` });
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.setViewportSize({ width: 400, height: 1800 });
  await sleep(500);
  await page.screenshot({ path: `${folder}/${name}-400.png` });
}
