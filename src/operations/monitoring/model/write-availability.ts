/** Whether a master accepts writes now, and whether a replica would as the master. Pure. */
import { counted, formatBytes } from '../../../base/text/format.js';
import { fieldsOfValue } from '../../../client/info.js';
import { numberIn } from '../../../client/printable-text.js';
import { serverFactsIn } from '../../../replication/dataset/server-facts.js';
import { hasLostData } from './data-loss-guard-status.js';
import type { Doubt } from './doubt.js';
import { numberSetting, settingOf, type Group, type Server } from './topology.js';

/** Why a master accepts no writes. */
export interface Outage {
  /** The cause as a sentence. */
  readonly title: string;
  /** A clause about the master. */
  readonly text: string;
  /** The reason to show below the title, if `text` would repeat it. */
  readonly reason?: string;
}

const TOO_FEW_REPLICAS: Outage = {
  title: 'A master has too few replicas to accept writes',
  text: 'it has too few replicas to accept writes',
  reason: 'Fewer of them are connected and in sync than it requires.',
};
const DISK_FAILS: Outage = {
  title: 'A master replies MISCONF, because it cannot save to its disk',
  text: 'it refuses writes, because its disk is failing',
};
/** An idle server uses this much, so a smaller memory consumer is no cause. */
const MIN_CONSUMER_BYTES = 1024 * 1024;
/** The advised limit gives the operator time, and is likely to fit the machine. A small one needs room for the backlog too. */
const MEMORY_GROWTH = 1.25;
const SPARE_BYTES = 2 * 1024 * 1024;
const CLUSTER_DOWN_REASON = 'It does not reach most masters, or it finds no working master for some slots.';
/** The outages by the error code of the reply to a write. */
const CAUSES: ReadonlyMap<string, Outage> = new Map([
  ['MISCONF', DISK_FAILS],
  ['NOREPLICAS', TOO_FEW_REPLICAS],
  ['NOTLEADING', TOO_FEW_REPLICAS],
  [
    'CLUSTERDOWN',
    { title: 'A master replies CLUSTERDOWN', text: 'it replies CLUSTERDOWN', reason: CLUSTER_DOWN_REASON },
  ],
  [
    'TIMEOUT',
    {
      title: 'A master does not reply to writes',
      text: 'it answers reads but no write, as after CLIENT PAUSE',
    },
  ],
]);

/** Why the master does not accept writes now, by its own replies. The voters' opinion of it is no evidence here. */
export function outageOf({ master, replicas, outage }: Group): Outage | null {
  const { info, problem, response } = master;
  const because = (text: string, title = 'A master accepts no writes'): Outage => ({ title, text });
  if (!master.isAlive) return because(problem?.text ?? 'it does not answer', 'A master does not answer');
  if (problem?.kind === 'busy' || problem?.kind === 'full') return because(problem.text);
  if (problem?.denial === 'protected-mode') return because('it refuses remote clients in protected mode');
  if (response === null && problem?.kind === 'unexpected') return because(`it replies "${problem.text}"`);
  if (info.get('role') === 'slave') return because('it acts as a replica', 'The named master is a replica');
  if (hasLostData({ replicas }))
    return because('it lacks data that a replica has', 'A master has lost data, and must be replaced');
  if (serverFactsIn(info).isHeld)
    return because(
      'it has restarted, and waits for a replica to confirm its data',
      'A restarted master waits for its replicas',
    );
  if (info.get('loading') === '1') return because('it is loading its data', 'A master is loading its data');
  if (hasFailedDisk(master)) return DISK_FAILS;
  if (demandsTooManyReplicas(master, replicas))
    return because(
      `${TOO_FEW_REPLICAS.text}: min-replicas-to-write is ${replicasToWrite(master)}, and the group has ${replicas.length}`,
      'The setting min-replicas-to-write exceeds the number of replicas',
    );
  if (lacksReplicas(master))
    return replicasToWrite(master) > 0 && !info.has('durable_state')
      ? { ...TOO_FEW_REPLICAS, title: 'A master has too few replicas for min-replicas-to-write' }
      : TOO_FEW_REPLICAS;
  if (info.get('restore_scope') === '')
    return because('its restore is incomplete', 'A master has incomplete data');
  const write = response?.write ?? null;
  if (write !== null && !['QUEUED', 'MIGRATING', 'RESTORING', 'WITHHELD'].includes(write.code))
    return write.code === 'OOM'
      ? memoryOutage(master)
      : (CAUSES.get(write.code) ?? because(`it replies "${write.text}"`));
  if (write === null && isFull(master) && !canEvict(master)) return memoryOutage(master);
  if (write === null && response?.checks.rights?.hasWriter === false)
    return {
      ...because('none of its users may write', 'No ACL user may write at a master'),
      reason: 'ACL DRYRUN denies the writes of each enabled user.',
    };
  if (!acceptsClients(master)) return because('it refuses new clients, because it has reached maxclients');
  return outage === undefined ? null : { ...CAUSES.get('CLUSTERDOWN')!, text: outage };
}

function memoryOutage(master: Server): Outage {
  const limit = formatBytes(numberIn(master.info, 'maxmemory') ?? 0);
  const consumer = mainMemoryConsumerOf(master);
  const detail =
    consumer === null ? '' : `: ${MEMORY_CONSUMERS[consumer].text} most of its maxmemory of ${limit}`;
  const isAtLimit = master.response?.write?.text.includes('maxmemory') ?? true;
  return {
    title: isAtLimit ? 'A master has reached maxmemory' : 'A master is out of memory',
    text: `it refuses writes, because it is out of memory (OOM)${detail}`,
  };
}

/** A limit above the current one, with room for more than the server's current data. */
export function raisedLimitBytes({ info }: Server): number {
  const neededBytes = Math.max(numberIn(info, 'maxmemory') ?? 0, numberIn(info, 'used_memory') ?? 0);
  return Math.ceil(neededBytes * MEMORY_GROWTH) + SPARE_BYTES;
}

const MEMORY_CONSUMERS = {
  backlog: { field: 'mem_replication_backlog', text: 'its backlog takes' },
  clients: { field: 'mem_clients_normal', text: 'the buffers of its clients take' },
  scripts: { field: 'used_memory_scripts_eval', text: 'its cached scripts take' },
};
type MemoryConsumer = keyof typeof MEMORY_CONSUMERS;

/** The part of a server besides its data that takes most of `maxmemory`; null without one. */
export function mainMemoryConsumerOf({ info }: Server): MemoryConsumer | null {
  const halfBytes = Math.max(MIN_CONSUMER_BYTES, (numberIn(info, 'maxmemory') || Infinity) / 2);
  return (
    (Object.keys(MEMORY_CONSUMERS) as MemoryConsumer[]).find(
      (consumer) => (numberIn(info, MEMORY_CONSUMERS[consumer].field) ?? 0) > halfBytes,
    ) ?? null
  );
}

/** Null if the master has accepted a write, or if its INFO and its settings leave no reason for a refusal. */
export function doubtAboutWrites(master: Server): Doubt | null {
  const { response, info } = master;
  const dependsOnSettings =
    info.has('min_slaves_good_slaves') || info.get('rdb_last_bgsave_status') === 'err';
  if (response !== null && (response.write !== null || response.settings.size > 0 || !dependsOnSettings))
    return null;
  return { text: `whether ${master.name} accepts writes`, members: [master], isDecisive: true };
}

/** A reason against writes, with the setting that removes it. */
export interface WriteBlocker {
  readonly title: string;
  readonly text: string;
  readonly fix: readonly [setting: string, value: string | number] | null;
}

/**
 * Why a replica would refuse writes or evict keys as the master.
 * @param followers the replicas that it would have
 */
export function writeBlockerOf(replica: Server, master: Server, followers: number): WriteBlocker | null {
  const refusal = (subject: string, cause: string, fix: WriteBlocker['fix'] = null): WriteBlocker => ({
    title: `${subject} would stop the writes after a failover`,
    text: `${replica.name} would refuse writes, because ${cause}`,
    fix,
  });
  const following = `${followers === 0 ? 'no replica' : `only ${counted(followers, 'replica')}`} would follow it`;
  const acknowledgements = acknowledgementsAt(replica);
  if (followers < acknowledgements)
    return refusal(
      'A lack of replicas',
      `min-replicas-to-acknowledge is ${acknowledgements}, and ${following}`,
    );
  const needed = replicasToWrite(replica);
  if (followers < needed)
    return refusal(
      'The setting min-replicas-to-write',
      `min-replicas-to-write is ${needed}, and ${following}`,
      ['min-replicas-to-write', followers],
    );
  if (hasFailedDisk(replica)) return refusal('A failing disk', 'its disk is failing');
  if (replica.response?.checks.rights?.hasWriter === false)
    return refusal('A missing ACL permission', 'none of its users may write');
  if (!acceptsClients(replica)) return refusal('The setting maxclients', 'it has reached maxclients');
  const [limit, usual] = [replica, master].map(({ info }) => numberIn(info, 'maxmemory') ?? 0);
  // A replica ignores its `maxmemory`. With the master's limit it is slightly above it whenever the master evicts.
  if (!isFull(replica) || (canEvict(replica) && usual !== 0 && limit >= usual)) return null;
  const cause = `its data exceed its maxmemory of ${formatBytes(limit)}`;
  const fix = ['maxmemory', Math.max(usual, raisedLimitBytes(replica))] as const;
  return canEvict(replica)
    ? {
        title: 'The setting maxmemory would evict keys after a failover',
        text: `${replica.name} would evict keys, because ${cause}`,
        fix,
      }
    : refusal('The setting maxmemory', cause, fix);
}

/** Whether the error counters of a server show that it has refused no login and no command. */
export function hasRefusedNobody({ response }: Server): boolean {
  const codes = ['NOAUTH', 'WRONGPASS', 'NOPERM', 'DENIED'];
  return (
    response?.info.has('total_error_replies') === true &&
    !codes.some((code) => response.info.has(`errorstat_${code}`))
  );
}

/** In these states a server replies to the PING of sentinels with an error, whatever their password is. */
export function refusesPing(server: Server): boolean {
  const { info } = server;
  const isMaster = info.get('role') === 'master';
  return hasFailedDisk(server) || (isMaster && info.has('durable_state') && lacksReplicas(server));
}

export function lacksReplicas(master: Server): boolean {
  const { info } = master;
  return (
    (info.get('durable_state') ?? 'leading') !== 'leading' ||
    info.get('durable_isolated') === '1' ||
    (numberIn(info, 'durable_members_connected') ?? Infinity) <
      (numberIn(info, 'durable_replicas_needed') ?? numberIn(info, 'min_replicas_to_acknowledge') ?? 0) ||
    (numberIn(info, 'min_slaves_good_slaves') ?? Infinity) < replicasToWrite(master)
  );
}

/** The master would refuse writes even with all replicas that the group has. */
export function demandsTooManyReplicas(master: Server, replicas: readonly Server[]): boolean {
  return lacksReplicas(master) && replicas.length > 0 && replicasToWrite(master) > replicas.length;
}

/** The number of replicas without which a master accepts no writes. */
export function replicasNeededBy(server: Server): number {
  return Math.max(replicasToWrite(server), acknowledgementsAt(server));
}

/** The replicas that a durable server needs as the master. A witness stands in for one. */
export function acknowledgementsAt({ info }: Server): number {
  return (numberIn(info, 'min_replicas_to_acknowledge') ?? 0) - (numberIn(info, 'durable_witnesses') ?? 0);
}

function replicasToWrite(server: Server): number {
  return numberSetting(server, 'min-replicas-max-lag') === 0
    ? 0
    : (numberSetting(server, 'min-replicas-to-write') ?? 0);
}

export function hasFailedDisk(server: Server): boolean {
  const { info } = server;
  const stopsOnError =
    settingOf(server, 'stop-writes-on-bgsave-error') === 'yes' && settingOf(server, 'save') !== '';
  return (
    (stopsOnError && info.get('rdb_last_bgsave_status') === 'err') ||
    info.get('aof_last_write_status') === 'err'
  );
}

export function acceptsClients({ info }: Pick<Server, 'info'>): boolean {
  const connections = ['connected_clients', 'connected_slaves', 'cluster_connections'];
  const count = connections.reduce((sum, name) => sum + (numberIn(info, name) ?? 0), 0);
  return count < (numberIn(info, 'maxclients') ?? Infinity);
}

function isFull({ info }: Server): boolean {
  const limit = numberIn(info, 'maxmemory') ?? 0;
  return (
    limit > 0 &&
    (numberIn(info, 'used_memory') ?? 0) - (numberIn(info, 'mem_not_counted_for_evict') ?? 0) > limit
  );
}

function canEvict({ info }: Server): boolean {
  const policy = info.get('maxmemory_policy') ?? 'noeviction';
  return policy !== 'noeviction' && keyCount(info, policy.startsWith('volatile') ? 'expires' : 'keys') > 0;
}

/** Summed over all databases. */
export function keyCount(info: Server['info'], kind: 'keys' | 'expires'): number {
  const databases = [...info].filter(([name]) => /^db\d+$/.test(name));
  return databases.reduce((sum, [, value]) => sum + (numberIn(fieldsOfValue(value), kind) ?? 0), 0);
}
