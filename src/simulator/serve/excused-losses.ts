/**
 * The acknowledged writes that a group of `vedette serve` may lose: those whose loss an operator has accepted, and with `everysec`
 * the unsynced ones, if all copies that can have confirmed them have lost power.
 */
import type { Scene } from '../run/scene.js';
import type { Write } from '../workload/write-ledger.js';
import { acknowledgementsOf } from './majority-table.js';
import type { WatchedMachine } from './watched-machine.js';

export class ExcusedLosses {
  /** Whether any write may have been lost so far. */
  isAnyPossible = false;
  private readonly excused = new Set<Write>();
  /** The machines that have lost power while they had the write and may not have synced it. */
  private readonly losers = new Map<Write, Set<WatchedMachine>>();

  constructor(private readonly scene: Scene) {}

  excuses(write: Write): boolean {
    return this.excused.has(write);
  }

  /** Called before the machine loses its unsynced data. */
  notePowerLoss(machine: WatchedMachine, group: readonly WatchedMachine[]): void {
    const { nowMs, writes } = this.scene;
    const { syncedUntilMs } = machine;
    machine.lostPowerMs = nowMs;
    for (const write of writes.all) {
      if ((write.acknowledgedMs ?? nowMs) < syncedUntilMs || !machine.hasHad(write)) continue;
      this.losers.set(write, (this.losers.get(write) ?? new Set<WatchedMachine>()).add(machine));
    }
    const together = group.filter(({ lostPowerMs }) => lostPowerMs >= syncedUntilMs);
    if (mayHaveConfirmed(together, group)) this.allowLoss();
    this.review(group, machine);
  }

  /** Called when a copy is about to fail. It may have been the last one with a write that the others have lost. */
  review(group: readonly WatchedMachine[], failing: WatchedMachine): void {
    const keepers = group.filter((each) => each !== failing && each.state === 'whole' && each.surelyCounts);
    for (const [write, losers] of this.losers) {
      const isKept = keepers.some((keeper) => !losers.has(keeper) && keeper.has(write));
      if (!isKept && mayHaveConfirmed([...losers], group)) this.excused.add(write);
    }
  }

  /** The operator gives up the writes that none of these machines has. */
  accept(present: readonly WatchedMachine[]): void {
    for (const write of this.scene.writes.all)
      if (!present.some((machine) => machine.has(write))) this.excused.add(write);
    this.allowLoss();
  }

  private allowLoss(): void {
    const { scene } = this;
    this.isAnyPossible = true;
    scene.operations.closeKeys(scene.nowMs);
    scene.emit('noted', 'writes may be lost');
    scene.emit('counted', 'moments at which writes may be lost');
  }
}

/** Whether these copies can have acknowledged a write without any other one. */
function mayHaveConfirmed(copies: readonly WatchedMachine[], group: readonly WatchedMachine[]): boolean {
  if (!group.some(({ isWitness }) => isWitness)) return copies.length > acknowledgementsOf(group);
  return group.every((each) => each.isWitness || copies.includes(each) || !each.surelyCounts);
}
