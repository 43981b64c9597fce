/**
 * Changes a setting as an operator's tool does: CONFIG SET and CONFIG REWRITE at one server after the other. It repeats
 * them until they succeed, and corrects every server that starts with another value.
 */
import { groupOf } from '../plan/server-names.js';
import type { Scene } from '../run/scene.js';
import type { SimulatedMember } from '../world/simulated-member.js';

const RETRY_MS = 200;

export interface SettingChange {
  readonly name: string;
  readonly value: string;
  /** The servers, in the order in which they get the value. Servers that join their group later get it, too. */
  readonly targets: readonly string[];
  /** The time between two servers. */
  readonly gapMs: number;
}

export class Settings {
  /** By name of a setting: its latest change. */
  private readonly wanted = new Map<string, SettingChange>();
  /** By name of a server: the changes that it has confirmed since its start. */
  private readonly confirmed = new Map<string, Set<SettingChange>>();

  constructor(private readonly scene: Scene) {
    scene.on('composed', ({ name }) => this.confirmed.set(name, new Set()));
    scene.on('started', (member) => {
      for (const change of this.changesFor(member)) this.applyAfter(0, member.name, change);
    });
  }

  change(change: SettingChange): void {
    this.wanted.set(change.name, change);
    const guests = this.scene.world.members
      .filter((member) => !change.targets.includes(member.name) && concerns(change, member))
      .map(({ name }) => name);
    [...change.targets, ...guests].forEach((name, index) =>
      this.applyAfter(index * change.gapMs, name, change),
    );
  }

  /** A setting that a server does not have yet; null: all servers have all settings. */
  findProblem(): string | null {
    for (const member of this.scene.world.members) {
      const open = this.changesFor(member).find((change) => !this.confirmed.get(member.name)?.has(change));
      if (open !== undefined) return `${member.name} has not taken ${open.name} ${open.value}`;
    }
    return null;
  }

  private changesFor(member: SimulatedMember): SettingChange[] {
    return [...this.wanted.values()].filter((change) => concerns(change, member));
  }

  private applyAfter(delayMs: number, server: string, change: SettingChange): void {
    const { virtualWorld } = this.scene.world;
    virtualWorld.scheduleAt(virtualWorld.nowMs + delayMs, null, () => this.apply(server, change));
  }

  private apply(server: string, change: SettingChange): void {
    const { world } = this.scene;
    const confirmed = this.confirmed.get(server);
    if (this.wanted.get(change.name) !== change || !world.runningNames.includes(server)) return;
    world.send(server, ['CONFIG', 'SET', change.name, change.value], (reply) => {
      const latest = this.wanted.get(change.name) ?? change;
      if (latest !== change) {
        // A command that was delayed may have overwritten the later value.
        this.confirmed.get(server)?.delete(latest);
        this.applyAfter(0, server, latest);
      } else if (reply !== 'OK' || !world.runningNames.includes(server)) {
        this.applyAfter(RETRY_MS, server, change);
      } else {
        this.scene.emit('setting-changed', server, change);
        world.send(server, ['CONFIG', 'REWRITE'], (rewritten) => {
          if (rewritten === 'OK') confirmed?.add(change);
          else this.applyAfter(RETRY_MS, server, change);
        });
      }
    });
  }
}

function concerns({ targets }: SettingChange, { kind, name }: SimulatedMember): boolean {
  return kind === 'server' && targets.some((target) => groupOf(target) === groupOf(name));
}
