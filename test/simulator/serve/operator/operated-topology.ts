/** Runs a group of any kind that has a careless operator. After the faults the operator follows the manual. */
import { advanceWithPromises } from '../../commands/command-line.js';
import { OperatorShell } from '../../commands/operator-shell.js';
import type { Fault, Procedure } from '../../faults/fault.js';
import { isSharded } from '../../plan/plan.js';
import type { Scene } from '../../run/scene.js';
import type { RunSteps } from '../../run/topology.js';
import type { RunClient } from '../../workload/client.js';
import { MemberClient } from '../../workload/member-client.js';
import { MemberTopology } from '../member-topology.js';
import { findReplicationProblem } from '../replication-problem.js';
import { findClusterProblem, findShardProblem } from '../shards/shard-agreement.js';
import { TAGS } from '../shards/slot-owners.js';
import { SlotProbes } from '../shards/slot-probes.js';
import { UNSYNCED_MS } from '../watched-machine.js';
import { CarelessOperator } from './careless-operator.js';
import type { OperatorContext } from './context.js';
import { DocumentedRecovery } from './documented-recovery.js';
import { replaceLostMachine } from './machine-replacement.js';
import { MachineSteps } from './machine-steps.js';
import { writeInitialData } from './initial-data.js';
import { OperatedGroup } from './operated-group.js';

/** Each step has its own timeout, so this only ends a run whose operator hangs. */
const WORK_LIMIT_MS = 600_000;
const SYNC_MARGIN_MS = 100;

export class OperatedTopology extends MemberTopology {
  private context!: OperatorContext;
  private recovery!: DocumentedRecovery;

  async build(scene: Scene): Promise<void> {
    const { served, roster, group } = this;
    const injection = this.injection!;
    const shell = await OperatorShell.open(scene);
    const machines = new MachineSteps(scene, served, roster, injection, shell);
    this.startMembers();
    this.expectFormation(scene);
    if (scene.violations.length > 0) return;
    machines.updateSidecar();
    for (const write of writeInitialData(
      scene,
      roster.members[0],
      roster.proxyPort,
      this.plan.topology.site!,
    ))
      group.acceptedLosses.oldWrites.add(write);
    // Every replica has synced the old data before the first fault.
    this.expectFormation(scene);
    served.advance(UNSYNCED_MS + SYNC_MARGIN_MS);
    this.context = { scene, group, roster, injection, shell, machines, probes: new SlotProbes(scene, group) };
    this.recovery = new DocumentedRecovery(this.context, () => this.findProblem());
  }

  advance(ms: number): Promise<void> {
    return advanceWithPromises(this.world.virtualWorld, ms);
  }

  clients(scene: Scene): RunClient[] {
    return this.clientNames.map(
      (name) =>
        new MemberClient(
          scene,
          this.world.virtualWorld.createProcess(name),
          () => this.roster.members,
          TAGS,
          this.roster.proxyPort,
        ),
    );
  }

  play(faults: readonly Fault[], steps: RunSteps): Promise<boolean> {
    return this.untilDone(steps, new CarelessOperator(this.context).play(faults, this.plan.chaosMs));
  }

  recover(steps: RunSteps): Promise<boolean> {
    return this.untilDone(steps, this.recovery.run());
  }

  async perform(procedure: Procedure, _scene: Scene, steps: RunSteps): Promise<boolean> {
    if (procedure !== 'replacement') throw new Error(`the careless operator has no trial ${procedure}`);
    return (await this.untilDone(steps, replaceLostMachine(this.context))) && this.recover(steps);
  }

  repair(): void {}

  master(): string {
    return this.scene?.latestWrite?.server.split('/')[0] || this.roster.members[0];
  }

  protected get group(): OperatedGroup {
    const group = this.scene?.machines;
    if (!(group instanceof OperatedGroup)) throw new Error('the run has not begun');
    return group;
  }

  protected findServerProblem(): string | null {
    if (this.roster.isCluster) return findClusterProblem(this.group, this.roster.members);
    return isSharded(this.plan)
      ? findShardProblem(this.group)
      : findReplicationProblem(this.served, this.roster.members);
  }

  private untilDone(steps: RunSteps, work: Promise<void>): Promise<boolean> {
    let isDone = false;
    this.context.shell.background(work.then(() => (isDone = true)));
    return steps.waitFor('liveness', () => (isDone ? null : 'the operator hangs'), WORK_LIMIT_MS);
  }
}
