/** The fields of SENTINEL MASTER, REPLICAS, SENTINELS and RANKING, and of INFO, with the names and the order that a sentinel has. */
import { NO_MEMBER, type MemberId } from '../../failover/durable/term.js';
import {
  describeRefusal,
  rankReplicas,
  type Ranking,
  type ReplicaFacts,
} from '../../failover/replica-ranking.js';
import type { Fields } from '../../sentinel/commands/instance-fields.js';
import { MASTER_SETTINGS } from '../../sentinel/configuration/master-settings.js';
import type { DurableReadiness } from '../../sentinel/failover/durable-readiness.js';
import type { InfoSection } from '../../engine/server/info.js';
import { electionPenaltyOf } from '../decisions/master-fitness.js';
import { addressOf, dataMembers, type MemberName } from '../model/member-list.js';
import type { ServerView } from '../model/status-report.js';
import type { SentinelModel, SentinelInstance } from './sentinel-model.js';

const DEFAULT_PRIORITY = 100;

export function fieldsOf(group: SentinelModel, instance: SentinelInstance): Fields {
  group.refreshResponseTimes();
  const { role, name, host, port } = group.referenceOf(instance);
  const { view, silentSinceMs, downSinceMs } = instance;
  const confirmedSinceMs = role === 'master' ? group.objectivelyDownSinceMs : null;
  const silentMs = group.ageOf(silentSinceMs);
  const flags = [
    (downSinceMs !== null || (role === 'master' && group.isCutOff)) && 's_down',
    confirmedSinceMs !== null && 'o_down',
    role === 'replica' ? 'slave' : role,
    silentSinceMs !== null && 'disconnected',
  ];
  const fields: Fields = [
    ['name', name],
    ['ip', host],
    ['port', port],
    ['runid', instance.id],
    ['flags', flags.filter(Boolean).join(',')],
    ['link-pending-commands', 0],
    ['link-refcount', 1],
    ['last-ping-sent', silentMs],
    ['last-ok-ping-reply', group.ageOf(instance.heardAtMs)],
    ['last-ping-reply', group.ageOf(instance.heardAtMs)],
  ];
  if (downSinceMs !== null) fields.push(['s-down-time', group.ageOf(downSinceMs)]);
  if (confirmedSinceMs !== null) fields.push(['o-down-time', group.ageOf(confirmedSinceMs)]);
  fields.push(['down-after-milliseconds', group.settings.downAfterMs]);
  if (role === 'sentinel')
    return [...fields, ['last-hello-message', silentMs], ['voted-leader', '?'], ['voted-leader-epoch', 0]];
  const isMaster = role === 'master' || (silentSinceMs === null && view?.master === null);
  return [
    ...fields,
    ['info-refresh', silentMs],
    ['role-reported', isMaster ? 'master' : 'slave'],
    ['role-reported-time', group.ageOf(instance.roleSinceMs)],
    ...(role === 'master' ? masterFields(group) : replicaFields(group, instance)),
    ...(view === null || view.acknowledgements === 0 ? [] : durableFields(group, view)),
  ];
}

function masterFields({ announcement, allReplicas, sentinels, settings }: SentinelModel): Fields {
  return [
    ['config-epoch', announcement.epoch],
    ['num-slaves', allReplicas.length],
    ['num-other-sentinels', sentinels.size],
    ...MASTER_SETTINGS.flatMap(({ name, shown }): Fields => {
      const value = shown(settings);
      return value === null ? [] : [[name, value]];
    }),
  ];
}

function replicaFields(group: SentinelModel, { view, unlinkedSinceMs }: SentinelInstance): Fields {
  const master = view?.master ?? null;
  const { host, port } = master === null ? { host: '?', port: 0 } : addressOf(master, 'server');
  return [
    ['master-link-down-time', group.ageOf(unlinkedSinceMs)],
    ['master-link-status', master !== null && unlinkedSinceMs === null ? 'ok' : 'err'],
    ['master-host', host],
    ['master-port', port],
    ['slave-priority', view?.priority ?? DEFAULT_PRIORITY],
    ['slave-repl-offset', view?.offset ?? 0],
    ['replica-announced', view?.isHidden === true ? 0 : 1],
  ];
}

function durableFields({ groupView }: SentinelModel, view: ServerView): Fields {
  const asMaster = view.isLeading ? 'leading' : 'not-leading';
  const asReplica = view.isLinkUp === true ? 'following' : 'apart';
  return [
    ['durable-state', view.master === null ? asMaster : asReplica],
    ['durable-term', view.term],
    ['durable-is-member', Number(isIntactVoter(view))],
    ['durable-members', dataMembers(groupView.list).length],
    ['durable-refusal', view.refusal ?? ''],
  ];
}

function isIntactVoter(view: ServerView): boolean {
  return view.isWholeVoter ?? view.isInSync;
}

type Candidate = ReplicaFacts & { readonly member: MemberName };

/** The order in which SENTINEL FAILOVER chooses. */
export function rankingOf(group: SentinelModel, acceptsLoss = false): Ranking<Candidate> {
  const candidates = group.replicas.map((instance): Candidate => {
    const { name, id, view, downSinceMs, silentSinceMs, unlinkedSinceMs } = instance;
    const report = group.groupView.reportOf(name);
    const server = group.shard.serverOf(name);
    return {
      member: name,
      name: group.referenceOf(instance).name,
      runId: id,
      priority: view?.priority ?? DEFAULT_PRIORITY,
      isInPreferredZone: report?.zone !== '' && report?.zone === group.settings.preferredZone,
      electionPenalty: server?.fitness && electionPenaltyOf(server.fitness),
      offset: BigInt(view?.offset ?? 0),
      suspected: downSinceMs !== null,
      connected: silentSinceMs === null,
      silentMs: group.ageOf(silentSinceMs),
      infoAgeMs: group.ageOf(silentSinceMs),
      masterLinkDownMs: group.ageOf(unlinkedSinceMs),
      dataGeneration: 1,
      promotionRefused: null,
      durable:
        view === null || view.acknowledgements === 0
          ? null
          : {
              isMember: isIntactVoter(view),
              hasDiskProblem: server?.hasFailingDisk,
              historyTerm: { number: view.term, owner: (view.termOwner ?? NO_MEMBER) as MemberId },
              // In-sync replicas rank equally, because their reports are from different times, and a master that switches over waits until
              // its successor has all writes.
              historyOffset: view.isInSync ? Number.MAX_SAFE_INTEGER : view.offset,
            },
    };
  });
  const limits = { maxSilentMs: Infinity, maxInfoAgeMs: Infinity, maxMasterLinkDownMs: Infinity };
  return rankReplicas(candidates, { membersOnly: !acceptsLoss, ...limits });
}

/** Whether a failover would be safe now, with remarks; null without durable mode. */
export function failoverSafetyOf(group: SentinelModel): DurableReadiness | null {
  if (group.groupView.group.size.acknowledgements === 0) return null;
  const { ranked, refused } = rankingOf(group);
  const remarks = refused.map(({ replica, refusal }) => `${replica.name}: ${describeRefusal(refusal)}`);
  const answers = group.replicas.filter(
    ({ view, silentSinceMs }) => silentSinceMs === null && view !== null && isIntactVoter(view),
  ).length;
  const needed =
    group.master.view?.answersNeeded ??
    group.shard.viewOf(group.groupView.localMember.name)?.answersNeeded ??
    1;
  if (answers < needed) remarks.unshift(describeRefusal({ kind: 'too-few-members', answers, needed }));
  return { isSafe: answers >= needed && ranked.length > 0, remarks };
}

export function infoSectionOf(group: SentinelModel): InfoSection {
  return {
    name: 'sentinel',
    title: 'Sentinel',
    isDefault: true,
    inAll: true,
    write: (info) => {
      const { reference, master, objectivelyDownSinceMs, allReplicas, sentinels } = group;
      const isDown = master.downSinceMs !== null || group.isCutOff;
      const status = objectivelyDownSinceMs !== null ? 'odown' : isDown ? 'sdown' : 'ok';
      info.field('sentinel_masters', 1);
      info.field('sentinel_tilt', false);
      info.field('sentinel_tilt_since_seconds', -1);
      info.field('sentinel_running_scripts', 0);
      info.field('sentinel_scripts_queue_length', 0);
      info.field('sentinel_simulate_failure_flags', 0);
      info.field(
        'master0',
        `name=${reference.name},status=${status},address=${reference.host}:${reference.port},slaves=${allReplicas.length},sentinels=${sentinels.size + 1}`,
      );
    },
  };
}
