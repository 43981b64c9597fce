/** `--cluster fix` at Redis 8, which does not count the keys of a slot that it neither owns nor imports. */
import { expect, onTestFinished, test } from 'vitest';
import { runVedetteCli } from '../support/cluster-cli.js';
import { oracleEngine } from '../support/oracles.js';
import { needs } from '../support/programs.js';
import { addressOf, idOf, RealCluster } from '../support/real-cluster.js';

needs('redis8');

/** The slots of {b} and {f}, which belong to the first node. */
const [OPEN_SLOT, UNCOVERED_SLOT] = ['3300', '3168'];

test('a repair finds the keys of an open slot and of one without an owner', { timeout: 60_000 }, async () => {
  const engines = Array.from({ length: 3 }, () => oracleEngine('redis8'));
  const cluster = await RealCluster.start({ engines, directives: ['cluster-require-full-coverage no'] });
  onTestFinished(() => cluster.close());
  await cluster.form(3);
  const [source, target] = cluster.nodes;
  const keys = ['{b}moved', '{b}left', '{f}kept'];
  for (const key of keys) await source.call('SET', key, key);
  // The target forgets its import, as in a failover.
  await target.call('CLUSTER', 'SETSLOT', OPEN_SLOT, 'IMPORTING', await idOf(source));
  await source.call('CLUSTER', 'SETSLOT', OPEN_SLOT, 'MIGRATING', await idOf(target));
  await source.call('MIGRATE', ...addressOf(target).split(':'), keys[0], '0', '5000');
  await target.call('CLUSTER', 'SETSLOT', OPEN_SLOT, 'STABLE');
  for (const node of cluster.nodes) await node.call('CLUSTER', 'DELSLOTS', UNCOVERED_SLOT);

  const { output } = await runVedetteCli(['--cluster', 'fix', addressOf(source)], { input: 'yes\n' });
  expect(output).toContain('have keys in just one node');
  expect(await target.call('MGET', keys[0], keys[1])).toEqual(keys.slice(0, 2));
  expect(await source.call('GET', keys[2])).toBe(keys[2]);
});
