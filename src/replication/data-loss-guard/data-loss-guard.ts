/** Composes the guards of one server, and passes the events of replication to those that apply. */
import type { MasterCheck } from '../replica/handshake.js';
import type { AnnouncedPosition } from '../replica/snapshot-transfer.js';
import type { PreviousHistory } from '../ids-and-offsets.js';
import { AsyncReplicaGuard } from './async-replica-guard.js';
import { DurableReplicaGuard, relationOfSource } from './durable-replica-guard.js';
import { GroupMarker, type Membership } from './group-marker.js';
import type { GuardContext } from './guard-context.js';
import { hasAsyncGuards, LocalDataset } from './local-dataset.js';
import { RestartedMaster } from './restarted-master.js';
import type { Assignment } from './resync-verdict.js';

export class DataLossGuard {
  readonly dataset: LocalDataset;
  readonly asynchronous: AsyncReplicaGuard;
  readonly durable: DurableReplicaGuard;
  readonly master: RestartedMaster;
  private readonly marker: GroupMarker;
  /** The master's histories in the current handshake; null if it was not asked. */
  private masterHistories: readonly PreviousHistory[] | null = null;

  constructor(private readonly context: GuardContext) {
    const { server, persistence } = context;
    this.dataset = new LocalDataset(context);
    this.asynchronous = new AsyncReplicaGuard(context, this.dataset);
    this.durable = new DurableReplicaGuard(context, this.dataset);
    this.master = new RestartedMaster(server);
    this.marker = new GroupMarker(server, persistence, (isMarked) => this.membership(isMarked));
    server.config.follow(['data-loss-guards', 'min-replicas-to-acknowledge'], () => {
      if (!hasAsyncGuards(server)) this.master.closeWindow();
    });
  }

  /** Whether this server checks its master before it synchronizes. Durable groups have their terms, and a migration follows any source. */
  get checksMaster(): boolean {
    const { server } = this.context;
    const { values } = server.config;
    const isGrowingMember = server.ports.administration.policy.isSupervised && values['durable-name'] !== '';
    return hasAsyncGuards(server) || (isGrowingMember && !server.config.isDurable);
  }

  get replica(): AsyncReplicaGuard | DurableReplicaGuard {
    return hasAsyncGuards(this.context.server) ? this.asynchronous : this.durable;
  }

  /** The replica has the data that its master has lost, and keeps them. */
  get isRefusing(): boolean {
    return this.replica.isRefusing;
  }

  get lacksDataset(): boolean {
    return hasAsyncGuards(this.context.server) && this.asynchronous.lacksDataset;
  }

  /** Whether the master must hear from this replica before its first reply, if it restarts. */
  get defendsData(): boolean {
    const { server } = this.context;
    return (hasAsyncGuards(server) || this.isManuallyDurable) && server.keyspace.size > 0;
  }

  /**
   * The check of the master for a new handshake; null without one.
   * @param isSwitchingOver the master is this server's own successor
   */
  beginCheck(isSwitchingOver: boolean): MasterCheck | null {
    const { replica, asynchronous } = this;
    this.masterHistories = null;
    if (!this.checksMaster || isSwitchingOver) return null;
    return {
      runId: this.context.server.runId,
      verdict: (facts) => {
        this.masterHistories = facts?.histories ?? [];
        return replica.onReport(facts);
      },
      postponesSync: () => replica === asynchronous && asynchronous.postponesSync(),
    };
  }

  /**
   * Whether the announced snapshot may replace the dataset now. If not, the link connects again later.
   * @param term the stored term of its source
   */
  allowsReplacement(position: AnnouncedPosition, term: string | undefined): boolean {
    const { server, unloadedPosition } = this.context;
    const unloaded = unloadedPosition();
    // After a refusal the server loads its AOF, and the next attempt saves the data.
    if (unloaded !== null) return relationOfSource({ ...position, term }, unloaded) === 'contains';
    if (!hasAsyncGuards(server)) return this.durable.allowsReplacement({ ...position, term });
    // Without a report the next handshake requests one.
    if (this.masterHistories === null) return this.dataset.facts.keyCount === 0;
    return this.asynchronous.allowsReplacement(position);
  }

  /** The server has loaded its files, and has adopted their position. */
  onStarted(): void {
    const { server, persistence } = this.context;
    const save = this.dataset.onStarted();
    const isMarked = this.marker.start();
    this.master.onLoaded(persistence.hasFoundLog);
    this.asynchronous.onStarted(save, isMarked);
    if (server.role !== 'master') return;
    if (hasAsyncGuards(server))
      this.master.openWindow(isMarked || (save === 'stopping' && server.keyspace.size > 0));
    else if (this.isManuallyDurable && server.keyspace.size === 0) this.master.listenForReplicas();
  }

  /** Called before the role changes. @param assignment `same` if the present master has moved to another address */
  onAssigned(assignment: Assignment): void {
    this.dataset.trackChanges();
    this.master.onDemoted();
    this.asynchronous.onAssigned(assignment);
    if (assignment !== 'same') this.durable.endRefusal();
  }

  onSynchronized(): void {
    this.context.history.addAncestors(this.masterHistories?.slice(1) ?? []);
    this.asynchronous.onSynchronized();
  }

  /** The dataset is considered complete and up to date: it was synchronized or reloaded, or this server was promoted. */
  onDatasetAccepted(): void {
    this.master.onDatasetAccepted();
    this.asynchronous.onDatasetAccepted();
    this.durable.onDatasetAccepted();
  }

  /** Empty servers of such a group can form a new one, and its state machine has the window (failover/durable/empty-start.ts). */
  private get isManuallyDurable(): boolean {
    const { config } = this.context.server;
    const { administration } = this.context.server.ports;
    return !administration.policy.isSupervised && config.isDurable;
  }

  /** A master stays in its group for as long as it keeps a backlog for replicas that are away. */
  private membership(isMarked: boolean): Membership {
    const { server, replicas, history } = this.context;
    if (!hasAsyncGuards(server)) return 'none';
    if (this.master.isHeld || this.asynchronous.lacksDataset) return 'in-doubt';
    const hasGroup =
      server.role === 'replica' || replicas.count > 0 || (isMarked && history.stream.backlog !== null);
    return hasGroup && server.keyspace.size > 0 ? 'member' : 'none';
  }
}
