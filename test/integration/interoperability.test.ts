/** Redis and Vedette in one topology: discovery, failover and the return of the old master work in every combination. */
import { afterEach, describe, expect, test } from 'vitest';
import { startSentinelTopology, type SentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import type { Member } from '../../src/apps/topologies/member.js';
import type { Engine } from '../../src/apps/topologies/programs.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { needsEngines } from '../support/programs.js';

const platform = createNodePlatform();
const stock: Engine = 'stock';
const ours: Engine = 'vedette';
/** Redis Sentinel makes a returning master a replica at its first INFO after 8 s. It sends INFO every 10 s. */
const LIMIT_MS = 60_000;
/** With 1000 ms or less, Redis sentinels consider a new master down after a failover, because they reconnect late. */
const DOWN_AFTER_MS = 3000;

let topology: SentinelTopology | null = null;
afterEach(async () => {
  await topology?.close();
  topology = null;
});

/** Waits until all sentinels name the same master, which is not `old`, and returns it. */
async function agreedMaster(running: SentinelTopology, old: Member): Promise<Member> {
  let agreed: Member | undefined;
  await waitUntil(platform, LIMIT_MS, async () => {
    const ports = new Set<string>();
    for (const sentinel of running.sentinels) {
      const reply = await sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', running.masterName);
      ports.add(String(Array.isArray(reply) ? reply[1] : reply));
    }
    if (ports.size !== 1) return `sentinels name different masters: ${[...ports].join(', ')}`;
    agreed = running.servers.find((server) => ports.has(String(server.address.port)));
    return agreed === undefined || agreed === old ? 'the old master is still named' : null;
  });
  return agreed!;
}

async function followsAndHas(replica: Member, master: Member, keys: number): Promise<string | null> {
  const role = (await replica.call('ROLE')) as readonly unknown[];
  if (String(role[0]) !== 'slave' || Number(role[2]) !== master.address.port)
    return `its role is ${String(role)}`;
  if (String(role[3]) !== 'connected') return `its link is ${String(role[3])}`;
  const size = Number(await replica.call('DBSIZE'));
  return size === keys ? null : `it has ${size} of ${keys} keys`;
}

const combinations: readonly { name: string; servers: Engine[]; sentinels: Engine[] }[] = [
  {
    name: 'Redis sentinels with Vedette servers',
    servers: [ours, ours, ours],
    sentinels: [stock, stock, stock],
  },
  {
    name: 'Vedette sentinels with Redis servers',
    servers: [stock, stock, stock],
    sentinels: [ours, ours, ours],
  },
  {
    name: 'two Redis sentinels and one Vedette sentinel',
    servers: [ours, stock, ours],
    sentinels: [stock, stock, ours],
  },
  {
    name: 'two Vedette sentinels and one Redis sentinel',
    servers: [ours, stock, ours],
    sentinels: [ours, ours, stock],
  },
  {
    name: 'a Redis master with Vedette replicas',
    servers: [stock, ours, ours],
    sentinels: [ours, ours, ours],
  },
  {
    name: 'a Vedette master with Redis replicas',
    servers: [ours, stock, stock],
    sentinels: [ours, ours, ours],
  },
];

describe.each(combinations)('$name', ({ servers, sentinels }) => {
  needsEngines(...servers, ...sentinels);
  test('a killed master is replaced without loss of data, and returns as a replica', async () => {
    topology = await startSentinelTopology(platform, {
      servers,
      sentinels,
      downAfterMs: DOWN_AFTER_MS,
      // After a split vote Redis sentinels try again after twice this time.
      failoverTimeoutMs: 3000,
    });
    const [old, ...replicas] = topology.servers as [Member, ...Member[]];
    const keysBefore = 50;
    for (let i = 0; i < keysBefore; i++) await old.call('SET', `before:${i}`, 'x');
    expect(await old.call('WAIT', String(replicas.length), '10000')).toBe(replicas.length);

    await old.kill();
    const promoted = await agreedMaster(topology, old);
    expect(await promoted.call('SET', 'after', 'x')).toBe('OK');
    const keys = keysBefore + 1;
    expect(await promoted.call('DBSIZE')).toBe(keys);

    await old.restart();
    for (const replica of topology.servers) {
      if (replica === promoted) continue;
      await waitUntil(platform, LIMIT_MS, () => followsAndHas(replica, promoted, keys));
    }
    // The leader shows the new master here only when its next INFO has told it that the replicas follow.
    const { masterName } = topology;
    for (const sentinel of topology.sentinels) {
      await waitUntil(platform, LIMIT_MS, async () => {
        const map = ((await sentinel.call('SENTINEL', 'MASTER', masterName)) as unknown[]).map(String);
        const port = map[map.indexOf('port') + 1];
        return port === String(promoted.address.port) ? null : `SENTINEL MASTER shows the port ${port}`;
      });
    }
  }, 180_000);
});
