/** The proxy of `vedette up` and of `vedette compare`. */
import { expect, onTestFinished, test } from 'vitest';
import { analyse } from '../../src/apps/vedette/compare/analysis.js';
import { settingsOf } from '../../src/apps/vedette/compare/command.js';
import { findEngines } from '../../src/apps/vedette/compare/engines.js';
import { Interruption } from '../../src/apps/vedette/compare/interruption.js';
import { runsOf, valueOf } from '../../src/apps/vedette/compare/operations.js';
import { columnsOf } from '../../src/apps/vedette/compare/settings.js';
import { runTrial } from '../../src/apps/vedette/compare/trial.js';
import { RunningCounter } from '../../src/apps/vedette/up/running-counter.js';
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
  const counter = new RunningCounter(platform, topology, topology.proxy!, {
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

test('the value of a key shows how often its write has run', () => {
  const values = [null, valueOf(7), valueOf(7).repeat(2), valueOf(77)];
  expect(values.map((value) => runsOf(7, value))).toEqual([0, 1, 2, 0]);
});

test('`compare --proxy` follows a killed master through the proxy', OPTIONS, async () => {
  const flags = {
    fault: 'kill',
    trials: 1,
    downAfter: TIMEOUT_MS,
    rate: 100,
    clients: 2,
    engine: ['vedette'],
    proxy: true,
  } as const;
  const settings = { ...settingsOf(flags), engines: await findEngines(platform, flags) };
  const interruption = new Interruption(platform);
  onTestFinished(() => interruption.stop());
  const column = columnsOf(settings).find(({ variant }) => variant === 'proxied')!;
  const { writes, promotions, phases } = analyse(
    (await runTrial(platform, column, settings, interruption)).observation,
  );
  expect(promotions).toBe(1);
  expect(writes.twice).toBe(0);
  expect(phases.map(({ phase }) => phase)).toContain('clients-moved');
});
