/**
 * One node of a cluster: wires up the components in this directory, starts and stops them, and runs their due work.
 *
 * There is no periodic tick. After every event (a message, a closed link, a command) all due work runs at the end of the same turn of the
 * event loop, and again at the earliest deadline.
 */
import type { DirectiveName } from '../base/config/directives/index.js';
import type { Connection } from '../base/platform/platform.js';
import { SteadyClock } from '../base/platform/steady-clock.js';
import type { Persistence } from '../engine/persistence/persistence.js';
import type { Replication } from '../replication/replication.js';
import { BeforeRepliesRank } from '../engine/server/before-replies.js';
import type { Server } from '../engine/server/server.js';
import { Bus, type BusHandler } from './bus/bus.js';
import type { BusLink } from './bus/link.js';
import { BusListeners } from './bus/listening.js';
import type { ClusterActions } from './cluster-actions.js';
import type { FailoverEventPublisher } from './events.js';
import type { Lineage } from './lineage.js';
import { NodeContext } from './node-context.js';
import { createNodeParts, type NodeParts } from './node-parts.js';
import { formatNodesFile } from './nodes-file/codec.js';
import { ANNOUNCED, type OpenedNodes } from './nodes-file/opening.js';
import { NodesLock } from './nodes-file/lock.js';
import { NodesStore } from './nodes-file/store.js';
import { ReplicaMigration } from './replica-migration.js';
import type { ForcedSlots } from './shard-elections/forced-slots.js';
import type { KnownNode } from './view/node.js';
import { slotOwnerAtShutdown } from './shutdown-options.js';
import type { ClusterView } from './view/cluster-view.js';
import type { SlotSet } from './view/slots.js';
import { WorkScheduler } from './work-scheduler.js';

export interface ClusterParts {
  readonly server: Server;
  readonly replication: Replication;
  readonly persistence: Persistence;
  readonly nodes: OpenedNodes;
}

/** Directives whose change can make a deadline earlier. */
const RULES: readonly DirectiveName[] = [
  'cluster-node-timeout',
  'cluster-ping-interval',
  'cluster-forget-timeout',
  'cluster-down-when-refused',
  'cluster-election-delay',
  'cluster-require-full-coverage',
  'cluster-replica-validity-factor',
  'cluster-allow-replica-migration',
  'cluster-migration-barrier',
  'cluster-replace-unwritable-master',
  'min-replicas-to-acknowledge',
  'repl-ping-replica-period',
];

export class Cluster implements BusHandler {
  readonly view: ClusterView;
  readonly store: NodesStore;
  readonly bus: Bus;
  readonly replication: Replication;
  private readonly server: Server;
  private readonly context: NodeContext;
  private readonly scheduler: WorkScheduler;
  private readonly listeners: BusListeners;
  private readonly lock: NodesLock;
  private readonly parts: NodeParts;
  private readonly migration: ReplicaMigration;
  private readonly busPort: number;
  private hasLock = false;

  constructor({ server, replication, persistence, nodes }: ClusterParts) {
    const { platform, log, config } = server;
    const { timers, disk } = platform;
    const { view, path, isNew } = nodes;
    this.server = server;
    this.replication = replication;
    this.view = view;
    this.busPort = nodes.busPort;
    this.store = new NodesStore({
      path,
      content: () => formatNodesFile(view),
      disk,
      timers,
      log,
      onFailure: () => server.exitAtDiskError(),
    });
    const clock = new SteadyClock(platform.clock);
    const context = new NodeContext(view, this.store, log, config, clock);
    this.context = context;
    this.scheduler = new WorkScheduler(platform, clock, () => this.runDue());
    this.bus = new Bus({
      buffers: server.buffers,
      network: server.tls.clusterNetwork,
      timers,
      nowMs: () => context.nowMs,
      sourceAddress: () => context.values['bind-source-addr'],
      sendLimitBytes: () => context.values['cluster-link-sendbuf-limit'],
      keepAliveSeconds: () => Math.max(1, Math.floor((2 * context.nodeTimeoutMs) / 1000)),
      secrets: {
        hash: platform.hash,
        random: platform.random,
        accepted: () => context.values['cluster-bus-secrets'].match(/[^,]+/g) ?? [],
        areOptional: () => context.values['cluster-bus-secrets-optional'],
      },
      handler: this,
    });
    this.listeners = new BusListeners(platform.network, config, log, server.tls.forNodes);
    this.lock = new NodesLock(platform.network, path, log);
    const { bus, scheduler } = this;
    this.parts = createNodeParts({ server, replication, persistence, context, bus, scheduler, isNew });
    this.migration = new ReplicaMigration(context, this.parts, replication);
    this.register();
  }

  /** The interface for the CLUSTER commands. */
  get actions(): ClusterActions {
    return this.parts.actions;
  }

  get forcedSlots(): ForcedSlots {
    return this.parts.forcedSlots;
  }

  /** The shard's slots according to this replica's replicated data; null on a master, and without shard elections. */
  get replicatedSlots(): SlotSet | null {
    return this.view.myself.isMaster ? null : this.parts.committedSlots.slots;
  }

  get events(): FailoverEventPublisher {
    return this.parts.events;
  }

  /** Called when this node has become a replica or a master. */
  roleChanged(): void {
    this.parts.shardRole.roleChanged();
    this.parts.confirmation.roleChanged();
    this.parts.disputes.clear();
    this.parts.slotMigrations.roleChanged();
  }

  get lineage(): Lineage {
    return this.parts.lineage;
  }

  private register(): void {
    const { server, scheduler } = this;
    server.beforeReplies.add(BeforeRepliesRank.ManualFailover, () => {
      if (this.parts.manualFailover.checkOffset()) scheduler.wake();
      this.parts.confirmation.check();
      this.parts.slotMigrations.check();
    });
    server.clusterUsage = () => this.connectionUsage();
    this.replication.clusterNode = {
      id: () => this.view.myself.id,
      judgeMaster: (id) => this.parts.role.judgeMaster(id),
      masterId: () => this.view.myself.master?.id ?? '',
      hasOtherShardData: () => this.view.datasetShardId !== null,
      failoverOutlook: () => {
        const { master, neverFailsOver } = this.view.myself;
        return neverFailsOver || master === null || master.slots.size === 0 ? 'impossible' : 'possible';
      },
      follow: (leader) => this.parts.shardRole.followAddress(leader),
      promote: () => this.parts.shardRole.promote(),
    };
    this.replication.handOverWay = this.parts.handOver;
    server.shutdown.addParticipant(slotOwnerAtShutdown(this.view, server.log));
    // nodes.conf must not be written before its lock is held. `start` writes it after taking the lock.
    server.config.follow(ANNOUNCED, () => {
      if (this.hasLock) this.store.save();
    });
    server.config.follow(['cluster-bus-secrets', 'cluster-bus-secrets-optional'], () =>
      this.bus.onSecretsChanged(),
    );
    server.config.follow([...ANNOUNCED, ...RULES], () => scheduler.wake());
  }

  private connectionUsage(): { readonly connections: number; readonly memoryBytes: number } {
    let memoryBytes = 0;
    for (const link of this.bus.links()) memoryBytes += link.bufferedBytes + link.heldBytes;
    return { connections: (this.view.nodeCount - 1) * 2, memoryBytes };
  }

  /**
   * Joins the cluster, after the dataset has been loaded.
   * @param done receives null, or the error to log if the node cannot start
   */
  start(done: (problem: string | null) => void): void {
    this.lock.take((problem) => {
      this.hasLock = problem === null;
      // Write nodes.conf now, because otherwise a node that cannot write it would start and then exit at the first change.
      const refusal = problem === null ? this.store.saveNow() : null;
      if (refusal !== null) done(`Fatal: can't update cluster config file. (${refusal})`);
      else if (problem !== null) done(problem);
      else this.join(done);
    });
  }

  private join(done: (problem: string | null) => void): void {
    const accept = (connection: Connection): void => this.bus.accept(connection);
    this.listeners.start(this.busPort, accept, (problem) => {
      if (problem === null) {
        this.parts.standstill.update();
        this.parts.committedSlots.start();
        this.parts.shardRole.start();
        this.parts.recalledSlots.start();
        this.parts.slotMigrations.start();
        for (const node of this.view.nodes) if (node !== this.view.myself) this.bus.connect(node);
        this.scheduler.start();
      }
      done(problem);
    });
  }

  /** Leaves the bus. Messages that are waiting for a write of nodes.conf are dropped. */
  close(): void {
    this.scheduler.close();
    this.parts.standstill.close();
    this.listeners.close();
    this.bus.close();
    this.parts.deadMasters.close();
    this.parts.openSlots.close();
    this.parts.disputes.clear();
    this.store.close();
    this.lock.release();
  }

  onConnected(link: BusLink): void {
    if (link.node !== null && this.parts.search.isNeedless(link)) this.bus.drop(link.node);
    else if (link.node !== null) {
      this.parts.deadMasters.evidenceOf(link.node).accepted();
      this.parts.messenger.sendFirstMessage(link, link.node);
    }
    this.scheduler.wake();
  }

  onMessage(link: BusLink, bytes: Buffer): void {
    this.server.beginTurn();
    this.parts.receiver.receive(link, bytes);
    this.scheduler.wake();
  }

  onGarbage(link: BusLink): void {
    this.parts.receiver.receiveGarbage(link);
  }

  onLinkBroken(node: KnownNode, error: Error | null): void {
    this.parts.detector.linkBroken(node, error);
    this.scheduler.wake();
  }

  quickRetryMs(node: KnownNode): number | null {
    return this.parts.deadMasters.quickRetryMs(node);
  }

  mayRetrySlowly({ membership, shardId, health }: KnownNode): boolean {
    return (
      this.view.electsInShard &&
      membership === 'member' &&
      (shardId !== this.view.myself.shardId || health !== 'alive')
    );
  }

  /** Runs the due work of all components. Returns the next deadline. */
  private runDue(): number {
    this.server.beginTurn();
    const { nowMs } = this.context;
    const { detector, membership, lostNodes, manualFailover, state, standstill, candidate, handOver } =
      this.parts;
    const detectorMs = detector.runDue(nowMs);
    const membershipMs = Math.min(
      membership.runDue(nowMs),
      lostNodes.runDue(nowMs),
      this.parts.search.runDue(nowMs),
    );
    const manualFailoverMs = manualFailover.runDue(nowMs);
    const disputesMs = this.parts.disputes.runDue(nowMs);
    this.parts.shardRole.runDue();
    const openSlotsMs = this.parts.openSlots.runDue(nowMs);
    const stateMs = state.update();
    standstill.update();
    standstill.settleReplies();
    const candidateMs = candidate.runDue(nowMs);
    const handOverMs = handOver.runDue(nowMs);
    const migrationMs = this.migration.run(nowMs);
    const broadcastMs = this.parts.messenger.runDue(nowMs);
    // This code already runs at the end of a turn, so without an explicit flush the bus would write one turn later.
    this.bus.flush();
    this.server.scheduleTurnEnd();
    return Math.min(
      detectorMs,
      membershipMs,
      manualFailoverMs,
      disputesMs,
      openSlotsMs,
      stateMs,
      candidateMs,
      handOverMs,
      migrationMs,
      broadcastMs,
    );
  }
}
