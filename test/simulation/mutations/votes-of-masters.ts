import { CommittedSlots } from '../../../src/cluster/shard-elections/committed-slots.js';
import { patch } from './patch.js';

/** Runs members whose shards do not elect by themselves, as during an upgrade from a release without shard elections. */
export async function withVotesOfMasters<Result>(run: () => Promise<Result>): Promise<Result> {
  const [applied] = patch(CommittedSlots, 'recordElectionMode', () => () => undefined);
  try {
    return await run();
  } finally {
    applied.remove();
  }
}
