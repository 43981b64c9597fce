/** `vedette compare` with its other faults and engines. */
import { spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { LocalFailoverObserver } from '../../src/operations/monitoring/live/local-failover-observer.js';
import { parseResults } from '../../src/apps/vedette/compare/results-file.js';
import { nameOfColumn } from '../../src/apps/vedette/compare/topology-statistics.js';
import { SentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { oracleProgram } from '../support/oracles.js';
import { needs } from '../support/programs.js';
import { compareOnce, directory, DOWN_AFTER_MS, TRIALS_LIMIT_MS } from './compare-runs.js';

/** As in a split vote, the next topology's surviving sentinels give their votes to a candidate that does not win. */
async function spoilFirstElection(): Promise<void> {
  const started = vi.spyOn(SentinelTopology.prototype, 'start').mock.contexts as SentinelTopology[];
  onTestFinished(() => void vi.restoreAllMocks());
  let epoch = 0;
  const vote = async (): Promise<void> => {
    const { servers, sentinels } = started.at(-1)!;
    const { host, port } = servers[0].announced;
    const request = ['IS-MASTER-DOWN-BY-ADDR', host, String(port), String(++epoch), 'f'.repeat(40)];
    await Promise.all(sentinels.slice(1).map((each) => each.call('SENTINEL', ...request)));
  };
  // The first vote comes before the fault, so that no election can be quicker.
  const { start } = LocalFailoverObserver.prototype;
  vi.spyOn(LocalFailoverObserver.prototype, 'start').mockImplementation(function (
    this: LocalFailoverObserver,
  ) {
    return vote().then(() => start.call(this));
  });
  const patiently = { timeout: TRIALS_LIMIT_MS, interval: 200 };
  await vi.waitUntil(() => epoch > 0 && started.at(-1)!.servers[0].state === 'down', patiently);
  // The first election would begin up to two seconds after the timeout.
  const electionAtMs = performance.now() + DOWN_AFTER_MS + 2000;
  await vi.waitUntil(() => vote().then(() => performance.now() >= electionAtMs), patiently);
}

describe('vedette compare', { timeout: TRIALS_LIMIT_MS }, () => {
  test("compares Vedette's three topologies, and says which to choose", async () => {
    const { results, said } = await compareOnce('kill', 'vedette');
    expect(results.columns.map(nameOfColumn)).toEqual([
      'Vedette Sentinel',
      'Vedette Cluster',
      'vedette serve',
    ]);
    expect(said).toMatch(/Vedette Cluster +vedette serve[^]*(choose|about equal)/i);
    for (const { trials } of results.columns) expect(trials[0]!.promotions).toBeGreaterThan(0);
  });

  test('finds the lost writes when a master is cut off with half of the clients', async () => {
    const { results } = await compareOnce('partition-master');
    const [sentinel, cluster] = results.columns.map(({ trials }) => trials[0]!);
    expect([sentinel!.promotions, cluster!.promotions]).toEqual([1, 1]);
    // The old master is not notified and accepts writes until it can be reached again.
    expect(sentinel!.writes.onOldMaster).toBeGreaterThan(0);
    expect(sentinel!.writes.lost).toBeGreaterThanOrEqual(sentinel!.writes.onOldMaster);
    // A master of a cluster that does not reach the majority stops accepting writes before another one is promoted.
    expect(cluster!.writes.onOldMaster).toBe(0);
  });

  test('shows no failover when only clients cannot reach the master', async () => {
    const { results } = await compareOnce('partition-client');
    for (const { trials } of results.columns) {
      expect(trials[0]!.promotions).toBe(0);
      expect(trials[0]!.windowMs).toBeGreaterThan(1000);
    }
  });

  test('says whether cuts that are shorter than the timeout have caused a failover', async () => {
    const { results, said } = await compareOnce('flap', 'stock', '--down-after', '500');
    const hasFailedOver = results.columns.some(({ trials }) => trials[0]!.promotions > 0);
    expect(/failed\s+over\s+unnecessarily/.test(said)).toBe(hasFailedOver);
  });

  test('ends its processes and reports the complete trials after an interruption', async () => {
    needs('redis');
    const file = join(directory, 'interrupted.json');
    const program = resolve(import.meta.dirname, '../../bin/vedette');
    const settings = ['--engine', 'stock', '--trials', '2', '--down-after', '500', '--json', file];
    const temporary = mkdtempSync(join(directory, 'topologies-'));
    const child = spawn(process.execPath, [program, 'compare', '--fault', 'replica-kill', ...settings], {
      env: { ...process.env, TMPDIR: temporary },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let said = '';
    let progress = '';
    child.stdout.on('data', (chunk) => (said += chunk));
    child.stderr.on('data', (chunk) => (progress += chunk));
    const status = new Promise((ended) => child.on('close', ended));
    // The second trial, that of a cluster, has started when its members have their directories.
    await vi.waitUntil(() => progress.includes('1/4') && readdirSync(temporary).length > 0, {
      timeout: TRIALS_LIMIT_MS,
    });
    child.kill('SIGINT');
    expect(await status).toBe(130);
    expect(said.replace(/\s+/g, ' ')).toContain('The run ended after 1 of 2 trials.');
    const { columns } = parseResults(readFileSync(file, 'utf8'));
    expect(columns.map(({ trials }) => trials.length)).toEqual([1, 0]);
    // A topology removes its directory after its processes have ended.
    expect(readdirSync(temporary)).toEqual([]);
  });

  test('names Valkey, and sees its failovers and the return of its old masters', async () => {
    needs('valkey9');
    const { results, said } = await compareOnce(
      'kill',
      'valkey',
      '--stock-bin',
      dirname(oracleProgram('valkey9')),
    );
    for (const { mode, product, version, trials } of results.columns) {
      expect([mode, product, version]).toEqual([mode, 'Valkey', expect.stringMatching(/^9\.1\./)]);
      expect(trials[0]!.promotions).toBeGreaterThan(0);
      expect(trials[0]!.phases.map(({ phase }) => phase)).toEqual(
        expect.arrayContaining(['promoted', 'rejoined']),
      );
    }
    expect(said).toMatch(/Valkey 9\.1\.\d+ Cluster/);
    expect(said).not.toMatch(/Redis 7|no failover/);
  });

  test('waits for a second election of stock sentinels, and gives the reason for a skipped column', async () => {
    needs('redis');
    const [, { results, said }] = await Promise.all([
      spoilFirstElection(),
      compareOnce('sentinel-kill', 'stock', '--verbose'),
    ]);
    expect(said).toContain('Redis Cluster, sentinel-kill: Skipped: a cluster has no sentinels');
    expect(results.columns[1]).toMatchObject({ trials: [], version: null });
    expect(results.columns[0]!.trials[0]!.promotions).toBe(1);
    expect(said).toContain('The servers took too long');
  });
});

test(
  "the built-in clients log in with the user's files, whose timeouts a flag overrides",
  { timeout: 2 * TRIALS_LIMIT_MS },
  async () => {
    const [config, sentinelConfig] = [join(directory, 'redis.conf'), join(directory, 'sentinel.conf')];
    writeFileSync(config, 'user default off\ncluster-enabled yes\n');
    writeFileSync(sentinelConfig, 'requirepass secret\nsentinel monitor shop 192.0.2.1 6379 2\n');
    const files = ['--config', config, '--sentinel-config', sentinelConfig];
    const columns = ['--topology', 'sentinel,cluster,proxy', '--election-delay', 'standard'];
    const { results } = await compareOnce('split-brain', 'vedette', ...files, ...columns);
    expect(results.settings.downAfterMs).toBe(DOWN_AFTER_MS);
    expect(results.columns).toHaveLength(3);
    for (const { trials } of results.columns) {
      expect(trials[0].promotions).toBeGreaterThan(0);
      expect(trials[0].writes.lost).toBeGreaterThan(0);
      expect(trials[0].errors).not.toHaveProperty('NOAUTH');
    }
  },
);
