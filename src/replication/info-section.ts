/** The replication section of INFO, with the fields of Redis 7.2 in the same order. */
import type { MemberAddress } from '../failover/durable/membership-record.js';
import { listedValue, type InfoSection, type InfoWriter } from '../engine/server/info.js';
import type { Server } from '../engine/server/server.js';
import { writeGroupFields } from './group/group-info-fields.js';
import { NO_REPLICATION_ID } from './ids-and-offsets.js';
import { formatHistories } from './dataset/histories.js';
import { formatStart, START_FIELD } from './dataset/server-facts.js';
import type { ReplicaRole } from './replica/replica-role.js';
import { lagSeconds } from './master/replicas.js';
import type { Replication } from './replication.js';

/** INFO lists this many replication histories, by which a sentinel recognizes a server whose last promotions and restarts it has missed. */
const MAX_SHOWN_HISTORIES = 8;
const MAX_REASON_LENGTH = 400;

export function replicationSection(server: Server, replication: Replication): InfoSection {
  return {
    name: 'replication',
    title: 'Replication',
    isDefault: true,
    inAll: true,
    write: (info) => {
      writeReplicationFields(info, server, replication);
      writeGroupFields(info, replication.group, isShownAsMaster(server, replication));
    },
  };
}

/** A replica that is still loading has no role yet. */
export function isShownAsMaster(server: Server, { isMaster }: Replication): boolean {
  return isMaster && server.config.values.replicaof === null;
}

/** All fields but those of a durable group. */
export function writeReplicationFields(info: InfoWriter, server: Server, replication: Replication): void {
  const { asReplica } = replication;
  const { replicaof } = server.config.values;
  info.field('role', isShownAsMaster(server, replication) ? 'master' : 'slave');
  if (asReplica !== null) writeReplicaFields(info, server, asReplica, replication);
  else if (replicaof !== null) writeStartingReplicaFields(info, server, replicaof);
  // Sentinels replace a master that its replicas refuse.
  if (asReplica !== null && replication.guard.checksMaster) {
    info.field('empty_master', replication.guard.isRefusing ? 'refused' : 'none');
    const { blockage } = replication.guard.replica;
    if (blockage !== null) {
      info.field('resync_blocked', blockage.kind);
      info.field('resync_blocked_reason', printable(blockage.reason));
    }
  }
  writeReplicas(info, server, replication);
  info.field('master_failover_state', replication.failover.stateName);
  writeHistory(info, server, replication);
  if (server.config.values['data-loss-guards']) info.field('data_loss_guards', 'yes');
  const start = replication.guard.master.facts;
  if (start !== null && replication.guard.checksMaster) info.field(START_FIELD, formatStart(start));
  const zone = server.config.values['availability-zone'];
  if (zone !== '') info.field('availability_zone', zone);
}

function writeReplicaFields(
  info: InfoWriter,
  server: Server,
  role: ReplicaRole,
  { datasetDefect: defect, priority }: Replication,
): void {
  const { link, offsets, progress } = role;
  const nowMs = server.steadyNowMs;
  info.field('master_host', link.host);
  info.field('master_port', link.port);
  info.field('master_link_status', link.isUp ? 'up' : 'down');
  info.field('master_last_io_seconds_ago', link.isUp ? secondsSince(link.lastHeardMs, nowMs) : -1);
  info.field('master_sync_in_progress', progress !== null);
  info.field('slave_read_repl_offset', offsets.received);
  info.field('slave_repl_offset', offsets.applied);
  if (progress !== null) {
    const { totalBytes, receivedBytes, tracker } = progress;
    const percent = totalBytes === 0 ? 0 : (receivedBytes / totalBytes) * 100;
    info.field('master_sync_total_bytes', totalBytes);
    info.field('master_sync_read_bytes', receivedBytes);
    info.field('master_sync_left_bytes', totalBytes - receivedBytes);
    info.field('master_sync_perc', percent.toFixed(2));
    info.field('master_sync_last_io_seconds_ago', secondsSince(link.lastHeardMs, nowMs));
    info.field('master_sync_keys_perc', (100 * (tracker?.share ?? 0)).toFixed(2));
    info.field('master_sync_eta_seconds', tracker?.secondsLeft ?? -1);
  }
  if (!link.isUp) {
    const { stream } = link;
    info.field(
      'master_link_down_since_seconds',
      stream.kind === 'down' ? secondsSince(stream.sinceMs, nowMs) : -1,
    );
  }
  if (link.problem !== null) {
    info.field('master_link_problem', link.problem.kind);
    info.field('master_link_problem_reason', printable(link.problem.reason));
  }
  if (defect !== null) info.field('replica_dataset', defect);
  const { values } = server.config;
  info.field('slave_priority', priority);
  info.field('slave_read_only', values['replica-read-only']);
  info.field('replica_announced', values['replica-announced']);
}

/** A replica that loads its files has no link yet, and cannot be promoted. */
function writeStartingReplicaFields(info: InfoWriter, server: Server, master: MemberAddress): void {
  const { values } = server.config;
  info.field('master_host', master.host);
  info.field('master_port', master.port);
  info.field('master_link_status', 'down');
  info.field('master_last_io_seconds_ago', -1);
  info.field('master_sync_in_progress', false);
  info.field('slave_read_repl_offset', 0);
  info.field('slave_repl_offset', 0);
  info.field('master_link_down_since_seconds', -1);
  info.field('slave_priority', 0);
  info.field('slave_read_only', values['replica-read-only']);
  info.field('replica_announced', values['replica-announced']);
}

function writeReplicas(info: InfoWriter, server: Server, replication: Replication): void {
  const { replicas } = replication;
  const { values } = server.config;
  info.field('connected_slaves', replicas.count);
  const maxLag = values['min-replicas-max-lag'];
  if (values['min-replicas-to-write'] > 0 && maxLag > 0) {
    info.field('min_slaves_good_slaves', replicas.countGood(maxLag, server.steadyNowMs));
  }
  let index = 0;
  for (const session of replicas.all()) {
    const lag = session.isOnline ? lagSeconds(session, server.steadyNowMs) : 0;
    info.field(
      `slave${index++}`,
      `ip=${listedValue(session.address)},port=${session.port},state=${session.stateName},` +
        `offset=${session.ackOffset},lag=${lag}`,
    );
  }
  for (const { runId, address, port } of replication.guard.master.refusingReplicas) {
    if (replicas.list.some(({ options }) => options.runId === runId)) continue;
    info.field(`slave${index++}`, `ip=${listedValue(address)},port=${port},state=refusing,offset=0,lag=0`);
  }
}

function writeHistory(info: InfoWriter, server: Server, { history, diskBacklog }: Replication): void {
  const { replid, previous } = history.identity;
  const { backlog } = history.stream;
  info.field('master_replid', replid);
  info.field('master_replid2', previous?.replid ?? NO_REPLICATION_ID);
  info.field('master_repl_offset', history.offset);
  info.field('second_repl_offset', previous?.end ?? -1);
  const earlier = history.lineage.slice(previous === null ? 1 : 2, MAX_SHOWN_HISTORIES);
  if (earlier.length > 0 && server.config.values['data-loss-guards'])
    info.field('repl_earlier_histories', formatHistories(earlier));
  info.field('repl_backlog_active', backlog !== null);
  info.field('repl_backlog_size', backlog?.sizeBytes ?? server.config.values['repl-backlog-size']);
  info.field('repl_backlog_first_byte_offset', backlog?.first ?? 0);
  info.field('repl_backlog_histlen', backlog?.length ?? 0);
  const firstOnDisk = history.firstOffsetOnDisk();
  if (firstOnDisk === Infinity) return;
  info.field('repl_backlog_disk_histlen', history.offset - firstOnDisk);
  info.field('repl_backlog_disk_kept_bytes', diskBacklog.keptBytes);
}

/** A reason may quote keys and arguments of any length and with any bytes. */
function printable(reason: string): string {
  return reason.slice(0, MAX_REASON_LENGTH).replace(/[^ -~]/g, '?');
}

function secondsSince(sinceMs: number, nowMs: number): number {
  return Math.max(0, Math.floor((nowMs - sinceMs) / 1000));
}
