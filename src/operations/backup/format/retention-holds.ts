/**
 * A hold keeps retention from deleting a snapshot that a restore is reading. It is an empty object in the snapshot's directory, whose name
 * has the time at which it was written. The hold of a killed restore expires.
 *
 * A restore writes its hold and then checks for the manifest. Retention deletes the manifest and then checks for holds. So one of them sees
 * the other before a file is deleted.
 */
import type { Platform, Timer } from '../../../base/platform/platform.js';
import { hasCode } from '../errors.js';
import { readAll, type BackupLocation } from '../backup-location.js';
import { idIn, idOf, manifestName, snapshotName } from './object-names.js';

const SUFFIX = '.hold';
const RENEWAL_MS = 10 * 60_000;
const LIFETIME_MS = 3 * RENEWAL_MS;

export function holdsIn(names: readonly string[], nowMs: number): { held: Set<string>; expired: string[] } {
  const holds = names.filter((name) => name.endsWith(SUFFIX));
  const hasExpired = (name: string): boolean =>
    (idIn(name.slice(name.lastIndexOf('/')))?.atMs ?? Infinity) < nowMs - LIFETIME_MS;
  return {
    held: new Set(holds.flatMap((name) => (hasExpired(name) ? [] : (idIn(name)?.id ?? [])))),
    expired: holds.filter(hasExpired),
  };
}

export class RetentionHolds {
  private readonly ids = new Set<string>();
  private names: string[] = [];
  private timer: Timer | null = null;
  private renewing: Promise<unknown> = Promise.resolve();

  /** @param onRefusal called if the user may read the location, but not write to it */
  constructor(
    private readonly machine: Pick<Platform, 'clock' | 'timers' | 'random'>,
    private readonly location: BackupLocation,
    private readonly onRefusal: (reason: string) => void,
  ) {}

  /** @throws BackupError if a snapshot has been deleted meanwhile */
  async acquire(ids: readonly string[]): Promise<void> {
    for (const id of ids) this.ids.add(id);
    if (!(await this.renew())) return;
    this.timer ??= this.machine.timers.every(RENEWAL_MS, () => {
      this.renewing = this.renewing.then(() => this.renew());
    });
    for (const id of this.ids) await readAll(this.location, manifestName(id));
  }

  async release(): Promise<void> {
    this.timer?.cancel();
    await this.renewing;
    await this.remove(this.names.splice(0));
  }

  private async renew(): Promise<boolean> {
    const { clock, random } = this.machine;
    const earlierCount = this.names.length;
    try {
      for (const id of this.ids) {
        const name = snapshotName(id, idOf(clock.nowMs(), random.hex(8)) + SUFFIX);
        await this.location.create(name, Buffer.alloc(0), true);
        this.names.push(name);
      }
    } catch (error) {
      if (!hasCode(error, 'PLACE')) throw error;
      this.onRefusal(error.message);
      return false;
    }
    await this.remove(this.names.splice(0, earlierCount));
    return true;
  }

  /** A hold that cannot be deleted expires by itself. */
  private async remove(names: readonly string[]): Promise<void> {
    await Promise.allSettled(names.map((name) => this.location.remove(name)));
  }
}
