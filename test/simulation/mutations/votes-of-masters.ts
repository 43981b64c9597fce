import { CommittedSlots } from '../../../src/cluster/shard-elections/committed-slots.js';
import { patch } from './patch.js';

/** Runs members whose shards do not elect by themselves, as during an upgrade from a release without shard elections. */
export function withVotesOfMasters<Result>(run: () => Result): Result {
  const [applied] = patch(CommittedSlots, 'declare', () => () => undefined);
  try {
    return run();
  } finally {
    applied.remove();
  }
}
