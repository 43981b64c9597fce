/** Keeps the reading of a server from making it evict keys. */
import { formatAddress } from '../../../client/address.js';
import type { InfoFields } from '../../../client/info.js';
import { counted, formatBytes } from '../../../base/text/format.js';
import { countedBytes } from '../checking/target-memory-capacity.js';
import { refuse } from '../errors.js';
import type { MigrationSide } from '../migration-side.js';

/** A server that evicts all the time stays closer than this to its `maxmemory`. Connections and statistics need about as much. */
const MIN_HEADROOM_BYTES = 1_000_000;
/** A further margin, because values can grow between their measurement and their reading. */
const MIN_HEADROOM_SHARE = 0.01;

/** A sentence if reading all values could make the server evict keys; otherwise null. */
export function describeLackOfRoom(name: string, info: InfoFields): string | null {
  const limitBytes = Number(info.get('maxmemory'));
  const freeBytes = Math.max(0, limitBytes - countedBytes(info));
  const neededBytes = Math.max(MIN_HEADROOM_BYTES, limitBytes * MIN_HEADROOM_SHARE);
  const evicts =
    limitBytes > 0 && info.get('maxmemory_policy') !== 'noeviction' && !info.has('migration_phase');
  return evicts && freeBytes < neededBytes
    ? `Reading ${name} could make it evict keys, because it has only ${formatBytes(freeBytes)} left below its maxmemory, and that needs ${formatBytes(neededBytes)}.`
    : null;
}

/**
 * Refuses a side that reading could make evict keys. It checks once in each step, because the step itself uses some of the room.
 * @throws MigrationError
 */
export async function expectRoomToRead(side: MigrationSide): Promise<void> {
  if (side.hints.allowsEviction === true || side.hadRoom) return;
  for (const { address } of (await side.shards()).masters) {
    const error = describeLackOfRoom(formatAddress(address), await side.info(address));
    if (error !== null)
      refuse(`${error} Raise maxmemory there, or add --allow-eviction to accept the loss of keys.`);
  }
  side.hadRoom = true;
}

export class EvictionGuard {
  /** The keys evicted since the first observation. */
  evictedKeys = 0;
  private lastTotal: number | null = null;
  private wasEvicting = false;

  constructor(
    private readonly serverName: string,
    private readonly allowsEviction = false,
  ) {}

  /**
   * @param total the server's `evicted_keys`
   * @throws MigrationError if the server has begun to evict
   */
  observe(total: number, freeBytes: number): void {
    if (this.lastTotal === null) this.wasEvicting = total > 0 && freeBytes < MIN_HEADROOM_BYTES;
    // CONFIG RESETSTAT lowers the total.
    else this.evictedKeys += Math.max(0, total - this.lastTotal);
    this.lastTotal = total;
    if (this.evictedKeys > 0 && !this.wasEvicting && !this.allowsEviction)
      refuse(`${describeEvictions(this.serverName, this.evictedKeys)} Raise maxmemory there, and try again.`);
  }
}

export function describeEvictions(serverName: string, count: number): string {
  return (
    `${serverName} has evicted ${counted(count, 'key')} while it was read, perhaps to make room for the replies. ` +
    'A running `vedette migrate follow` copies evictions to the target.'
  );
}
