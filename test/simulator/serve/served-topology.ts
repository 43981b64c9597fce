/** Builds the members of `vedette serve` for a plan, and requires that they serve during permanent faults. */
import { CLIENT_PORT } from '../../../src/member/model/member-list.js';
import type { Procedure } from '../faults/fault.js';
import { groupMachinesOf, machinesOf, SHARD_SIZE } from '../plan/server-names.js';
import type { Scene } from '../run/scene.js';
import type { RunSteps } from '../run/topology.js';
import type { RunClient } from '../workload/client.js';
import { ClusterClient } from '../workload/cluster-client.js';
import { MemberClient } from '../workload/member-client.js';
import { perform } from './procedures/perform.js';
import { Steps } from './procedures/steps.js';
import { findReplicationProblem } from './replication-problem.js';
import type { ServedGroup } from './served-group.js';
import { MemberTopology } from './member-topology.js';

/** Hash tags whose slots belong to the first of three shards. */
const FIRST_SHARD_TAGS = ['{b}', '{f}'];
/** A group that may wait is watched for this many timeouts plus a second, during which it must not serve with a loss. */
const WAITING_TIMEOUTS = 3;
const ADMIN_COMMAND_INTERVAL_MS = 5000;

export class ServedTopology extends MemberTopology {
  private commandSentAtMs = -Infinity;

  build(scene: Scene): void {
    const { roster } = this;
    const { topology, faults } = this.plan;
    this.startMembers();
    // A founder that has lost its disk before anybody had copied it leaves a group without data, which waits for an operator.
    if (
      !this.formsInTime(scene) &&
      faults.some(({ kind, isFromStart }) => isFromStart && kind === 'replacement')
    )
      this.acceptLoss(scene);
    this.expectFormation(scene);
    const group = groupMachinesOf(topology);
    this.group.watch(group, machinesOf(topology).slice(group.length), roster.witnesses);
  }

  clients(scene: Scene): RunClient[] {
    const { roster } = this;
    const names = this.clientNames;
    // The first of several clients only reads.
    this.group.writers = names.slice(names.length > 1 ? 1 : 0);
    const direct = names.map((name): RunClient => {
      const process = this.world.virtualWorld.createProcess(name);
      if (roster.isCluster) return new ClusterClient(scene, process, roster.members, FIRST_SHARD_TAGS);
      return new MemberClient(scene, process, () => roster.members);
    });
    if (this.plan.hasLocalClients === true) this.startLocalClients(scene);
    return [...direct, ...this.furtherClients(scene, roster.isCluster ? FIRST_SHARD_TAGS : undefined)];
  }

  async endure(scene: Scene, steps: RunSteps): Promise<boolean> {
    const { group } = this;
    const { acceptsLoss, downAfterMs } = this.plan.topology;
    // A shutdown that a permanent fault blocks does not fail the run.
    void this.served.holdsWithin(() => this.injection?.findProblem() === null, group.outageLimitMs);
    const sinceMs = scene.nowMs;
    const hasServed = (): boolean => (scene.latestWrite?.sentMs ?? 0) > sinceMs;
    const findOutage = (): string | null => (hasServed() ? null : `no client can write${group.describe()}`);
    const isMissingOne = group.machines.some(({ isUp }) => !isUp);
    if (group.findMajority() !== null) {
      scene.emit('counted', `the table demands service: ${isMissingOne ? 'a member is down' : 'all run'}`);
      return steps.waitFor('majority-serves', () => (group.findMajority() === null ? null : findOutage()));
    }
    scene.emit('noted', 'the group may wait');
    scene.emit('counted', 'the table lets the group wait');
    const endMs = sinceMs + WAITING_TIMEOUTS * downAfterMs + 1000;
    if (!(await steps.waitFor('liveness', () => (hasServed() || scene.nowMs > endMs ? null : ''))))
      return false;
    if (hasServed() || !acceptsLoss || !group.mayAcceptLoss()) return true;
    return steps.waitFor('accept-loss', () => {
      if (!hasServed()) this.acceptLoss(scene);
      return findOutage();
    });
  }

  perform(procedure: Procedure, scene: Scene): boolean {
    return perform(new Steps(scene, this.group, this.roster), procedure);
  }

  /** Within the guarantees the operator does nothing, so a group that needs an operator violates `liveness`. */
  repair(scene: Scene): void {
    if (this.group.findMajority() === null && this.group.mayAcceptLoss()) this.acceptLoss(scene);
  }

  protected findServerProblem(): string | null {
    const { roster } = this;
    const size = roster.isCluster ? SHARD_SIZE : roster.members.length;
    for (let first = 0; first < roster.members.length; first += size) {
      const problem = findReplicationProblem(this.served, roster.members.slice(first, first + size));
      if (problem !== null) return problem;
    }
    return null;
  }

  /** The server that has acknowledged the latest write; before that any master of the clients' keys. */
  master(): string | null {
    const { served, group } = this;
    const masters = group.machines.filter(
      ({ name, isWitness }) => !isWitness && served.serverOf(name)?.replication.asReplica === null,
    );
    const active = masters.find(({ name }) => name === this.scene?.latestWrite?.server);
    return (active ?? masters.at(0) ?? group.machines[0]).name;
  }

  protected get group(): ServedGroup {
    const group = this.scene?.served ?? null;
    if (group === null) throw new Error('the run has not begun');
    return group;
  }

  /** Runs the command that a member's condition recommends, if there is one. */
  private acceptLoss(scene: Scene): void {
    const { served } = this;
    const conditions = this.roster.hosts.flatMap((host) => served.conditionsOf(host));
    const host = /vedette group accept-loss ([^:\s]+)/.exec(conditions.join('\n'))?.[1];
    if (scene.nowMs - this.commandSentAtMs < ADMIN_COMMAND_INTERVAL_MS) return;
    if (host === undefined) return this.discardCorruptFiles(scene);
    this.commandSentAtMs = scene.nowMs;
    scene.emit('repaired', 'accept-loss', host);
    this.group.recordAcceptedLoss(host);
    const refusal = served.adminCommand(host, 'accept-loss');
    if (refusal !== null) scene.emit('noted', `${host} refuses: ${refusal}`);
  }

  /**
   * While a member has corrupt files, no condition recommends `accept-loss`. The member's condition tells the operator to empty its
   * directory first.
   */
  private discardCorruptFiles(scene: Scene): void {
    const { served, group } = this;
    const corrupt = group.machines.find(
      ({ name, state }) =>
        state === 'empty' &&
        served
          .conditionsOf(name)
          .some((condition) => condition.startsWith(`${name}:${CLIENT_PORT} has corrupt files`)),
    );
    if (corrupt === undefined) return;
    this.commandSentAtMs = scene.nowMs;
    scene.emit('repaired', 'an empty folder for damaged files', corrupt.name);
    group.recordChange();
    served.loseDisk(corrupt.name);
    served.start(corrupt.name);
  }
}
