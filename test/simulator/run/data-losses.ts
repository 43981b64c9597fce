/**
 * Tracks which data nodes have lost data, and whether another node may lose its data now.
 *
 * A durable group tolerates the loss of any `acknowledgements` of its nodes at a time. A node whose process has exited counts as lost,
 * whatever its disk holds, until the group record lists it again. So the next fault comes as early as the guarantees allow.
 *
 * A group without a spare server gets no empty machine at a new or shared address, because it would need ACCEPT-LOSS. Nor does a group that
 * has not completed the change from such a setting. An empty machine keeps its address until it is a member.
 */
import { minOf } from '../../../src/base/platform/arrays.js';
import type { AnyPlan, Durability } from '../plan/plan.js';
import { groupOf } from '../plan/server-names.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { acknowledgementsAt, isFragile, spareReplicas } from './groups.js';
import { isKeptVoter, isRecovered } from './leadership.js';
import type { Scene } from './scene.js';

/** The time in which the servers of a new group become members. */
const FORMING_MS = 1000;
const ACKNOWLEDGEMENTS = 'min-replicas-to-acknowledge';

export class DataLosses {
  private readonly lost = new Map<string, SimulatedMember>();
  /** The servers of a safe outage that have not rejoined the group yet. Until they have, the group tolerates no loss. */
  private readonly stopped = new Map<string, SimulatedMember>();
  /** Servers whose process may end at any moment, as long as `holds` says so. */
  private readonly expectedEnds: { readonly name: string; readonly holds: () => boolean }[] = [];
  /** Lost servers whose former address is gone. The group may still count the former server. */
  private readonly withGoneAddress = new Set<string>();
  /** Empty machines in a group without a spare server. The group recognizes them only by the address of the lost ones. */
  private readonly neededAtAddress = new Set<string>();
  /** Servers that an outage stops, and whose logs have every write that they have confirmed. */
  private readonly inSafeOutage = new Set<string>();
  /** By group: the time of its first acknowledged write. */
  private readonly servingSinceMs = new Map<string, number>();
  /** How many servers may be lost at a time. */
  private readonly tolerance: number;
  /** More nodes have lost their data together than the group tolerates. */
  isToleranceExceeded = false;
  /** Every server was a member at the same time. Before that there is no group that could survive a loss. */
  private hasFormed = false;

  constructor(
    private readonly scene: Scene,
    private readonly durability: Durability,
  ) {
    this.tolerance = toleranceOf(scene.plan, durability);
    scene.on('setting-changed', (_server, { name }) => {
      if (name === ACKNOWLEDGEMENTS) this.hasFormed = false;
    });
    scene.on('acknowledged', ({ server }) => {
      if (!this.servingSinceMs.has(groupOf(server))) this.servingSinceMs.set(groupOf(server), scene.nowMs);
    });
    scene.on('ending', (member, how) => {
      if (member.kind !== 'server') return;
      if (how === 'replacement' && spareReplicas(scene, member) < 1) this.neededAtAddress.add(member.name);
      if (this.inSafeOutage.delete(member.name) && how !== 'replacement')
        this.stopped.set(member.name, member);
      else this.add(member);
    });
  }

  get isAnyLost(): boolean {
    this.forgetRecovered();
    return this.lost.size + this.stopped.size > 0;
  }

  /** Whether a lost server is still to recover. */
  get isAnyAwaited(): boolean {
    this.forgetRecovered();
    return this.stopped.size > 0 || [...this.lost.values()].some((each) => !isKeptVoter(this.scene, each));
  }

  /** Whether the guarantees cover the loss of these servers now. */
  allows(names: readonly string[]): boolean {
    if (this.durability.exceedsPromise || this.durability.acknowledgements === 0) return true;
    this.hasFormed ||=
      this.isServing || this.scene.dataServers.every(({ member }) => isRecovered(this.scene, member));
    if (!this.hasFormed) return false;
    this.forgetRecovered();
    const together = new Set([
      ...this.lost.keys(),
      ...this.stopped.keys(),
      ...this.inSafeOutage,
      ...this.endingNames(),
      ...names,
    ]);
    return names.every((name) => this.countIn(groupOf(name), together) <= this.tolerance);
  }

  /** Whether the guarantees cover a change of all addresses now. */
  get allowsRenumbering(): boolean {
    if (this.durability.exceedsPromise || this.durability.acknowledgements === 0) return true;
    this.forgetRecovered();
    return this.neededAtAddress.size === 0;
  }

  /** The server has no data of its group now. */
  add(member: SimulatedMember): void {
    this.forgetRecovered();
    this.lost.set(member.name, member);
    const { tolerance } = this;
    // Non-durable servers guarantee nothing. Everything that they lose must be visible to the checkers.
    if (
      tolerance > 0 &&
      this.countIn(
        groupOf(member.name),
        new Set([...this.lost.keys(), ...this.stopped.keys(), ...this.inSafeOutage]),
      ) > tolerance
    ) {
      this.isToleranceExceeded = true;
      this.scene.lossWindows.add('more failures than tolerated');
    }
  }

  /** With `appendfsync always` a group keeps its guarantees even if all servers stop, also while it recovers from an earlier fault. */
  recordOutage(members: readonly SimulatedMember[]): void {
    const { topology, faults } = this.scene.plan;
    this.forgetRecovered();
    const isLogged = topology.persistence === 'aof-always' && faults.every(({ kind }) => kind !== 'setting');
    if (!isLogged || this.endingNames().length > 0) return;
    for (const { name, kind, isRunning } of members)
      if (kind === 'server' && isRunning) this.inSafeOutage.add(name);
  }

  /** The servers that the outage has not stopped so far keep running. */
  endOutage(): void {
    this.inSafeOutage.clear();
  }

  /** The server counts as lost until its master says that the group survives one more failure, as the manual requires. */
  recordAddressGone({ name }: SimulatedMember): void {
    this.withGoneAddress.add(name);
  }

  /** The server's process may end soon, so it counts as lost already. */
  expectEnd({ kind, name }: SimulatedMember, holds: () => boolean): void {
    if (kind === 'server') this.expectedEnds.push({ name, holds });
  }

  /** A group that acknowledges writes must keep them, even if its servers are never all in sync. */
  private get isServing(): boolean {
    const { mode, dataServers, nowMs } = this.scene;
    const hasServed = (name: string): boolean =>
      nowMs - (this.servingSinceMs.get(groupOf(name)) ?? nowMs) > FORMING_MS;
    return (
      mode.isOn &&
      dataServers.every(({ member }) => acknowledgementsAt(member) === 0 || hasServed(member.name))
    );
  }

  private endingNames(): string[] {
    return this.expectedEnds.filter(({ holds }) => holds()).map(({ name }) => name);
  }

  private countIn(group: string, names: ReadonlySet<string>): number {
    return [...names].filter((name) => groupOf(name) === group).length;
  }

  private forgetRecovered(): void {
    for (const [name, member] of this.stopped) if (isRecovered(this.scene, member)) this.stopped.delete(name);
    for (const [name, member] of this.lost) {
      if (!isRecovered(this.scene, member)) continue;
      if (this.withGoneAddress.has(name) && isFragile(this.scene, member)) continue;
      this.lost.delete(name);
      this.withGoneAddress.delete(name);
      this.neededAtAddress.delete(name);
    }
  }
}

/** If the setting changes, its least value above 0 counts for the whole run. */
function toleranceOf({ faults }: AnyPlan, { acknowledgements }: Durability): number {
  const values = faults.map((fault) =>
    fault.kind === 'setting' && fault.name === ACKNOWLEDGEMENTS ? Number(fault.value) : 0,
  );
  return minOf([acknowledgements, ...values.filter((value) => value > 0)]);
}
