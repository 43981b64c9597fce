/**
 * The scope of each directive under `vedette serve`.
 *
 * - `group`: CONFIG SET changes it on all members, permanently. This is the scope of every directive that is not listed here.
 * - `machine`: CONFIG SET changes it on one server, until that server restarts.
 * - `member`: the members depend on it, so CONFIG SET refuses a change.
 */
import type { DirectiveName } from './directives/index.js';

export type Scope = 'group' | 'machine' | 'member';

type Ways = Readonly<Partial<Record<DirectiveName, string>>>;

/** The directives that a member sets itself, each with the flag or directive to use instead. `--config` must not contain them. */
export const RESERVED_DIRECTIVES: Readonly<Record<string, string>> = {
  port: '--members',
  'tls-port': '--cert',
  'tls-cert-file': '--cert',
  'tls-key-file': '--cert-key',
  'tls-ca-cert-file': '--cacert',
  'tls-expected-peer-name': '--tls-expected-peer-name',
  'tls-replication': '--cert',
  'tls-cluster': '--cert',
  bind: '--bind',
  dir: '--dir',
  'durable-group-file': '--dir',
  'cluster-config-file': '--dir',
  requirepass: '--password-file',
  'maxclients-exempt-users': 'maxclients',
  aclfile: '`user` lines',
  masterauth: '--password-file',
  masteruser: '--password-file',
  replicaof: '--members',
  'replica-announce-ip': '--members',
  'replica-announce-port': '--members',
  'min-replicas-to-acknowledge': '--members',
  'durable-election-timeout': '--down-after',
  'durable-down-when-refused': 'down-when-refused at port 26379',
  'durable-preferred-zone': 'preferred-zone at port 26379',
  'durable-handicap': 'replica-priority',
  'durable-peers': '--members',
  'durable-name': '--self',
  'dataset-state': 'vedette group start-empty',
  'durable-wish': '--members',
  'durable-wish-version': '--members',
  'durable-witness': '--witness',
  'cluster-enabled': '--cluster',
  'cluster-shard-elections': '--cluster',
  'cluster-port': '--members',
  'cluster-bus-secrets': 'vedette group rotate-secret',
  'cluster-bus-secrets-optional': 'vedette group rotate-secret',
  'memory-limit-divisor': '--shards',
  'memory-limit-floor': 'maxmemory',
  'cluster-node-timeout': '--down-after',
  'availability-zone': '--zone',
  'data-loss-guards': 'vedette group accept-loss',
  appendonly: 'appendfsync',
  daemonize: 'conf/vedette.service',
  supervised: 'conf/vedette.service',
  logfile: '--log-format',
  'log-format': '--log-format',
  'shutdown-on-sigterm': 'shutdown-timeout',
  'shutdown-on-sigint': 'shutdown-timeout',
} satisfies Ways;

/** A member also overrides these directives, but tolerates them in `--config`, because earlier releases accepted such lines. */
const OVERRIDDEN_DIRECTIVES: Ways = {
  'replica-refuse-empty-master': '--members',
  'cluster-announce-ip': '--members',
  'cluster-announce-hostname': '--members',
  'cluster-preferred-endpoint-type': '--members',
  'cluster-down-when-refused': '--down-after',
  'cluster-election-delay': '--down-after',
  'cluster-replace-unwritable-master': '--down-after',
  'cluster-replica-validity-factor': '--down-after',
  'cluster-allow-replica-migration': '--members',
};

/**
 * Directives that only `--config` may set, because a wrong value cuts a member off or stops failovers, and `--config` reaches one member at
 * a time.
 */
const FILE_ONLY_DIRECTIVES: readonly DirectiveName[] = [
  'aof-resume-replication',
  'bind-source-addr',
  'cluster-announce-bus-port',
  'cluster-announce-port',
  'cluster-announce-tls-port',
  'cluster-bus-port-protected-mode',
  'cluster-forget-timeout',
  'cluster-ping-interval',
  'cluster-replica-no-failover',
  'dbfilename',
  'min-replicas-acknowledge-timeout',
  'propagation-error-behavior',
  'replica-announced',
  'replica-ignore-disk-write-errors',
  'replica-ignore-maxmemory',
  'replica-read-only',
  'shutdown-hand-over',
];

const MACHINE_DIRECTIVES: readonly DirectiveName[] = [
  'aof_rewrite_cpulist',
  'bgsave_cpulist',
  'bio_cpulist',
  'cluster-announce-human-nodename',
  'key-load-delay',
  'oom-score-adj',
  'oom-score-adj-values',
  'pidfile',
  'proc-title-template',
  'rdb-key-save-delay',
  'replica-priority',
  'server_cpulist',
  'unixsocket',
  'unixsocketperm',
];

export function scopeOf(name: DirectiveName): Scope {
  if (wayToChange(name) !== null) return 'member';
  return MACHINE_DIRECTIVES.includes(name) ? 'machine' : 'group';
}

/** The flag or directive that changes a directive of the scope `member`; null for other directives. */
export function wayToChange(name: DirectiveName): string | null {
  const isOnlyInFile = FILE_ONLY_DIRECTIVES.includes(name) || name.startsWith('tls-');
  return RESERVED_DIRECTIVES[name] ?? OVERRIDDEN_DIRECTIVES[name] ?? (isOnlyInFile ? '--config' : null);
}
