/** Turns the targets of a fault into names of members. A target is a name, or a role such as {@link MASTER}. */
import type { SeededRandom } from '../../platform/virtual/index.js';
import type { Scene } from '../run/scene.js';
import { MASTER, SNAPSHOTTING, SYNCHRONISING } from './fault.js';

export class TargetNames {
  private readonly random: SeededRandom;
  private snapshotting: string | null = null;

  /** @param master returns the name of the present master; null: there is no master */
  constructor(
    private readonly scene: Scene,
    private readonly master: () => string | null,
  ) {
    this.random = scene.world.virtualWorld.randomFor('faults');
    scene.on('snapshot', ({ name }) => (this.snapshotting = name));
  }

  /** A role that no member has now stands for any server. */
  nameOf(target: string): string {
    switch (target) {
      case MASTER:
        return this.master() ?? this.anyServer();
      case SNAPSHOTTING:
        return this.snapshotting ?? this.anyServer();
      case SYNCHRONISING:
        return this.synchronising() ?? this.anyServer();
      default:
        return target;
    }
  }

  namesOf(targets: readonly string[]): string[] {
    return targets.map((target) => this.nameOf(target));
  }

  private synchronising(): string | undefined {
    return this.scene.dataServers.find(({ service }) => service.replication.role?.link.isUp === false)?.member
      .name;
  }

  private anyServer(): string {
    const servers = this.scene.world.members.filter(({ kind }) => kind === 'server');
    return servers[this.random.integer(servers.length)].name;
  }
}
