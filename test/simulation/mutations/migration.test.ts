/** Deliberate faults in the rule that only one side of a migration accepts writes. ../migration/migration.test.ts is the control. */
import { expect, onTestFinished, test } from 'vitest';
import { Propagation } from '../../../src/engine/server/dispatch/propagation.js';
import { MigrationTarget } from '../../../src/instance/migration/migration-target.js';
import { Side } from '../../../src/operations/migration/side.js';
import { MIGRATION_RECORD_PREFIX } from '../../../src/replication/stream-records.js';
import { cutoverAfterTargetFailover } from '../migration/migration-world.js';
import { patch, type Patch } from './patch.js';

const MUTATIONS: Record<string, () => Patch[]> = {
  'a migrating target accepts other writers': () => patch(MigrationTarget, 'refusal', () => () => null),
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
      Side,
      'inventory',
      (original) =>
        async function (this: Side) {
          const { servers, ...rest } = await original.call(this);
          return { servers: servers.filter(({ info }) => info.get('role') === 'master'), ...rest };
        },
    ),
};

test.each(Object.entries(MUTATIONS))(
  'the checker finds a violation if %s',
  { timeout: 120_000 },
  async (_, apply) => {
    for (const each of apply()) onTestFinished(() => each.remove());
    await expect(cutoverAfterTargetFailover()).rejects.toThrow('one-writable-side');
  },
);
