/**
 * The acknowledged writes that a group of `vedette serve` may lose: those whose loss an operator has accepted, and with `everysec` the
 * unsynced ones, if all servers that can have confirmed them have lost them.
 */
import type { Excuse } from '../run/loss-windows.js';
import type { Scene } from '../run/scene.js';
import type { Write } from '../workload/write-ledger.js';
import { acknowledgementsOf } from './majority-table.js';
import type { WatchedMachine } from './watched-machine.js';

/**
 * How a server may have lost a write that it had.
 *
 * - `awaited`: it has lost power while it was certainly in sync, and is not back. It may still have the write, so the group must wait.
 * - `power`: it has lost power, and has come back without the write, or may not have been in sync.
 */
type Loss = 'awaited' | 'power' | 'disk';

export class ExcusedLosses {
  private readonly accepted = new Set<Write>();
  /** The writes that enough servers may have lost, and that no other server holds. */
  private readonly atRisk = new Set<Write>();
  private readonly losses = new Map<Write, Map<WatchedMachine, Loss>>();

  constructor(private readonly scene: Scene) {}

  excuseOf(write: Write): Excuse | null {
    if (this.accepted.has(write)) return 'accept-loss';
    const losses = [...(this.losses.get(write)?.values() ?? [])];
    // Lost disks alone excuse nothing, because the group must then wait for the operator.
    const isExcused = this.atRisk.has(write) && losses.includes('power') && !losses.includes('awaited');
    return isExcused ? 'power failure with everysec' : null;
  }

  /** Called before the machine loses its unsynced data. */
  recordPowerLoss(machine: WatchedMachine, group: readonly WatchedMachine[]): void {
    const { nowMs, writes } = this.scene;
    const { syncedUntilMs } = machine;
    machine.lostPowerMs = nowMs;
    const unsynced = writes.all.filter(({ acknowledgedMs }) => (acknowledgedMs ?? nowMs) >= syncedUntilMs);
    const together = group.filter(
      ({ lostPowerMs, state }) => lostPowerMs >= syncedUntilMs || state === 'empty',
    );
    if (mayHaveConfirmed(together, group)) this.allowLoss('power failure with everysec');
    this.add(machine, unsynced, machine.isCertainlyInSync ? 'awaited' : 'power', group);
  }

  recordDiskLoss(machine: WatchedMachine, group: readonly WatchedMachine[]): void {
    const doubted = group.filter((each) => each === machine || each.state !== 'whole');
    const hasUnsure = doubted.some((each) => each !== machine && each.state === 'unsure');
    if (hasUnsure && mayHaveConfirmed(doubted, group)) this.allowLoss('power failure with everysec');
    this.add(machine, this.scene.writes.all, 'disk', group);
  }

  /** The machine's server has loaded its data, so it shows what is lost. */
  recordReturn(machine: WatchedMachine): void {
    for (const [write, losses] of this.losses) {
      if (losses.get(machine) !== 'awaited') continue;
      losses.set(machine, 'power');
      if (!machine.has(write)) continue;
      losses.delete(machine);
      this.atRisk.delete(write);
    }
  }

  /** The operator gives up the writes that none of these machines has. */
  accept(present: readonly WatchedMachine[]): void {
    for (const write of this.scene.writes.all)
      if (!present.some((machine) => machine.has(write))) this.accepted.add(write);
    this.allowLoss('accept-loss');
  }

  private add(
    machine: WatchedMachine,
    writes: readonly Write[],
    loss: Loss,
    group: readonly WatchedMachine[],
  ): void {
    const holders = group.filter((each) => each.state === 'whole' && each.isCertainlyInSync);
    for (const write of writes.filter((each) => machine.hasHad(each))) {
      const losses = this.losses.get(write) ?? new Map<WatchedMachine, Loss>();
      const isLostAlready = losses.get(machine) === 'power' && !machine.has(write);
      if (!isLostAlready) this.losses.set(write, losses.set(machine, loss));
      const isKept = holders.some((holder) => !losses.has(holder) && holder.has(write));
      if (!isKept && mayHaveConfirmed([...losses.keys()], group)) this.atRisk.add(write);
    }
  }

  private allowLoss(excuse: Excuse): void {
    const { scene } = this;
    scene.lossWindows.add(excuse);
    scene.operations.closeKeys(scene.nowMs);
    scene.emit('noted', 'writes may be lost');
    scene.emit('counted', 'moments at which writes may be lost');
  }
}

/** Whether these servers can have acknowledged a write without any other server. */
function mayHaveConfirmed(copies: readonly WatchedMachine[], group: readonly WatchedMachine[]): boolean {
  if (!group.some(({ isWitness }) => isWitness)) return copies.length > acknowledgementsOf(group);
  return group.every((each) => each.isWitness || copies.includes(each) || !each.isCertainlyInSync);
}
