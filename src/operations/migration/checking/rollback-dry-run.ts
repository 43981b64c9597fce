/** Tries everything that a rollback will need, before it deletes any data of the source. Changes nothing. */
import { walk } from '../../backup/format/snapshot-walk.js';
import { checkMaster, checkMemory, TargetRequirements } from '../../backup/restoring/target-checks.js';
import type { MigrationContext } from '../context.js';
import {
  maxPayloadBytesOf,
  snapshotOf,
  versionsOf,
  withMasters,
  type FlushCommand,
} from '../copying/rollback-copy.js';
import { asMigrationError, refuse } from '../errors.js';
import { FunctionLibraryTransfer } from '../source/function-library-transfer.js';
import { hasReadFence } from '../source/read-fence.js';
import type { Inventory } from '../source/server-inventory.js';
import { SnapshotRefresh } from '../source/snapshot-refresh.js';
import {
  denialsAt,
  describeDenials,
  FENCED_WRITES,
  KEY_WRITES,
  PROBES,
  READS,
  USER_CHANGES,
  type Probe,
} from './denied-command-probes.js';

/** A rollback does not usually send these commands to the source's masters, or only to those with a fence. */
const UNUSED: readonly Probe[] = ['PSYNC', 'REPLCONF', 'FLUSHALL', 'EVAL_RO', ...USER_CHANGES];

export async function rehearse(
  context: MigrationContext,
  inventory: Inventory,
  usesFence: boolean,
): Promise<FlushCommand> {
  const { source } = context;
  const { masters } = await source.shards();
  const used = PROBES.filter((probe) => !UNUSED.includes(probe));
  const denials = new Map([
    ...(await denialsAt(source, masters, used)),
    ...(await denialsAt(source, inventory.servers.filter(hasReadFence), USER_CHANGES)),
  ]);
  if (denials.has('FLUSHDB'))
    for (const [probe, reason] of await denialsAt(source, masters, ['FLUSHALL'])) denials.set(probe, reason);
  const expectAllowed = (probes: readonly Probe[]): void => {
    const denied = describeDenials(denials, probes);
    if (denied !== null) refuse(`The source refuses ${denied}. Allow that, and run the rollback again.`);
  };
  const flush = denials.has('FLUSHDB') ? 'FLUSHALL' : 'FLUSHDB';
  const saves = (await SnapshotRefresh.of(context, inventory)).servers.length > 0;
  const hasBlocked = inventory.servers.some(({ info }) => Number(info.get('blocked_clients')) > 0);
  expectAllowed([...READS, ...KEY_WRITES]);
  if (usesFence) expectAllowed(FENCED_WRITES);
  expectAllowed(USER_CHANGES);
  if (denials.has(flush)) expectAllowed(['FLUSHDB', 'FLUSHALL']);
  if (flush === 'FLUSHALL' && saves) expectAllowed(['BGSAVE']);
  if (hasBlocked) expectAllowed(['CLIENT LIST', 'CLIENT UNBLOCK']);
  const functions = await FunctionLibraryTransfer.plan(context);
  if (functions.isNeeded) expectAllowed(['FUNCTION RESTORE']);
  if (!denials.has('EVAL')) await functions.validate();
  const { commands } = await checkData(context);
  expectAllowed(PROBES.filter((probe) => commands.has(probe)));
  return flush;
}

/** Refuses data that the source could not hold. */
async function checkData({ platform, source, target }: MigrationContext): Promise<TargetRequirements> {
  const nowMs = platform.clock.nowMs();
  const { masters, isCluster } = await source.shards();
  const needs = new TargetRequirements(
    versionsOf(masters),
    isCluster,
    nowMs,
    'the source',
    await maxPayloadBytesOf(source),
  );
  const parts = (await target.shards()).masters.map((master) => ({
    name: target.name,
    slots: null,
    isChecked: false,
    read: () => snapshotOf(target, master),
  }));
  try {
    await walk({ parts }, { pattern: null, nowMs }, { onEntry: (entry) => needs.add(entry) }, needs.contents);
    await withMasters(source, async (opened) => {
      await opened.each((master) => checkMaster(master, needs));
      await checkMemory(opened, needs, null);
    });
    return needs;
  } catch (thrown) {
    const error = asMigrationError(thrown);
    if (error.code === 'UNAVAILABLE') throw error;
    return refuse(
      `The data cannot be copied back to ${source.name}: ${error.message}. Change that, and run the rollback again.`,
    );
  }
}
