/** The transactions and split commands of a cluster's proxy lie in reused buffers. Freed buffers are filled with a pattern here. */
import { afterEach, expect, it, vi } from 'vitest';
import { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import type { SharedBuffer } from '../../../../src/base/resp/shared-buffer.js';
import { BufferPool } from '../../../../src/proxy/framing/buffer-pool.js';
import { SEED } from '../../../support/fixed-seeds.js';
import { ProxiedCluster } from '../../../support/proxied-cluster.js';
import { Model } from '../../../support/large-value-model.js';

const model = new Model(new SeededRandom(String(SEED)));
const KEYS = ['{a}', '{b}', '{c}', '{d}'];

afterEach(() => vi.restoreAllMocks());

it('they keep their bytes across redirections and failovers, and release their buffers', () => {
  const take = vi.spyOn(BufferPool.prototype, 'acquire');
  const cluster = new ProxiedCluster({ knobs: { sharedBufferBytes: 4096 }, socketBufferBytes: 16_384 });
  cluster.untilDurable();
  const client = cluster.connect();
  const otherMaster = (): string => cluster.masters.find((name) => name !== cluster.ownerOf('{a}'))!;
  const faults = [
    () => undefined,
    () => cluster.moveAtomically('{a}', otherMaster()),
    () => cluster.world.kill(cluster.ownerOf('{a}')),
  ];
  for (const fault of faults) {
    const [first, second, ...values] = Array.from({ length: 2 + KEYS.length }, () => model.newValue());
    client.pipeline('MULTI', ['SET', '{a}1', first], 'DISCARD', 'MULTI', ['SET', '{a}1', first]);
    fault();
    const replies = client.pipeline(
      ['SET', '{a}2', second],
      'MGET {a}1 {a}2',
      'EXEC',
      ['MSET', ...KEYS.flatMap((key, at) => [key, values[at]])],
      ['MGET', ...KEYS],
      ['SET', `{b}${first}`, second],
      ['MGET', '{a}1', `{b}${first}`],
    );
    const expected = ['QUEUED', 'QUEUED', ['OK', 'OK', [first, second]], 'OK', values, 'OK', [first, second]];
    expect(replies.map((reply, at) => JSON.stringify(reply) === JSON.stringify(expected[at]))).not.toContain(
      false,
    );
  }
  cluster.world.advance(5000);
  const buffers = take.mock.results.map(({ value }) => value as SharedBuffer);
  expect(buffers.length).toBeGreaterThan(30);
  expect(buffers.filter(({ holderCount }) => holderCount > 0).length).toBe(0);
});
