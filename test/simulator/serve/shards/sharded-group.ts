/** The ground truth about a group with `--shards`: which shards must serve, and which writes may be lost. */
import {
  hostsOf,
  shardedLayoutOf,
  type NamedShard,
  type ShardedLayout,
} from '../../../../src/member/model/layout.js';
import { shortName } from '../../../../src/member/model/member-list.js';
import type { PlannedMembers } from '../../plan/plan.js';
import { groupOf, machinesOf, PROXY } from '../../plan/server-names.js';
import type { Excuse } from '../../run/loss-windows.js';
import type { Scene } from '../../run/scene.js';
import type { Write } from '../../workload/write-ledger.js';
import type { SimulatedMember } from '../../world/simulated-member.js';
import { KEEPING_UP_MS, ServedMachines } from '../served-machines.js';
import type { ServedWorld } from '../served-world.js';
import { WatchedMachine } from '../watched-machine.js';

const EXCUSE: Excuse = 'power failure with everysec';

export class ShardedGroup extends ServedMachines {
  readonly machines: readonly WatchedMachine[];
  /** The newest one that any member has committed. */
  layout: ShardedLayout | null = null;
  /** The machines that have lost power before they had certainly synced the write. */
  private readonly losers = new Map<Write, Set<WatchedMachine>>();
  /** By server: the layout version that added its shard. */
  private readonly generations = new Map<string, number>();
  private readonly removedServers = new Set<string>();

  constructor(scene: Scene, world: ServedWorld, plan: PlannedMembers) {
    super(scene, world, plan);
    this.machines = machinesOf(plan).map((name) => new WatchedMachine(world, name, false));
    scene.on('ending', ({ host }) => this.machineOf(host.name)?.followSyncs(false));
  }

  get shards(): readonly NamedShard[] {
    return this.layout?.shards ?? [];
  }

  notePowerLoss(machine: WatchedMachine): void {
    const { scene } = this;
    const { syncedUntilMs } = machine;
    for (const server of this.serversOn(machine))
      if (!hasLoaded(server)) scene.emit('files-lost', server.name, 'unsynced');
    if (this.plan.persistence === 'aof-always') return;
    machine.doubt();
    machine.lostPowerMs = scene.nowMs;
    for (const write of scene.writes.all)
      if ((write.acknowledgedMs ?? Infinity) >= syncedUntilMs)
        this.losers.set(write, new Set(this.losers.get(write)).add(machine));
    if (this.machines.every((other) => other === machine || other.lostPowerMs < syncedUntilMs)) return;
    scene.lossWindows.add(EXCUSE);
    scene.operations.closeKeys(scene.nowMs);
    scene.emit('noted', 'writes may be lost');
    scene.emit('counted', 'moments at which writes may be lost');
  }

  /** No other machine of such a plan loses data (plan/draw-sharded-plan.ts), so this excuses nothing. */
  noteDiskLoss(machine: WatchedMachine): void {
    for (const { name } of this.serversOn(machine)) this.scene.emit('files-lost', name, 'all');
    machine.empty();
  }

  excuseOf(write: Write): Excuse | null {
    return (this.losers.get(write)?.size ?? 0) > 1 ? EXCUSE : null;
  }

  /** Whether all machines of the shard but one work, have lost nothing, and reach each other and the sidecar proxy. */
  mustServe(shard: NamedShard): boolean {
    if (this.slowLinks > 0 || this.nameOutages > 0) return false;
    const hosts = hostsOf(shard).flatMap((name) => this.machineOf(shortName(name)) ?? []);
    return hosts.some((missing) => {
      const present = hosts.filter((each) => each !== missing);
      const parties = [PROXY, ...present.map(({ name }) => name)];
      return present.every(
        ({ name, isUp, state }) =>
          isUp && state === 'whole' && parties.every((other) => this.areLinked(name, other)),
      );
    });
  }

  describe(): string {
    const lines = this.machines.flatMap(({ name, state }) => {
      if (!this.world.isRunning(name)) return `${name} (${state}) does not run`;
      const { isReady, notes, group, servers } = this.world.machine(name).member!.report;
      return [
        `${name} (${state}) ${JSON.stringify({ isReady, layout: group?.layout?.version, notes })}`,
        ...servers.map(({ shard, view }) => `  ${shard?.number}: ${JSON.stringify(view)}`),
      ];
    });
    return ['', JSON.stringify(this.shards), ...lines].join('\n  ');
  }

  protected follow(): void {
    const { world } = this;
    for (const machine of this.machines) {
      const report = world.isRunning(machine.name) ? world.machine(machine.name).member?.report : undefined;
      const layout = shardedLayoutOf(report?.group ?? null);
      if (layout !== null && layout.version > (this.layout?.version ?? 0)) this.layout = layout;
      const servers = report?.servers ?? [];
      if (layout !== null) this.noteRemovals(machine, layout);
      const works = machine.isUp && this.serversOn(machine).filter(hasLoaded).length === servers.length;
      machine.followSyncs(works);
      // A member that wrongly reports this only makes the rules stricter.
      const keepsUp = works && report?.isReady === true && servers.every(({ view }) => view?.isInSync);
      machine.keepingUpSinceMs = keepsUp ? (machine.keepingUpSinceMs ?? world.nowMs) : null;
      if (world.nowMs - (machine.keepingUpSinceMs ?? Infinity) >= KEEPING_UP_MS) machine.state = 'whole';
    }
  }

  /** A member deletes the files of the shards that its layout no longer places on it. */
  private noteRemovals(machine: WatchedMachine, { shards }: ShardedLayout): void {
    for (const { name, isRunning } of this.serversOn(machine)) {
      const shard = shards.find(({ number }) => String(number) === groupOf(name));
      const isPlacedHere = shard !== undefined && hostsOf(shard).map(shortName).includes(machine.name);
      const since = isPlacedHere ? shard.since : null;
      if (since !== (this.generations.get(name) ?? since)) this.removedServers.add(name);
      if (since === null) this.generations.delete(name);
      else this.generations.set(name, since);
      if (!isRunning && this.removedServers.delete(name)) this.scene.emit('files-lost', name, 'all');
    }
  }

  private serversOn({ name }: WatchedMachine): SimulatedMember[] {
    return this.world.parts.members.filter(({ host }) => host.name === name);
  }
}

function hasLoaded({ dataService }: SimulatedMember): boolean {
  return dataService?.server.persistenceStatus.loading === null;
}
