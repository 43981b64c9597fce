/** The ground truth about the machines of `vedette serve`. Faults report to it, and checkers ask it what the members must achieve. */
import type { PlannedMembers } from '../plan/plan.js';
import type { Excuse } from '../run/loss-windows.js';
import type { Scene } from '../run/scene.js';
import type { LocalClient } from '../workload/local-client.js';
import type { Write } from '../workload/write-ledger.js';
import type { ServedWorld } from './served-world.js';
import type { WatchedMachine } from './watched-machine.js';

/** A replica that has kept up for this time is in sync again. */
export const KEEPING_UP_MS = 2000;

export abstract class ServedMachines {
  /** Called at each {@link poll}. */
  readonly onPoll: (() => void)[] = [];
  /** A group that must serve acknowledges a write within this time. */
  readonly outageLimitMs: number;
  /** The last time at which a fault began or ended, or a member started or ended. */
  changedMs = 0;
  /** While links are slow, clients may give up before a working group answers. */
  slowLinks = 0;
  nameOutages = 0;
  localClients: readonly LocalClient[] = [];
  /** A shard has lost more data than it tolerates, or an operator has given some up. Only a careless operator's plans get there. */
  isBeyondGuarantees = false;
  /** The machines that store the clients' keys. */
  abstract readonly machines: readonly WatchedMachine[];

  constructor(
    protected readonly scene: Scene,
    readonly world: ServedWorld,
    protected readonly plan: PlannedMembers,
  ) {
    this.outageLimitMs = 4 * plan.downAfterMs + 6000;
  }

  /** Called before the machine loses power. */
  abstract recordPowerLoss(machine: WatchedMachine): void;
  /** Called after the machine has lost its disk. */
  abstract recordDiskLoss(machine: WatchedMachine): void;
  /** Why this acknowledged write may be missing; null if it must exist. */
  abstract excuseOf(write: Write): Excuse | null;
  /** The members at which a local client must be able to write now. */
  abstract findCore(): string[];
  /** The ground truth and the members' own reports, for the text of a violation. */
  abstract describe(): string;

  machineOf(name: string): WatchedMachine | undefined {
    return this.allMachines.find((each) => each.name === name);
  }

  /** Called before any change of the ground truth. */
  recordChange(): void {
    this.follow();
    this.changedMs = this.scene.nowMs;
  }

  /** With `appendfsync always` a server has confirmed only what it had synced. */
  recordDiskError(machine: WatchedMachine): void {
    if (this.plan.persistence !== 'aof-always') machine.markUnsure();
  }

  /** A machine has a new address. */
  recordAddressChange(): void {
    for (const machine of this.allMachines) machine.knowsAddresses = false;
  }

  /** Called frequently, to keep the ground truth up to date. */
  poll(): void {
    this.follow();
    if (this.scene.isBuilt) for (const listener of this.onPoll) listener();
  }

  protected get allMachines(): readonly WatchedMachine[] {
    return this.machines;
  }

  /** Draws the conclusions from the present state, which has lasted since the last call. */
  protected abstract follow(): void;

  protected areLinked(a: string, b: string): boolean {
    return a === b || (this.reaches(a, b) && this.reaches(b, a));
  }

  protected reaches(from: string, to: string): boolean {
    const { virtualWorld } = this.world;
    const partyOf = (name: string) => ({ host: virtualWorld.host(name), processName: null });
    return !virtualWorld.network.links.isBlocked(partyOf(from), partyOf(to));
  }
}
