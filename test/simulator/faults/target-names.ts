/** Turns the targets of a fault into names of members. A target is a name, or a role such as {@link MASTER}. */
import type { SeededRandom } from '../../../src/base/platform/virtual/index.js';
import { OPERATOR_PROGRAM } from '../run/failover-operator.js';
import type { Scene } from '../run/scene.js';
import {
  ACTIVE_MASTER,
  DECIDERS,
  MASTER,
  MAX_REPLICAS,
  MOVE_SOURCE,
  MOVE_TARGET,
  ONE_DECIDER,
  ONE_REPLICA,
  REPLICAS,
  REWINDING,
  SNAPSHOTTING,
  SYNCHRONIZING,
} from './fault.js';

export class TargetNames {
  private readonly random: SeededRandom;
  private snapshotting: string | null = null;
  private rewinding: string | null = null;
  private move: { readonly source: string; readonly target: string } | null = null;

  /** @param master returns the name of the present master; null: there is no master */
  constructor(
    private readonly scene: Scene,
    private readonly master: () => string | null,
  ) {
    this.random = scene.world.virtualWorld.randomFor('faults');
    scene.on('snapshot', ({ name }) => (this.snapshotting = name));
    scene.on('slots-leaving', (source, target) => (this.move = { source, target }));
    scene.on('rewinding', ({ name }) => (this.rewinding = name));
  }

  /** If no member has a role now, it stands for the master. Without a master, that is any server. */
  nameOf(target: string): string {
    switch (target) {
      case MASTER:
        return this.master() ?? this.anyServer();
      case ACTIVE_MASTER:
        return this.scene.latestWrite?.server ?? this.nameOf(MASTER);
      case ONE_REPLICA:
        return this.replicas().at(0) ?? this.nameOf(ACTIVE_MASTER);
      case ONE_DECIDER:
        return this.deciders().at(0) ?? this.nameOf(ACTIVE_MASTER);
      case SNAPSHOTTING:
        return this.snapshotting ?? this.nameOf(ACTIVE_MASTER);
      case REWINDING:
        return this.rewinding ?? this.nameOf(ACTIVE_MASTER);
      case MOVE_SOURCE:
        return this.move?.source ?? this.nameOf(MASTER);
      case MOVE_TARGET:
        return this.move?.target ?? this.nameOf(MASTER);
      case SYNCHRONIZING:
        return this.synchronizing() ?? this.nameOf(ACTIVE_MASTER);
      default:
        return target;
    }
  }

  namesOf(targets: readonly string[]): string[] {
    return targets.flatMap((target) => {
      if (target === REPLICAS) return this.replicas();
      if (target === MAX_REPLICAS) return this.replicas().slice(0, -1);
      return target === DECIDERS ? this.deciders() : [this.nameOf(target)];
    });
  }

  private replicas(): string[] {
    const { world, dataServers } = this.scene;
    const master = this.nameOf(ACTIVE_MASTER);
    return dataServers
      .filter(({ service }) => world.nameOf(service.replication.asReplica?.link.host ?? '') === master)
      .map(({ member }) => member.name);
  }

  private deciders(): string[] {
    const { world, plan } = this.scene;
    if (plan.kind === 'replication') return [OPERATOR_PROGRAM];
    const master = this.nameOf(ACTIVE_MASTER);
    return world.members
      .filter(({ kind, dataService }) => kind === 'sentinel' || dataService?.cluster?.view.myself.isMaster)
      .map(({ name }) => name)
      .filter((name) => name !== master);
  }

  private synchronizing(): string | undefined {
    return this.scene.dataServers.find(({ service }) => service.replication.asReplica?.link.isUp === false)
      ?.member.name;
  }

  private anyServer(): string {
    const servers = this.scene.world.members.filter(({ kind }) => kind === 'server');
    return servers[this.random.integer(servers.length)].name;
  }
}
