/** The ground truth about a group with `--shards`: which shards must serve, and which writes may be lost. A group without a layout is one shard. */
import {
  hostsOf,
  shardedLayoutOf,
  type NamedShard,
  type ShardedLayout,
} from '../../../../src/member/model/shard-layout.js';
import { shortName } from '../../../../src/member/model/member-list.js';
import type { PlannedMembers } from '../../plan/plan.js';
import { groupOf, machinesOf, PROXY } from '../../plan/server-names.js';
import type { Excuse } from '../../run/loss-windows.js';
import type { Scene } from '../../run/scene.js';
import { LOCAL_KEY } from '../../workload/local-client.js';
import type { Write } from '../../workload/write-ledger.js';
import type { SimulatedMember } from '../../world/simulated-member.js';
import { KEEPING_UP_MS, ServedMachines } from '../served-machines.js';
import type { ServedWorld } from '../served-world.js';
import { WatchedMachine } from '../watched-machine.js';
import { hasLoaded, WriteCopies } from '../write-copies.js';
import { SlotOwners } from './slot-owners.js';

const EXCUSE: Excuse = 'power failure with everysec';

export class ShardedGroup extends ServedMachines {
  readonly machines: readonly WatchedMachine[];
  /** The newest layout that any member has committed. */
  layout: ShardedLayout | null = null;
  /** By shard: its members before their last change. */
  readonly formerMembers = new Map<number, NamedShard['members']>();
  readonly slotOwners: SlotOwners;
  /** The writes that a machine had not certainly synced when it lost power. */
  private readonly unsynced = new Set<Write>();
  /** The machines that may have lost the write, with their power or with their disk. */
  private readonly losers = new Map<Write, Set<WatchedMachine>>();
  /** By server: the layout version that added its shard. */
  private readonly generations = new Map<string, number>();
  private readonly removedServers = new Set<string>();

  constructor(scene: Scene, world: ServedWorld, plan: PlannedMembers, names = machinesOf(plan)) {
    super(scene, world, plan);
    this.machines = names.map((name) => new WatchedMachine(world, name, false));
    this.slotOwners = new SlotOwners(scene);
    scene.on('ending', ({ host }) => this.machineOf(host.name)?.followSyncs(false));
  }

  get shards(): readonly NamedShard[] {
    return this.layout?.shards ?? [];
  }

  /** Updates {@link layout}, which otherwise is as old as the last poll. */
  readLayout(): void {
    for (const { name } of this.machines) {
      const layout = this.layoutAt(name);
      if (layout !== null && layout.version > (this.layout?.version ?? 0)) this.adopt(layout);
    }
  }

  recordPowerLoss(machine: WatchedMachine): void {
    const { scene } = this;
    const { syncedUntilMs } = machine;
    for (const server of this.serversOn(machine.name))
      if (!hasLoaded(server)) scene.emit('files-lost', server.name, 'unsynced');
    if (this.plan.persistence === 'aof-always') return;
    machine.markUnsure();
    machine.lostPowerMs = scene.nowMs;
    const [copies, servers] = [new WriteCopies(this.world), this.serversOn(machine.name)];
    for (const write of scene.writes.all) {
      if ((write.acknowledgedMs ?? Infinity) < syncedUntilMs) continue;
      if (!servers.some((server) => copies.isAt(server, write))) continue;
      this.unsynced.add(write);
      this.addLoser(write, machine);
    }
    if (this.machines.every((other) => other === machine || other.lostPowerMs < syncedUntilMs)) return;
    scene.lossWindows.add(EXCUSE);
    scene.operations.closeKeys(scene.nowMs);
    scene.emit('noted', 'writes may be lost');
    scene.emit('counted', 'moments at which writes may be lost');
  }

  /** Lost disks alone excuse nothing, because the shard must then wait for the operator. */
  recordDiskLoss(machine: WatchedMachine): void {
    for (const { name } of this.serversOn(machine.name)) this.scene.emit('files-lost', name, 'all');
    for (const write of this.scene.writes.all) this.addLoser(write, machine);
    machine.empty();
  }

  excuseOf(write: Write): Excuse | null {
    return this.unsynced.has(write) && this.losers.get(write)!.size > 1 ? EXCUSE : null;
  }

  /** Whether the key's shard must accept writes through the sidecar proxy. A slot in transit needs both shards. */
  mustServe(key: string): boolean {
    const needed = this.shardsNeededFor(key);
    return needed.length > 0 && needed.every((shard) => this.findMajority(shard, [PROXY]) !== null);
  }

  findCore(): string[] {
    const [shard, ...others] = this.shardsNeededFor(LOCAL_KEY);
    if (shard === undefined || others.length > 0) return [];
    const running = hostsOf(shard)
      .map(shortName)
      .filter((name) => this.world.isRunning(name));
    return (this.findMajority(shard, []) ?? []).filter((name) =>
      running.every((other) => this.areLinked(name, other)),
    );
  }

  describe(): string {
    const lines = this.machines.flatMap(({ name, state }) => {
      if (!this.world.machines.has(name)) return [];
      if (!this.world.isRunning(name))
        return `${name} (${state}) does not run ${this.world.machine(name).failure?.message ?? ''}`;
      const facts = {
        isReady: this.world.isReady(name),
        layout: this.layoutAt(name)?.version,
        notes: this.world.conditionsOf(name),
      };
      return [`${name} (${state}) ${JSON.stringify(facts)}`, ...this.serversOn(name).flatMap(describeServer)];
    });
    return ['', JSON.stringify(this.shards), ...lines].join('\n  ');
  }

  protected follow(): void {
    const { world } = this;
    this.readLayout();
    for (const machine of this.machines) {
      const layout = this.layoutAt(machine.name);
      if (layout !== null) this.recordRemovals(machine, layout);
      machine.isWitness =
        world.machines.get(machine.name)?.options.witnesses?.includes(machine.name) === true;
      const placedCount =
        layout?.shards.filter((shard) => isOn(shard, machine.name)).length ?? Number(!machine.isWitness);
      const loaded = this.serversOn(machine.name).filter(hasLoaded);
      const works = machine.isUp && loaded.length === placedCount;
      machine.followSyncs(works);
      // A server that wrongly believes this only makes the rules stricter.
      const keepsUp =
        works &&
        world.isReady(machine.name) &&
        loaded.every(({ dataService }) => dataService!.replication.group.status().isInSync);
      machine.keepingUpSinceMs = keepsUp ? (machine.keepingUpSinceMs ?? world.nowMs) : null;
      if (world.nowMs - (machine.keepingUpSinceMs ?? Infinity) >= KEEPING_UP_MS) machine.state = 'whole';
    }
    this.slotOwners.update();
  }

  protected serversOn(machine: string): SimulatedMember[] {
    return this.world.components.members.filter(({ host }) => host.name === machine);
  }

  private adopt(layout: ShardedLayout): void {
    for (const { number, members } of this.shards) {
      const next = layout.shards.find((shard) => shard.number === number);
      if (next?.members.join() !== members.join()) this.formerMembers.set(number, members);
    }
    this.layout = layout;
  }

  private layoutAt(machine: string): ShardedLayout | null {
    const { world } = this;
    return world.isRunning(machine)
      ? shardedLayoutOf(world.machine(machine).member?.report.group ?? null)
      : null;
  }

  private shardsNeededFor(key: string): NamedShard[] {
    const numbers = this.slotOwners.shardsNeededFor(key);
    return this.shards.filter(({ number }) => numbers.has(number));
  }

  /** All machines of the shard but one, if they work, have lost nothing, and reach each other and these clients. */
  private findMajority(shard: NamedShard, clients: readonly string[]): string[] | null {
    if (this.slowLinks > 0 || this.nameOutages > 0) return null;
    const hosts = hostsOf(shard).flatMap((name) => this.machineOf(shortName(name)) ?? []);
    for (const missing of hosts) {
      const present = hosts.filter((each) => each !== missing);
      const names = present.map(({ name }) => name);
      const serves = ({ name, isUp, state }: WatchedMachine): boolean =>
        isUp && state === 'whole' && [...clients, ...names].every((other) => this.areLinked(name, other));
      if (present.every(serves)) return names;
    }
    return null;
  }

  private addLoser(write: Write, machine: WatchedMachine): void {
    this.losers.set(write, new Set(this.losers.get(write)).add(machine));
  }

  /** A member deletes the files of the shards that its layout no longer places on it. */
  private recordRemovals(machine: WatchedMachine, { shards }: ShardedLayout): void {
    for (const { name, isRunning } of this.serversOn(machine.name)) {
      const shard = shards.find(({ number }) => String(number) === groupOf(name));
      const isPlacedHere = shard !== undefined && isOn(shard, machine.name);
      const since = isPlacedHere ? shard.since : null;
      if (since !== (this.generations.get(name) ?? since)) this.removedServers.add(name);
      if (since === null) this.generations.delete(name);
      else this.generations.set(name, since);
      if (!isRunning && this.removedServers.delete(name)) this.scene.emit('files-lost', name, 'all');
    }
  }
}

function isOn(shard: NamedShard, machine: string): boolean {
  return hostsOf(shard).map(shortName).includes(machine);
}

function describeServer({ name, dataService }: SimulatedMember): string[] {
  if (dataService === null) return [];
  const { replication, cluster } = dataService;
  const { state: stateName, isInSync, promised, wait } = replication.group.status();
  const facts = {
    counts: isInSync,
    term: promised.number,
    offset: replication.history.offset,
    slots: cluster?.view.myself.slots.size,
    wait: wait?.reason,
  };
  return [`  ${name} ${stateName} ${JSON.stringify(facts)}`];
}
