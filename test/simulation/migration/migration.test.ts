/** Migrations under faults. migration-world.ts checks throughout that only one side accepts writes. */
import { describe, expect, test } from 'vitest';
import { abort } from '../../../src/operations/migration/abort.js';
import type { MigrationContext } from '../../../src/operations/migration/context.js';
import { verify } from '../../../src/operations/migration/verify.js';
import { TAG } from '../../support/resharding.js';
import { cutoverAfterTargetFailover, MigrationWorld, STEPS } from './migration-world.js';

const copiesIn = ({ events }: MigrationWorld): number =>
  events.filter(({ event }) => event === 'copied').length;

async function startAgain(migration: MigrationWorld): Promise<void> {
  await migration.run(STEPS.rollback);
  migration.expectServing('source');
  migration.release();
  await migration.run((context: MigrationContext) => abort(context, () => Promise.resolve(), null));
}

describe('a migration', () => {
  test('applies each write once across a failover of the target and its own restart', async () => {
    const migration = await cutoverAfterTargetFailover();
    migration.expectServing('target');
    expect(copiesIn(migration)).toBe(1);
  });

  test('continues after a failover of the source', async () => {
    const migration = new MigrationWorld('source');
    await migration.follow();
    migration.world.call('r2-1', 'CLUSTER', 'FAILOVER');
    await migration.until(() => !migration.masters('source').includes('m2'));
    await migration.untilFollowing();
    await migration.run(STEPS.cutover);
    migration.expectServing('target');
    expect(copiesIn(migration)).toBe(1);
  });

  test('copies again only with consent if a failover of the source loses writes that the target has', async () => {
    const migration = new MigrationWorld('target');
    const { world } = migration;
    const follower = await migration.follow();
    world.call('spare', 'REPLICAOF', 'NO', 'ONE');
    world.call('single', 'SET', 'lost', 1);
    await migration.until(() => 'lost' in migration.dataOf('target'));
    world.call('single', 'REPLICAOF', world.hostOf('spare'), 6379);
    await migration.until(() => follower.hasEnded);
    await expect(follower.result).rejects.toThrow('lacks writes that only the target has');
    migration.start(STEPS.replace);
    await migration.until(() => copiesIn(migration) === 2);
    expect(await migration.run(verify)).toMatchObject({ keys: 6, differences: [] });
  });

  test('keeps a key whose slot moves in the source, and the other shards when one is flushed', async () => {
    const migration = new MigrationWorld('source');
    const { world } = migration;
    world.routed('SET', TAG, 'moved');
    const follower = await migration.follow();
    world.open('m1', 'm2');
    world.finish('m1', 'm2');
    await migration.until(() => follower.hasEnded);
    await expect(follower.result).rejects.toThrow('slots have left their shard');
    migration.start(STEPS.replace);
    await migration.until(() => copiesIn(migration) === 2);
    world.call('m3', 'FLUSHALL');
    await migration.until(() => copiesIn(migration) === 3);
    expect(await migration.run(verify)).toMatchObject({ differences: [] });
    expect(migration.dataOf('target')[TAG]).toBe('moved');
  });

  test('keeps its copy when the source comes back empty', async () => {
    const migration = new MigrationWorld('target');
    const { world } = migration;
    world.call('single', 'MSET', 'x', 1, 'y', 2, 'z', 3);
    const follower = await migration.follow();
    world.kill('single');
    world.restart('single');
    await migration.until(() => follower.hasEnded);
    await expect(follower.result).rejects.toThrow('--source-lost');
    const cutover = (): Promise<unknown> => migration.run((context) => STEPS.cutover(context, true));
    await expect(cutover()).rejects.toThrow('still answers');
    for (const name of ['single', 'spare']) world.kill(name);
    await cutover();
    expect([migration.dataOf('target').x, migration.writable('target').length]).toEqual(['1', 3]);
  });

  test('ends an earlier follower when a second one starts', async () => {
    const migration = new MigrationWorld('target');
    const first = await migration.follow();
    await migration.follow();
    await migration.until(() => first.hasEnded);
    await expect(first.result).rejects.toThrow('taken over');
    await migration.run(STEPS.cutover);
    migration.expectServing('target');
  });

  test.each([
    ['cutover', 'cutover', 'target'],
    ['cutover', 'rollback', 'source'],
    ['rollback', 'rollback', 'source'],
  ] as const)('survives a kill at any time of a %s, followed by a %s', async (killed, next, serving) => {
    const migration = new MigrationWorld('target');
    let closedCount = 0;
    for (let [delayMs, hasEnded] = [0, false]; !hasEnded; delayMs += killed === 'cutover' ? 1 : 5) {
      const follower = await migration.follow();
      if (killed === 'rollback') await migration.run(STEPS.cutover);
      const step = migration.start(STEPS[killed]);
      const isClosed = (): boolean =>
        migration.writable('source').length + migration.writable('target').length === 0;
      await migration.until(isClosed, 1);
      await migration.pass(delayMs, 1);
      hasEnded = step.hasEnded;
      step.kill();
      await migration.pass(10);
      closedCount += Number(isClosed());
      await migration.run(STEPS[next]);
      migration.expectServing(serving);
      follower.kill();
      await startAgain(migration);
    }
    expect(closedCount).toBeGreaterThan(3);
  });

  test('lets a cutover cancel an interrupted rollback', async () => {
    const migration = new MigrationWorld('source');
    await migration.follow();
    await migration.run(STEPS.cutover);
    const rollback = migration.start(STEPS.rollback);
    await migration.until(() => Object.keys(migration.dataOf('source')).length === 0, 1);
    rollback.kill();
    await migration.run(STEPS.cutover);
    migration.expectServing('target');
  });
});
