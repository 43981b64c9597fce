/** A new full copy must not destroy the last data of a source that has come back empty, or those of another source. */
import { counted } from '../../monitoring/format.js';
import { refuse } from '../errors.js';
import type { Side } from '../side.js';
import type { TargetState } from '../target/state.js';
import { sharesHistory } from './resumption.js';

/** A restarted source with a smaller share of the copy's keys has probably lost its data. */
const LEAST_SHARE_OF_KEYS = 0.9;

/** Null if the target's data may be replaced. */
export async function reasonToKeepCopy(source: Side, state: TargetState): Promise<string | null> {
  const shards = await source.shards();
  if (state.first.phase !== 'importing' || sharesHistory(state, shards)) return null;
  const startOver = 'To discard the copy, use `vedette migrate abort`.';
  if (state.first.source !== source.name)
    return `The target has a copy of another source, ${state.first.source}. ${startOver}`;
  const keys = await source.keyCount(shards);
  if (keys >= state.keyCount * LEAST_SHARE_OF_KEYS) return null;
  return (
    `The source may have lost data: it has ${counted(keys, 'key')}, and the copy has ${state.keyCount}. ` +
    `To continue with the copy, stop the source and use \`vedette migrate cutover --source-lost\`. ${startOver}`
  );
}

/** @throws MigrationError */
export async function protectCopy(source: Side, state: TargetState): Promise<void> {
  const reason = await reasonToKeepCopy(source, state);
  if (reason !== null) refuse(reason);
}
