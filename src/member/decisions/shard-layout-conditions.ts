/** The conditions that a member of a cluster waits for, and the states of its layout that only an operator can resolve. Pure. */
import {
  hostsOf,
  isShardedLayout,
  type Layout,
  memoryDivisorOf,
  shardCountOf,
  shardName,
  type NamedShard,
  type ShardedLayout,
} from '../model/shard-layout.js';
import { counted } from '../../base/text/format.js';
import type { MemberName } from '../model/member-list.js';
import { waiting, type MemberCondition } from '../model/status-conditions.js';
import type { ServerReport } from '../model/status-report.js';
import { blockedMoveOf } from './memory-capacity.js';
import { abandonedMachines } from './forced-shard-layout.js';
import type { GroupView } from './group-view.js';
import { acceptorsOf } from './shard-layout-consensus.js';
import { machinesReplacedBy } from './shard-layout-convergence.js';
import { hasNoSlots } from './shard-move.js';
import { mostCurrentServer, type ShardView } from './shard-view.js';

export function layoutConditions(groupView: GroupView, layout: Layout): MemberCondition[] {
  const abandoned = abandonedMachines(groupView, layout);
  if (abandoned.length > 0) return abandonmentConditions(groupView, abandoned);
  return isShardedLayout(layout)
    ? [...capacityConditions(groupView), ...goalConditions(groupView, layout)]
    : [];
}

/**
 * Why a new member that replaces a lost machine is not ready; null if the next restart of another member is safe, or if waiting would
 * not help. A shard that stays down needs its operator.
 *
 * @param staysDown whether a shard has not been writable for longer than a failover takes. One report is not enough, because the
 *   membership change that replaces the lost server makes the shard look unwritable too.
 */
export function replacementCondition(
  groupView: GroupView,
  layout: ShardedLayout,
  staysDown: (shard: NamedShard, isWritable: boolean) => boolean,
): MemberCondition | null {
  const { localMember, list, shards } = groupView;
  if (localMember.agreedNames !== undefined) return null;
  const isLost = (name: MemberName): boolean =>
    !list.names.includes(name) && groupView.reportOf(name) === undefined;
  const lost = acceptorsOf(layout).filter(isLost);
  // A member that is already in the layout replaces nobody, so the other members need the new list first.
  const replaced = layout.machines.includes(localMember.name) ? [] : machinesReplacedBy(localMember, layout);
  const isReplaceable = !layout.machines.some(isLost) || (replaced.length > 0 && replaced.every(isLost));
  // The search does not stop at the first shard, because `staysDown` times the outage of each one.
  const awaited = shards.filter(
    ({ layoutEntry, isWritable }) =>
      layoutEntry !== undefined && hostsOf(layoutEntry).some(isLost) && !staysDown(layoutEntry, isWritable),
  );
  const shard = awaited.at(0);
  if (shard?.layoutEntry === undefined || !isReplaceable) return null;
  return waiting(
    `${localMember.name} is not ready before ${lost.join(' and ')} ${lost.length === 1 ? 'is' : 'are'} replaced in ${shardName(shard.layoutEntry)}.`,
    'Do not restart another member meanwhile.',
  );
}

function abandonmentConditions(
  { localMember, list, shards }: GroupView,
  abandoned: readonly MemberName[],
): MemberCondition[] {
  // `accept-loss` at this member also promotes the replica that is left.
  const holder = shards
    .flatMap(({ isWritable, servers }) =>
      isWritable ? [] : (mostCurrentServer(servers.filter(({ hasData }) => hasData)) ?? []),
    )
    .at(0);
  if (localMember.name !== (holder?.name ?? list.names[0])) return [];
  return [
    {
      kind: 'problem',
      text: `The layout cannot change, because ${abandoned.join(', ')} do not answer.`,
      detail:
        'If they are only stopped or cut off, bring them back. To continue without them and their data:',
      command: `vedette group accept-loss ${localMember.name}`,
    },
  ];
}

function capacityConditions(groupView: GroupView): MemberCondition[] {
  return groupView.shards
    .flatMap((shard) => blockedMoveOf(groupView, shard) ?? [])
    .filter(({ machine }) => machine === groupView.localMember.name)
    .map(({ named, machine, shortage }) => ({
      kind: 'weakness',
      text: `${shardName(named)} does not move to ${machine}, which has too little memory.`,
      detail: `Its move waits, because ${shortage}. Give it more memory or a higher maxmemory, delete data, or choose other machines.`,
    }));
}

/** Such a shard may wait forever, because its servers cannot tell that their files had no write to protect. */
function hasLostFilesWithoutSlots(groupView: GroupView, shard: ShardView): boolean {
  const hasLostFiles = ({ hasDamagedFiles, typedNotes = [] }: ServerReport): boolean =>
    hasDamagedFiles === true || typedNotes.some(({ loss }) => loss !== undefined);
  return shard.isDown && shard.servers.some(hasLostFiles) && hasNoSlots(groupView, shard);
}

/**
 * Advises a rollback if a new shard cannot start. No step replaces such a shard in place, because it could recover and get slots before the
 * members have agreed on that. A shard that is being removed gets none.
 */
function rollbackCondition(groupView: GroupView): MemberCondition | null {
  const stuck = groupView.shards.find(
    (shard) => shard.layoutEntry?.isDraining !== true && hasLostFilesWithoutSlots(groupView, shard),
  )?.layoutEntry;
  if (stuck === undefined || stuck.number === 1) return null;
  return {
    kind: 'weakness',
    text: `A resharding waits for ${shardName(stuck)}, which has corrupt or lost files, and no slots.`,
    detail: 'Remove that shard, and then repeat the resharding:',
    command: `vedette group reshard ${groupView.list.names[0]} --shards ${stuck.number - 1}`,
  };
}

function goalConditions(groupView: GroupView, layout: ShardedLayout): MemberCondition[] {
  const { list } = groupView;
  const command = `vedette group rebalance ${list.names[0]}`;
  if (layout.isChanging) {
    const rollback = rollbackCondition(groupView);
    if (rollback !== null) return [rollback];
    const goal = `${counted(shardCountOf(layout), 'shard')} on ${layout.machines.join(', ')}`;
    const detail = `Its goal is ${goal}. If its command was interrupted, continue with:`;
    return [{ kind: 'information', text: 'A resharding has not finished.', detail, command }];
  }
  const unused = list.names.filter((name) => !layout.machines.includes(name));
  if (unused.length > 0) {
    const text = `No shard is placed on ${unused.join(', ')}.`;
    return [{ kind: 'information', text, detail: 'To use all members:', command }];
  }
  const divisor = memoryDivisorOf(layout.shards.map(({ target }) => target));
  if (layout.shards.every(({ memoryDivisor }) => memoryDivisor === divisor)) return [];
  const text = 'The shards have the memory limits of a larger group, and together may exceed maxmemory.';
  return [{ kind: 'waiting', text, detail: 'To check that the data fit, and to lower the limits:', command }];
}
