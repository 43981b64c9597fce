/** How `vedette compare` finds stock programs, names them, and what it expects of them. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import type { Platform } from '../../../../../src/base/platform/platform.js';
import { budgetOf } from '../../../../../src/apps/vedette/compare/expected-outage.js';
import { findEngines } from '../../../../../src/apps/vedette/compare/engines.js';
import { reportOf } from '../../../../../src/apps/vedette/compare/report/report.js';
import { identityOf } from '../../../../../src/apps/vedette/compare/topology-statistics.js';
import { parseResults, resultsFileOf } from '../../../../../src/apps/vedette/compare/results-file.js';
import type { EngineName } from '../../../../../src/apps/vedette/option-values.js';
import { exampleResults, resultsOf } from '../../../../support/comparison.js';
import { needs } from '../../../../support/programs.js';

// The stand-ins for stock servers are shell scripts.
needs('posix');

const directory = mkdtempSync(join(tmpdir(), 'vedette-engines-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** A directory with servers that print their version. */
function installed(name: string, version: string, ...prefixes: string[]): string {
  const place = join(directory, name);
  mkdirSync(place);
  for (const prefix of prefixes) {
    writeFileSync(join(place, `${prefix}-server`), `#!/bin/sh\necho '${version} sha=0:0 bits=64'\n`, {
      mode: 0o755,
    });
  }
  return place;
}

const redis = installed('redis', 'Redis server v=8.8.0', 'redis');
const sameRedis = installed('same', 'Redis server v=8.8.0', 'redis');
const valkey = installed('valkey', 'Valkey server v=9.1.0', 'valkey');
const linkedValkey = installed('linked', 'Server v=7.2.5', 'valkey', 'redis');

function withPath(...places: string[]): Platform {
  const platform = createNodePlatform();
  const environment = { value: { PATH: places.join(':') } };
  return {
    ...platform,
    processes: Object.create(platform.processes, { environment }) as Platform['processes'],
  };
}

test.each<[string, string[], EngineName[], string[], string[]]>([
  ['Redis alone keeps the name stock', [valkey, redis], ['vedette', 'stock'], [], ['vedette', 'stock']],
  ['stock is Valkey where there is no Redis', [valkey], ['stock'], [], ['Valkey 9.1.0']],
  ['a link with the name of Redis is Valkey', [linkedValkey], ['stock'], [], ['Valkey 7.2.5']],
  [
    'redis passes over such a link',
    [linkedValkey, redis],
    ['redis', 'valkey'],
    [],
    ['Redis 8.8.0', 'Valkey 7.2.5'],
  ],
  [
    'one is on the path and one is not',
    [redis],
    ['redis', 'valkey'],
    [linkedValkey],
    ['Redis 8.8.0', 'Valkey 7.2.5'],
  ],
  ['each --stock-bin is an engine', [], ['stock'], [redis, valkey, redis], ['Redis 8.8.0', 'Valkey 9.1.0']],
  ['equal versions get numbers', [], ['stock'], [redis, sameRedis], ['Redis 8.8.0 #1', 'Redis 8.8.0 #2']],
])('%s', async (_title, path, engine, stockBin, names) => {
  const engines = await findEngines(withPath(...path), { engine, stockBin });
  expect(engines.map(({ label, name }) => label ?? name)).toEqual(names);
});

test('a missing program is named before any trial', async () => {
  await expect(findEngines(withPath(redis), { engine: ['valkey'] })).rejects.toThrow(
    /no valkey-server on the PATH/,
  );
  await expect(findEngines(withPath(redis), { engine: ['stock'], stockBin: [directory] })).rejects.toThrow(
    `no redis-server or valkey-server in ${directory}`,
  );
});

test("Valkey 9.1 is not expected to wait for Redis's election delay", async () => {
  const engines = await findEngines(withPath(), {
    engine: ['stock'],
    stockBin: [redis, linkedValkey, valkey],
  });
  const elections = engines.map((engine) =>
    budgetOf({ mode: 'cluster', engine, durability: null, electionDelay: 'standard' }, 'kill', 3000).find(
      ({ step }) => step === 'election',
    ),
  );
  expect(elections).toMatchObject([
    { fromMs: 500, toMs: 1200 },
    { fromMs: 500, toMs: 1200 },
    { fromMs: 0, toMs: 400 },
  ]);
});

test('a report tells several stock engines apart, also when it is read from its file', async () => {
  const engines = await findEngines(withPath(redis, valkey), { engine: ['redis', 'valkey'] });
  const [column] = exampleResults().columns;
  const written = resultsOf(
    engines.map((engine) => ({
      ...column,
      ...identityOf({ mode: 'sentinel', engine, durability: null, electionDelay: null }),
    })),
  );
  const results = parseResults(JSON.stringify(resultsFileOf(written)));
  expect(reportOf(results).topologies).toEqual(['Redis 8.8.0 Sentinel', 'Valkey 9.1.0 Sentinel']);
});
