/** Runs a group with `--shards`. Each shard with a majority must serve, whatever happens to the others, and no operator repairs anything. */
import { parseMemberName, shardPorts } from '../../../../src/member/model/member-list.js';
import { advanceWithPromises } from '../../commands/command-line.js';
import { OperatorShell } from '../../commands/operator-shell.js';
import type { LayoutGoal } from '../../faults/fault.js';
import type { Scene } from '../../run/scene.js';
import type { RunSteps } from '../../run/topology.js';
import type { RunClient } from '../../workload/client.js';
import { ClusterClient } from '../../workload/cluster-client.js';
import { PROBER } from '../../workload/key-prober.js';
import { MemberClient } from '../../workload/member-client.js';
import { MemberTopology } from '../member-topology.js';
import { LayoutChange } from './layout-change.js';
import { findShardProblem } from './shard-agreement.js';
import { ShardedGroup } from './sharded-group.js';
import { TAGS } from './slot-owners.js';
import { SlotProbes } from './slot-probes.js';

/** The command moves the slots in many batches, which take long over slow links with small buffers. */
const LAYOUT_CHANGE_LIMIT_MS = 90_000;

export class ShardedTopology extends MemberTopology {
  private layoutChange: LayoutChange | null = null;
  private probes: SlotProbes | null = null;

  async build(scene: Scene): Promise<void> {
    this.startMembers();
    this.expectFormation(scene);
    this.group.recordChange();
    this.layoutChange = new LayoutChange(await OperatorShell.open(scene), () => this.roster.members);
  }

  advance(ms: number): Promise<void> {
    return advanceWithPromises(this.world.virtualWorld, ms);
  }

  clients(scene: Scene): RunClient[] {
    const { members } = this.roster;
    const movesSlots = this.plan.faults.some(({ kind }) => kind === 'layout-change');
    const direct = [...this.clientNames, ...(movesSlots ? [PROBER] : [])].map((name, index): RunClient => {
      const process = this.world.virtualWorld.createProcess(name);
      if (index % 2 === 1) return new MemberClient(scene, process, () => members, TAGS);
      return new ClusterClient(scene, process, members, TAGS, shardPorts(parseMemberName(members[0]), 1)[0]);
    });
    const further = this.furtherClients(scene, TAGS);
    this.probes = new SlotProbes(scene, this.group);
    if (this.plan.hasLocalClients === true) this.startLocalClients(scene);
    return [...direct, ...further];
  }

  async endure(_scene: Scene, steps: RunSteps): Promise<boolean> {
    const probes = this.probes!;
    if (!(await steps.waitFor('majority-serves', probes.watchForWrites('owed')))) return false;
    probes.stop();
    return true;
  }

  recover(steps: RunSteps): Promise<boolean> {
    return steps.waitFor('liveness', () => this.layoutChange!.findProblem(), LAYOUT_CHANGE_LIMIT_MS);
  }

  changeLayout(goal: LayoutGoal): void {
    this.layoutChange?.pursue(goal);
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
    return findShardProblem(this.group);
  }
}
