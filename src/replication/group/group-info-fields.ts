/** The fields of a durable group in INFO's replication section. Without durable mode there are none. */
import { bestAddress } from '../../failover/durable/addresses.js';
import {
  allMembers,
  formatAddress,
  membershipsOf,
  type GroupRecord,
} from '../../failover/durable/membership-record.js';
import { votesNeeded, inSyncServers } from '../../failover/durable/quorum.js';
import { formatTerm } from '../../failover/durable/term.js';
import { formatVoters } from '../../failover/durable/unavailability-reason.js';
import { maxOf } from '../../base/platform/arrays.js';
import type { InfoWriter } from '../../engine/server/info.js';
import type { DurableGroup } from './durable-group.js';

export function writeGroupFields(info: InfoWriter, group: DurableGroup, isMaster: boolean): void {
  if (!group.isEnabled) return;
  const status = group.status();
  const { record, orphanedHistory, leadership, wait } = status;
  const history = orphanedHistory ?? status.history;
  const witnesses = record?.witnesses.length ?? 0;
  info.field('min_replicas_to_acknowledge', status.acknowledgements);
  info.field('durable_state', status.state);
  info.field('durable_group', record?.group ?? '');
  info.field('durable_member', status.hasStarted ? status.memberId : '');
  info.field('durable_term', status.promised.number);
  info.field(
    'durable_history_term',
    record === null && orphanedHistory === null ? '' : formatTerm(history.term),
  );
  info.field('durable_history_offset', history.offset);
  info.field('durable_is_member', status.isMember);
  info.field('durable_is_voter', status.isVoter);
  info.field('durable_is_joining', status.isJoining);
  info.field('durable_recovering', status.isRecovering);
  info.field('durable_counts', status.isInSync);
  info.field(
    'durable_members',
    record?.members.filter(({ id }) => !record.witnesses.includes(id)).length ?? 0,
  );
  if (record !== null && record.acknowledgements !== status.acknowledgements)
    info.field('durable_recorded_acknowledgements', record.acknowledgements);
  info.field('durable_witnesses', witnesses);
  info.field('durable_copies', record === null ? 0 : inSyncServers(record, record).length);
  // A master can die before it has told the sentinels of its newest replicas.
  info.field('durable_replicas', record === null ? '' : replicasIn(record).join(','));
  // Until a change is complete, each decision also needs a quorum of the old members.
  info.field('durable_members_changing', status.isChangingMembers);
  info.field(
    'durable_answers_needed',
    record === null ? 0 : Math.max(1, maxOf(membershipsOf(record).map(votesNeeded)) - witnesses),
  );
  if (leadership !== null) {
    info.field('durable_members_connected', status.connectedMembers);
    info.field('durable_replicas_needed', maxOf(group.requirements.map(({ needed }) => needed)));
    info.field('durable_replicas_without_mode', group.nonDurableReplicas);
    info.field('durable_isolated', group.isIsolated);
  }
  const committed = leadership?.committed;
  if (committed?.list !== undefined) {
    info.field('durable_list', committed.list.names.join(','));
    info.field(
      'durable_voters',
      allMembers(committed)
        .flatMap(({ name }) => name ?? [])
        .sort()
        .join(','),
    );
  }
  if (isMaster && !group.isLeading) info.field('durable_replicas_waiting', group.waitingReplicas.join(','));
  if (!isMaster) info.field('durable_master_lost', group.masterLoss.loss ?? '');
  if (group.masterLoss.isMachineSilent) info.field('durable_master_machine_silent', true);
  info.field('durable_disk_problem', status.hasDiskProblem);
  info.field('durable_fsync_overdue', group.isFsyncOverdue);
  info.field('durable_disk_slow', group.isDiskSlow);
  if (isMaster) info.field('durable_survives_failure', leadership?.survivesFailure === true);
  info.field('durable_priority', group.configuredPriority);
  info.field('durable_handicap', status.electionPenalty);
  info.field('durable_wait', wait?.reason ?? '');
  info.field('durable_wait_voters', formatVoters(wait?.voters ?? []));
  info.field('durable_wait_needs_voters', wait?.needsVoters === true);
  const { addresses: oldReleases } = group.incompatiblePeers;
  if (oldReleases.length > 0) info.field('durable_old_releases', oldReleases.join(','));
  info.field('durable_refusal', status.refusal);
  info.field('durable_awaited_copies', status.awaitedServers.map(formatAddress).join(','));
  info.field('durable_silent_members', status.silentMembers.map(formatAddress).join(','));
}

function replicasIn(record: GroupRecord): string[] {
  const replicas = record.members.filter(({ id }) => id !== record.master && !record.witnesses.includes(id));
  return replicas.map((member) => formatAddress(bestAddress(record, member)));
}
