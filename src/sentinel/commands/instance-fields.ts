/** The maps of SENTINEL MASTER, REPLICAS and SENTINELS, with Redis's names and order of fields. */
import type { SentinelLeadership } from '../../failover/sentinel/sentinel-leadership.js';
import { NO_EPOCH } from '../../failover/epoch.js';
import { pushAll } from '../../base/platform/arrays.js';
import type { ReplySink } from '../../base/resp/reply-sink.js';
import { MASTER_SETTINGS } from '../configuration/master-settings.js';
import { joinHostPort } from '../instances/address.js';
import type { WatchedInstance } from '../instances/instance.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Peer } from '../instances/peer.js';
import type { Replica } from '../instances/replica.js';
import type { Sentinel } from '../sentinel.js';

export type Fields = [name: string, value: string | number | bigint][];

/** Redis Sentinel's names for the stages of a failover. */
const STATE_NAMES: Readonly<Record<SentinelLeadership['stage'], string>> = {
  selecting: 'select_slave',
  draining: 'send_slaveof_noone',
  'sending-promotion': 'send_slaveof_noone',
  'awaiting-promotion': 'wait_promotion',
  recording: 'wait_promotion',
  reconfiguring: 'reconf_slaves',
  over: 'update_config',
};
const CANDIDATE_STATE_NAME = 'wait_start';

/** The votes of peers are shown for this many periods of `ask-period`. */
const VOTE_VALIDITY_PERIODS = 5;

export function writeInstance(reply: ReplySink, sentinel: Sentinel, instance: WatchedInstance): void {
  writeFields(reply, fieldsOf(sentinel, instance));
}

export function writeFields(reply: ReplySink, fields: Fields): void {
  reply.mapHeader(fields.length);
  for (const [name, value] of fields) {
    reply.bulk(name);
    reply.bulk(String(value));
  }
}

export function writeInstances(
  reply: ReplySink,
  sentinel: Sentinel,
  instances: readonly WatchedInstance[],
): void {
  reply.arrayHeader(instances.length);
  for (const instance of instances) writeInstance(reply, sentinel, instance);
}

function fieldsOf(sentinel: Sentinel, instance: WatchedInstance): Fields {
  const nowMs = sentinel.nowMs();
  const age = (sinceMs: number): number => Math.max(0, Math.round(nowMs - sinceMs));
  const { link } = instance;
  const fields: Fields = [
    ['name', instance.name],
    ['ip', instance.host],
    ['port', instance.address.port],
    ['runid', instance.runId],
    ['flags', flagsOf(sentinel, instance).join(',')],
    ['link-pending-commands', link.pendingCount],
    ['link-refcount', link.owners.size],
  ];
  if (instance.role === 'master' && instance.failoverInProgress) {
    fields.push(['failover-state', failoverState(instance)]);
  }
  fields.push(
    ['last-ping-sent', link.pingPendingSinceMs === null ? 0 : age(link.pingPendingSinceMs)],
    ['last-ok-ping-reply', age(link.suspicion.lastReplyMs)],
    ['last-ping-reply', age(link.lastReplyMs)],
  );
  if (instance.suspectedSinceMs !== null) fields.push(['s-down-time', age(instance.suspectedSinceMs)]);
  if (instance.role === 'master' && instance.agreement.sinceMs !== null) {
    fields.push(['o-down-time', age(instance.agreement.sinceMs)]);
  }
  fields.push(['down-after-milliseconds', instance.downAfterMs]);
  if (instance.role !== 'sentinel') {
    fields.push(
      ['info-refresh', instance.infoAtMs === null ? 0 : age(instance.infoAtMs)],
      ['role-reported', instance.reportedRole === 'master' ? 'master' : 'slave'],
      ['role-reported-time', age(instance.reportedRoleSinceMs)],
    );
  }
  switch (instance.role) {
    case 'master':
      pushAll(fields, [
        ...masterFields(instance),
        ...unlistedFields(instance, sentinel),
        ...durableFields(instance),
      ]);
      break;
    case 'replica':
      pushAll(fields, [...replicaFields(instance), ...durableFields(instance)]);
      break;
    case 'sentinel':
      pushAll(fields, peerFields(instance, sentinel, age));
      break;
  }
  return fields;
}

function unlistedFields({ peers }: MonitoredMaster, { peerLogins }: Sentinel): Fields {
  const unlisted = [...peers.values()].filter((peer) => peerLogins.isUnlisted(peer));
  const addresses = unlisted.map(({ host, address }) => joinHostPort(host, address.port));
  return addresses.length === 0 ? [] : [['unverified-sentinels', addresses.join()]];
}

function masterFields({ settings, configEpoch, replicas, peers, dataLoss }: MonitoredMaster): Fields {
  const fields: Fields = [
    ['config-epoch', configEpoch],
    ['num-slaves', replicas.size],
    ['num-other-sentinels', peers.size],
  ];
  for (const { name, shown } of MASTER_SETTINGS) {
    const value = shown(settings);
    if (value !== null) fields.push([name, value]);
  }
  if (dataLoss.holders.size > 0)
    fields.push(['history-holders', [...dataLoss.holders].map(({ name }) => name).join()]);
  return fields;
}

function replicaFields(replica: Replica): Fields {
  return [
    ['master-link-down-time', replica.masterLinkDownMs],
    ['master-link-status', replica.masterLinkUp ? 'ok' : 'err'],
    ['master-host', replica.masterHost === '' ? '?' : replica.masterHost],
    ['master-port', replica.masterPort],
    ['slave-priority', replica.priority],
    ['slave-repl-offset', replica.offset],
    ['replica-announced', replica.announced ? 1 : 0],
    ...historyFields(replica),
  ];
}

/** The history fields, which only servers that a data-loss guard holds back have. */
function historyFields({ verdict }: Replica): Fields {
  if (!('reason' in verdict)) return [];
  return [
    ['history', verdict.kind],
    ['history-reason', verdict.reason],
  ];
}

/** The durable-group fields, which only servers in durable mode have. */
function durableFields({ durable }: MonitoredMaster | Replica): Fields {
  if (durable === null) return [];
  return [
    ['durable-state', durable.state],
    ['durable-term', durable.term],
    ['durable-is-member', durable.isMember ? 1 : 0],
    ['durable-members', durable.members],
    ['durable-refusal', durable.refusal],
  ];
}

function peerFields(peer: Peer, sentinel: Sentinel, age: (sinceMs: number) => number): Fields {
  const validMs = VOTE_VALIDITY_PERIODS * sentinel.periods.askMs;
  const isValid = peer.respondedAtMs !== null && age(peer.respondedAtMs) <= validMs;
  return [
    ['last-hello-message', age(peer.lastHelloReceivedMs)],
    ['voted-leader', (isValid ? peer.vote.candidate : null) ?? '?'],
    ['voted-leader-epoch', isValid ? peer.vote.epoch : NO_EPOCH],
  ];
}

function failoverState(master: MonitoredMaster): string {
  return master.leadership === null ? CANDIDATE_STATE_NAME : STATE_NAMES[master.leadership.stage];
}

/** The flags are in the order of Redis's flag bits. */
function flagsOf(sentinel: Sentinel, instance: WatchedInstance): string[] {
  const flags: [string, boolean][] = [
    ['s_down', instance.suspected],
    ['o_down', instance.role === 'master' && instance.agreement.holds],
    ['master', instance.role === 'master'],
    ['slave', instance.role === 'replica'],
    ['sentinel', instance.role === 'sentinel'],
    ['disconnected', !instance.link.isComplete],
    [
      'master_down',
      instance.role === 'sentinel' && instance.master.reports.has(instance.runId, sentinel.nowMs()),
    ],
    ['failover_in_progress', instance.role === 'master' && instance.failoverInProgress],
    ['promoted', instance.role === 'replica' && instance.master.leadership?.promoted === instance.name],
    ['reconf_sent', isReconfigured(instance, 'sent')],
    ['reconf_inprog', isReconfigured(instance, 'in-progress')],
    ['reconf_done', isReconfigured(instance, 'done')],
    ['force_failover', instance.role === 'master' && instance.election.forced],
    ['script_kill_sent', instance.scriptKillSent],
    ['master_reboot', instance.role === 'master' && instance.rebootedSinceMs !== null],
  ];
  return flags.filter(([, isSet]) => isSet).map(([flag]) => flag);
}

function isReconfigured(instance: WatchedInstance, stage: 'sent' | 'in-progress' | 'done'): boolean {
  return (
    instance.role === 'replica' && instance.master.leadership?.reconfigurationOf(instance.name) === stage
  );
}
