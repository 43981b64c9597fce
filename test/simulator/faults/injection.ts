/**
 * Applies the faults of a plan to a simulated world, each at its time, and ends them: each at its own time, and all
 * that are left at the end.
 */
import { isRecordedElsewhere, spareReplicas } from '../run/groups.js';
import type { Ending, Scene } from '../run/scene.js';
import type { SlotMove, SlotMoveStage } from '../run/slot-move.js';
import type { AtomicSlotMove } from '../run/atomic-slot-move.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { failLoads } from './failed-load.js';
import {
  describeFault,
  PERMANENT,
  losersOf,
  type Fault,
  type LayoutGoal,
  type OutageCause,
  type Undo,
} from './fault.js';
import { NewIdentities } from './new-identities.js';
import { setUpSentinelsAnew } from './new-sentinels.js';
import { Relocations } from './relocations.js';
import { Renumbering } from './renumbering.js';
import { Settings } from './settings.js';
import { shareAddress } from './shared-address.js';
import { Shutdowns } from './shutdowns.js';
import { redirectStrayReplicas, releaseFormerMembers } from './stray-replicas.js';
import { TargetNames } from './target-names.js';
import { UnrelatedGroups } from './unrelated-groups.js';
import { Outages } from './outages.js';

/** Operator actions, which depend on the kind of topology. */
export interface Operators {
  /** Name of the present master; null: there is no master. */
  master(): string | null;
  manualFailover(target: string, how: string): void;
  promote(target: string): void;
  moveReplica(target: string, master: string): void;
  moveSlot(move: SlotMove, onStage: (stage: SlotMoveStage) => void): void;
  moveSlotsAtomically(move: AtomicSlotMove): void;
  /** Only in a cluster. */
  fixSlots?(): void;
  /** Only with `--shards`. */
  changeLayout?(goal: LayoutGoal): void;
  /** Starts a further replica of the present master. */
  addReplica(name: string): void;
  /** Only sentinels monitor further masters. */
  killOtherMasters?(): Undo;
  /** Whether an operator could tell new sentinels the right master. */
  mayReplaceSentinels?(): boolean;
  rotateProxyPassword?(isProxyFirst: boolean): Undo | null;
}

const POSTPONE_MS = 20;

export class Injection {
  private readonly active = new Map<Undo, Fault>();
  protected readonly targets: TargetNames;
  private readonly shutdowns: Shutdowns;
  private readonly relocations: Relocations;
  private readonly renumbering: Renumbering;
  private readonly newIdentities: NewIdentities;
  private readonly settings: Settings;
  private readonly outages: Outages;
  private readonly unrelatedGroups: UnrelatedGroups;

  constructor(
    protected readonly scene: Scene,
    private readonly operators: Operators,
  ) {
    const master = (): string | null => operators.master();
    const start = (member: SimulatedMember): void => this.start(member);
    this.targets = new TargetNames(scene, master);
    this.shutdowns = new Shutdowns(scene, start);
    this.relocations = new Relocations(scene, master, start);
    this.renumbering = new Renumbering(scene, start);
    this.newIdentities = new NewIdentities(scene, start);
    this.unrelatedGroups = new UnrelatedGroups(scene, start);
    this.settings = new Settings(scene);
    this.outages = new Outages(scene, (member, how) => this.stop(member, how));
  }

  /** Schedules all faults, relative to the present time. */
  schedule(faults: readonly Fault[]): void {
    const { virtualWorld } = this.scene.world;
    for (const fault of faults)
      virtualWorld.scheduleAt(virtualWorld.nowMs + fault.atMs, null, () => this.aim(fault));
  }

  /** Ends all faults except the permanent ones. */
  endTransientFaults(): void {
    for (const [undo, { forMs }] of [...this.active]) if (forMs !== PERMANENT) undo();
  }

  /** Ends all faults: the network is healed, all processes run, and disks work. */
  healAll(): void {
    const { world } = this.scene;
    // The end of a fault may start a process, which needs its disk.
    for (const member of world.members) member.host.disk.faults.clear();
    for (const undo of [...this.active.keys()]) undo();
    world.virtualWorld.network.heal();
    for (const member of world.members) if (member.isPaused) member.process.resume();
    this.startAll();
    this.scene.emit('noted', 'all faults have ended');
  }

  /**
   * Does what only an operator can do after the faults have ended.
   * @param hasWaited whether the members have had time to agree by themselves
   */
  repair(hasWaited: boolean): void {
    for (const { name, isRunning } of this.scene.world.members)
      if (!isRunning) this.scene.emit('repaired', 'start of a process that has ended', name);
    this.startAll();
    this.newIdentities.repair();
    if (!hasWaited) return;
    redirectStrayReplicas(this.scene, this.operators.master());
    releaseFormerMembers(this.scene);
  }

  /** The work of an operator that is not complete yet; null: there is none. */
  findProblem(): string | null {
    return this.settings.findProblem() ?? this.shutdowns.findProblem();
  }

  /** The name of the member that a fault with this target would hit now. */
  nameOf(target: string): string {
    return this.targets.nameOf(target);
  }

  /** Begins a fault that lasts until {@link healAll}, or until the result is called. Null if it is not possible now. */
  hold(fault: Fault): Undo | null {
    return this.activate(fault);
  }

  /**
   * Starts every member that does not run: killed ones, and replicas that ended themselves because their disk failed.
   */
  protected startAll(): void {
    for (const member of this.scene.world.members) this.start(member);
  }

  private aim(fault: Fault): void {
    const { afterSnapshotMs, afterRewindMs, afterMoveMs, afterStep } = fault;
    if (this.scene.isHealed) return;
    if (afterRewindMs !== undefined) this.scene.once('rewinding', () => this.postpone(fault, afterRewindMs));
    else if (afterMoveMs !== undefined)
      this.scene.once('slots-leaving', () => this.postpone(fault, afterMoveMs));
    else if (afterStep !== undefined)
      this.scene.once(`log: ${afterStep.step}`, () => this.postpone(fault, afterStep.delayMs));
    else if (afterSnapshotMs === undefined) this.begin(fault);
    else this.scene.once('snapshot', () => this.postpone(fault, afterSnapshotMs));
  }

  private begin(fault: Fault): void {
    const { losses } = this.scene;
    const isTooEarly = (): boolean =>
      losses?.allows(this.targets.namesOf(losersOf(fault))) === false ||
      (fault.kind === 'renumbering' && losses?.allowsRenumbering === false);
    if (fault.isFromStart !== true && isTooEarly()) {
      // The group has to recover from earlier losses first.
      this.postpone(fault, POSTPONE_MS);
      return;
    }
    const end = this.activate(fault);
    if (end === null || fault.forMs === PERMANENT) return;
    const { virtualWorld } = this.scene.world;
    if (fault.forMs <= 0) {
      end();
      return;
    }
    virtualWorld.scheduleAt(virtualWorld.nowMs + fault.forMs, null, () => {
      if (this.active.has(end)) this.scene.emit('noted', `end of ${describeFault(fault)}`);
      end();
    });
  }

  /** Returns a function that ends the fault, once; null when the fault is not possible now. */
  private activate(fault: Fault): Undo | null {
    this.scene.emit('fault-begins', fault);
    const undo = this.inject(fault);
    if (undo === null) return null;
    this.scene.emit('fault', fault);
    const end = (): void => {
      if (this.active.delete(end)) undo();
    };
    this.active.set(end, fault);
    return end;
  }

  private postpone(fault: Fault, byMs: number): void {
    const { virtualWorld } = this.scene.world;
    virtualWorld.scheduleAt(virtualWorld.nowMs + byMs, null, () => {
      if (!this.scene.isHealed) this.begin(fault);
    });
  }

  /** Returns a function that ends the fault; null when the fault is not possible now. */
  protected inject(fault: Fault): Undo | null {
    const { world } = this.scene;
    const { network } = world.virtualWorld;
    switch (fault.kind) {
      case 'kill':
        return this.onMember(fault.target, (member) => this.end(member, () => member.kill(), 'kill'));
      case 'shutdown':
        return this.onMember(fault.target, (member) => this.shutdowns.begin(member, fault.how));
      case 'power-loss':
        return this.onMember(fault.target, (member) =>
          this.end(member, () => member.losePower(fault.torn), 'power-loss'),
        );
      case 'blackout': {
        const undos = fault.targets.map((name) =>
          this.onMember(name, (member) => this.end(member, () => member.losePower(fault.torn), 'power-loss')),
        );
        return () => undos.forEach((undo) => undo?.());
      }
      case 'outage':
        return this.outages.begin(fault);
      case 'replacement':
        return this.onMember(fault.target, (member) =>
          this.isReplaceable(member) ? this.end(member, () => member.replaceMachine(), 'replacement') : null,
        );
      case 'relocation':
        return this.onMember(fault.target, (member) => this.relocations.begin(member, fault.keepsDisk));
      case 'renumbering':
        return this.renumbering.begin(fault);
      case 'address-reuse':
        return this.renumbering.reuse(world.member(fault.target), world.member(fault.former));
      case 'unrelated-group':
        return this.onMember(fault.target, (member) => {
          if (!fault.stays) return this.unrelatedGroups.borrowAddress(member);
          const { address } = member;
          const undo = this.relocations.begin(member, true);
          if (undo !== null) this.unrelatedGroups.startAt(address);
          return undo;
        });
      case 'new-identity':
        return this.onMember(fault.target, (member) => this.newIdentities.begin(member, fault.returnMs));
      case 'shared-address':
        return shareAddress(this.scene, fault.by);
      case 'setting':
        this.settings.change(fault);
        return nothing;
      case 'guest':
        this.operators.addReplica(fault.target);
        this.scene.losses?.add(world.member(fault.target));
        return () => this.removeGuest(fault.target);
      case 'pause':
        return this.onMember(fault.target, ({ process }) => {
          process.pause();
          return () => process.resume();
        });
      case 'stall':
        return this.onMember(fault.target, ({ process }) => {
          process.stall(fault.forMs);
          return nothing;
        });
      case 'partition': {
        const left = this.targets.namesOf(fault.left);
        return network.partition(left, fault.right === null ? null : this.targets.namesOf(fault.right));
      }
      case 'one-way':
        return network.partitionOneWay(this.targets.namesOf(fault.from), this.targets.namesOf(fault.to));
      case 'cut':
        network.cut(
          this.targets.namesOf(fault.left),
          fault.right === null ? null : this.targets.namesOf(fault.right),
          fault.isOneSided,
        );
        return nothing;
      case 'drop':
        network.drop(this.targets.namesOf(fault.left), this.targets.namesOf(fault.right));
        return nothing;
      case 'new-sentinels':
        if (this.operators.mayReplaceSentinels?.() !== true) return null;
        setUpSentinelsAnew(this.scene);
        return () =>
          world.members.filter(({ kind }) => kind === 'sentinel').forEach((each) => this.start(each));
      case 'password-rotation':
        return this.operators.rotateProxyPassword?.(fault.isProxyFirst) ?? null;
      case 'firewall':
        return network.reject(this.targets.namesOf(fault.rejected), this.targets.nameOf(fault.target));
      case 'slow-link': {
        const [left, right] = [this.targets.namesOf(fault.left), this.targets.namesOf(fault.right)];
        network.setLatency(left, right, { minMs: fault.minMs, maxMs: fault.maxMs });
        return () => network.setLatency(left, right, null);
      }
      case 'look-ups':
        return network.names.addFault({ ...fault, names: fault.names && this.targets.namesOf(fault.names) });
      case 'other-masters-die':
        return this.operators.killOtherMasters?.() ?? null;
      case 'disk':
        return this.onMember(fault.target, (member) => this.failDisk(member, fault));
      case 'disk-hang':
        return this.onMember(fault.target, ({ name }) =>
          world.virtualWorld.host(name).disk.faults.hang(fault.path),
        );
      case 'failed-load':
        return this.onMember(fault.target, (member) => failLoads(this.scene, member));
      case 'mount':
        return this.onMember(fault.target, ({ name }) =>
          world.virtualWorld
            .host(name)
            .disk.faults.add({ operation: 'rename', code: 'EBUSY', path: '.conf' }),
        );
      case 'clock-jump':
        return this.onMember(fault.target, ({ process }) => {
          process.wallClockOffsetMs += fault.byMs;
          return nothing;
        });
      case 'command':
        return this.onMember(fault.target, ({ name }) => {
          world.send(name, fault.args, () => undefined);
          return nothing;
        });
      case 'manual-failover':
        this.operators.manualFailover(this.targets.nameOf(fault.target), fault.how);
        return nothing;
      case 'promotion':
        this.operators.promote(this.targets.nameOf(fault.target));
        return nothing;
      case 'replica-move':
        this.operators.moveReplica(this.targets.nameOf(fault.target), this.targets.nameOf(fault.master));
        return nothing;
      case 'slot-move':
        this.operators.moveSlot(fault, (stage) => this.scene.emit('slot-move', stage));
        return nothing;
      case 'slot-fix':
        this.operators.fixSlots?.();
        return nothing;
      case 'whole-slot-move':
        this.operators.moveSlotsAtomically(fault);
        return nothing;
      case 'layout-change':
        this.operators.changeLayout?.(fault);
        return nothing;
      case 'reboot':
      case 'damage':
      case 'part-kill':
      case 'part-pause':
      case 'lag':
      case 'operator':
      case 'procedure':
        throw new Error(`only members of vedette serve have the fault ${fault.kind}`);
    }
  }

  private stop(member: SimulatedMember, how: OutageCause): Undo | null {
    if (how === 'SIGTERM') return this.shutdowns.begin(member, how);
    if (how === 'kill') return this.end(member, () => member.kill(), how);
    return this.end(member, () => member.losePower(how === 'torn'), 'power-loss');
  }

  private end(member: SimulatedMember, endIt: () => void, how: Ending): Undo | null {
    if (!member.isRunning) return null;
    this.scene.emit('ending', member, how);
    endIt();
    return () => this.start(member);
  }

  /**
   * A durable group without a spare server recognizes an empty successor only by its address. If addresses change or are
   * shared, the operator would have to accept a loss.
   */
  private isReplaceable(member: SimulatedMember): boolean {
    const { scene } = this;
    const changesAddresses = scene.plan.faults.some(
      ({ kind }) =>
        kind === 'shared-address' ||
        kind === 'relocation' ||
        (kind === 'renumbering' && isRecordedElsewhere(scene, member)),
    );
    return !changesAddresses || scene.losses === null || spareReplicas(scene, member) > 0;
  }

  private failDisk(member: SimulatedMember, fault: Extract<Fault, { kind: 'disk' }>): Undo {
    const { operation, code, path, times } = fault;
    const { losses, world } = this.scene;
    const remove = world.virtualWorld.host(member.name).disk.faults.add({ operation, code, path, times });
    let isActive = true;
    if (losersOf(fault).length > 0) losses?.expectEnd(member, () => isActive);
    return () => {
      isActive = false;
      remove();
    };
  }

  /** Removes a temporary replica, unless the group cannot do without it now. */
  private removeGuest(name: string): void {
    const { losses, isHealed, world } = this.scene;
    if (isHealed || losses?.allows([name]) === false) return;
    // The guest may have taken the place of a lost member. A group that needs all of its members cannot give it up then.
    if (losses?.isAnyLost === true && spareReplicas(this.scene, world.member(name)) < 1) return;
    this.scene.emit('ending', world.member(name), 'replacement');
    world.remove(name);
  }

  /** A start that fails because of a disk fault is tried again when all faults have ended. */
  private start(member: SimulatedMember): void {
    // A guest may have been killed before it was dismissed.
    if (member.isRunning || !this.scene.world.members.includes(member)) return;
    try {
      member.start();
    } catch (error) {
      this.scene.startFailed(member, error instanceof Error ? error.message : String(error));
    }
  }

  private onMember(target: string, act: (member: SimulatedMember) => Undo | null): Undo | null {
    const name = this.targets.nameOf(target);
    const member = this.scene.world.members.find((each) => each.name === name);
    return member === undefined || !member.isRunning ? null : act(member);
  }
}

function nothing(): void {}
