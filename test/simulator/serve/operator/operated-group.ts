/** The ground truth about a group with a careless operator. Its faults may exceed the guarantees, and its machines change. */
import { hostsOf } from '../../../../src/member/model/shard-layout.js';
import { shortName } from '../../../../src/member/model/member-list.js';
import type { PlannedMembers } from '../../plan/plan.js';
import { machineName, PROXY, shardNumberOf } from '../../plan/server-names.js';
import type { Excuse } from '../../run/loss-windows.js';
import type { Scene } from '../../run/scene.js';
import type { Write } from '../../workload/write-ledger.js';
import type { ServedWorld } from '../served-world.js';
import { ShardedGroup } from '../shards/sharded-group.js';
import type { WatchedMachine } from '../watched-machine.js';
import { AcceptedLosses } from './accepted-losses.js';

export class OperatedGroup extends ShardedGroup {
  readonly acceptedLosses: AcceptedLosses;
  /** The operator has taken a step that may stop a shard with a majority, such as a restart with another list. */
  isDisturbed = false;
  /** By server: how far it has come in its shard's history. A master is ahead of a replica at the same offset. */
  private readonly progress = new Map<string, number>();

  constructor(scene: Scene, world: ServedWorld, plan: PlannedMembers) {
    const names = plan.site!.memoryBytes.map((_, index) => machineName(index + 1));
    super(scene, world, plan, names);
    this.acceptedLosses = new AcceptedLosses(scene, this.slotOwners);
    scene.on('turn', ({ name }, { replication: { history, asReplica } }) =>
      this.progress.set(name, history.offset + (asReplica === null ? 0.5 : 0)),
    );
    scene.on('files-lost', (name, which) => which === 'all' && this.progress.delete(name));
    scene.on('loss-accepted', () => (this.isBeyondGuarantees = true));
    scene.on('command', ({ args }) => (this.isBeyondGuarantees ||= args[0] === 'restore'));
  }

  /** With `--cluster`: the machines of each shard, in the newest layout of a running member. */
  get clusterShards(): string[][] {
    const { world } = this;
    const [newest] = [...world.machines]
      .flatMap(([host, { member }]) => (world.isRunning(host) && member?.report.group?.layout) || [])
      .sort((a, b) => b.version - a.version);
    return this.plan.shape === 'cluster'
      ? (newest?.shards.map(({ members }) => members.map(shortName)) ?? [])
      : [];
  }

  override recordPowerLoss(machine: WatchedMachine): void {
    super.recordPowerLoss(machine);
    this.isBeyondGuarantees ||= this.machines.some((other) => other !== machine && other.state === 'empty');
  }

  override recordDiskLoss(machine: WatchedMachine): void {
    super.recordDiskLoss(machine);
    this.isBeyondGuarantees ||= this.machines.some((other) => other !== machine && other.state !== 'whole');
  }

  override excuseOf(write: Write): Excuse | null {
    return this.acceptedLosses.has(write) ? 'accept-loss' : super.excuseOf(write);
  }

  override mustServe(key: string): boolean {
    const isSidecarPaused = this.world.virtualWorld.process(PROXY)?.isPaused === true;
    return !this.isDisturbed && !this.isBeyondGuarantees && !isSidecarPaused && super.mustServe(key);
  }

  /**
   * The machines of a shard, or of the last one if there are fewer. Those with the most data come first.
   * @param members the machines of a group without shards
   */
  rankedHostsOf(number: number, members: readonly string[]): { shard?: number; hosts: string[] } {
    const shard = this.shards.find((each) => each.number === number) ?? this.shards.at(-1);
    const progressOf = (host: string): number => {
      const server = this.serversOn(host).find(({ name }) => shardNumberOf(name) === (shard?.number ?? 1));
      return this.progress.get(server?.name ?? '') ?? -1;
    };
    const { clusterShards } = this;
    const unsharded = clusterShards[number - 1] ?? clusterShards.at(-1) ?? members;
    const hosts = shard === undefined ? unsharded : hostsOf(shard).map(shortName);
    return { shard: shard?.number, hosts: hosts.toSorted((a, b) => progressOf(b) - progressOf(a)) };
  }
}
