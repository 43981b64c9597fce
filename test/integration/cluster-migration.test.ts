/** Slots migrate between Vedette and Redis nodes in both directions while clients write, and no write is lost. */
import { execFile } from 'node:child_process';
import { Cluster } from 'ioredis';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { keySlot } from '../../src/base/resp/key-slot.js';
import { formCluster } from '../../src/apps/topologies/cluster/cluster-formation.js';
import { clusterProblem } from '../../src/apps/topologies/cluster/cluster-readiness.js';
import type { Member } from '../../src/apps/topologies/member.js';
import type { Engine } from '../../src/apps/topologies/programs.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { needs } from '../support/programs.js';
import { RealServers, until } from '../support/real-servers.js';
import { pauseWriter } from '../support/steady-writer.js';

const HOST = '127.0.0.1';
/** The slots that migrate. They contain the counters. */
const MOVING_SLOTS = 60;
const COUNTERS = 300;
const WRITERS = 4;
const LIMIT_MS = 30_000;
const platform = createNodePlatform();

let servers: RealServers;
beforeEach(() => {
  servers = new RealServers();
});
afterEach(() => servers.close());

/** Starts masters of one cluster, with equal shares of the slots. */
async function startCluster(engines: readonly Engine[]): Promise<Member[]> {
  const nodes = servers.members;
  for (const engine of engines) await servers.start(engine, ['cluster-enabled yes']);
  await formCluster(platform, { masters: nodes, replicas: [] }, () => LIMIT_MS);
  await agreed(nodes);
  return nodes;
}

/** Waits until all nodes know each other and agree on the slots, and `--cluster check` finds no problem. */
async function agreed(nodes: readonly Member[]): Promise<void> {
  await waitUntil(platform, LIMIT_MS, () => clusterProblem(nodes, null));
  const checked = `${HOST}:${nodes[0].address.port}`;
  await until(async () => (await manage('check', checked)) === null, nodes[0]);
}

/** Runs a subcommand of `redis-cli --cluster`. Resolves to its output if it failed, else to null. */
function manage(...args: readonly string[]): Promise<string | null> {
  return new Promise((resolve) => {
    execFile('redis-cli', ['--cluster', ...args], (error, stdout, stderr) =>
      resolve(error === null ? null : `${error.message}\n${stdout}\n${stderr}`),
    );
  });
}

/** Moves the slots 0 to MOVING_SLOTS-1 with redis-cli. */
async function reshard(from: Member, to: Member): Promise<void> {
  const ids = await Promise.all([from, to].map((node) => node.call('CLUSTER', 'MYID')));
  const problem = await manage(
    ...['reshard', `${HOST}:${from.address.port}`, '--cluster-yes', '--cluster-slots', String(MOVING_SLOTS)],
    ...['--cluster-from', String(ids[0]), '--cluster-to', String(ids[1])],
  );
  if (problem !== null) throw new Error(problem);
}

/** Keys in the slots that migrate. */
function counterNames(): string[] {
  const names: string[] = [];
  for (let i = 0; names.length < COUNTERS; i++)
    if (keySlot(`counter:${i}`) < MOVING_SLOTS) names.push(`counter:${i}`);
  return names;
}

const mixtures: readonly (readonly Engine[])[] = [
  ['vedette', 'stock', 'vedette'],
  ['stock', 'vedette', 'stock'],
  ['vedette', 'vedette', 'vedette'],
];

test.each(mixtures)(
  '%s, %s and %s: no write is lost while slots migrate back and forth',
  async (...engines) => {
    needs('redis');
    const nodes = await startCluster(engines);
    const names = counterNames();
    const client = new Cluster([{ host: HOST, port: nodes[2].address.port }], { maxRedirections: 64 });
    const acknowledged = new Map(names.map((name) => [name, 0]));
    let isOver = false;
    const write = async (first: number): Promise<void> => {
      for (let i = first; !isOver; i += WRITERS) {
        const name = names[i % names.length];
        await client.incr(name);
        acknowledged.set(name, acknowledged.get(name)! + 1);
        await pauseWriter();
      }
    };
    const writers = Array.from({ length: WRITERS }, (_, index) => write(index));
    try {
      for (let round = 0; round < 2; round++) {
        await reshard(nodes[0], nodes[1]);
        await agreed(nodes);
        await reshard(nodes[1], nodes[0]);
        await agreed(nodes);
      }
    } finally {
      isOver = true;
      await Promise.all(writers);
    }
    const found = await Promise.all(names.map(async (name) => [name, Number(await client.get(name))]));
    client.disconnect();
    expect(found).toEqual([...acknowledged]);
    const sizes = await Promise.all(nodes.map((node) => node.call('DBSIZE')));
    expect(sizes).toEqual([names.length, 0, 0]);
  },
  240_000,
);
