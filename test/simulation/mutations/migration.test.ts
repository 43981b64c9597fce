/** Deliberate faults in a migration. The tests in ../migration/ are the controls of the scripted run. */
import { expect, onTestFinished, test } from 'vitest';
import { Propagation } from '../../../src/engine/server/dispatch/propagation.js';
import { ClosedTargetGate } from '../../../src/instance/migration/closed-target-gate.js';
import { FullResyncGuard } from '../../../src/operations/migration/copying/full-resync-guard.js';
import { ShardCopier } from '../../../src/operations/migration/copying/shard-copier.js';
import { SourceIdentity } from '../../../src/operations/migration/source-identity.js';
import { DataLossChecks } from '../../../src/operations/migration/data-loss-checks.js';
import { Rollback } from '../../../src/operations/migration/rollback.js';
import { MigrationSide } from '../../../src/operations/migration/migration-side.js';
import { IndependentKeyCount } from '../../../src/operations/migration/source/independent-key-count.js';
import { KeyReader } from '../../../src/operations/migration/source/key-reading.js';
import { SnapshotRefresh } from '../../../src/operations/migration/source/snapshot-refresh.js';
import { PreviousImportRetention } from '../../../src/operations/migration/target/previous-import-retention.js';
import { TargetMigrationState } from '../../../src/operations/migration/target/target-migration-state.js';
import { KeyCountCheck } from '../../../src/operations/migration/verifying/key-count-check.js';
import { MIGRATION_RECORD_PREFIX } from '../../../src/replication/replconf-records.js';
import type { Layout } from '../migration/deployments.js';
import type { Rule } from '../migration/invariants.js';
import { cutoverAfterTargetFailover } from '../migration/migration-world.js';
import { runMigration } from '../migration/random-migration.js';
import { all, overwrite, patch, type Patch } from './patch.js';

const MUTATIONS: Record<string, () => Patch[]> = {
  'a migrating target accepts other writers': () => patch(ClosedTargetGate, 'refusal', () => () => null),
  "the target's replicas do not get the record of the migration": () =>
    patch(
      Propagation,
      'add',
      (original) =>
        function (this: Propagation, database, words) {
          if (words[2]?.startsWith(MIGRATION_RECORD_PREFIX) !== true) original.call(this, database, words);
        },
    ),
  "a cutover does not fence the source's replicas": () =>
    patch(
      MigrationSide,
      'inventory',
      (original) =>
        async function (this: MigrationSide) {
          const { servers, ...rest } = await original.call(this);
          return { servers: servers.filter(({ info }) => info.get('role') === 'master'), ...rest };
        },
    ),
};

test.each(Object.entries(MUTATIONS))('the checker finds a violation if %s', async (_, apply) => {
  for (const each of apply()) onTestFinished(() => each.remove());
  await expect(cutoverAfterTargetFailover()).rejects.toThrow('one-writable-side');
});

interface RandomMutation {
  readonly apply: () => Patch[];
  readonly layouts: readonly Layout[];
  readonly stoppedWritersShare?: number;
  readonly rule: Rule;
}

const MAX_SEEDS = 200;
const skipped = () => (): Promise<void> => Promise.resolve();

/** As in release 0.5.0: only the owners of slots are read, and nothing counts the keys. */
const ignoreMovedKeys = (): Patch[] =>
  all(
    patch(IndependentKeyCount, 'openSlotError', () => () => null),
    patch(KeyCountCheck, 'expectNoShortfall', skipped),
    patch(ShardCopier, 'expectSettledSlots', skipped),
    patch(
      MigrationSide,
      'shards',
      (original) =>
        async function (this: MigrationSide) {
          const shards = await original.call(this);
          overwrite(shards, ({ openSlot }) => openSlot, null);
          overwrite(shards, ({ states }) => states, shards.masters);
          return shards;
        },
    ),
  );

const RANDOM_MUTATIONS: Record<string, RandomMutation> = {
  'the fence overlooks a replica behind NAT': {
    apply: () =>
      patch(
        MigrationSide,
        'inventory',
        (original) =>
          async function (this: MigrationSide, earlier) {
            return { ...(await original.call(this, earlier)), unreachable: [] };
          },
      ),
    layouts: ['nat'],
    rule: 'one-writable-side',
  },
  'a source that has restarted from an old snapshot replaces the copy': {
    apply: () => patch(DataLossChecks, 'ofTarget', () => () => Promise.resolve(null)),
    layouts: ['servers'],
    rule: 'complete-copy',
  },
  'key counts show that the source has the writes of the copy': {
    apply: () =>
      patch(
        DataLossChecks,
        'ofTarget',
        (original) =>
          async function (this: DataLossChecks, shards) {
            return (await this['context'].source.keyCount(shards)) >= this['state'].keyCount
              ? null
              : await original.call(this, shards);
          },
      ),
    layouts: ['servers'],
    rule: 'newest-copy',
  },
  'a rollback ignores the writes of a source without a fence': {
    apply: () => patch(DataLossChecks, 'ofSource', () => () => Promise.resolve(null)),
    layouts: ['servers'],
    stoppedWritersShare: 1,
    rule: 'newest-copy',
  },
  'a refusal does not name the loss': {
    apply: () =>
      patch(
        FullResyncGuard,
        'expectReplaceable',
        (original) =>
          function (this: FullResyncGuard, state, shards) {
            return original.call(this, state, shards).catch((error: Error) => {
              error.message = error.message.replace(/^[^]*(?=add --replace-copy)/, '');
              throw error;
            });
          },
      ),
    layouts: ['servers'],
    rule: 'newest-copy',
  },
  'the record does not name its target': {
    apply: () =>
      patch(
        TargetMigrationState,
        'update',
        (original) =>
          function (this: TargetMigrationState, shard, changes, ...rest) {
            return original.call(this, shard, { ...changes, target: '' }, ...rest);
          },
      ),
    layouts: ['servers'],
    rule: 'one-writable-side',
  },
  'a new full copy deletes the former one first': {
    apply: () => patch(FullResyncGuard, 'keepsFormer', () => () => Promise.resolve(false)),
    layouts: ['servers'],
    rule: 'complete-copy',
  },
  'keys that move to a master without slots count as deleted': {
    apply: ignoreMovedKeys,
    layouts: ['from-cluster'],
    rule: 'complete-copy',
  },
  'any server counts as the recorded source': {
    apply: () => patch(SourceIdentity, 'isSource', () => () => Promise.resolve(true)),
    layouts: ['servers'],
    rule: 'complete-copy',
  },
  'a rollback accepts an unrelated target': {
    apply: () =>
      all(
        patch(Rollback, 'expectRecordedSource', skipped),
        patch(DataLossChecks, 'ofSource', () => () => Promise.resolve(null)),
        // Without its mark a fence belongs to any migration.
        patch(
          TargetMigrationState,
          'update',
          (original) =>
            function (this: TargetMigrationState, shard, changes, ...rest) {
              return original.call(this, shard, { ...changes, id: '' }, ...rest);
            },
        ),
      ),
    layouts: ['servers'],
    rule: 'complete-copy',
  },
  "a rollback does not renew the source's snapshot": {
    apply: () => patch(SnapshotRefresh, 'renew', skipped),
    layouts: ['servers'],
    rule: 'complete-copy',
  },
  'a cutover without the source does not restore the retained copy': {
    apply: () => patch(PreviousImportRetention, 'settle', skipped),
    layouts: ['servers'],
    rule: 'complete-copy',
  },
  'the verification skips some keys': {
    apply: () =>
      patch(
        KeyReader,
        'pages',
        (original) =>
          async function* (this: KeyReader, purpose) {
            for await (const page of original.call(this, purpose))
              yield purpose === 'names'
                ? page
                : { ...page, keys: page.keys.filter((key) => !key.endsWith('}0')) };
          },
      ),
    layouts: ['servers'],
    rule: 'true-verification',
  },
  'a cutover opens only the first shard': {
    apply: () =>
      patch(
        TargetMigrationState,
        'open',
        () =>
          function (this: TargetMigrationState) {
            return this.update(0, { phase: 'complete', writer: '' });
          },
      ),
    layouts: ['to-cluster'],
    rule: 'way-out',
  },
};

test.each(Object.entries(RANDOM_MUTATIONS))(
  'a random migration breaks a rule if %s',
  { timeout: 600_000 },
  async (_, { apply, layouts, stoppedWritersShare, rule }) => {
    const run = (seed: number) => runMigration(seed, layouts, stoppedWritersShare);
    const patches = apply();
    let seed = 1;
    try {
      while (seed <= MAX_SEEDS && (await run(seed)).violation !== rule) seed++;
    } finally {
      for (const each of patches.toReversed()) each.remove();
    }
    if (process.env.VEDETTE_TRACE === '1') console.log(`found by seed ${seed}`);
    expect(seed, 'the first seed that breaks the rule').toBeLessThanOrEqual(MAX_SEEDS);
    const control = await run(seed);
    expect(control.violation, control.log).toBeNull();
  },
);
