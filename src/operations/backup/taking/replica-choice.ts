/** Chooses the server of a shard that a backup reads from. */
import { formatAddress } from '../../../client/address.js';
import { delay } from '../../../base/platform/delay.js';
import { successesOf } from './source-masters.js';
import { hasLink, readServer, type ServerState } from './server-state.js';
import type { SourceConnections } from './source-connections.js';

const CATCH_UP_STEP_MS = 50;
const CATCH_UP_STEPS = 20;

/**
 * A replica that has every write that its master had; null if none gets there within a second.
 * @param isUsable a further condition
 */
export async function currentReplica(
  servers: SourceConnections,
  master: ServerState,
  isUsable: (replica: ServerState) => boolean,
): Promise<ServerState | null> {
  let addresses = [...master.replicas].sort((a, b) => (formatAddress(a) < formatAddress(b) ? -1 : 1));
  for (let step = 0; step < CATCH_UP_STEPS && addresses.length > 0; step++) {
    if (step > 0) await delay(servers.platform.timers, CATCH_UP_STEP_MS);
    const states = await successesOf(addresses.map((address) => readServer(servers, address)));
    const linked = states.filter(
      (state) => state.replid === master.replid && hasLink(state) && isUsable(state),
    );
    const current = linked.find(({ offset }) => offset >= master.offset);
    if (current !== undefined) return current;
    addresses = linked.map(({ address }) => address);
  }
  return null;
}
