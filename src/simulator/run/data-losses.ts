/**
 * Which data nodes have lost data, and whether another one may lose them now.
 *
 * A durable group promises that any `acknowledgements` of its nodes may be lost at a time. A node whose process has ended
 * counts as lost, whatever its disk holds, until the group's record names it again. So the next fault comes as early as
 * the promise allows it.
 */
import type { VirtualProcess } from '../../platform/virtual/index.js';
import type { Durability } from '../plan/plan.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { isRecovered } from './leadership.js';
import type { Scene } from './scene.js';

/** A shutdown waits up to ten seconds for replicas. */
const SHUTDOWN_MS = 11_000;

export class DataLosses {
  private readonly lost = new Map<string, SimulatedMember>();
  /** Processes that may end at any moment, with the time until which that is expected. */
  private readonly expectedEnds = new Map<VirtualProcess, number>();
  /** More nodes have lost their data at once than the servers promise to survive. */
  isPromiseExceeded = false;
  /** Every server was a member at the same time. Before that there is no group that could survive a loss. */
  private hasFormed = false;

  constructor(
    private readonly scene: Scene,
    private readonly durability: Durability,
  ) {
    scene.on('ending', (member) => {
      if (member.kind === 'server') this.add(member);
    });
  }

  /** Whether the promise covers the loss of these servers now. */
  allows(names: readonly string[]): boolean {
    if (this.durability.exceedsPromise || this.durability.acknowledgements === 0) return true;
    this.hasFormed ||= this.scene.dataServers.every(({ member }) => isRecovered(this.scene, member));
    if (!this.hasFormed) return false;
    this.forgetRecovered();
    const together = new Set([...this.lost.keys(), ...this.endingNames(), ...names]);
    return names.every((name) => this.countIn(groupOf(name), together) <= this.durability.acknowledgements);
  }

  /** The server has no data of its group now. */
  add(member: SimulatedMember): void {
    this.forgetRecovered();
    this.lost.set(member.name, member);
    const { acknowledgements } = this.durability;
    // Plain servers promise nothing. Everything that they lose is to be seen.
    if (
      acknowledgements > 0 &&
      this.countIn(groupOf(member.name), new Set(this.lost.keys())) > acknowledgements
    )
      this.isPromiseExceeded = true;
  }

  /** The server's process may end soon, so it counts as lost already. */
  expectEnd({ kind, process }: SimulatedMember, withinMs = SHUTDOWN_MS): void {
    if (kind === 'server') this.expectedEnds.set(process, this.scene.nowMs + withinMs);
  }

  private endingNames(): string[] {
    return [...this.expectedEnds]
      .filter(([{ isAlive }, untilMs]) => isAlive && untilMs > this.scene.nowMs)
      .map(([{ name }]) => name);
  }

  private countIn(group: string, names: ReadonlySet<string>): number {
    return [...names].filter((name) => groupOf(name) === group).length;
  }

  private forgetRecovered(): void {
    for (const [name, member] of this.lost) if (isRecovered(this.scene, member)) this.lost.delete(name);
  }
}

/** In a cluster `m2` and `r2-1` belong to one shard; other servers all belong to one group. */
function groupOf(name: string): string {
  return /^[mr](\d+)/.exec(name)?.[1] ?? '';
}
