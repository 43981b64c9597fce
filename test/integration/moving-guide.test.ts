/**
 * The procedures of docs/service.md under writes of every type. Every process is exchanged in place, and every acknowledged
 * write and expire time is there at the end.
 */
import { readFileSync } from 'node:fs';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { startClusterTopology } from '../../src/apps/topologies/cluster/cluster-topology.js';
import { Member } from '../../src/apps/topologies/member.js';
import { startSentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { codeBlocks } from '../support/documentation.js';
import { CURRENT_ORACLES, oracleEngine, oracleProgram } from '../support/oracles.js';
import { STEP_LIMIT_MS, StepRunner, successorOf, terminate } from '../support/documented-steps.js';
import { needs } from '../support/programs.js';
import { contentsOf, expectContents, VariedWriter } from '../support/varied-writer.js';

type Program = 'vedette' | (typeof CURRENT_ORACLES)[number];

const BLOCKS = codeBlocks('docs/service.md#moving-from-redis-or-valkey-and-back');
/** Long enough that an exchange on a busy machine causes no failover. */
const TIMEOUT_MS = 20_000;
const DIALECTS = { redis8: 'redis', valkey9: 'valkey' };
const platform = createNodePlatform();
// The steps ask hundreds of times, and redis-cli starts in a small part of the time. upgrade-guide.test.ts uses vedette-cli.
const steps = new StepRunner(
  [...codeBlocks('docs/service.md#upgrade-a-running-group'), ...BLOCKS],
  oracleProgram('redis8', 'cli'),
);

afterAll(() => steps.close());

/** Some servers have a log, and the others a snapshot file. */
function persistenceOf(number: number): string[] {
  return number % 2 === 0 ? ['appendonly yes'] : ['save 3600 1'];
}

/** Exchanges a member of the list for another program, with the same files. */
async function exchange(members: Member[], index: number, program: Program): Promise<Member> {
  const old = members[index]!;
  const { name, role, address, directory } = old;
  if (role === 'server' && program !== 'vedette') {
    await steps.run('dialect', { SERVER: old, DIALECT: DIALECTS[program] });
    if ((await old.info('aof_enabled', 'persistence')) === '1') await steps.run('log', { SERVER: old });
    await terminate(old, () => steps.run('stop', { SERVER: old }));
  } else {
    await terminate(old);
  }
  const engine = program === 'vedette' ? program : oracleEngine(program);
  const configuration = readFileSync(old.configurationFile, 'utf8').trimEnd().split('\n');
  const member = new Member(platform, { name, role, engine, address, directory, configuration });
  onTestFinished(() => member.kill());
  await member.start(STEP_LIMIT_MS);
  members[index] = member;
  return member;
}

test('the page has no other blocks than those that run here', () => {
  expect(BLOCKS.map(({ name }) => name)).toEqual(['dialect', 'log', 'stop']);
});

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
    let masterIndex = servers.indexOf(topology.firstMaster);
    const writer = new VariedWriter(() => servers);
    await writer.progress();

    const exchangeSentinels = async (program: Program): Promise<void> => {
      for (const index of sentinels.keys())
        await steps.run('sentinel restarted', { SENTINEL: await exchange(sentinels, index, program) });
    };
    const exchangeServer = async (index: number, program: Program): Promise<void> => {
      await steps.run('replica restarted', { SERVER: await exchange(servers, index, program) });
      await writer.progress();
    };
    const exchangeServers = async (program: Program): Promise<void> => {
      const oldIndex = masterIndex;
      for (const index of servers.keys()) if (index !== oldIndex) await exchangeServer(index, program);
      await writer.busyDuring(() =>
        steps.run('sentinel hand-over', { SENTINEL: sentinels[0]!, MASTER: servers[oldIndex]! }),
      );
      masterIndex = servers.indexOf(await successorOf(servers[oldIndex]!, servers, sentinels[0]!));
      for (const sentinel of sentinels)
        await steps.run('handed over', { SENTINEL: sentinel, SERVER: servers[masterIndex]!, REPLICAS: 2 });
      await writer.progress();
      await exchangeServer(oldIndex, program);
    };
    for (const program of ['valkey9', 'redis8'] as const) {
      await exchangeSentinels('vedette');
      await exchangeServers('vedette');
      await exchangeServers(program);
      await exchangeSentinels(program);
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
    const engines = new Array(2).fill(oracleEngine(oracle));
    const cluster = await startClusterTopology(platform, {
      masters: engines,
      replicas: engines,
      serverDirectives: persistenceOf,
      nodeTimeoutMs: TIMEOUT_MS,
      startTimeoutMs: STEP_LIMIT_MS,
    });
    onTestFinished(() => cluster.close());
    const nodes = [...cluster.nodes];
    const shards: [master: number, replica: number][] = [];
    for (const master of cluster.firstMasters)
      shards.push([nodes.indexOf(master), nodes.indexOf((await cluster.replicasOf(master))[0]!)]);
    const writer = new VariedWriter(() => nodes);
    await writer.progress();

    for (const program of ['vedette', oracle] as const) {
      for (const shard of shards) {
        const [master, replica] = shard;
        await steps.run('node restarted', { SERVER: await exchange(nodes, replica, program) });
        await writer.progress();
        await writer.busyDuring(() =>
          steps.run('cluster hand-over', { SERVER: nodes[replica]!, MASTER: nodes[master]! }),
        );
        await writer.progress();
        await steps.run('node restarted', { SERVER: await exchange(nodes, master, program) });
        shard.reverse();
      }
    }

    const reference = await writer.finish(oracle);
    for (const role of [0, 1]) {
      await expectContents(
        shards.map((shard) => nodes[shard[role]!]!),
        () => contentsOf(reference),
      );
    }
  },
);
