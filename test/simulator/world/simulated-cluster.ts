/** A cluster in a simulated world: its formation, and the views of its nodes. It contains no faults and no checks. */
import type { KnownNode } from '../../../src/cluster/view/node.js';
import type { Slot } from '../../../src/cluster/view/slots.js';
import { SLOT_COUNT } from '../../../src/base/resp/key-slot.js';
import type { FailoverEvent } from '../../../src/failover/events.js';
import type { LogLevel } from '../../../src/base/log/logger.js';
import type { WorldOptions } from '../../../src/base/platform/virtual/index.js';
import type { MemberDefinition } from './simulated-member.js';
import { SimulatedWorld } from './simulated-world.js';

export const NODE_PORT = 6379;
export const BUS_PORT = NODE_PORT + 10_000;
const DEFAULT_LIMIT_MS = 60_000;
const MEET_AGAIN_MS = 10_000;

/** A failover event that a node emitted. */
export interface ReportedEvent {
  readonly atMs: number;
  readonly by: string;
  readonly event: FailoverEvent;
}

export interface NodeOptions {
  /** Further lines of the configuration file. */
  readonly directives?: readonly string[];
  readonly logLevel?: LogLevel;
  readonly clock?: MemberDefinition['clock'];
}

export class SimulatedCluster extends SimulatedWorld {
  /** All failover events of the nodes, in order. */
  readonly reportedEvents: ReportedEvent[] = [];

  constructor(options: WorldOptions = {}) {
    super(options);
    this.onComposed.push(({ name }, service) => {
      if (!('cluster' in service)) return;
      service.cluster?.events.on('failover', (event) => {
        this.reportedEvents.push({ atMs: this.nowMs, by: name, event });
      });
    });
  }

  /** Starts a node that knows no other node. */
  startNode(name: string, options: NodeOptions = {}): void {
    const lines = [
      `port ${NODE_PORT}`,
      'bind *',
      'protected-mode no',
      'save ""',
      'repl-diskless-sync-delay 0',
      'enable-debug-command yes',
      'cluster-enabled yes',
      `cluster-config-file /${name}/nodes.conf`,
      'cluster-node-timeout 1000',
      ...(this.usesNames ? [`cluster-announce-ip ${name}`] : []),
      ...(options.directives ?? []),
    ];
    const { logLevel, clock } = options;
    this.add({ name, kind: 'server', port: NODE_PORT, lines, logLevel, clock });
  }

  /**
   * Forms a cluster of the running nodes: the masters share the slots, and each replica follows its master.
   * @param replicas names of replicas with the names of their masters
   */
  form(masters: readonly string[], replicas: ReadonlyMap<string, string>): void {
    this.introduce();
    masters.forEach((name, index) => {
      const first = Math.floor((SLOT_COUNT * index) / masters.length);
      this.assign(name, first, Math.floor((SLOT_COUNT * (index + 1)) / masters.length) - 1);
    });
    for (const [replica, master] of replicas) this.replicate(replica, master);
    this.untilReady();
  }

  /** The id of a running node. */
  id(name: string): string {
    return this.cluster(name).view.myself.id;
  }

  /** The entry of a node in the view of another node. */
  seen(by: string, name: string): KnownNode {
    const { view } = this.cluster(by);
    if (by === name) return view.myself;
    for (const node of view.nodes) {
      if (this.nameOf(node.host) === name && node !== view.myself && node.membership === 'member')
        return node;
    }
    throw new Error(`${by} does not know ${name}`);
  }

  meet(by: string, whom: string): void {
    this.cluster(by).actions.meet(this.address(whom), NODE_PORT, BUS_PORT);
  }

  /** All nodes meet the first one, learn the others by gossip, and get different epochs. */
  introduce(): void {
    const names = this.runningNames;
    const [first, ...others] = names;
    for (const name of others) this.meet(first, name);
    let requestedAtMs = this.nowMs;
    this.untilAgreed(() => {
      if (names.every((name) => this.knows(name, names.length))) return true;
      // A node that started slowly may have missed the first MEET, and a handshake expires soon. So the operator
      // repeats it.
      if (this.nowMs - requestedAtMs >= MEET_AGAIN_MS) {
        requestedAtMs = this.nowMs;
        for (const name of others) if (!this.isKnown(first, name)) this.meet(first, name);
      }
      return false;
    });
    this.untilAgreed(() => {
      const epochs = names.map((name) => this.cluster(name).view.myself.configEpoch);
      return new Set(epochs).size === epochs.length;
    });
  }

  assign(name: string, first: number, last: number): void {
    const { view } = this.cluster(name);
    const slots: Slot[] = [];
    for (let slot = first; slot <= last; slot++) slots.push(slot as Slot);
    this.cluster(name).actions.assignSlots(slots, view.myself);
  }

  replicate(replica: string, master: string): void {
    this.cluster(replica).actions.replicate(this.seen(replica, master));
  }

  /** Waits until all nodes agree on owners and roles, all replicas are connected, and the cluster serves. */
  untilReady(limitMs = DEFAULT_LIMIT_MS): void {
    this.untilAgreed(() => this.isConverged(), limitMs);
    // Lets messages of the formation arrive.
    this.advance(200);
  }

  isConverged(): boolean {
    const names = this.runningNames;
    const viewTexts = new Set(names.map((name) => this.describeView(name)));
    return (
      viewTexts.size === 1 &&
      names.every((name) => {
        const { view, replication } = this.cluster(name);
        return view.isServing && replication.asReplica?.link.isUp !== false;
      })
    );
  }

  /** The roles and slot owners in one node's view, as text. */
  describeView(name: string): string {
    return [...this.cluster(name).view.nodes]
      .map((node) => {
        const master = node.master === null ? '-' : this.nameOf(node.master.host);
        return `${this.nameOf(node.host)} ${node.role} ${master} ${node.health} ${node.slots.size} ${node.effectiveConfigEpoch}`;
      })
      .sort()
      .join('\n');
  }

  /** As {@link untilHolds}. The error shows the views of all nodes. */
  protected untilAgreed(condition: () => boolean, limitMs = DEFAULT_LIMIT_MS): void {
    this.untilHolds(condition, limitMs, () =>
      this.runningNames.map((name) => this.describeView(name)).join('\n\n'),
    );
  }

  private isKnown(by: string, name: string): boolean {
    return [...this.cluster(by).view.nodes].some(({ host }) => this.nameOf(host) === name);
  }

  private knows(name: string, count: number): boolean {
    const { view, bus } = this.cluster(name);
    const nodes = [...view.nodes];
    return (
      nodes.length === count &&
      nodes.every((node) => node === view.myself || (node.membership === 'member' && bus.isConnectedTo(node)))
    );
  }
}
