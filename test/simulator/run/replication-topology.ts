/** Builds the servers of a plan without sentinels. An operator chooses the master. */
import type { LogLevel } from '../../../src/base/log/logger.js';
import { worldOptionsOf } from '../plan/knobs.js';
import type { ReplicationPlan } from '../plan/plan.js';
import type { WorkloadClient } from '../workload/client.js';
import { DirectClient } from '../workload/direct-client.js';
import { SERVER_PORT, SimulatedSentinels } from '../world/simulated-sentinels.js';
import type { Scene } from './scene.js';
import { FailoverOperator } from './failover-operator.js';
import { LossAcceptance } from './loss-acceptance.js';
import { addReplica, replicationProblem, startServers } from './servers.js';
import type { SimulatedTopology } from './topology.js';

const COORDINATED_TIMEOUT_MS = 3000;

export class SimulatedReplicationTopology implements SimulatedTopology {
  readonly world: SimulatedSentinels;
  readonly recoveryLimitMs = 90_000;
  private masterName = 'server-1';
  private readonly lossAcceptance: LossAcceptance;
  /** Null in plans of plain Redis. */
  private readonly operator: FailoverOperator | null;

  constructor(
    private readonly plan: ReplicationPlan,
    private readonly logLevel: LogLevel,
  ) {
    const { splitsChunks, durability } = plan;
    this.lossAcceptance = new LossAcceptance(durability);
    this.world = new SimulatedSentinels(worldOptionsOf(plan));
    this.world.virtualWorld.network.splitChunks = splitsChunks;
    this.world.usesNames = plan.hasNames === true;
    this.operator =
      plan.durability === undefined
        ? null
        : new FailoverOperator(this.world, 'server-1', plan.trials !== undefined);
  }

  build(): void {
    startServers(this.world, this.plan, this.logLevel);
    this.world.untilHolds(() => replicationProblem(this.world, 'server-1') === null);
    this.operator?.start();
  }

  clients(scene: Scene): WorkloadClient[] {
    return Array.from({ length: this.plan.workload.clients }, (_, index) => {
      const process = this.world.virtualWorld.createProcess(`client-${index + 1}`);
      return new DirectClient(
        scene,
        process,
        () => this.master(),
        () => this.world.runningNames,
      );
    });
  }

  master(): string {
    return this.operator?.masterName ?? this.masterName;
  }

  /** A coordinated failover: the master switches over to a replica. The operator watches the replica until it is master. */
  manualFailover(target: string): void {
    const { world } = this;
    const masterName = this.master();
    if (target === masterName || !world.runningNames.includes(masterName)) return;
    const to = ['TO', world.hostOf(target), SERVER_PORT];
    world.send(masterName, ['FAILOVER', ...to, 'TIMEOUT', COORDINATED_TIMEOUT_MS], (reply) => {
      if (reply === 'OK') this.watchSwitchover(target, COORDINATED_TIMEOUT_MS * 2);
    });
  }

  promote(target: string): void {
    const { operator, world } = this;
    if (operator !== null) {
      operator.promote(target);
      return;
    }
    if (!world.member(target).isRunning) return;
    this.masterName = target;
    this.sendCommand(target, ['REPLICAOF', 'NO', 'ONE']);
    for (const { name } of world.members) if (name !== target) this.follow(name, target);
  }

  addReplica(name: string): void {
    addReplica(this.world, this.plan, { name, master: this.master(), logLevel: this.logLevel });
  }

  moveReplica(): void {
    throw new Error('only a cluster has several masters');
  }

  moveSlot(): void {
    throw new Error('only a cluster has slots');
  }

  moveSlotsAtomically(): void {
    throw new Error('only a cluster has slots');
  }

  /** Reapplies the current roles to members that missed the commands. The operator of a durable group does so continuously. */
  repair(scene: Scene): void {
    if (this.operator !== null) {
      const chosen = this.lossAcceptance.choose(scene, this.world.members);
      if (chosen !== null) this.operator.acceptLoss(chosen);
      return;
    }
    const { masterName, world } = this;
    scene.emit('repaired', 'roles ordered again', masterName);
    if (world.member(masterName).dataService?.replication.asReplica !== null) {
      this.sendCommand(masterName, ['REPLICAOF', 'NO', 'ONE']);
    }
    for (const { name } of world.members) if (name !== masterName) this.follow(name, masterName);
  }

  findProblem(): string | null {
    return replicationProblem(this.world, this.master());
  }

  private watchSwitchover(target: string, leftMs: number): void {
    const { virtualWorld } = this.world;
    if (leftMs <= 0) return;
    virtualWorld.scheduleAt(virtualWorld.nowMs + 50, null, () => {
      const service = this.world.member(target).dataService;
      if (service !== null && service.replication.isMaster) this.masterIs(target);
      else this.watchSwitchover(target, leftMs - 50);
    });
  }

  private masterIs(name: string): void {
    if (this.operator === null) this.masterName = name;
    else this.operator.masterName = name;
  }

  private follow(name: string, master: string): void {
    this.sendCommand(name, ['REPLICAOF', this.world.hostOf(master), SERVER_PORT]);
  }

  private sendCommand(name: string, args: readonly (string | number)[]): void {
    if (!this.world.member(name).isRunning) return;
    this.world.send(name, args, () => undefined);
    this.world.send(name, ['CONFIG', 'REWRITE'], () => undefined);
  }
}
