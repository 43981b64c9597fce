/** Derives from the facts what will not work. Pure. */
import type { InfoFields } from '../../../client/info.js';
import { minOf, sum } from '../../../base/platform/arrays.js';
import { quoteBytes } from '../../../base/resp/ascii.js';
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';
import { formatAddress } from '../../../client/address.js';
import { fieldsOf } from '../../../client/reply.js';
import { refusesClients } from '../../../instance/migration/migration-record.js';
import { UNKNOWN_REPLID } from '../../backup/taking/server-state.js';
import { counted, formatBytes, formatDuration, listed } from '../../../base/text/format.js';
import { printable } from '../../../client/printable-text.js';
import { IndependentKeyCount } from '../source/independent-key-count.js';
import { describeLackOfRoom } from '../source/eviction-guard.js';
import { doubtAboutRestart, hasForeignFence, isFenced } from '../source/write-fence.js';
import { describeProblems } from '../source/server-inventory.js';
import type { SourceServer } from '../source/source-server.js';
import { maxUnsplitReplyBytes } from '../source/value-reader.js';
import { describeKey } from '../verifying/difference-messages.js';
import { countedBytes, memoryError } from './target-memory-capacity.js';
import { forwardingBlockers, forwardingWarnings } from './forwarding-blockers.js';
import type { Facts } from './preflight-facts.js';
import {
  describeDenials,
  FENCED_WRITES,
  KEY_WRITES,
  PROBES,
  READS,
  type Probe,
} from './denied-command-probes.js';

export const SEVERITIES = ['blocker', 'warning', 'unchecked', 'note'] as const;

export interface Finding {
  /** A blocker stops the copy. A warning concerns the applications or a later step. */
  readonly severity: (typeof SEVERITIES)[number];
  readonly code:
    | 'target'
    | 'source'
    | 'memory'
    | 'types'
    | 'modules'
    | 'commands'
    | 'slow-commands'
    | 'psync'
    | 'permissions'
    | 'access'
    | 'default-user'
    | 'forwarding'
    | 'ports'
    | 'databases'
    | 'cross-slot';
  readonly text: string;
}

type Rule = (facts: Facts) => Iterable<Finding>;

export const INCOMPLETE_SOURCE = 'A restore into the source is incomplete, so it lacks keys.';

const MAX_LISTED = 12;
const SLOW_MS = 100;
/** The buffers of the connections, and the latency statistics of the commands that a source has not run before. */
const CONNECTION_BYTES = 1024 * 1024;
/** The same data may need much less memory in Vedette, so only a clear excess stops the copy beforehand. */
const CERTAIN_EXCESS = 2;
const TYPES: ReadonlySet<string> = new Set(['none', 'string', 'list', 'set', 'zset', 'hash', 'stream']);
/** Applications do not send these commands. */
const INTERNAL_COMMAND =
  /^(member|session|migration|psync|sync|replconf|cluster\|(syncslots|migration))(\||$)/;
/** Redis 8 and Valkey 9 always have these modules. Their use shows in the commands and types. */
const BUILT_IN_MODULES = ['vectorset', 'lua'];
const MULTI_KEY_COMMAND =
  /^(exec|eval.*|fcall.*|rename(nx)?|copy|smove|b?lmove|b?rpoplpush|mset(nx|ex)|[sz](union|inter|diff).*|zrangestore|geosearchstore|bitop|pfmerge|sort|lcs|b?[lz]mpop|b[lr]pop|bzpop.*)$/;
const QUEUE_KEY = /^(bull:[^:]+):|^(.+):stalled-check$/;

/** Null if the source does not report its size. */
export function dataBytesOf({ infos }: Facts): number | null {
  if (!infos.every((info) => info.has('used_memory'))) return null;
  const overhead = ['used_memory_startup', 'mem_replication_backlog', 'mem_clients_normal'];
  const overheadOf = (info: InfoFields): number => sum(overhead.map((name) => Number(info.get(name) ?? 0)));
  return sum(infos.map((info) => Math.max(0, countedBytes(info) - overheadOf(info))));
}

export function keyCountOf({ keys }: Facts): number {
  return sum(keys.map(({ total }) => total));
}

function finding(severity: Finding['severity'], code: Finding['code'], text: string): Finding {
  return { severity, code, text };
}

const targetState: Rule = function* ({ target: { state, infos, outdatedReplicas } }) {
  const blocker = (text: string): Finding => finding('blocker', 'target', text);
  const hasFunctions = infos.some((info) => Number(info.get('number_of_libraries')) > 0);
  if (!refusesClients(state.first) && state.keyCount === 0 && hasFunctions)
    yield blocker('The target has functions, and a migration needs an empty one.');
  if (infos.some((info) => info.has('restore_incomplete')))
    yield blocker('A restore into the target is incomplete.');
  if (outdatedReplicas.length > 0)
    yield blocker(
      `The target's replica ${listed(outdatedReplicas)} does not support migrations. Upgrade or detach it.`,
    );
};

const sourceState: Rule = function* ({ inventory, infos, sides, target }) {
  const { servers, unreachable, remarks } = inventory;
  const warning = (text: string): Finding => finding('warning', 'source', text);
  if (infos.some((info) => info.has('migration_phase')))
    yield finding('blocker', 'source', 'The source is itself the target of a migration.');
  if (infos.some((info) => info.has('restore_incomplete')))
    yield finding('blocker', 'source', INCOMPLETE_SOURCE);
  if (!isFenced(servers[0])) {
    if (infos.some((info) => info.has('min_slaves_good_slaves') && !info.has('vedette_version')))
      yield warning(
        'The source has min-replicas-to-write. While no replica is in sync, the migration reads from the master, which counts it as a replica.',
      );
  } else if (target.state.first.phase !== 'importing' || hasForeignFence(servers[0], target.state.first))
    yield finding(
      'blocker',
      'source',
      'An earlier cutover has fenced the source, so its target may have later writes.',
    );
  if (unreachable.length > 0) yield warning(`A cutover cannot fence ${describeProblems(unreachable)}.`);
  for (const text of [sides.source.hints.gap, new IndependentKeyCount(inventory).openSlotError(), ...remarks])
    if (text) yield warning(text);
  const writable = servers.filter(({ info }) => info.get('slave_read_only') === '0').map(({ name }) => name);
  if (writable.length > 0)
    yield warning(`${listed(writable)} is a writable replica. Its own writes are neither copied nor fenced.`);
};

const memory: Rule = function* (facts) {
  const { state, infos } = facts.target;
  const dataBytes = dataBytesOf(facts);
  if (dataBytes === null)
    return yield finding(
      'unchecked',
      'memory',
      "The size of the data is unknown, because the source hides it. The copy stops at the target's maxmemory.",
    );
  for (const [shard, info] of infos.entries()) {
    const name = formatAddress(state.shards.masters[shard].address);
    const neededBytes =
      (dataBytes * state.shards.indexBySlot.filter((index) => index === shard).length) / SLOT_COUNT;
    const error = memoryError(name, info, neededBytes);
    if (error !== null)
      yield finding(
        memoryError(name, info, neededBytes / CERTAIN_EXCESS) === null ? 'warning' : 'blocker',
        'memory',
        error,
      );
    else if (neededBytes > (Number(info.get('total_system_memory')) || Infinity))
      yield finding('warning', 'memory', `The data may exceed the memory of the machine of ${name}.`);
  }
};

const types: Rule = function* (facts) {
  const { sample, isSampleComplete, modules } = facts;
  for (const key of new Map(
    sample.filter(({ type }) => !TYPES.has(type)).map((each) => [each.type, each]),
  ).values())
    yield finding(
      'blocker',
      'types',
      `The key ${describeKey(key)} has the type ${printable(key.type)}, which Vedette cannot hold. At the source, delete or convert all keys of that type.`,
    );
  if (!isSampleComplete)
    yield finding(
      'unchecked',
      'types',
      `Only ${sample.length} of ${keyCountOf(facts)} keys were sampled for types and names. The copy stops at an unsupported one.`,
    );
  if (modules === null)
    yield finding('unchecked', 'modules', 'The modules are unknown, because the source refuses MODULE LIST.');
  const names = [...new Set(modules?.flatMap((each) => fieldsOf(each)?.get('name') ?? []))].filter(
    (name) => !BUILT_IN_MODULES.includes(name),
  );
  if (names.length > 0)
    yield finding(
      'warning',
      'modules',
      `Vedette has no modules, so it lacks the commands and indexes of ${printable(listed(names, MAX_LISTED))}.`,
    );
};

const commandUse: Rule = function* ({ commands, infos, target }) {
  const lacking = commands.filter(
    ({ name }) => target.unknownCommands.includes(name) && !INTERNAL_COMMAND.test(name),
  );
  const names = lacking.map(({ name, calls }) => `${shownCommand(name)} (${counted(calls, 'call')})`);
  if (names.length > 0)
    yield finding('warning', 'commands', `Clients use commands that Vedette lacks: ${names.join(', ')}.`);
  const uptimeMs = 1000 * minOf(infos.map((info) => Number(info.get('uptime_in_seconds'))));
  const period = Number.isNaN(uptimeMs)
    ? 'an unknown period'
    : `at most the last ${formatDuration(uptimeMs)}`;
  const text =
    commands.length === 0
      ? 'The commands of clients are unknown, because the source hides INFO commandstats.'
      : `The command statistics cover ${period}, and show no options.`;
  yield finding('unchecked', 'commands', text);
};

const slowCommands: Rule = function* ({ commands, slowLog }) {
  if (slowLog === null)
    yield finding(
      'unchecked',
      'slow-commands',
      'Single slow commands are unknown, because the source refuses SLOWLOG.',
    );
  const logged = (slowLog ?? []).flatMap((entry) =>
    Array.isArray(entry) && Array.isArray(entry[3])
      ? { name: String(entry[3][0]).toLowerCase(), ms: Number(entry[2]) / 1000 }
      : [],
  );
  const slow = [...logged, ...commands.map(({ name, calls, totalMs }) => ({ name, ms: totalMs / calls }))]
    .filter(({ name, ms }) => ms >= SLOW_MS && !INTERNAL_COMMAND.test(name))
    .sort((a, b) => b.ms - a.ms)
    .filter(({ name }, index, all) => all.findIndex((other) => other.name === name) === index)
    .map(({ name, ms }) => `${shownCommand(name)} (${formatDuration(ms)})`);
  if (slow.length > 0)
    yield finding(
      'warning',
      'slow-commands',
      `Slow commands: ${listed(slow, MAX_LISTED)}. They may take longer in Vedette, and cause a failover beyond --busy-timeout.`,
    );
};

const ONLY_FOR_SOME_DATA: readonly Probe[] = [
  ...([
    'SELECT',
    'FUNCTION LIST',
    'FUNCTION RESTORE',
    'CLIENT LIST',
    'CLIENT UNBLOCK',
    'UNLINK',
    'PEXPIREAT',
  ] as const),
  ...(['RPUSH', 'SADD', 'ZADD', 'HMSET', 'XADD', 'XSETID', 'XGROUP', 'XCLAIM'] as const),
];

const permissions: Rule = function* ({ denials, readable, inventory, target, shards }) {
  const refusals = (probes: readonly Probe[], consequence: string): string[] => {
    const denied = describeDenials(denials, probes);
    return denied === null ? [] : [`The source refuses ${denied}. ${consequence}`];
  };
  const cannotFollow =
    'It cannot be followed. Stop its writers, and use `vedette migrate copy --writers-stopped`.';
  const hasNoStream = shards.masters.some(({ replid }) => replid === UNKNOWN_REPLID);
  const [fenceBlocker = hasNoStream ? `The source shows no replication id. ${cannotFollow}` : null] =
    refusals(['PSYNC', 'REPLCONF'], cannotFollow);
  if (fenceBlocker !== null) yield finding('blocker', 'psync', fenceBlocker);
  const isFenceable = !denials.has('CONFIG GET') && !denials.has('CONFIG SET');
  const flushes: readonly Probe[] =
    denials.has('FLUSHDB') && denials.has('FLUSHALL') ? ['FLUSHDB', 'FLUSHALL'] : [];
  const ofReads = readable.map(
    (gap) => `${gap}, so the fence cannot stop its reads. The cutover needs --allow-weak-fence.`,
  );
  const atTarget = describeDenials(target.denials, PROBES);
  const texts = [
    ...refusals(['CONFIG GET', 'CONFIG SET'], 'It cannot be fenced, so the cutover needs --writers-stopped.'),
    ...refusals(
      isFenceable && !inventory.servers[0].isManaged ? ['CONFIG REWRITE'] : [],
      'A restart removes the fence, so the cutover needs --allow-weak-fence.',
    ),
    ...(isFenceable ? [...inventory.servers.flatMap(weaknessesOfFence), ...ofReads] : []),
    ...refusals(['DUMP'], 'The steps verify, copy and rollback read each key with several commands instead.'),
    ...refusals(READS, 'The steps verify, copy and rollback need that.'),
    ...refusals(
      ['GETRANGE', 'LRANGE', 'SSCAN', 'ZSCAN', 'HSCAN', 'XRANGE'],
      'The steps verify, copy and rollback need that for large values.',
    ),
    ...refusals(isFenceable ? FENCED_WRITES : [], 'A rollback into a fenced source needs that.'),
    ...refusals([...flushes, ...KEY_WRITES], 'A rollback needs that.'),
    ...refusals(ONLY_FOR_SOME_DATA, 'A rollback may need that, depending on the data and the clients.'),
    ...refusals(['BGSAVE'], "A rollback cannot renew the source's snapshot."),
    ...(atTarget === null ? [] : [`The target refuses ${atTarget}. A rollback needs that.`]),
  ];
  for (const text of texts) yield finding('warning', 'permissions', text);
};

function weaknessesOfFence(server: SourceServer): string[] {
  const { name, info, isManaged } = server;
  const doubt = doubtAboutRestart(server);
  return [
    ...(info.get('config_file') === '' && !isManaged
      ? [
          `${name} has no configuration file. A restart removes the fence, so the cutover needs --allow-weak-fence.`,
        ]
      : []),
    ...(doubt === null ? [] : [`${doubt} The cutover needs --allow-weak-fence.`]),
  ];
}

/** A replica's link makes a master fill its backlog, and every connection has buffers. */
const sourceMemory: Rule = function* ({ inventory, shards }) {
  for (const { name, info } of inventory.servers.slice(0, shards.masters.length)) {
    if (!info.has('maxmemory'))
      yield finding(
        'unchecked',
        'memory',
        `${name} hides its maxmemory, so reading it may make it evict keys.`,
      );
    const lack = describeLackOfRoom(name, info);
    if (lack !== null)
      yield finding('warning', 'memory', `${lack} \`verify\` and \`copy\` may need --allow-eviction.`);
    const number = (field: string): number => Number(info.get(field) ?? 0);
    const freeBytes = Math.max(0, number('maxmemory') - countedBytes(info));
    const neededBytes =
      Math.max(0, number('repl_backlog_size') - number('repl_backlog_histlen')) + CONNECTION_BYTES;
    if (number('maxmemory') === 0 || freeBytes >= neededBytes) continue;
    const effect = info.get('maxmemory_policy') === 'noeviction' ? 'refuse writes earlier' : 'evict keys';
    yield finding(
      'warning',
      'memory',
      `${name} has ${formatBytes(freeBytes)} left below its maxmemory. The migration's connections and the backlog need up to ${formatBytes(neededBytes)}, so it may ${effect}.`,
    );
  }
};

/** A source that evicts must measure the pieces of a large value with a script (source/reply-size-limit.ts). */
const unmeasuredValues: Rule = function* ({ inventory, shards, denials }) {
  const denied = describeDenials(denials, ['EVAL_RO']);
  if (denied === null) return;
  for (const { name, info } of inventory.servers.slice(0, shards.masters.length)) {
    const [limitBytes, usedBytes] = [Number(info.get('maxmemory')), countedBytes(info)];
    const evicts = limitBytes > 0 && info.get('maxmemory_policy') !== 'noeviction';
    const maxBytes = maxUnsplitReplyBytes(limitBytes - usedBytes);
    if (evicts && usedBytes > maxBytes)
      yield finding(
        'warning',
        'permissions',
        `${name} can evict keys, and the source refuses ${denied}. \`verify\` and \`copy\` need that for values above ${formatBytes(maxBytes)}. Allow it, or raise maxmemory there.`,
      );
  }
};

const usersAndSettings: Rule = function* ({ access: { subjects, remarks, addsSyncs, widening } }) {
  if (widening !== null) yield finding('blocker', 'default-user', widening);
  for (const remark of remarks) yield finding('warning', 'access', remark);
  if (subjects.length > 0)
    yield finding('note', 'access', `Users and settings to copy: ${printable(subjects.join(', '))}.`);
  if (addsSyncs)
    yield finding(
      'note',
      'access',
      'The target syncs each write to disk, and the source does not. For a cache, set appendfsync everysec at the target.',
    );
};

const forwarding: Rule = function* ({ sides, inventory, readable, target, access: { logins } }) {
  const blockers = forwardingBlockers({
    ...sides,
    inventory,
    targetShards: target.state.shards,
    logins,
    readable,
  });
  for (const text of blockers) yield finding('warning', 'forwarding', `The proxies cannot forward. ${text}`);
  for (const text of forwardingWarnings(logins)) yield finding('warning', 'forwarding', text);
};

const ports: Rule = function* ({ portCollisions }) {
  for (const text of portCollisions) yield finding('warning', 'ports', text);
};

const databases: Rule = function* ({ keys, target }) {
  const extra = [...new Set(keys.flatMap(({ byDatabase }) => [...byDatabase.keys()]))].filter(
    (index) => index >= target.databases,
  );
  const limit = target.state.shards.isCluster
    ? 'a sharded target has only database 0'
    : `the target has ${counted(target.databases, 'database')}`;
  if (extra.length > 0)
    yield finding(
      'blocker',
      'databases',
      `The source has keys in database ${extra.join(', ')}, and ${limit}.`,
    );
};

const crossSlotUse: Rule = function* ({ shards, commands, sample, target }) {
  if (shards.isCluster || !target.state.shards.isCluster) return;
  const untagged = new Set(sample.map(({ key }) => key).filter((key) => !/^[^{]*\{[^}]+\}/.test(key)));
  const queueOf = (key: string): string | undefined => {
    const prefix = key.slice(0, -':meta'.length);
    return key.endsWith(':meta') && untagged.has(`${prefix}:events`)
      ? prefix
      : QUEUE_KEY.exec(key)?.slice(1).find(Boolean);
  };
  const queues = [...new Set([...untagged].flatMap((key) => queueOf(key) ?? []))].map(quoteBytes);
  if (queues.length > 0)
    yield finding(
      'warning',
      'cross-slot',
      `BullMQ queues without a hash tag will fail with CROSSSLOT: ${listed(queues, MAX_LISTED)}. Give them a prefix such as {bull}.`,
    );
  const names = commands
    .filter(({ name }) => MULTI_KEY_COMMAND.test(name))
    .map(({ name }) => shownCommand(name));
  if (names.length > 0)
    yield finding(
      'warning',
      'cross-slot',
      `Clients use commands whose keys must share a slot: ${names.join(', ')}. The statistics do not show whether they do.`,
    );
};

const RULES = [
  targetState,
  sourceState,
  memory,
  sourceMemory,
  unmeasuredValues,
  types,
  commandUse,
  slowCommands,
  permissions,
  usersAndSettings,
  forwarding,
  ports,
  databases,
  crossSlotUse,
];

/** The most severe findings come first. */
export function findingsOf(facts: Facts): Finding[] {
  return RULES.flatMap((rule) => [...rule(facts)]).sort(
    (a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity),
  );
}

function shownCommand(name: string): string {
  return printable(name).replace('|', ' ').toUpperCase();
}
