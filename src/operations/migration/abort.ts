/** The step `abort`: deletes the copy in a target that does not serve, and makes it an ordinary empty group. While its proxies forward it stays closed instead, because their clients would see the empty dataset. */
import {
  cleared,
  ID_LENGTH,
  isForwarding,
  refusesClients,
  type MigrationRecord,
} from '../../instance/migration/migration-record.js';
import { counted } from '../../base/text/format.js';
import { retrying, type Confirm, type MigrationContext, type TargetContext } from './context.js';
import { asMigrationError, refuse } from './errors.js';
import { isSameDeployment, SourceIdentity } from './source-identity.js';
import { DataLossChecks } from './data-loss-checks.js';
import type { MigrationSide } from './migration-side.js';
import { EMPTYING } from './target/import-lock.js';
import { describeClone } from './target/clone-detection.js';
import { fallbackRecords } from './target/previous-import-retention.js';
import { isCompleteCopy, TargetMigrationState } from './target/target-migration-state.js';

const DISCARD = 'To delete its data, and lose the writes that only it has, add --discard-copy.';

const ABOUT_THE_COPY = /^(?!(subjects|source|topology|identity|dataset|target|owner|forwardsTo)$)/;

export type SourceOpener = (record: MigrationRecord) => Promise<MigrationSide>;

/**
 * @param openSource null if the operator discards the copy regardless of what the source has
 * @returns whether the proxies still forward
 * @throws MigrationError
 */
export async function abort(
  context: TargetContext,
  confirm: Confirm,
  openSource: SourceOpener | null,
): Promise<boolean> {
  const state = await retrying(context, () => TargetMigrationState.read(context.target));
  const { phase, operation } = state.first;
  if (phase === undefined) refuse('The target has no migration.');
  if (phase !== 'rolled-back' && (phase !== 'importing' || operation !== undefined)) {
    const clone = await retrying(context, () => describeClone(context.target, state));
    if (clone === null)
      refuse(
        'A cutover has begun, so the target may have the only current data. Use `vedette migrate rollback` first, or `cutover --source-lost` if the source is gone.',
      );
    if (phase === 'complete') refuse(`${clone} It accepts writes, and has no migration.`);
    if (openSource !== null) refuse(`${clone} ${DISCARD}`);
  }
  if (openSource !== null && state.keyCount > 0 && state.first.aborted === undefined)
    await protectLastCopy(context, state, openSource);
  await confirm(
    `This deletes the ${counted(state.keyCount, 'key')} and the functions of ${context.target.name}.`,
  );
  // Updating the first shard rules out a cutover. It keeps its record until the end, so that the step can be repeated.
  await state.update(0, { phase: 'rolled-back', aborted: '1' });
  const forwards = isForwarding(state.first) && state.first.owner === state.owner.owner;
  const id = context.platform.random.hex(ID_LENGTH);
  for (const [shard, record] of [...state.records.entries()].toReversed()) {
    const changes: MigrationRecord = forwards
      ? { ...cleared(record, ABOUT_THE_COPY), phase: 'importing', id, undone: id }
      : cleared(record);
    // The condition keeps a concurrent `forward` from being switched off.
    if (refusesClients(record))
      await state.update(shard, changes, { forwardsTo: record.forwardsTo ?? '' }, EMPTYING);
  }
  return forwards;
}

async function protectLastCopy(
  context: TargetContext,
  state: TargetMigrationState,
  openSource: SourceOpener,
): Promise<void> {
  let loss: string | null;
  try {
    loss = await retrying(context, async () => {
      const source = await openSource(state.first);
      return await findLoss({ source, ...context }, state).finally(() => source.close());
    });
  } catch (thrown) {
    const { code, message } = asMigrationError(thrown);
    const retry =
      code === 'UNAVAILABLE' ? ' If it is restarting, failing over or moving a slot, try again later.' : '';
    loss = `The source's data cannot be checked (${message}).${retry} If it needs a login, TLS or another address, give --from and the source's options as for the other steps.`;
  }
  if (loss === null) return;
  const isComplete = state.first.phase === 'rolled-back' || isCompleteCopy(fallbackRecords(state));
  const open = ' To continue with it, stop the source and use `vedette migrate cutover --source-lost`.';
  refuse(`${loss} The target may have the only current copy.${isComplete ? open : ''} ${DISCARD}`);
}

async function findLoss(context: MigrationContext, state: TargetMigrationState): Promise<string | null> {
  const { source } = context;
  const shards = await source.shards();
  if (isSameDeployment(shards, state.shards) || !(await new SourceIdentity(source, state).isSource(shards)))
    return `${source.name} is not the source of this migration.`;
  return await new DataLossChecks(context, state).ofTarget(shards);
}
