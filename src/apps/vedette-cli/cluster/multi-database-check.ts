/** A cluster of Valkey may have several databases. Slots that move key by key take only the keys of database 0 with them. */
import { ClusterManagerError } from './errors.js';
import type { SlotMove } from './key-transfer.js';

/** @throws ClusterManagerError if a source has keys in another database, because it would delete them with the slot */
export async function refuseOtherDatabases(moves: readonly SlotMove[]): Promise<void> {
  for (const source of new Set(moves.map((move) => move.source))) {
    const index = /^db([1-9][0-9]*):/m.exec(String(await source.request('INFO', 'keyspace')))?.[1];
    if (index === undefined) continue;
    throw new ClusterManagerError(
      `*** ${source.address} has keys in database ${index}. Only the keys of database 0 can be moved.`,
    );
  }
}
