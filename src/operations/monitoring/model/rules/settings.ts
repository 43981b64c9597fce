/** Rules about settings: those that differ between instances, and those that make a failure worse. */
import { maxOf } from '../../../../base/platform/arrays.js';
import { MIB } from '../../../../base/platform/units.js';
import { formatBytes, formatDuration } from '../../../../base/text/format.js';
import { advice, withSentence, type Step } from '../advice/step.js';
import { failsOverOnRefusal, isGuarded } from '../data-loss-guard-status.js';
import { viewOf } from '../sentinel-views.js';
import {
  addressesOf,
  allServers,
  isVedette,
  mostCommon,
  numberSetting,
  serversOf,
  settingOf,
  type Group,
  type Peer,
  type Topology,
} from '../topology.js';
import type { AssessmentContext, Explanations } from './rule.js';

/** The settings that must be equal in a group, because a replica with another value behaves differently once it is master. */
const GROUP_SETTINGS = [
  ...['maxmemory', 'maxmemory-policy', 'databases', 'appendonly', 'min-replicas-to-write'],
  ...['min-replicas-to-acknowledge', 'data-loss-guards'],
];

const CLUSTER_SETTINGS = [
  ...['cluster-node-timeout', 'cluster-require-full-coverage', 'cluster-replica-validity-factor'],
  ...['cluster-election-delay', 'cluster-down-when-refused'],
];

/** The sentinel settings that are compared, each with its default for a sentinel that does not show it. */
const SENTINEL_SETTINGS = {
  quorum: null,
  'down-after-milliseconds': null,
  'failover-timeout': null,
  'parallel-syncs': null,
  'down-when-refused': 'no',
  'preferred-zone': '',
};

/**
 * The value to advise, from those that the instances have. A command is offered only if its value can neither lose data nor stop
 * writes. Settings without an entry get the most frequent value.
 */
const SAFE_VALUES: Readonly<Record<string, (values: readonly string[]) => string | null>> = {
  maxmemory: (values) => (values.includes('0') ? '0' : String(maxOf(values.map(Number)))),
  'maxmemory-policy': (values) => (mostCommon(values) === 'noeviction' ? 'noeviction' : null),
  appendonly: () => 'yes',
  'data-loss-guards': () => 'yes',
  'min-replicas-to-write': () => null,
  'min-replicas-to-acknowledge': () => null,
  'cluster-require-full-coverage': () => null,
  // `databases` cannot change while the server runs.
  databases: () => null,
  quorum: (values) => (Number(mostCommon(values)) <= values.length ? mostCommon(values)! : null),
};

const KEEP_CHANGE = advice('CONFIG SET lasts until a restart, so change the configuration files too.');

/** A backlog should also last for a replica that restarts. */
const MIN_ABSENCE_MS = 10_000;

/**
 * Whether a group is being upgraded. Members give their servers the values of their release, so finishing the upgrade ends a difference.
 */
function isBeingUpgraded(topology: Topology): boolean {
  const releases = allServers(topology).flatMap(
    ({ response }) => response?.info.get('vedette_version') ?? [],
  );
  return new Set(releases).size > 1;
}

export function* settingsDiffer({
  readings,
  topology,
  groups,
  adviceWriter,
}: AssessmentContext): Explanations {
  if (adviceWriter.isManaged && isBeingUpgraded(topology)) return;
  const ofServers = (servers: readonly Peer[], name: string) =>
    differing(
      servers,
      name,
      (server) => settingOf(server, name),
      (server, value) => [
        ...(adviceWriter.isManaged ? [] : [KEEP_CHANGE]),
        adviceWriter.set(server, name, value),
      ],
    );
  for (const group of groups) {
    for (const name of GROUP_SETTINGS) yield* ofServers(serversOf(group), name);
    if (group.electors === 'servers') yield* ofServers(serversOf(group), 'durable-election-timeout');
    if (group.electors !== 'sentinels') continue;
    for (const [name, unshown] of Object.entries(SENTINEL_SETTINGS)) {
      const valueOf = (sentinel: Peer): string | null => {
        const fields = viewOf(sentinel, group.name)?.fields;
        return fields === undefined ? null : (fields.get(name) ?? (isVedette(sentinel) ? unshown : null));
      };
      yield* differing(group.voters, name, valueOf, (sentinel, value) => [
        adviceWriter.change(sentinel, 'SENTINEL', 'SET', group.name, name, value),
      ]);
    }
  }
  if (readings.mode === 'cluster')
    for (const name of CLUSTER_SETTINGS) yield* ofServers(allServers(topology), name);
}

function* differing(
  members: readonly Peer[],
  name: string,
  valueOf: (member: Peer) => string | null,
  set: (member: Peer, value: string) => Step[],
): Explanations {
  const values = members.flatMap((member) => valueOf(member) ?? []);
  if (new Set(values).size < 2) return;
  const safe = name in SAFE_VALUES ? SAFE_VALUES[name](values) : mostCommon(values)!;
  const usual = safe ?? mostCommon(values)!;
  for (const member of members) {
    const value = valueOf(member);
    if (value === null || value === usual) continue;
    const steps = set(member, usual);
    yield {
      title: `The setting ${name} differs`,
      members: [member.address],
      reason: `It is "${value}" there and "${usual}" elsewhere, so the behavior can change with a failover.`,
      commands:
        safe === null
          ? [withSentence(`Decide which ${name} is right, and set that everywhere.`, steps.at(-1)!)]
          : steps,
      setting: name,
    };
  }
}

export function* noPersistence(group: Group, { adviceWriter }: AssessmentContext): Explanations {
  const { master, replicas, limits } = group;
  const isVolatile = settingOf(master, 'save') === '' && settingOf(master, 'appendonly') === 'no';
  if (!isVolatile || limits.membersOnly) return;
  const guard = 'data-loss-guards';
  const isOff = (server: Peer): boolean => settingOf(server, guard) === 'no';
  const unguarded = replicas.filter((replica) => replica.response !== null && !isGuarded(replica));
  const canGuard = failsOverOnRefusal(group) && unguarded.every(isOff);
  if (canGuard && unguarded.length === 0) return;
  yield {
    title: 'A master has neither persistence nor protection against an empty restart',
    members: [master.address],
    reason: 'If it restarts before a failover, it comes back empty and its replicas may copy that.',
    commands: [
      KEEP_CHANGE,
      ...(canGuard
        ? serversOf(group)
            .filter(isOff)
            .map((server) => adviceWriter.set(server, guard, 'yes'))
        : [adviceWriter.set(master, 'appendonly', 'yes')]),
    ],
  };
}

/** With these values a server acknowledges only synced writes. One server with another value weakens its whole group. */
const SYNC_SETTINGS = { appendfsync: 'always', 'no-appendfsync-on-rewrite': 'no' };

/** A stock `redis.conf` in `--config` weakens the members' default unnoticed. A group that evicts keys is a cache. */
export function* unsyncedWrites({ topology, groups, adviceWriter }: AssessmentContext): Explanations {
  if (isBeingUpgraded(topology)) return;
  const servers = groups
    .filter(({ master }) => settingOf(master, 'maxmemory-policy') === 'noeviction')
    .flatMap(serversOf);
  for (const [name, safe] of Object.entries(SYNC_SETTINGS)) {
    const unsynced = servers.filter((server) => (settingOf(server, name) ?? safe) !== safe);
    if (unsynced.length === 0) continue;
    yield {
      title: 'Writes are acknowledged before they are on disk',
      members: addressesOf(unsynced),
      reason: `With ${name} ${settingOf(unsynced[0], name)}, a power failure of several members can lose acknowledged writes, and the group may then wait for all of them.`,
      commands: [
        withSentence(
          `Unless the data are a cache, set ${name} to ${safe}.`,
          adviceWriter.set(unsynced[0], name, safe),
        ),
      ],
    };
  }
}

function backlogBytesOf(server: Peer): number {
  const onDisk =
    settingOf(server, 'appendonly') === 'yes' ? numberSetting(server, 'repl-backlog-disk-size') : 0;
  return Math.max(numberSetting(server, 'repl-backlog-size') ?? Infinity, onDisk ?? 0);
}

export function* smallBacklog(group: Group, { adviceWriter }: AssessmentContext): Explanations {
  const absenceMs = Math.max(group.takesMs, MIN_ABSENCE_MS);
  const writtenBytes = ((group.master.response?.streamBytesPerSecond ?? 0) * absenceMs) / 1000;
  const neededBytes = Math.max(writtenBytes, MIB);
  const small = serversOf(group).filter((server) => backlogBytesOf(server) < neededBytes);
  if (small.length === 0 || group.replicas.length === 0) return;
  const need =
    writtenBytes > MIB
      ? `Clients write ${formatBytes(writtenBytes)} in ${formatDuration(absenceMs)}, which is more than it holds.`
      : 'It is smaller than the default of 1 MB.';
  const megabytes = 2 ** Math.ceil(Math.log2((writtenBytes > MIB ? 2 * writtenBytes : MIB) / MIB));
  yield {
    title: 'The backlog is too small',
    members: addressesOf(small),
    reason: `${need} Even a briefly disconnected replica then needs a full resynchronization.`,
    commands: small.map((server) =>
      // The backlog counts against maxmemory, so a larger one could evict keys.
      (numberSetting(server, 'maxmemory') ?? 0) > 0
        ? withSentence(
            `If maxmemory has room for it, set repl-backlog-size to ${megabytes}mb.`,
            adviceWriter.set(server, 'repl-backlog-size', `${megabytes}mb`),
          )
        : adviceWriter.set(server, 'repl-backlog-size', `${megabytes}mb`),
    ),
  };
}
