/**
 * A cluster of nodes on virtual machines. The nodes run the same code as the executables. The test controls the
 * network, the disks and the clock.
 */
import type { Slot } from '../../src/cluster/view/slots.js';
import type { FailoverEvent } from '../../src/failover/events.js';
import type { WorldOptions } from '../../src/base/platform/virtual/index.js';
import { NODE_PORT, SimulatedCluster, type ReportedEvent } from '../simulator/world/simulated-cluster.js';

export { BUS_PORT } from '../simulator/world/simulated-cluster.js';
export const PORT = NODE_PORT;

export class ClusterWorld extends SimulatedCluster {
  /**
   * A cluster of masters `m1`, `m2`... Replicas of m1 are `r1-1`, `r1-2`...
   * @param replicas the number of replicas of each master
   */
  static of(
    masters: number,
    replicas: number,
    directives: readonly string[] = [],
    options: WorldOptions = {},
  ): ClusterWorld {
    const cluster = new ClusterWorld(options);
    const masterNames = range(masters).map((i) => `m${i}`);
    const mastersOfReplicas = new Map<string, string>();
    for (const name of masterNames) cluster.start(name, directives);
    for (const i of range(masters)) {
      for (const j of range(replicas)) {
        mastersOfReplicas.set(`r${i}-${j}`, `m${i}`);
        cluster.start(`r${i}-${j}`, directives);
      }
    }
    cluster.form(masterNames, mastersOfReplicas);
    return cluster;
  }

  get names(): string[] {
    return this.runningNames;
  }

  start(name: string, directives: readonly string[] = []): void {
    this.startNode(name, { directives, logLevel: 'debug' });
  }

  /** Separates these nodes from all others. */
  isolate(...names: readonly string[]): void {
    this.virtualWorld.network.partition(names);
  }

  heal(): void {
    this.virtualWorld.network.heal();
  }

  /** The same as {@link untilReady} for the running nodes, when all of them have marked a dead node as failed. */
  untilReadyAfterLoss(dead: string, limitMs?: number): void {
    this.untilAgreed(
      () => this.isConverged() && this.names.every((name) => this.seen(name, dead).health === 'failed'),
      limitMs,
    );
  }

  /** All nodes that claim to be the master of a slot. */
  claimants(slot: number): string[] {
    return this.names.filter((name) => {
      const { view } = this.cluster(name);
      return view.myself.isMaster && view.myself.slots.has(slot as Slot);
    });
  }

  linesOf(name: string): string[] {
    return this.processOf(name).output;
  }

  hasLine(name: string, text: string): boolean {
    return this.linesOf(name).some((line) => line.includes(text));
  }

  /** The text of a node's nodes.conf. */
  file(name: string): string {
    return this.processOf(name).disk.readFileSync(`/${name}/nodes.conf`).toString('latin1');
  }

  /** Events of one kind, in order. */
  eventsOf<Kind extends FailoverEvent['kind']>(kind: Kind, sinceMs = 0): ReportedEvent[] {
    return this.reportedEvents.filter(({ event, atMs }) => event.kind === kind && atMs >= sinceMs);
  }

  /** The nodes that were elected in each epoch. */
  winners(): Map<bigint, Set<string>> {
    const winners = new Map<bigint, Set<string>>();
    for (const { event, by } of this.reportedEvents) {
      if (event.kind !== 'elected') continue;
      winners.set(event.electedEpoch, (winners.get(event.electedEpoch) ?? new Set()).add(by));
    }
    return winners;
  }
}

function range(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index + 1);
}
