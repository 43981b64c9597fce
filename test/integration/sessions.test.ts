/** Sessions with real processes: kills under pipelines through the proxy, and Redis as a replica and as a reader of the files. */
import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { needs } from '../support/programs.js';
import { RunningServer, OUR_SERVER, STOCK_SERVER } from '../support/running-server.js';

const KILLS = fileURLToPath(new URL('../bench/proxy-kills.mjs', import.meta.url));
const servers: RunningServer[] = [];

afterEach(async () => {
  for (const server of servers.splice(0).reverse()) await server.stop();
});

async function kept(starting: Promise<RunningServer>): Promise<RunningServer> {
  servers.push(await starting);
  return starting;
}

it.each([
  ['durable', { lost: 0, lostWrites: 0 }],
  ['plain', {}],
])('clients of a %s group get no error over kills, and nothing runs twice', async (mode, losses) => {
  const flags = ['--kills', '2', '--modes', mode, '--think-ms', '5', '--json'];
  const { stdout } = await promisify(execFile)(process.execPath, [KILLS, ...flags]);
  expect(JSON.parse(stdout)).toMatchObject({
    failovers: 2,
    errors: [],
    twice: 0,
    readsOfFuture: 0,
    ...losses,
  });
});

it('Redis follows a stream with marks without a complaint, and loads a log with them', async () => {
  needs('redis');
  // With `appendfsync always` the manifest of a running server names its journal, which Redis refuses.
  const logged = ['--appendonly', 'yes'];
  const master = await kept(RunningServer.start(OUR_SERVER, '--repl-diskless-sync-delay', '0', ...logged));
  const [proxy, observer] = [await master.connect(), master.connectRedis()];
  await proxy.bytesOf([
    ['SESSION', 'VERSION', '3'],
    ['SESSION', 'OPEN'],
  ]);
  const replica = await kept(
    RunningServer.start(STOCK_SERVER, '--replicaof', '127.0.0.1', String(master.port)),
  );
  const follower = replica.connectRedis();
  await expect
    .poll(() => follower.info('replication'), { timeout: 60_000 })
    .toContain('master_link_status:up');
  // This client cannot read the reply tags.
  proxy.send(['GET', 'n'], ['INCR', 'n'], ['INCR', 'n']);
  await expect.poll(() => follower.get('n'), { timeout: 60_000 }).toBe('2');
  expect(await follower.info('commandstats')).toMatch(/cmdstat_replconf:calls=\d+,.*failed_calls=0/);
  expect(await follower.info('stats')).toContain('unexpected_error_replies:0');
  expect(await observer.info('stats')).toContain('sync_full:1');
  const copy = mkdtempSync(join(tmpdir(), 'vedette-sessions-'));
  onTestFinished(() => rmSync(copy, { recursive: true }));
  cpSync(master.directory, copy, { recursive: true });
  const reader = await kept(RunningServer.startIn(copy, STOCK_SERVER, ...logged));
  expect(await reader.connectRedis().get('n')).toBe('2');
});
