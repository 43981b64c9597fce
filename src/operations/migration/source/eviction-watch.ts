/** Notices that a server evicts keys while it is read. Pure. */
import { refuse } from '../errors.js';

/** A server that evicts all the time stays closer than this to its `maxmemory`. */
const MIN_HEADROOM_BYTES = 1024 * 1024;

export class EvictionWatch {
  /** Since the first observation. */
  evictedKeys = 0;
  private lastTotal: number | null = null;
  private wasEvicting = false;

  constructor(private readonly serverName: string) {}

  /** @param total the server's `evicted_keys` @throws MigrationError if the server has begun to evict */
  observe(total: number, freeBytes: number): void {
    if (this.lastTotal === null) this.wasEvicting = total > 0 && freeBytes < MIN_HEADROOM_BYTES;
    // CONFIG RESETSTAT lowers the total.
    else this.evictedKeys += Math.max(0, total - this.lastTotal);
    this.lastTotal = total;
    if (this.evictedKeys > 0 && !this.wasEvicting)
      refuse(`${describeEvictions(this.serverName, this.evictedKeys)} Raise maxmemory there, and try again.`);
  }
}

export function describeEvictions(serverName: string, count: number): string {
  return (
    `${serverName} has evicted ${count} ${count === 1 ? 'key' : 'keys'} while it was read, perhaps to make room for the replies. ` +
    'A running `vedette migrate follow` copies evictions to the target.'
  );
}
