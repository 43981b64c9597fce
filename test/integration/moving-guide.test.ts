/**
 * The loop of docs/sentinel.md under writes of every type. Every process is exchanged in place, and every acknowledged
 * write and expire time is there at the end.
 */
import { readFileSync } from 'node:fs';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { formatAddress } from '../../src/client/address.js';
import { startClusterTopology } from '../../src/apps/topologies/cluster/cluster-topology.js';
import { Member } from '../../src/apps/topologies/member.js';
import { startSentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { vedette, WAIT } from '../support/monitoring.js';
import { CURRENT_ORACLES, oracleEngine } from '../support/oracles.js';
import { STEP_LIMIT_MS, mastersLast, StepRunner, terminate } from '../support/documented-steps.js';
import { needs } from '../support/programs.js';
import { contentsOf, expectContents, VariedWriter } from '../support/varied-writer.js';

type Program = 'vedette' | (typeof CURRENT_ORACLES)[number];

/** Long enough that an exchange on a busy machine causes no failover. */
const TIMEOUT_MS = 20_000;
const DIALECTS = { redis8: 'redis', valkey9: 'valkey' };
const platform = createNodePlatform();
const steps = new StepRunner('docs/sentinel.md#replace-redis-or-valkey');

afterAll(() => steps.close());

/** Some servers have a log, and the others a snapshot file. */
function persistenceOf(number: number): string[] {
  return number % 2 === 0 ? ['appendonly yes'] : ['save 3600 1'];
}

/** Exchanges a member of the list for another program, with the same files. */
async function exchange(members: Member[], old: Member, program: Program): Promise<void> {
  const { name, role, address, directory } = old;
  if (role === 'server' && program !== 'vedette')
    await steps.run('go back', { address: formatAddress(address), DIALECT: DIALECTS[program] });
  await terminate(old);
  const engine = program === 'vedette' ? program : oracleEngine(program);
  const configuration = readFileSync(old.configurationFile, 'utf8').trimEnd().split('\n');
  const member = new Member(platform, { name, role, engine, address, directory, configuration });
  onTestFinished(() => member.kill());
  await member.start(STEP_LIMIT_MS);
  members[members.indexOf(old)] = member;
}

test(
  'a Sentinel group goes from Redis 8.8 to Vedette to Valkey 9.1, and back',
  { timeout: 600_000 },
  async () => {
    needs(...CURRENT_ORACLES);
    const redis = oracleEngine('redis8');
    const topology = await startSentinelTopology(platform, {
      servers: [redis, redis, redis],
      sentinels: [redis, redis, redis],
      serverDirectives: persistenceOf,
      downAfterMs: TIMEOUT_MS,
      startTimeoutMs: STEP_LIMIT_MS,
    });
    onTestFinished(() => topology.close());
    const [servers, sentinels] = [[...topology.servers], [...topology.sentinels]];
    const writer = new VariedWriter(() => servers);
    await writer.progress();

    const [seed, master] = [sentinels[0], topology.firstMaster].map(({ address }) => formatAddress(address));
    await expect
      .poll(async () => (await vedette('status', seed, '--can-stop', master)).output, WAIT)
      .toContain('Replace the sentinels first');

    for (const program of ['vedette', 'valkey9', 'vedette', 'redis8'] as const) {
      const ordered = await mastersLast(servers);
      const processes = program === 'vedette' ? [...sentinels, ...ordered] : [...ordered, ...sentinels];
      await writer.busyDuring(async () => {
        const output = await steps.loop(
          processes,
          (old) => exchange(old.role === 'server' ? servers : sentinels, old, program),
          { SEED: seed },
        );
        expect(output).toContain('SENTINEL FAILOVER mymaster COORDINATED');
      });
      await writer.progress();
    }

    const reference = await writer.finish('redis8');
    for (const server of servers) await expectContents([server], () => contentsOf(reference));
  },
);

test.each(CURRENT_ORACLES)(
  'a cluster goes from %s to Vedette, and back',
  { timeout: 600_000 },
  async (oracle) => {
    needs(oracle, 'redis8');
    const engines = new Array(3).fill(oracleEngine(oracle));
    const cluster = await startClusterTopology(platform, {
      masters: engines,
      replicas: engines,
      serverDirectives: persistenceOf,
      nodeTimeoutMs: TIMEOUT_MS,
      startTimeoutMs: STEP_LIMIT_MS,
    });
    onTestFinished(() => cluster.close());
    const nodes = [...cluster.nodes];
    const writer = new VariedWriter(() => nodes);
    await writer.progress();

    for (const program of ['vedette', oracle] as const) {
      const processes = await mastersLast(nodes);
      await writer.busyDuring(async () => {
        const output = await steps.loop(processes, (old) => exchange(nodes, old, program));
        expect(output).toContain('CLUSTER FAILOVER');
      });
      await writer.progress();
    }

    const reference = await writer.finish(oracle);
    const ordered = await mastersLast(nodes);
    for (const half of [ordered.slice(0, 3), ordered.slice(3)])
      await expectContents(half, () => contentsOf(reference));
  },
);
