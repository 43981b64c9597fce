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
import type { ClusterNode } from '../replication/ports.js';
import type { NodePort } from './register-commands.js';
import { lacksVoters } from './rules/cluster-state-evaluator.js';
import { shardAddresses } from './view/ports.js';
import type { Replication } from '../replication/replication.js';
import { BeforeRepliesRank } from '../engine/server/pre-reply-hooks.js';
import type { Server } from '../engine/server/server.js';
import { Bus, type BusHandler } from './bus/bus.js';
import type { BusLink } from './bus/link.js';
import { BusListeners } from './bus/bus-listeners.js';
import type { ClusterActions } from './cluster-actions.js';
import { peerAndMaster, type FailoverEventPublisher } from './events/failover-event-publisher.js';
import type { DatasetLineage } from './elections/dataset-lineage.js';
import { NodeContext } from './node-context.js';
import { createNodeComponents, type NodeComponents } from './node-components.js';
import { formatNodesFile } from './nodes-file/codec.js';
import { ANNOUNCE_DIRECTIVES, type OpenedNodesFile } from './nodes-file/open-nodes-file.js';
import { NodesLock } from './nodes-file/lock.js';
import { NodesStore } from './nodes-file/store.js';
import { ReplicaMigration } from './membership/replica-migration.js';
import type { ForcedSlotAssignment } from './shard-elections/forced-slot-assignment.js';
import type { KnownNode } from './view/node.js';
import type { ClusterView } from './view/cluster-view.js';
import type { SlotSet } from './view/slots.js';
import { WorkScheduler } from './work-scheduler.js';
import type { Logger } from '../base/log/logger.js';
import type { ShutdownParticipant } from '../engine/server/shutdown.js';

export interface ClusterDependencies {
  readonly server: Server;
  readonly replication: Replication;
  readonly persistence: Persistence;
  readonly nodes: OpenedNodesFile;
}

/** Directives whose change can make a deadline earlier. */
const SCHEDULING_DIRECTIVES: readonly DirectiveName[] = [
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
  private readonly components: NodeComponents;
  private readonly migration: ReplicaMigration;
  private readonly busPort: number;
  private hasLock = false;

  constructor({ server, replication, persistence, nodes }: ClusterDependencies) {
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
      log,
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
    this.components = createNodeComponents({
      server,
      replication,
      persistence,
      context,
      bus,
      scheduler,
      isNew,
    });
    this.migration = new ReplicaMigration(context, this.components, replication);
    this.register();
  }

  get actions(): ClusterActions {
    return this.components.actions;
  }

  get forcedSlots(): ForcedSlotAssignment {
    return this.components.forcedSlots;
  }

  /** The shard's slots according to this replica's replicated data; null on a master, and without shard elections. */
  get replicatedSlots(): SlotSet | null {
    return this.view.myself.isMaster ? null : this.components.committedSlots.slots;
  }

  get events(): FailoverEventPublisher {
    return this.components.events;
  }

  roleChanged(): void {
    this.components.shardRole.roleChanged();
    this.components.commitWaiter.roleChanged();
    this.components.claimConflicts.clear();
    this.components.slotMigrations.roleChanged();
  }

  get lineage(): DatasetLineage {
    return this.components.lineage;
  }

  private register(): void {
    const { server, scheduler } = this;
    server.beforeReplies.add(BeforeRepliesRank.ManualFailover, () => {
      if (this.components.manualFailover.checkOffset()) scheduler.wake();
      this.components.commitWaiter.check();
      this.components.slotMigrations.check();
    });
    this.replication.portTable.install('cluster', this.replicationPort());
    server.shutdown.addParticipant(slotOwnerAtShutdown(this.view, server.log));
    // nodes.conf must not be written before its lock is held. `start` writes it after taking the lock.
    server.config.follow(ANNOUNCE_DIRECTIVES, () => {
      if (this.hasLock) this.store.save();
    });
    server.config.follow(['cluster-bus-secrets', 'cluster-bus-secrets-optional'], () =>
      this.bus.onSecretsChanged(),
    );
    server.config.follow([...ANNOUNCE_DIRECTIVES, ...SCHEDULING_DIRECTIVES], () => scheduler.wake());
  }

  /** The part of the server's port that `registerClusterCommands` does not make. */
  serverPort(): NodePort {
    const { view, bus, components } = this;
    return {
      targetCopies: components.openSlots.targetCopies,
      busConnections: () => (view.nodeCount - 1) * 2,
      busBytes: () => {
        let bytes = 0;
        for (const link of bus.links()) bytes += link.bufferedBytes + link.heldBytes;
        return bytes;
      },
      reclaimMemory: () => components.slotMigrations.imports.reclaimMemory(),
      onStandstill: () => components.stallGuard.handleStall(),
    };
  }

  private replicationPort(): ClusterNode {
    const { view, scheduler } = this;
    const { role, shardRole, switchover, records, masterHealth, events } = this.components;
    return {
      id: () => view.myself.id,
      identifyMaster: (id) => role.identifyMaster(id),
      hasOtherShardData: () => view.datasetShardId !== null,
      onMasterRefused: () => {
        events.publish({ kind: 'master-refused', ...peerAndMaster(view.myself) });
        scheduler.wake();
      },
      follow: (leader) => shardRole.followAddress(leader),
      promote: () => shardRole.promote(),
      switchover,
      onRecord: (record, isLive) => records.receive(record, isLive),
      electsInShard: () => view.usesShardElections,
      hasLostMaster: () => !view.usesShardElections && masterHealth.hasLostMaster,
      shardAddresses: () => shardAddresses(view),
      isOnlyNode: () => view.nodeCount === 1,
      lacksMasters: () => lacksVoters(view),
    };
  }

  /**
   * Joins the cluster, after the dataset has been loaded.
   * @param done receives null, or the error to log if the node cannot start
   */
  start(done: (error: string | null) => void): void {
    if (!this.view.isObserved) throw new Error('the view of the cluster has no observer');
    this.lock.acquire((error) => {
      this.hasLock = error === null;
      // Write nodes.conf now, because otherwise a node that cannot write it would start and then exit at the first change.
      const refusal = error === null ? this.store.saveNow() : null;
      if (refusal !== null) done(`Fatal: can't update cluster config file. (${refusal})`);
      else if (error !== null) done(error);
      else this.join(done);
    });
  }

  private join(done: (error: string | null) => void): void {
    const accept = (connection: Connection): void => this.bus.accept(connection);
    this.listeners.start(this.busPort, accept, (error) => {
      if (error === null) {
        this.components.stallGuard.update();
        this.components.committedSlots.start();
        this.components.shardRole.start();
        this.components.slotRecovery.start();
        this.components.slotMigrations.start();
        for (const node of this.view.nodes) if (node !== this.view.myself) this.bus.connect(node);
        this.scheduler.start();
      }
      done(error);
    });
  }

  /** Leaves the bus. Messages that are waiting for a write of nodes.conf are dropped. */
  close(): void {
    this.scheduler.close();
    this.components.stallGuard.close();
    this.listeners.close();
    this.bus.close();
    this.components.deadMasters.close();
    this.components.openSlots.close();
    this.components.claimConflicts.clear();
    this.store.close();
    this.lock.release();
  }

  onConnected(link: BusLink): void {
    if (link.node !== null && this.components.rediscovery.isRedundantProbe(link)) this.bus.drop(link.node);
    else if (link.node !== null) {
      this.components.deadMasters.evidenceOf(link.node).onAccepted();
      this.components.messenger.sendFirstMessage(link, link.node);
    }
    this.scheduler.wake();
  }

  onMessage(link: BusLink, bytes: Buffer): void {
    this.server.beginTurn();
    this.components.receiver.receive(link, bytes);
    this.scheduler.wake();
  }

  onProtocolError(link: BusLink): void {
    this.components.receiver.logProtocolError(link);
  }

  onLinkBroken(node: KnownNode, error: Error | null): void {
    this.components.detector.linkBroken(node, error);
    this.scheduler.wake();
  }

  quickRetryMs(node: KnownNode): number | null {
    return this.components.deadMasters.quickRetryMs(node);
  }

  mayRetrySlowly({ membership, shardId, health }: KnownNode): boolean {
    return (
      this.view.usesShardElections &&
      membership === 'member' &&
      (shardId !== this.view.myself.shardId || health !== 'alive')
    );
  }

  /** Returns the next deadline. */
  private runDue(): number {
    this.server.beginTurn();
    const { nowMs } = this.context;
    const {
      detector,
      membership,
      failedNodeReaper,
      manualFailover,
      state,
      stallGuard,
      candidate,
      switchover,
    } = this.components;
    const detectorMs = detector.runDue(nowMs);
    const membershipMs = Math.min(
      membership.runDue(nowMs),
      failedNodeReaper.runDue(nowMs),
      this.components.rediscovery.runDue(nowMs),
    );
    const manualFailoverMs = manualFailover.runDue(nowMs);
    const disputesMs = this.components.claimConflicts.runDue(nowMs);
    this.components.shardRole.runDue();
    const openSlotsMs = this.components.openSlots.runDue(nowMs);
    const stateMs = state.update();
    stallGuard.update();
    stallGuard.settleReplies();
    const candidateMs = candidate.runDue(nowMs);
    const switchoverMs = switchover.runDue(nowMs);
    const migrationMs = this.migration.run(nowMs);
    const broadcastMs = this.components.messenger.runDue(nowMs);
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
      switchoverMs,
      migrationMs,
      broadcastMs,
    );
  }
}

/** Valkey's SHUTDOWN SAFE, which refuses the shutdown of a master that still owns slots. */
function slotOwnerAtShutdown(view: ClusterView, log: Logger): ShutdownParticipant {
  return {
    finish({ safe = false }, done) {
      const ownsSlots = view.myself.isMaster && view.myself.slots.size > 0;
      if (ownsSlots && safe) log.warning('The shutdown is not safe, because this master has slots.');
      done(!(ownsSlots && safe));
    },
  };
}
