/** The proxy of `vedette up` and of `vedette compare`. */
import { expect, onTestFinished, test } from 'vitest';
import { completeSettings } from '../../src/apps/vedette/compare/command.js';
import { planOf, runComparison } from '../../src/apps/vedette/compare/run.js';
import { DemoCounter } from '../../src/apps/vedette/up/demo-counter.js';
import { startSentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { platformInOneSession } from '../support/one-session.js';

const platform = platformInOneSession();
const OPTIONS = { timeout: 180_000 };
const TIMEOUT_MS = 600_000;

test('the counter of `vedette up` reports a gap', OPTIONS, async () => {
  const topology = await startSentinelTopology(platform, {
    servers: ['vedette'],
    sentinels: ['vedette'],
    proxyPort: 0,
    downAfterMs: TIMEOUT_MS,
  });
  onTestFinished(() => topology.close());
  let state = '';
  const reports: string[] = [];
  const counter = new DemoCounter(platform, topology, topology.proxy!, {
    onState: (text) => (state = text),
    onReport: (text) => reports.push(text),
  });
  onTestFinished(() => counter.stop());
  const shows = (text: string): Promise<void> =>
    waitUntil(platform, 60_000, () => Promise.resolve(state.includes(text) ? null : state));
  await shows('gaps 0');
  await topology.firstMaster.call('INCR', 'vedette:counter');
  await shows('gaps 1');
  expect(reports).toEqual([expect.stringMatching(/ms: a gap$/)]);
});

test('`compare --proxy` follows a killed master through the proxy', OPTIONS, async () => {
  const flags = {
    trials: 1,
    downAfter: TIMEOUT_MS,
    rate: 100,
    clients: 2,
    engine: ['vedette'],
    topology: ['proxy'],
  } as const;
  const settings = await completeSettings(platform, flags);
  const { results } = await runComparison(platform, settings, await planOf(platform, settings));
  const [{ writes, promotions, phases }] = results.columns[0].trials;
  expect(promotions).toBe(1);
  expect(writes.twice).toBe(0);
  expect(phases.map(({ phase }) => phase)).toContain('clients-moved');
});
