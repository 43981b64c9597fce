/**
 * Reports this server's view to its member whenever it changes: its role, its leader, its membership record and its reason for waiting.
 *
 * The reply to `MEMBER READ` has the number of changes so far, the fields in INFO format, the membership record, and new slow log entries.
 */
import { formatAddress } from '../../client/address.js';
import type { Cluster } from '../../cluster/cluster.js';
import { formatRanges } from '../../cluster/view/slot-ranges.js';
import { formatRecord } from '../../failover/durable/membership-record.js';
import { writeGroupFields } from '../../replication/group/group-info-fields.js';
import { isShownAsMaster, writeReplicationFields } from '../../replication/info-section.js';
import type { Replication } from '../../replication/replication.js';
import type { Client } from '../../engine/server/clients/client.js';
import { InfoWriter } from '../../engine/server/info.js';
import type { Server } from '../../engine/server/server.js';
import { LoadMetrics } from './load-metrics.js';
import type { MemberChannel } from './member-channel.js';
import type { ManagedDatasetIdentity } from './managed-dataset-identity.js';
import { SlowLogFeed } from './slow-log-feed.js';
import { REWRITE_REQUEST_MS } from './timeouts.js';

/** The offset changes with each write, so it is included in the view, but triggers no change notice. */
const OFFSET = /^durable_history_offset:.*/m;
const SHOWN_DIRECTIVES = [
  'replica-announced',
  'availability-zone',
  'durable-preferred-zone',
  'cluster-preferred-zone',
  'cluster-replica-no-failover',
] as const;

export class ServerStateReporter {
  rewriteDeferredAtMs = -Infinity;
  private revision = 0;
  private configChanges = 0;
  private readonly load: LoadMetrics;
  private readonly slowLog: SlowLogFeed;
  private lastReported: { readonly client: Client; readonly server: string; readonly group: string } | null =
    null;
  private isComparing = false;

  constructor(
    private readonly server: Server,
    private readonly replication: Replication,
    private readonly channel: MemberChannel,
    private readonly dataset: ManagedDatasetIdentity,
    /** Null outside cluster mode. The member sends CLUSTER NODES right after `MEMBER READ`, so cluster changes trigger a notice too. */
    private readonly cluster: () => Pick<Cluster, 'view' | 'replicatedSlots'> | null,
  ) {
    this.load = new LoadMetrics(server);
    this.slowLog = new SlowLogFeed(server);
    server.config.follow(SHOWN_DIRECTIVES, () => void this.configChanges++);
    replication.group.stepListeners.push(() => this.check());
    server.cronTasks.push(() => {
      this.slowLog.tick();
      if (this.serverState !== this.lastReported?.server) channel.notify('view');
    });
  }

  /** The check runs at the end of this event loop turn, when the state is consistent. */
  private check(): void {
    if (this.isComparing || !this.channel.isWatched('view')) return;
    this.isComparing = true;
    this.server.platform.timers.endOfTurn(() => {
      this.isComparing = false;
      if (
        this.serverState !== this.lastReported?.server ||
        groupStateOf(this.groupFields, this.recordText) !== this.lastReported.group
      )
        this.channel.notify('view');
    });
  }

  respond(client: Client): void {
    const { lastReported, serverState, groupFields, recordText } = this;
    const groupState = groupStateOf(groupFields, recordText);
    const hasChanged =
      lastReported?.client !== client ||
      lastReported.server !== serverState ||
      lastReported.group !== groupState;
    this.channel.markRead('view');
    this.lastReported = { client, server: serverState, group: groupState };
    if (hasChanged) {
      this.revision++;
      this.server.cronTimer.recordActivity();
    }
    const { reply } = client;
    reply.arrayHeader(4);
    reply.integer(this.revision);
    reply.bulk(groupFields + this.serverFields);
    reply.bulk(recordText);
    reply.bulk(hasChanged ? this.slowLog.takeUpdate(lastReported?.client !== client) : '');
  }

  private get serverFields(): string {
    const status = this.server.persistenceStatus;
    const info = new InfoWriter();
    writeReplicationFields(info, this.server, this.replication);
    info.field('run_id', this.server.runId);
    for (const [name, value] of Object.entries(this.discoveryFields)) info.field(name, value);
    info.field('loading', status.loading?.isAsync === false);
    if (status.loading !== null) {
      info.field('loading_total_bytes', status.loading.totalBytes);
      info.field('loading_loaded_bytes', status.loading.loadedBytes);
      info.field('loading_eta_seconds', status.loading.tracker.secondsLeft);
    }
    info.field('aof_rewrite_in_progress', status.aofRewriteInProgress);
    info.field('aof_rewrite_scheduled', status.aofRewriteScheduled);
    info.field('aof_last_write_status', status.aofLastWriteOk ? 'ok' : 'err');
    for (const [name, value] of Object.entries(this.fitnessFields)) info.field(name, value);
    for (const [name, value] of Object.entries(this.load.read())) info.field(name, value);
    info.field('change_count', this.server.keyspace.dirty);
    const { restoreRequest } = this.dataset;
    if (restoreRequest !== '') info.field('restore_request', restoreRequest);
    const slots = this.cluster()?.replicatedSlots ?? null;
    if (slots !== null) info.field('replicated_slots', formatRanges(slots));
    return info.toString();
  }

  /** The fields that the Sentinel port needs, and that INFO does not have. */
  private get discoveryFields(): Record<string, string> {
    const { group, replicas } = this.replication;
    // The replicas that have logged in as members, whose connections are hidden. This also identifies a member that is joining or leaving,
    // and so is in no list.
    const ofMembers = [...replicas.all()]
      .filter(({ client }) => client.isHidden)
      .map(({ address, port }) => formatAddress({ host: address, port }));
    return { promised_to: group.status().promised.owner, replicas_of_members: ofMembers.join() };
  }

  /**
   * The fitness fields, which INFO does not have. Only the clock correction, exhausted memory and work that needs the machine's turn
   * trigger a change notice.
   */
  private get fitnessFields(): Record<string, boolean | number | string> {
    const { config, fsyncStall, steadyNowMs } = this.server;
    const { values } = config;
    const zone = values[this.cluster() === null ? 'durable-preferred-zone' : 'cluster-preferred-zone'];
    return {
      in_preferred_zone: zone !== '' && zone === values['availability-zone'],
      never_fails_over: this.cluster() !== null && values['cluster-replica-no-failover'] === 'yes',
      is_outvoted: this.replication.consistency.isOutvoted,
      leads_by_order: this.replication.group.status().wasPromotedOnRequest,
      clock_correction_ms: this.server.expiryClock.correctionMs ?? '',
      aof_rewrite_waiting: this.isRewriteWaiting,
      full_sync_needed: this.replication.fullSync.isNeededByMember,
      memory_exhausted: this.server.memory.pressure.isExhausted,
      usual_fsync_ms: fsyncStall.usualFsyncMs(steadyNowMs),
    };
  }

  private get isRewriteWaiting(): boolean {
    return this.server.steadyNowMs - this.rewriteDeferredAtMs < REWRITE_REQUEST_MS;
  }

  private get recordText(): string {
    const { record } = this.replication.group;
    return record === null ? '' : formatRecord(record);
  }

  private get groupFields(): string {
    const info = new InfoWriter();
    writeGroupFields(info, this.replication.group, isShownAsMaster(this.server, this.replication));
    return info.toString();
  }

  /** A fingerprint of the state that can change without a step of the durable group. It is small, because each cron tick compares it. */
  private get serverState(): string {
    const status = this.server.persistenceStatus;
    const { asReplica, replicas, priority, group } = this.replication;
    return [
      status.loading === null,
      status.aofRewriteInProgress || status.aofRewriteScheduled,
      this.isRewriteWaiting,
      this.replication.fullSync.isNeededByMember,
      status.aofLastWriteOk,
      this.server.memory.pressure.isExhausted,
      asReplica?.link.host,
      asReplica?.link.port,
      asReplica?.link.isUp,
      asReplica?.progress === null,
      replicas.count,
      this.replication.history.identity.replid,
      priority,
      this.replication.consistency.isOutvoted,
      group.hasStarted,
      this.configChanges,
      this.server.expiryClock.correctionMs,
      this.cluster()?.view.fingerprint,
      this.slowLog.revision,
      this.dataset.restoreRequest,
      this.server.runQueue.overload?.command,
    ].join();
  }
}

function groupStateOf(groupFields: string, recordText: string): string {
  return groupFields.replace(OFFSET, '') + recordText;
}
