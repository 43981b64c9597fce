/** Runs a group with `--shards`. Each shard with a majority must serve, whatever happens to the others, and no operator repairs anything. */
import { keySlot, SLOT_COUNT } from '../../../../src/base/resp/key-slot.js';
import { isPlaced, shardName, type NamedShard } from '../../../../src/member/model/layout.js';
import { parseMemberName, shardPorts, shortName } from '../../../../src/member/model/member-list.js';
import type { LayoutGoal } from '../../faults/fault.js';
import { PROXY, SHARD_SIZE } from '../../plan/server-names.js';
import type { Scene } from '../../run/scene.js';
import type { RunSteps } from '../../run/topology.js';
import type { RunClient } from '../../workload/client.js';
import { ClusterClient } from '../../workload/cluster-client.js';
import { MemberClient } from '../../workload/member-client.js';
import { MemberTopology } from '../member-topology.js';
import { ServedClient } from '../served-client.js';
import { LayoutOperator } from './layout-operator.js';
import { ShardedGroup } from './sharded-group.js';

/** One hash tag in each quarter of the slots. */
const TAGS = ['{b}', '{c}', '{d}', '{a}'];
const PROBE_INTERVAL_MS = 400;

/** A client of the sidecar proxy that uses one slot, so that no other shard delays it. */
interface Probe {
  readonly client: ServedClient;
  acknowledgedCount: number;
  /** Since when its shard has had to serve, and has not. */
  owedSinceMs: number;
}

export class ShardedTopology extends MemberTopology {
  private operator: LayoutOperator | null = null;
  private probes: readonly Probe[] = [];

  build(scene: Scene): void {
    this.startMembers();
    this.expectFormation(scene);
    this.operator = new LayoutOperator(scene, this.group);
  }

  clients(scene: Scene): RunClient[] {
    const { members } = this.roster;
    const direct = this.clientNames.map((name, index): RunClient => {
      const process = this.world.virtualWorld.createProcess(name);
      if (index % 2 === 1) return new MemberClient(scene, process, () => members, TAGS);
      return new ClusterClient(scene, process, members, TAGS, shardPorts(parseMemberName(members[0]), 1)[0]);
    });
    const further = this.furtherClients(scene, TAGS);
    this.probes = TAGS.map((tag) => {
      const client = new ServedClient(this.served, `${tag}probe`, () => [PROXY]);
      client.thinkMs = PROBE_INTERVAL_MS;
      return { client, acknowledgedCount: 0, owedSinceMs: scene.nowMs };
    });
    this.group.onLook.push(() => this.probes.forEach((probe) => this.judge(scene, probe)));
    return [...direct, ...further];
  }

  async endure(scene: Scene, steps: RunSteps): Promise<boolean> {
    // A reply that is already on its way proves nothing.
    const sinceMs = scene.nowMs + PROBE_INTERVAL_MS;
    const findOutage = (): string | null =>
      this.probes.every(({ owedSinceMs }) => owedSinceMs > sinceMs) ? null : 'a shard does not serve';
    if (!(await steps.waitFor('majority-serves', findOutage))) return false;
    for (const { client } of this.probes) {
      scene.emit('counted', this.mustServe(client) ? 'slots that had to serve' : 'slots that might wait');
      client.stop();
    }
    this.probes = [];
    return true;
  }

  changeLayout(goal: LayoutGoal): void {
    this.operator?.pursue(goal);
  }

  repair(): void {}

  /** The machine of the server that has acknowledged the latest write. */
  master(): string {
    return this.scene?.latestWrite?.server.split('/')[0] || this.roster.members[0];
  }

  protected get group(): ShardedGroup {
    const group = this.scene?.machines;
    if (!(group instanceof ShardedGroup)) throw new Error('the run has not begun');
    return group;
  }

  protected findServerProblem(): string | null {
    const { shards } = this.group;
    const problems = shards.flatMap((shard) => this.findShardProblem(shard) ?? []);
    if (this.world.runningNames.length !== SHARD_SIZE * shards.length)
      problems.push(`the running servers differ from the layout: ${this.world.runningNames.join()}`);
    return this.operator?.findProblem() ?? problems.at(0) ?? this.findDisagreement();
  }

  private findShardProblem(shard: NamedShard): string | null {
    const problem = isPlaced(shard)
      ? this.findReplicationProblem(shard.members.map(shortName), shard.number)
      : 'its servers are moving';
    return problem && `${shardName(shard)}: ${problem}`;
  }

  /** Each slot has one owner, and all servers know it. */
  private findDisagreement(): string | null {
    const views = this.world.members.flatMap(({ name, dataService }) =>
      dataService?.cluster ? { name, view: dataService.cluster.view } : [],
    );
    const slotCount = views.reduce((sum, { view }) => sum + view.myself.slots.size, 0);
    if (slotCount !== SLOT_COUNT) return `the masters claim ${slotCount} slots`;
    for (const { name, view } of views) {
      if (view.slotsInDoubt !== null || view.migratingTo.size + view.importingFrom.size > 0)
        return `${name} has slots in transit`;
      const unknown = views.find(
        ({ view: { myself } }) => view.find(myself.id)?.slots.equals(myself.slots.bitmap) !== true,
      );
      if (unknown !== undefined) return `${name} does not know the slots of ${unknown.name}`;
    }
    return null;
  }

  private judge(scene: Scene, probe: Probe): void {
    const { group } = this;
    const { client } = probe;
    if (client.acknowledged.size > probe.acknowledgedCount || !this.mustServe(client))
      probe.owedSinceMs = scene.nowMs;
    probe.acknowledgedCount = client.acknowledged.size;
    const outageMs = scene.nowMs - Math.max(probe.owedSinceMs, group.changedMs);
    if (outageMs <= group.outageLimitMs || scene.violations.length > 0) return;
    scene.violate(
      'majority-serves',
      `slot ${keySlot(client.key)} has taken no write for ${group.outageLimitMs / 1000} s (last error: ${client.errors.at(-1) ?? 'none'})${group.describe()}`,
    );
  }

  private mustServe({ key }: ServedClient): boolean {
    return (
      this.operator?.shardsNeededFor(keySlot(key)).every((shard) => this.group.mustServe(shard)) === true
    );
  }
}
