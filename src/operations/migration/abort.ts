/** The step `abort`: deletes the copy in a target that does not serve, and makes it an ordinary empty group. */
import { cleared, refusesClients, type MigrationRecord } from '../../instance/migration/record.js';
import { counted } from '../monitoring/format.js';
import { retrying, type TargetContext } from './context.js';
import { MIN_SHARE_OF_KEYS } from './copying/copy-guard.js';
import { asMigrationError, refuse } from './errors.js';
import { isSameDeployment, SourceIdentity } from './identity.js';
import type { Confirm } from './rollback.js';
import type { Side } from './side.js';
import { EMPTYING } from './target/import-claim.js';
import { fallbackRecords, nameInFallback } from './target/retention.js';
import { isCompleteCopy, TargetState } from './target/state.js';
import { MIN_OVERLAP, overlap } from './verifying/overlap.js';

export type SourceOpener = (record: MigrationRecord) => Promise<Side>;

/**
 * @param openSource null if the operator gives the copy up whatever the source has
 * @throws MigrationError
 */
export async function abort(
  context: TargetContext,
  confirm: Confirm,
  openSource: SourceOpener | null,
): Promise<void> {
  const state = await retrying(context, () => TargetState.read(context.target));
  const { phase, operation } = state.first;
  if (phase === undefined) refuse('The target has no migration.');
  if (phase !== 'rolled-back' && (phase !== 'importing' || operation !== undefined))
    refuse(
      'A cutover has begun, so the target may have the only current data. Use `vedette migrate rollback` first, or `cutover --source-lost` if the source is gone.',
    );
  const isComplete = phase === 'rolled-back' || isCompleteCopy(fallbackRecords(state));
  if (openSource !== null && isComplete && state.keyCount > 0 && state.first.aborted === undefined)
    await protectLastCopy(context, state, openSource);
  await confirm(
    `This deletes the ${counted(state.keyCount, 'key')} and the functions of ${context.target.name}.`,
  );
  // The first shard rules out a cutover, and keeps its record until the end so that the step can be repeated.
  await state.update(0, { phase: 'rolled-back', aborted: '1' });
  for (const [shard, record] of [...state.records.entries()].toReversed())
    if (refusesClients(record)) await state.update(shard, cleared(record), {}, EMPTYING);
}

async function protectLastCopy(
  context: TargetContext,
  state: TargetState,
  openSource: SourceOpener,
): Promise<void> {
  let loss: string | null;
  try {
    loss = await retrying(context, async () => {
      const source = await openSource(state.first);
      return await findLoss(source, context.target, state).finally(() => source.close());
    });
  } catch (thrown) {
    const { code, message } = asMigrationError(thrown);
    const retry =
      code === 'UNAVAILABLE' ? ' If it is restarting, failing over or moving a slot, try again later.' : '';
    loss = `The source's keys cannot be checked (${message}).${retry} If it needs a login, TLS or another address, give --from and the source's options as for the other steps`;
  }
  if (loss !== null)
    refuse(
      `${loss}. The target may have the only copy. To continue with it, stop the source and use \`vedette migrate cutover --source-lost\`. To delete it, add --discard-copy.`,
    );
}

/** Null if the source still has the copy's keys, or has run on and has about as many. */
async function findLoss(source: Side, target: Side, state: TargetState): Promise<string | null> {
  const shards = await source.shards();
  const identity = new SourceIdentity(source, state);
  if (isSameDeployment(shards, state.shards) || (await identity.match(shards)) === 'other')
    return `${source.name} is not the source of this migration`;
  if (identity.isUninterrupted(shards) && (await source.keyCount(shards)) >= state.keyCount * MIN_OVERLAP)
    return null;
  const share = await overlap(target, source, (shard) => nameInFallback(state, shard));
  return share >= MIN_SHARE_OF_KEYS
    ? null
    : `${source.name} has only ${Math.floor(100 * share)}% of the copy's keys`;
}
