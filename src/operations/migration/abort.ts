/** The step `abort`: deletes the copy in a target that does not serve, and makes it an ordinary empty group. */
import { cleared, refusesClients } from '../../instance/migration/record.js';
import { counted } from '../monitoring/format.js';
import { retrying, type TargetContext } from './context.js';
import { refuse } from './errors.js';
import type { Confirm } from './rollback.js';
import { EMPTYING } from './target/import-claim.js';
import { TargetState } from './target/state.js';

/** @throws MigrationError */
export async function abort(context: TargetContext, confirm: Confirm): Promise<void> {
  const state = await retrying(context, () => TargetState.read(context.target));
  const { phase, operation } = state.first;
  if (phase === undefined) refuse('The target has no migration.');
  if (phase !== 'rolled-back' && (phase !== 'importing' || operation !== undefined))
    refuse(
      'A cutover has begun, so the target may have the only current data. Use `vedette migrate rollback` first, or `cutover --source-lost` if the source is gone.',
    );
  await confirm(
    `This deletes the ${counted(state.keyCount, 'key')} and the functions of ${context.target.name}, without checking that the source still has them.`,
  );
  // The first shard rules out a cutover, and keeps its record until the end so that the step can be repeated.
  await state.update(0, { phase: 'rolled-back', aborted: '1' });
  for (const [shard, record] of [...state.records.entries()].toReversed())
    if (refusesClients(record)) await state.update(shard, cleared(record), {}, EMPTYING);
}
