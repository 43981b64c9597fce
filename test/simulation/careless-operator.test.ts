/** The simulator runs the real commands, and such a run replays exactly. */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { expect, test, vi } from 'vitest';
import { outcomeReport } from '../simulator/report/outcome-report.js';
import { run } from '../simulator/run/run.js';
import { carelessScenario, stepAt } from '../simulator/scenarios/careless-scenarios.js';
import { ROOT } from '../support/documentation.js';

// A run takes seconds of CPU time. The long limit only protects against a busy machine.
vi.setConfig({ testTimeout: 600_000 });

test('a run with commands repeats the same events, with logs or without', async () => {
  const plan = carelessScenario('replay', [
    stepAt(100, { step: 'backup' }),
    { ...stepAt(200, { step: 'resync', target: 'node-2' }), forMs: 10 },
    stepAt(300, { step: 'restore', flags: ['--replace'] }),
  ]);
  const first = await run(plan);
  expect(first.violations, outcomeReport(first)).toEqual([]);
  expect(Object.fromEntries(first.coverage)).toMatchObject({
    'commands: backup exits with 0': 1,
    'commands: resync is interrupted': 1,
    'commands: restore exits with 0': 1,
    'commands: status exits with 0': 1,
  });
  expect((await run(plan, { logLevel: 'debug', onLogLine: () => undefined })).traceHash).toBe(
    first.traceHash,
  );
});

test('the modules that the simulated commands load on demand are loaded before a run', () => {
  const sources = readdirSync(join(ROOT, 'src'), { recursive: true, encoding: 'utf8' })
    .map((name) => name.replaceAll('\\', '/'))
    .filter((name) =>
      /^(operations\/(backup|monitoring)\/|apps\/vedette\/(accept-loss|backup|reshard|status|verify|monitoring|target|serve\/(group|orders))).*\.ts$/.test(
        name,
      ),
    );
  const importsOf = (path: string, pattern: RegExp): string[] =>
    [...readFileSync(path, 'utf8').matchAll(pattern)].map(([, specifier]) =>
      resolve(dirname(path), specifier),
    );
  const onDemand = sources.flatMap((name) => importsOf(join(ROOT, 'src', name), /await import\('(.+?)'\)/g));
  const loaded = importsOf(join(ROOT, 'test/simulator/commands/loaded-program.ts'), /^import '(.+)'/gm);
  expect(new Set(loaded)).toEqual(new Set(onDemand));
});
