/** The configuration of a member's server, and of its port for Sentinel clients. Pure. */
import { dirname } from 'node:path';
import {
  addressFamily,
  isLoopbackHost,
  isNumericAddress,
  isWildcard,
} from '../../base/platform/ip-address.js';
import { quoteArg, bytesFromText } from '../../base/resp/ascii.js';
import { DATASET_DIRECTIVE } from '../../instance/administration/managed-dataset-identity.js';
import { bindHostsOf } from '../addresses/bind-addresses.js';
import {
  addressOf,
  dataMembers,
  serverAddress,
  serverName,
  SHARD_BUS_OFFSET,
  votingMembers,
  votingWitness,
  type MemberName,
  type PortKind,
} from '../model/member-list.js';
import { bufferLines, NO_EVICTION } from '../model/memory-budget.js';
import type { MemberSettings } from '../model/settings.js';
import type { InternalUsers } from '../model/internal-users.js';
import {
  DEFAULT_BUSY_TIMEOUT_MS,
  ELECTION_MS,
  FAILOVER_MARGIN_MS,
  MAX_WATCHDOG_PERIOD_MS,
} from '../timeouts.js';

export interface ConfigurationInputs {
  readonly settings: MemberSettings;
  readonly users: InternalUsers;
  readonly passwordHashes: readonly string[];
  readonly datasetDirective: string;
}

export type ServerRole =
  | { readonly kind: 'member'; readonly master: MemberName | null; readonly acknowledgements: number }
  | { readonly kind: 'node' };

export function serverLines(inputs: ConfigurationInputs, role: ServerRole): string[] {
  const { settings, users, passwordHashes } = inputs;
  const { config, memoryBudgetBytes, bufferBytes, zone } = settings;
  return [
    `maxmemory ${memoryBudgetBytes}`,
    ...(config.hasBacklogSize === true ? [] : ['repl-backlog-follows-maxmemory yes']),
    'maxmemory-clients 50%',
    ...(bufferBytes === undefined ? [] : bufferLines(bufferBytes, config.hasOutputLimits === true)),
    'repl-diskless-sync-delay 0',
    'save ""',
    'appendfsync always',
    'consistency-check-interval 86400',
    ...stallLines(settings),
    // The timeout lets replicas acknowledge that are slow, but not slow enough to cause a failover.
    `min-replicas-acknowledge-timeout ${Math.max(settings.downAfterMs, ELECTION_MS) + ELECTION_MS}`,
    // A shard without a master must not stop the other shards.
    ...(role.kind === 'node' ? ['cluster-require-full-coverage no'] : []),
    ...commonLines(settings),
    // The AOF's names are written out, so that the next start can compare them with those of `--config`.
    `appenddirname ${quoted(dirname(config.manifestFile))}`,
    `appendfilename ${quoted(config.legacyAofFile)}`,
    ...(config.path === null ? [] : [`include ${quoted(config.path)}`]),
    ...listeningLines(settings),
    ...(settings.isOpenToClients === true ? ['protected-mode no'] : []),
    'appendonly yes',
    `${DATASET_DIRECTIVE} ${quoted(inputs.datasetDirective)}`,
    ...(zone === '' ? [] : [`availability-zone ${quoted(zone)}`]),
    ...users.lines(role.kind === 'node' ? 'node' : 'server', passwordHashes),
    ...memberLines(inputs),
    ...roleLines(inputs, role),
  ];
}

/**
 * The directives for stalled commands. The proxies must learn of such a command before the failover, and other clients wait for its end
 * instead of getting BUSY.
 */
function stallLines({ downAfterMs, busyTimeoutMs = 0, list }: MemberSettings): string[] {
  const limitMs = Math.max(downAfterMs, busyTimeoutMs);
  // At the busy timeout even a group of two restarts its master. Without that timeout only a larger group recovers, by an election.
  const holdsClients = list.names.length > (busyTimeoutMs > 0 ? 1 : 2);
  return [
    `watchdog-period ${Math.min(MAX_WATCHDOG_PERIOD_MS, Math.ceil(downAfterMs / 4))}`,
    ...(holdsClients ? [`busy-reply-threshold ${limitMs + FAILOVER_MARGIN_MS}`] : []),
    ...(busyTimeoutMs > DEFAULT_BUSY_TIMEOUT_MS
      ? [`repl-timeout ${Math.ceil((2 * busyTimeoutMs) / 1000)}`]
      : []),
  ];
}

function memberLines({ settings, users }: ConfigurationInputs): string[] {
  const { username, password } = users.loginOf('replica');
  return [
    `masteruser ${username}`,
    `masterauth ${password}`,
    `replica-announce-ip ${addressOf(settings.self, 'server').host}`,
    `durable-name ${serverName(settings.self, settings.shard?.number)}`,
    `memory-limit-floor ${NO_EVICTION}`,
    'shutdown-on-sigterm failover',
    'shutdown-on-sigint failover',
  ];
}

function roleLines({ settings, users }: ConfigurationInputs, role: ServerRole): string[] {
  if (role.kind === 'member') {
    const master = role.master === null ? [] : [`replicaof ${hostAndPort(role.master, 'server')}`];
    const peers = dataMembers(settings.list).filter((name) => name !== settings.self);
    const witness = votingWitness(settings.list);
    return [
      `min-replicas-to-acknowledge ${role.acknowledgements}`,
      `durable-election-timeout ${settings.downAfterMs}`,
      `durable-wish ${votingMembers(settings.list).join()}`,
      ...(peers.length === 0
        ? []
        : [`durable-peers ${peers.map((name) => hostAndPort(name, 'server')).join(' ')}`]),
      ...(witness === null ? [] : [`durable-witness ${hostAndPort(witness, 'peers')}`]),
      ...master,
    ];
  }
  const { host, port } = serverAddress(settings.self, settings);
  const announcedIp = isNumericAddress(host)
    ? host
    : isWildcard(settings.bindHost) || mayBeBehindNat(settings)
      ? null
      : settings.bindHost;
  return [
    'cluster-enabled yes',
    'cluster-shard-elections yes',
    `cluster-bus-secrets ${users.busSecrets}`,
    ...(settings.shard === undefined ? [] : [`cluster-port ${port + SHARD_BUS_OFFSET}`]),
    'databases 1',
    'min-replicas-to-acknowledge 1',
    `cluster-node-timeout ${settings.downAfterMs}`,
    'cluster-down-when-refused yes',
    'cluster-election-delay fast',
    'cluster-replace-unwritable-master yes',
    'cluster-replica-validity-factor 0',
    // A master that has given up its slots stays in its shard.
    'cluster-allow-replica-migration no',
    ...(announcedIp === null ? [] : [`cluster-announce-ip ${announcedIp}`]),
    ...(isNumericAddress(host)
      ? []
      : [`cluster-announce-hostname ${host}`, 'cluster-preferred-endpoint-type hostname']),
    ...(settings.tlsFiles === null ? [] : ['tls-cluster yes']),
  ];
}

/** The configuration of the Sentinel port, which has the users and settings of a sentinel. The member process listens on that port. */
export function sentinelPortLines({ settings, users, passwordHashes }: ConfigurationInputs): string[] {
  const { port } = addressOf(settings.self, 'sentinel');
  return [
    ...commonLines(settings),
    `bind ${bindHostsOf(settings).join(' ')}`,
    ...(settings.listenTls === null ? [`port ${port}`] : ['port 0', `tls-port ${port}`]),
    ...users.lines('sentinel', passwordHashes),
  ];
}

/**
 * A node that is listed by host name cannot know whether other nodes reach its only IPv4 address. So it connects from that address and
 * announces none, and the other nodes see either that address or that of its NAT.
 */
function mayBeBehindNat(settings: MemberSettings): boolean {
  const [host, ...others] = bindHostsOf(settings);
  const isOneAddress =
    others.length === 0 && addressFamily(host) === 4 && !isWildcard(host) && !isLoopbackHost(host);
  return (
    settings.list.isCluster && isOneAddress && !isNumericAddress(addressOf(settings.self, 'clients').host)
  );
}

/** The lines that `--config` may override. By default a server logs only warnings, because its member logs the events of the group. */
function commonLines(settings: MemberSettings): string[] {
  const { logLevel, tlsFiles, bindHost } = settings;
  return [
    `loglevel ${logLevel === 'notice' ? 'warning' : logLevel}`,
    ...(tlsFiles === null ? [] : ['tls-auth-clients no']),
    ...(mayBeBehindNat(settings) ? [`bind-source-addr ${bindHost}`] : []),
  ];
}

function listeningLines(settings: MemberSettings): string[] {
  const { self, directory, logFormat, tlsFiles } = settings;
  const { port } = serverAddress(self, settings);
  const lines = [
    `bind ${bindHostsOf(settings).join(' ')}`,
    `dir ${quoted(directory)}`,
    ...(logFormat === 'json' ? ['log-format json'] : []),
  ];
  if (tlsFiles === null) return [...lines, `port ${port}`];
  return [
    ...lines,
    'port 0',
    `tls-port ${port}`,
    `tls-cert-file ${quoted(tlsFiles.certificate)}`,
    `tls-key-file ${quoted(tlsFiles.key)}`,
    `tls-ca-cert-file ${quoted(tlsFiles.caCertificate)}`,
    ...(tlsFiles.expectedNames === '' ? [] : [`tls-expected-peer-name ${quoted(tlsFiles.expectedNames)}`]),
    'tls-replication yes',
  ];
}

function hostAndPort(name: MemberName, kind: PortKind): string {
  const { host, port } = addressOf(name, kind);
  return `${host} ${port}`;
}

function quoted(text: string): string {
  return quoteArg(bytesFromText(text));
}
