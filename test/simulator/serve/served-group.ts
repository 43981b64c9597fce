/**
 * Tracks the ground truth about the members that store the clients' keys: who runs, who reaches whom, who may have lost data, and how long
 * a member has been absent. majority-table.ts derives the requirements from it.
 */
import type { PlannedMembers } from '../plan/plan.js';
import { groupMachinesOf, machinesOf, witnessesOf } from '../plan/server-names.js';
import type { Excuse } from '../run/loss-windows.js';
import type { Scene } from '../run/scene.js';
import type { Write } from '../workload/write-ledger.js';
import { ExcusedLosses } from './excused-losses.js';
import { mustServe, mustServeApart } from './majority-table.js';
import { KEEPING_UP_MS, ServedMachines } from './served-machines.js';
import type { ServedWorld } from './served-world.js';
import { WatchedMachine } from './watched-machine.js';

/** A longer gap between two writes means that the group has not served continuously. */
const MAX_GAP_MS = 1500;

export class ServedGroup extends ServedMachines {
  readonly losses: ExcusedLosses;
  /** The clients that write. */
  writers: readonly string[] = [];
  private group: readonly WatchedMachine[] = [];
  /** The other shards of a cluster. The clients' shard must serve without them. */
  private bystanders: readonly WatchedMachine[] = [];
  /** A member that is absent for this time is no longer in sync. */
  private readonly awayMs: number;
  private followedMs = 0;
  /** The start and the last write of the period in which the group has served without a change. */
  private service: { readonly sinceMs: number; last: Write } | null = null;

  constructor(scene: Scene, world: ServedWorld, plan: PlannedMembers) {
    super(scene, world, plan);
    this.losses = new ExcusedLosses(scene);
    this.awayMs = 2 * plan.downAfterMs + 1000;
    const group = groupMachinesOf(plan);
    this.watch(group, machinesOf(plan).slice(group.length), witnessesOf(plan));
    scene.on('acknowledged', (write) => this.recordAcknowledgedWrite(write));
    scene.on('composed', ({ name }) => {
      this.follow();
      const machine = this.machineOf(name);
      if (machine !== undefined) machine.hasStoppedGracefully = false;
    });
    scene.on('started', ({ name }) => {
      const machine = this.machineOf(name);
      if (machine !== undefined) this.losses.recordReturn(machine);
    });
    scene.on('ending', ({ name, host }, how) => {
      this.follow();
      this.service = null;
      const machine = this.machineOf(host.name);
      if (machine === undefined) return;
      machine.knowsAddresses = false;
      if (name !== machine.name) return;
      machine.hasStoppedGracefully = how === 'shutdown' && machine.hasServer && machine.diskFaults === 0;
      machine.syncingSinceMs = null;
      machine.remember(scene.writes.all);
    });
  }

  get machines(): readonly WatchedMachine[] {
    return this.group;
  }

  excuseOf(write: Write): Excuse | null {
    return this.losses.excuseOf(write);
  }

  /** Starts tracking anew, with members that are all healthy. */
  watch(group: readonly string[], bystanders: readonly string[], witnesses: readonly string[]): void {
    const watched = (name: string): WatchedMachine =>
      new WatchedMachine(this.world, name, witnesses.includes(name));
    this.group = group.map(watched);
    this.bystanders = bystanders.map(watched);
    this.recordChange();
  }

  override recordChange(): void {
    super.recordChange();
    this.service = null;
  }

  recordPowerLoss(machine: WatchedMachine): void {
    if (!machine.hasServer) this.scene.emit('files-lost', machine.name, 'unsynced');
    if (machine.isWitness || machine.hasStoppedGracefully || this.plan.persistence === 'aof-always') return;
    if (this.group.includes(machine)) this.losses.recordPowerLoss(machine, this.group);
    machine.markUnsure();
  }

  recordDiskLoss(machine: WatchedMachine): void {
    this.scene.emit('files-lost', machine.name, 'all');
    if (!machine.isWitness) this.losses.recordDiskLoss(machine, this.group);
    machine.empty();
  }

  /** The operator goes on with the members that this one reaches, and gives up the others. */
  recordAcceptedLoss(name: string): void {
    this.recordChange();
    const present = this.group.filter((each) => each.isUp && this.areLinked(each.name, name));
    this.losses.accept(present);
    for (const machine of this.group) if (!present.includes(machine)) machine.empty();
  }

  /** The members that must serve now; null: the group may wait. */
  findMajority(): string[] | null {
    const cliques = this.findCliques();
    const isWithWitness = (copy: WatchedMachine): boolean =>
      cliques.some((present) => present.includes(copy) && present.some(({ isWitness }) => isWitness));
    const apart = mustServeApart(this.group) && this.group.every(isWithWitness) ? this.group : undefined;
    const majority = cliques.find((present) => mustServe(this.group, present)) ?? apart;
    return majority?.map(({ name }) => name) ?? null;
  }

  /** The members of that majority that reach the master, whichever member it is. */
  findCore(): string[] {
    const majority = this.findMajority() ?? [];
    const reached = this.group.filter(
      ({ name, isUp }) => isUp && majority.some((each) => this.areLinked(each, name)),
    );
    return majority.filter((each) => reached.every(({ name }) => this.areLinked(each, name)));
  }

  /** Whether enough members are there to go on after `accept-loss`, one of them with data. */
  mayAcceptLoss(): boolean {
    const hasData = ({ state, isWitness }: WatchedMachine): boolean => state !== 'empty' && !isWitness;
    const running = this.group.filter(({ name }) => this.world.isRunning(name));
    return (
      this.nameOutages === 0 &&
      2 * running.length > this.group.length &&
      running.some(hasData) &&
      this.findCliques().some((present) => present.length === running.length)
    );
  }

  describe(): string {
    const lines = [...this.world.machines].map(([name, { member, failure }]) => {
      const { state, isLeftOut, isCertainlyInSync } = this.machineOf(name) ?? {};
      const facts = `${name} (${state}${isLeftOut ? ', left out' : isCertainlyInSync ? ', counts' : ''})`;
      if (!this.world.isRunning(name)) return `${facts} does not run ${failure?.message ?? ''}`;
      const { isReady, servers, sentinel, typedNotes } = member!.report;
      return `${facts} ${JSON.stringify({ isReady, servers, sentinel, typedNotes })}`;
    });
    return ['', ...lines].join('\n  ');
  }

  /** All sets of working members that reach each other and a client. */
  private findCliques(): WatchedMachine[][] {
    const works = (each: WatchedMachine): boolean =>
      each.isUp && (this.nameOutages === 0 || each.knowsAddresses);
    if (this.slowLinks > 0) return [];
    const subsets = this.group
      .filter(works)
      .reduce<WatchedMachine[][]>((sets, each) => [...sets.map((set) => [...set, each]), ...sets], [[]]);
    return subsets.filter((present) => {
      const names = present.map(({ name }) => name);
      const reachesAll = (name: string): boolean => names.every((other) => this.areLinked(name, other));
      return names.every(reachesAll) && this.writers.some(reachesAll);
    });
  }

  protected override get allMachines(): readonly WatchedMachine[] {
    return [...this.group, ...this.bystanders];
  }

  protected follow(): void {
    const { nowMs } = this.scene;
    if (nowMs === this.followedMs) return;
    this.followedMs = nowMs;
    const copies = this.group.filter(({ isWitness }) => !isWitness);
    const hasWitness = copies.length < this.group.length;
    for (const machine of copies) {
      const works = machine.isUp && machine.hasServer;
      const others = copies.filter((other) => other !== machine && this.mayContinueAlone(other));
      const isHeardBy = ({ name }: WatchedMachine): boolean =>
        works && this.slowLinks === 0 && this.areLinked(name, machine.name);
      if (hasWitness && this.isMaster(machine) && !copies.every(isHeardBy)) machine.mayBeReplaced = true;
      if (others.some((other) => machine.mayBeReplaced || !isHeardBy(other)))
        machine.isCertainlyInSync = false;
      if (!this.isAway(machine)) machine.isLeftOut = false;
      machine.followSyncs(works);
    }
  }

  /** Whether this server is a master that can ask another voter for permission to continue without a member. */
  private mayContinueAlone(copy: WatchedMachine): boolean {
    const isAsked = ({ name }: WatchedMachine): boolean =>
      name !== copy.name && this.world.isRunning(name) && this.reaches(copy.name, name);
    return (
      this.isMaster(copy) && !this.world.components.member(copy.name).isPaused && this.group.some(isAsked)
    );
  }

  private isMaster({ name, hasServer }: WatchedMachine): boolean {
    return hasServer && this.world.serverOf(name)?.replication.asReplica === null;
  }

  private isAway(machine: WatchedMachine): boolean {
    const isCutOff = (other: WatchedMachine): boolean =>
      other === machine || !this.areLinked(other.name, machine.name);
    return !this.world.isRunning(machine.name) || this.group.every(isCutOff);
  }

  private recordAcknowledgedWrite(write: Write): void {
    const { nowMs } = this.scene;
    if (write.sentMs < this.changedMs || this.slowLinks > 0) return;
    this.follow();
    if (this.service === null || nowMs - this.service.last.acknowledgedMs! > MAX_GAP_MS) {
      this.service = { sinceMs: nowMs, last: write };
      for (const machine of this.group) machine.keepingUpSinceMs = null;
    }
    const { sinceMs, last } = this.service;
    this.service.last = write;
    for (const machine of this.group) {
      // The only data member of a group with a witness may be cut off, and still be the one that serves.
      if (
        this.isAway(machine) &&
        nowMs - sinceMs >= this.awayMs &&
        !machine.isWitness &&
        !machine.has(write)
      ) {
        machine.isLeftOut = true;
        // The other members have confirmed everything that this machine may have lost.
        if (machine.state === 'unsure') machine.state = 'whole';
      }
      const isThere =
        machine.isUp && this.group.every((other) => !other.isUp || this.areLinked(other.name, machine.name));
      if (!isThere || (machine.keepingUpSinceMs === null && !machine.isWitness && !machine.has(last)))
        continue;
      machine.keepingUpSinceMs ??= nowMs;
      if (nowMs - machine.keepingUpSinceMs < KEEPING_UP_MS) continue;
      machine.state = 'whole';
      machine.isCertainlyInSync = true;
      machine.mayBeReplaced = false;
      machine.knowsAddresses ||= this.nameOutages === 0 && this.group.every(({ isUp }) => isUp);
    }
  }
}
