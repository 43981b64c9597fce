/** Findings about settings: those that differ between members, and those that make a failure worse. */
import { formatBytes, formatDuration } from '../../format.js';
import { viewOf } from '../sentinel-views.js';
import { commonest, isVedette, numberSetting, settingOf, type Peer } from '../topology.js';
import { addressesOf, allServers, serversOf, type Observation, type Rule, type Scene } from './rule.js';
import { PASSWORD, type Step } from './shell.js';

export const SETTING_RULES: readonly Rule[] = [settingsDiffer, passwordsDiffer, noPersistence, smallBacklog];

/** A replica with another value behaves differently when it has become master. */
const GROUP_SETTINGS = [
  ...['maxmemory', 'maxmemory-policy', 'databases', 'appendonly', 'min-replicas-to-write'],
  ...['min-replicas-to-acknowledge', 'replica-refuse-empty-master'],
];
const CLUSTER_SETTINGS = [
  ...['cluster-node-timeout', 'cluster-require-full-coverage', 'cluster-replica-validity-factor'],
  ...['cluster-election-delay', 'cluster-down-when-refused'],
];
/** With the value that a sentinel has if it does not show the setting. */
const SENTINEL_SETTINGS = {
  quorum: null,
  'down-after-milliseconds': null,
  'failover-timeout': null,
  'parallel-syncs': null,
  'down-when-refused': 'no',
  'preferred-zone': '',
};

const MEGABYTE = 1024 * 1024;
/** A backlog should also last for a replica that restarts. */
const SHORTEST_ABSENCE_MS = 10_000;

function* settingsDiffer({ readings, topology, groups, shell }: Scene): Iterable<Observation> {
  // Members give their parts the values of their release, so the rest of an upgrade ends the difference.
  const releases = allServers(topology).flatMap(({ answer }) => answer?.info.get('vedette_version') ?? []);
  if (shell.isServed && new Set(releases).size > 1) return;
  const ofServers = (servers: readonly Peer[], name: string) =>
    differing(
      servers,
      name,
      (server) => settingOf(server, name),
      (server, value) => shell.set(server, name, value),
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
      yield* differing(group.voters, name, valueOf, (sentinel, value) =>
        shell.change(sentinel, 'SENTINEL', 'SET', group.name, name, value),
      );
    }
  }
  if (readings.mode === 'cluster')
    for (const name of CLUSTER_SETTINGS) yield* ofServers(allServers(topology), name);
}

function* differing(
  members: readonly Peer[],
  name: string,
  valueOf: (member: Peer) => string | null,
  set: (member: Peer, value: string) => Step,
): Iterable<Observation> {
  const usual = commonest(members.flatMap((member) => valueOf(member) ?? []));
  for (const member of members) {
    const value = valueOf(member);
    if (usual === undefined || value === null || value === usual) continue;
    yield {
      code: 'settings-differ',
      severity: 'advice',
      title: `The setting ${name} differs`,
      members: [member.address],
      reason: `It is "${value}" here and "${usual}" elsewhere, so the group behaves differently after a failover.`,
      commands: [set(member, usual)],
      setting: name,
    };
  }
}

function* passwordsDiffer({ groups, shell }: Scene): Iterable<Observation> {
  const common = { code: 'passwords-differ', severity: 'advice', title: 'Passwords differ' } as const;
  for (const group of groups) {
    const servers = serversOf(group);
    const password = commonest(servers.flatMap((server) => settingOf(server, 'requirepass') ?? []));
    if (password === undefined) continue;
    const fix = (server: Peer, name: string): Step =>
      shell.set(server, name, password === '' ? '' : PASSWORD);
    for (const server of servers) {
      const members = [server.address];
      if ((settingOf(server, 'requirepass') ?? password) !== password) {
        const reason =
          'Its requirepass is not that of the other servers, so clients fail when it is the master.';
        yield { ...common, members, reason, commands: [fix(server, 'requirepass')], setting: 'requirepass' };
      }
      // With a user of its own, replication has a password that no setting shows.
      const usesDefaultUser =
        password !== '' && ['', 'default'].includes(settingOf(server, 'masteruser') ?? '');
      if (usesDefaultUser && (settingOf(server, 'masterauth') ?? password) !== password) {
        const reason =
          'Its masterauth is not the password of the other servers, so it cannot follow a new master.';
        yield { ...common, members, reason, commands: [fix(server, 'masterauth')], setting: 'masterauth' };
      }
    }
  }
}

function* noPersistence({ groups, shell }: Scene): Iterable<Observation> {
  for (const group of groups) {
    const { master, replicas, limits } = group;
    const isVolatile = settingOf(master, 'save') === '' && settingOf(master, 'appendonly') === 'no';
    if (!isVolatile || limits.membersOnly) continue;
    const guard = 'replica-refuse-empty-master';
    const answering = serversOf(group).filter(({ answer }) => answer !== null);
    const canGuard = replicas.length > 0 && answering.every(isVedette);
    const unguarded = answering.filter((server) => settingOf(server, guard) !== 'yes');
    if (canGuard && unguarded.every((server) => server === master)) continue;
    yield {
      code: 'no-persistence',
      severity: 'advice',
      title: 'A master has neither persistence nor protection against an empty restart',
      members: [master.address],
      reason: 'If it restarts before a failover, it comes back empty and its replicas copy that.',
      commands: canGuard
        ? unguarded.map((server) => shell.set(server, guard, 'yes'))
        : [shell.set(master, 'appendonly', 'yes')],
    };
  }
}

function backlogBytesOf(server: Peer): number {
  const onDisk =
    settingOf(server, 'appendonly') === 'yes' ? numberSetting(server, 'repl-backlog-disk-size') : 0;
  return Math.max(numberSetting(server, 'repl-backlog-size') ?? Infinity, onDisk ?? 0);
}

function* smallBacklog({ groups, shell }: Scene): Iterable<Observation> {
  for (const group of groups) {
    const absenceMs = Math.max(group.takesMs, SHORTEST_ABSENCE_MS);
    const writtenBytes = ((group.master.answer?.streamBytesPerSecond ?? 0) * absenceMs) / 1000;
    const neededBytes = Math.max(writtenBytes, MEGABYTE);
    const small = serversOf(group).filter((server) => backlogBytesOf(server) < neededBytes);
    if (small.length === 0 || group.replicas.length === 0) continue;
    const need =
      writtenBytes > MEGABYTE
        ? `Clients write ${formatBytes(writtenBytes)} in ${formatDuration(absenceMs)}, which is more than it holds.`
        : 'It is smaller than the default of 1 MB.';
    const megabytes =
      2 ** Math.ceil(Math.log2((writtenBytes > MEGABYTE ? 2 * writtenBytes : MEGABYTE) / MEGABYTE));
    yield {
      code: 'small-backlog',
      severity: 'advice',
      title: 'The backlog is too small',
      members: addressesOf(small),
      reason: `${need} Even a briefly disconnected replica then needs a full resynchronization.`,
      commands: small.map((server) => shell.set(server, 'repl-backlog-size', `${megabytes}mb`)),
    };
  }
}
