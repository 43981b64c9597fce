/** Runs the commands for durable mode, and the repeatable write of docs/clients.md. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, describe, expect, test } from 'vitest';
import { startSentinelTopology } from '../../src/index.js';
import { parseResults } from '../../src/apps/vedette/compare/results-file.js';
import { exampleOf, GuideProject, shellBlocks } from '../support/documentation.js';
import { freeFirstPort } from '../support/ports.js';
import { OUR_SERVER, RunningServer } from '../support/running-server.js';

const PAGE = 'docs/sentinel.md#durable-mode';
const LIMIT_MS = 240_000;
const run = promisify(execFile);
const project = new GuideProject();
const [switchOn] = shellBlocks(PAGE);
const start = 'vedette up sentinel --durable';
const compare = 'vedette compare --durable --fault partition-master --out durable.html';

afterAll(() => project.remove());

/** Runs a command of the page. Resolves to its output. */
async function shell(command: string): Promise<string> {
  const options = { cwd: project.directory, env: project.environment() };
  return (await run('sh', ['-ec', command], options)).stdout;
}

describe('durable mode', { timeout: LIMIT_MS }, () => {
  test('`vedette up` starts a group that counts all its servers', async () => {
    const port = await freeFirstPort(3, 20_000);
    const ask = 'vedette-cli -p $VEDETTE_MASTER_PORT INFO replication';
    const said = await shell(`${start} --port ${port} --exec '${ask}'`);
    expect(said).toContain('min_replicas_to_acknowledge:1');
    expect(said).toContain('durable_members:3');
  });

  test('a running server takes the setting and keeps it', async () => {
    const server = await RunningServer.startFromFile(OUR_SERVER, '');
    try {
      const said = await shell(switchOn.replaceAll('6379', String(server.port)));
      expect(said).toMatch(/^OK\s+OK\s/);
      expect(said).toContain('durable_members:1');
    } finally {
      await server.stop();
    }
  });

  test('the program gets its replies, and a repeated deposit counts once', async () => {
    const topology = await startSentinelTopology({ durable: true });
    try {
      const program = [
        "import { Redis } from 'ioredis';",
        `const redis = new Redis(${JSON.stringify(topology.ioredis())});`,
        exampleOf('docs/clients.md', 'retry'),
        "console.log('balance', await deposit());",
        "console.log('again', await deposit());",
        'redis.disconnect();',
      ];
      const file = project.write('retry.js', program.join('\n'));
      expect(await shell(`node ${file}`)).toBe('balance 50\nagain 50\n');
    } finally {
      await topology.stop();
    }
  });

  test('a cut that makes plain mode lose writes makes durable mode lose none', async () => {
    const file = join(project.directory, 'durable.json');
    const shorter = '--trials 1 --rate 200 --clients 4';
    await shell(`${compare} ${shorter} --json ${file}`);
    const { columns } = parseResults(readFileSync(file, 'utf8'));
    const damage = columns.map(({ mode, durability, trials: [trial] }) => ({
      column: `${mode} ${durability}`,
      isDamaged: trial!.writes.lost > 0 || trial!.reads.stale > 0,
      hasFailedOver: trial!.promotions === 1,
    }));
    expect(damage).toEqual([
      { column: 'sentinel plain', isDamaged: true, hasFailedOver: true },
      { column: 'sentinel durable', isDamaged: false, hasFailedOver: true },
      { column: 'cluster plain', isDamaged: true, hasFailedOver: true },
      { column: 'cluster durable', isDamaged: false, hasFailedOver: true },
    ]);
  });
});
