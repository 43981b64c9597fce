/** Whole slots between real processes: what clients see while vedette-cli moves them, and mixed clusters. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ReplyError } from '../../src/client/reply.js';
import { keySlot } from '../../src/base/resp/key-slot.js';
import { runVedetteCli, type CliResult } from '../support/cluster-cli.js';
import { needs } from '../support/programs.js';
import { addressOf, idOf, ownLine, RealCluster } from '../support/real-cluster.js';

needs('redis');

const TAGS = Array.from({ length: 400 }, (_, i) => `{tag-${i}}`);

let cluster: RealCluster;
let ids: string[];

beforeAll(async () => {
  cluster = await RealCluster.start({
    engines: ['vedette', 'vedette', 'vedette', 'stock'],
    password: 'secret',
  });
  await cluster.form(4);
  ids = await Promise.all(cluster.nodes.map(idOf));
});

afterAll(() => cluster?.close());

function reshard(from: number, to: number, slots: number, ...options: string[]): Promise<CliResult> {
  const words = ['--cluster', 'reshard', addressOf(cluster.nodes[0]!), '--cluster-yes'];
  const choice = ['--cluster-from', ids[from]!, '--cluster-to', ids[to]!, '--cluster-slots', String(slots)];
  return runVedetteCli([...words, ...choice, ...options], { environment: { REDISCLI_AUTH: 'secret' } });
}

describe('a reshard between Vedette nodes', () => {
  test('shows clients one MOVED for each slot and no other error, also for commands with several keys', async () => {
    const [source, target] = cluster.nodes;
    const { slots } = await ownLine(source!);
    const last = Number(slots[0]!.split('-')[1]);
    const tags = TAGS.filter((tag) => keySlot(tag) <= last);
    expect(tags.length).toBeGreaterThan(50);
    const client = await source!.openConnection();
    const values = new Map<string, number>();
    const moved = new Set<string>();
    let round = 0;
    for (const tag of tags) {
      await client.call('MSET', `${tag}a`, '0', `${tag}b`, '0');
      values.set(tag, 0);
    }
    const writing = (async () => {
      while (moved.size < tags.length) {
        round++;
        for (const tag of tags) {
          if (moved.has(tag)) continue;
          const reply = await client
            .call('MSET', `${tag}a`, `${round}`, `${tag}b`, `${round}`)
            .catch((error: unknown) => error);
          if (reply === 'OK') values.set(tag, round);
          else {
            expect(reply).toBeInstanceOf(ReplyError);
            expect(String(reply)).toContain(`MOVED ${keySlot(tag)} ${addressOf(target!)}`);
            moved.add(tag);
          }
        }
      }
    })();
    const result = await reshard(0, 1, last + 1);
    expect(result, result.output).toMatchObject({ status: 0, errors: '' });
    expect(result.output.match(/^Moving slot \d+ from \S+ to \S+: \.*$/gm)).toHaveLength(last + 1);
    const migrations = JSON.stringify(await target!.call('CLUSTER', 'GETSLOTMIGRATIONS'));
    expect(migrations).toContain('"IMPORT"');
    expect(migrations).toContain('"success"');
    await writing;
    client.close();
    for (const tag of tags) {
      const value = String(values.get(tag));
      expect(await target!.call('MGET', `${tag}a`, `${tag}b`)).toEqual([value, value]);
    }
    await cluster.untilUp();
  });

  test('moves key by key when the options of MIGRATE are given', async () => {
    const before = JSON.stringify(await cluster.nodes[1]!.call('CLUSTER', 'GETSLOTMIGRATIONS'));
    const result = await reshard(1, 2, 3, '--cluster-pipeline', '10');
    expect(result, result.output).toMatchObject({ status: 0, errors: '' });
    expect(JSON.stringify(await cluster.nodes[1]!.call('CLUSTER', 'GETSLOTMIGRATIONS'))).toBe(before);
  });
});

test('a reshard between Vedette and Redis moves the slots key by key, and Redis knows the owners of whole slots', async () => {
  const stock = cluster.nodes[3]!;
  const result = await reshard(1, 3, 5);
  expect(result, result.output).toMatchObject({ status: 0, errors: '' });
  const back = await reshard(3, 2, 5);
  expect(back, back.output).toMatchObject({ status: 0, errors: '' });
  await cluster.untilUp();
  expect(await stock.call('CLUSTER', 'INFO')).toContain('cluster_slots_ok:16384');
});
