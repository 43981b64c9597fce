/** The facts about one machine of `vedette serve`. They come from the faults and from its dataset, never from its reports. */
import type { Write } from '../workload/write-ledger.js';
import type { MemberFacts } from './majority-table.js';
import type { ServedWorld } from './served-world.js';

/** `everysec` guarantees that writes older than this are on disk. */
export const UNSYNCED_MS = 2000;

export class WatchedMachine implements MemberFacts {
  state: MemberFacts['state'] = 'whole';
  isLeftOut = false;
  isCertainlyInSync = true;
  /**
   * In a group with a witness: the machine was unresponsive as the master, and has not kept up since. An election without it can end after
   * its return, and the winner immediately continues alone.
   */
  mayBeReplaced = false;
  /** The numbers of active faults of its disk, and of faults that stop or stall it. */
  diskFaults = 0;
  stalls = 0;
  /** Its processes have run long enough to have looked up the present addresses of the others. */
  knowsAddresses = true;
  /** The writes that were acknowledged before this time are safe from a power failure. */
  syncedUntilMs = 0;
  lostPowerMs = -Infinity;
  /** Since when its server has run with a working disk, and since when it has kept up with the master; null: it does not. */
  syncingSinceMs: number | null = null;
  keepingUpSinceMs: number | null = null;
  /** Its last server had loaded its data, and has shut down gracefully. */
  hasStoppedGracefully = false;
  private lastWrites: ReadonlySet<Write> = new Set();
  private readonly formerWrites = new Set<Write>();

  constructor(
    private readonly world: ServedWorld,
    readonly name: string,
    public isWitness: boolean,
  ) {}

  /** The member runs, and no fault keeps it from working. Starting its components is the member's job. */
  get isUp(): boolean {
    return this.world.isRunning(this.name) && this.diskFaults === 0 && this.stalls === 0;
  }

  /** Whether a server runs and has loaded its data. */
  get hasServer(): boolean {
    return this.world.serverOf(this.name)?.server.persistenceStatus.loading === null;
  }

  /** Whether its server has the write, or had it when it ended. */
  has(write: Write): boolean {
    if (!this.hasServer) return this.lastWrites.has(write);
    return this.world.serverOf(this.name)!.server.keyspace.databases[0].exists(write.key);
  }

  hasHad(write: Write): boolean {
    return this.formerWrites.has(write) || this.has(write);
  }

  /** Called before its server ends. */
  remember(writes: readonly Write[]): void {
    this.lastWrites = new Set(writes.filter((write) => this.has(write)));
    for (const write of this.lastWrites) this.formerWrites.add(write);
  }

  /** @param works whether its servers have run with a working disk since the last call */
  followSyncs(works: boolean): void {
    const { nowMs } = this.world;
    this.syncingSinceMs = works ? (this.syncingSinceMs ?? nowMs) : null;
    if (nowMs - (this.syncingSinceMs ?? nowMs) >= UNSYNCED_MS) this.syncedUntilMs = nowMs - UNSYNCED_MS;
  }

  markUnsure(): void {
    if (this.state === 'whole' && !this.isWitness) this.state = 'unsure';
  }

  /** The disk is lost, or an operator has given it up. */
  empty(): void {
    this.state = 'empty';
    this.isCertainlyInSync = false;
    this.lastWrites = new Set();
  }
}
