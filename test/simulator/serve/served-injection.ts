/** Applies faults to the machines of `vedette serve`. A target is a machine with all its processes. */
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import type { Fault, Undo } from '../faults/fault.js';
import { Injection, type Operators } from '../faults/injection.js';
import { PROXY } from '../plan/server-names.js';
import type { Scene } from '../run/scene.js';
import {
  CORRUPTIBLE_FILES,
  corruptFiles,
  readFiles,
  writeFiles,
  type CorruptibleFile,
  type CorruptionKind,
} from './file-corruption.js';
import type { ServedMachines } from './served-machines.js';
import { processName, type ServedWorld } from './served-world.js';
import type { WatchedMachine } from './watched-machine.js';

const POLL_INTERVAL_MS = 50;
/** A service manager restarts a member this long after it has exited by itself. */
const RESTART_MS = 1000;
/** A member ends within this time after SIGTERM, unless another fault holds it up. */
export const STOP_LIMIT_MS = 15_000;

interface Stop {
  readonly process: VirtualProcess;
  readonly sinceMs: number;
  /** What happens to the machine when its member has ended. */
  readonly afterwards: () => void;
}

export class ServedInjection extends Injection {
  private readonly world: ServedWorld;
  /** By machine: how many faults keep it from starting. */
  private readonly holds = new Map<string, number>();
  private readonly stops = new Map<WatchedMachine, Stop>();
  /** By machine: when its member was found to have ended itself. */
  private readonly failedMs = new Map<string, number>();

  constructor(
    scene: Scene,
    operators: Operators,
    private readonly group: ServedMachines,
  ) {
    super(scene, operators);
    this.world = group.world;
    this.supervise();
  }

  /** Members need no operator to start their components or to find their master. */
  override repair(): void {}

  override findProblem(): string | null {
    const [stopping] = this.stops.keys();
    return stopping === undefined ? null : `${stopping.name} is stopping`;
  }

  /** Whether a fault keeps the machine's member from starting. */
  keepsDown(name: string): boolean {
    return (this.holds.get(name) ?? 0) > 0;
  }

  /** The end of each fault starts its machine. */
  protected override startAll(): void {}

  protected override inject(fault: Fault): Undo | null {
    this.group.recordChange();
    const undo = this.injectServed(fault);
    if (undo === null) return null;
    this.scene.emit('counted', `faults: ${fault.kind}`);
    return () => {
      this.group.recordChange();
      undo();
    };
  }

  private injectServed(fault: Fault): Undo | null {
    const { world, group } = this;
    switch (fault.kind) {
      case 'kill':
        return this.onRunning(fault.target, ({ name }) => this.keepDown(name, () => world.kill(name)));
      case 'shutdown':
        return this.onRunning(fault.target, (machine) => this.stopGracefully(machine, nothing));
      case 'reboot':
        return this.onRunning(fault.target, (machine) =>
          this.stopGracefully(machine, () => this.boot(machine, fault.flushesDisk === true)),
        );
      case 'power-loss':
        return this.onMachine(fault.target, (machine) => this.cutPower(machine, fault.torn));
      case 'blackout': {
        const undos = fault.targets.map((name) =>
          this.onMachine(name, (each) => this.cutPower(each, fault.torn)),
        );
        return () => undos.forEach((undo) => undo?.());
      }
      case 'replacement':
        return this.onMachine(fault.target, (machine) => this.destroyDisk(machine));
      case 'relocation':
        return this.onMachine(fault.target, (machine) => {
          const undo = fault.keepsDisk ? this.cutPower(machine, true) : this.destroyDisk(machine);
          if (undo === null) return null;
          world.virtualWorld.changeAddress(machine.name);
          group.recordAddressChange();
          return undo;
        });
      case 'damage':
        return this.onMachine(fault.target, (machine) => this.corrupt(machine, fault.file, fault.harm));
      case 'part-kill':
        return this.onRunning(fault.target, ({ name }) => {
          world.killComponent(name, fault.part, fault.shard);
          return nothing;
        });
      case 'part-pause':
        return this.onRunning(fault.target, (machine) => {
          const process = world.virtualWorld.process(processName(machine.name, fault.part, fault.shard));
          if (process?.isAlive !== true || process.isPaused) return null;
          process.pause();
          return whileCounted(machine, 'stalls', () => process.resume());
        });
      case 'lag':
        return this.onRunning(fault.target, (machine) => {
          const serverOn = ({ name }: WatchedMachine): string => processName(name, fault.part, fault.shard);
          const others = group.machines.filter((other) => other !== machine).map(serverOn);
          return whileCounted(
            machine,
            'stalls',
            world.virtualWorld.network.partition(serverOn(machine), others),
          );
        });
      case 'pause':
        if (fault.target === PROXY) return this.pauseSidecar();
        return this.onRunning(fault.target, (machine) => {
          const processes = this.processesOf(machine).filter(({ isPaused }) => !isPaused);
          for (const process of processes) process.pause();
          return whileCounted(machine, 'stalls', () => processes.forEach((process) => process.resume()));
        });
      case 'stall':
        return this.onRunning(fault.target, (machine) => {
          for (const process of this.processesOf(machine)) process.stall(fault.forMs);
          return whileCounted(machine, 'stalls', nothing);
        });
      case 'clock-jump':
        return this.onRunning(fault.target, (machine) => {
          for (const process of this.processesOf(machine)) process.wallClockOffsetMs += fault.byMs;
          return nothing;
        });
      case 'disk':
        return this.onRunning(fault.target, (machine) => {
          const { operation, code, path, times } = fault;
          const remove = world.virtualWorld
            .host(machine.name)
            .disk.faults.add({ operation, code, path, times });
          group.recordDiskError(machine);
          return whileCounted(machine, 'diskFaults', () => {
            group.recordDiskError(machine);
            remove();
          });
        });
      case 'disk-hang':
        return this.onRunning(fault.target, (machine) =>
          whileCounted(
            machine,
            'diskFaults',
            world.virtualWorld.host(machine.name).disk.faults.hang(fault.path),
          ),
        );
      case 'slow-link':
        return whileCounted(group, 'slowLinks', super.inject(fault) ?? nothing);
      case 'look-ups':
        return whileCounted(group, 'nameOutages', super.inject(fault) ?? nothing);
      default:
        return super.inject(fault);
    }
  }

  private pauseSidecar(): Undo | null {
    const process = this.world.virtualWorld.process(PROXY);
    if (process === null) return null;
    process.pause();
    return () => process.resume();
  }

  private cutPower(machine: WatchedMachine, torn: boolean): Undo {
    this.group.recordPowerLoss(machine);
    return this.keepDown(machine.name, () => this.world.losePower(machine.name, torn));
  }

  /** Even a machine that flushes its disk loses the bytes of a failed fsync. */
  private boot(machine: WatchedMachine, flushesDisk: boolean): void {
    if (!flushesDisk) return this.cutPower(machine, false)();
    this.group.recordPowerLoss(machine);
    this.world.kill(machine.name);
    this.world.virtualWorld.host(machine.name).switchOff();
  }

  /** majority-table.ts treats a corrupt file as a lost disk, unless the member can do without that file. */
  private corrupt(machine: WatchedMachine, file: CorruptibleFile, harm: CorruptionKind): Undo | null {
    const { world, scene } = this;
    const { name } = machine;
    const pattern = CORRUPTIBLE_FILES[file];
    const killAnd = (change: () => void): Undo | null => {
      const act = (): void => {
        world.kill(name);
        change();
        if (file === 'configuration') return;
        scene.machinesWithStorageFaults.add(name);
        const troubled = new Set(world.components.members.filter(({ host }) => host.name === name));
        scene.on('started', (part) => {
          if (troubled.delete(part) && troubled.size === 0) scene.machinesWithStorageFaults.delete(name);
        });
      };
      return file === 'configuration' ? this.keepDown(name, act) : this.destroyDisk(machine, act);
    };
    if (file === 'log' && (harm === 'cut' || harm === 'emptied') && !this.cutsSyncedWrite(machine, harm))
      return null;
    if (harm !== 'older') return killAnd(() => corruptFiles(world, name, pattern, harm));
    const texts = readFiles(world, name, pattern);
    // A disk that was replaced meanwhile has no file to put back.
    const hasFiles = (): boolean => readFiles(world, name, pattern).size > 0;
    return () => (hasFiles() ? killAnd(() => writeFiles(world, name, texts))?.() : undefined);
  }

  /** A server cannot notice that another process has cut off only its unsynced writes (docs/guarantees.md). */
  private cutsSyncedWrite(machine: WatchedMachine, harm: 'cut' | 'emptied'): boolean {
    const texts = [...readFiles(this.world, machine.name, CORRUPTIBLE_FILES.log).values()];
    const removed = texts.map((text) => text.slice(harm === 'cut' ? text.length / 2 : 0)).join('');
    return (
      machine.hasServer &&
      this.scene.writes.all.some(
        ({ key, acknowledgedMs }) =>
          (acknowledgedMs ?? Infinity) < machine.syncedUntilMs && removed.includes(`\n${key}\r`),
      )
    );
  }

  /** One copy of the data always stays. */
  private destroyDisk(
    machine: WatchedMachine,
    lose = (): void => this.world.loseDisk(machine.name),
  ): Undo | null {
    const { group } = this;
    const keepsData = (other: WatchedMachine): boolean =>
      other !== machine && !other.isWitness && other.state !== 'empty' && this.world.machines.has(other.name);
    if (!group.machines.includes(machine) || !group.machines.some(keepsData) || machine.diskFaults > 0)
      return null;
    return this.keepDown(machine.name, () => {
      lose();
      group.recordDiskLoss(machine);
    });
  }

  private stopGracefully(machine: WatchedMachine, afterwards: () => void): Undo | null {
    if (this.stops.has(machine)) return null;
    const { name } = machine;
    machine.stalls++;
    this.stops.set(machine, {
      process: this.world.machine(name).process,
      sinceMs: this.scene.nowMs,
      afterwards,
    });
    return this.keepDown(name, () => this.world.terminate(name));
  }

  private keepDown(name: string, end: () => void): Undo {
    this.holds.set(name, (this.holds.get(name) ?? 0) + 1);
    end();
    return () => {
      this.holds.set(name, this.holds.get(name)! - 1);
      this.startMember(name);
    };
  }

  private startMember(name: string): void {
    const { world, group } = this;
    const isStopping = [...this.stops.keys()].some((machine) => machine.name === name);
    if (world.isRunning(name) || isStopping || this.keepsDown(name)) return;
    group.recordChange();
    this.failedMs.delete(name);
    this.scene.emit('noted', `the member of ${name} starts`);
    world.start(name);
  }

  /** Does the periodic work of the service manager. */
  private supervise(): void {
    const { world, scene } = this;
    for (const [machine, stop] of this.stops) this.followStop(machine, stop);
    for (const [name, { failure }] of world.machines) {
      if (failure === null || this.group.machineOf(name) === undefined) continue;
      if (!this.failedMs.has(name)) {
        this.failedMs.set(name, scene.nowMs);
        this.group.recordChange();
        scene.emit('noted', `the member of ${name} has ended: ${failure.message}`);
        scene.emit('counted', `members that ended themselves: ${failure.code}`);
      }
      if (scene.nowMs - this.failedMs.get(name)! >= RESTART_MS) this.startMember(name);
    }
    this.group.poll();
    world.virtualWorld.scheduleAt(scene.nowMs + POLL_INTERVAL_MS, null, () => this.supervise());
  }

  private followStop(machine: WatchedMachine, { process, sinceMs, afterwards }: Stop): void {
    const { scene, group } = this;
    if (process.isAlive) {
      const isHeldUp =
        machine.diskFaults > 0 ||
        machine.stalls > 1 ||
        this.processesOf(machine).some(({ isPaused }) => isPaused);
      if (isHeldUp) this.stops.set(machine, { process, sinceMs: scene.nowMs, afterwards });
      else if (scene.nowMs - sinceMs > STOP_LIMIT_MS) {
        this.stops.delete(machine);
        scene.violate('clean-stop', `${machine.name} still runs ${STOP_LIMIT_MS / 1000} s after SIGTERM`);
      }
      return;
    }
    group.recordChange();
    this.stops.delete(machine);
    machine.stalls--;
    afterwards();
    this.startMember(machine.name);
  }

  private processesOf({ name }: WatchedMachine): VirtualProcess[] {
    return [...this.world.virtualWorld.host(name).processes];
  }

  private onMachine(target: string, act: (machine: WatchedMachine) => Undo | null): Undo | null {
    const machine = this.group.machineOf(this.targets.nameOf(target));
    return machine === undefined || !this.world.machines.has(machine.name) ? null : act(machine);
  }

  private onRunning(target: string, act: (machine: WatchedMachine) => Undo | null): Undo | null {
    return this.onMachine(target, (machine) => (this.world.isRunning(machine.name) ? act(machine) : null));
  }
}

/** Counts a fault until it ends. */
function whileCounted<Field extends string>(owner: Record<Field, number>, field: Field, undo: Undo): Undo {
  owner[field]++;
  return () => {
    owner[field]--;
    undo();
  };
}

function nothing(): void {}
