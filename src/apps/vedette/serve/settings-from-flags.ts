/** Makes the settings of a member from its flags, and names each mistake in them. */
import { expectedNamesError } from '../../../base/config/directives/tls.js';
import { join } from 'node:path';
import { MIB } from '../../../base/platform/units.js';
import { readSecrets } from '../../vedette-cli/logins.js';
import { PasswordFileError } from '../../../base/config/password-file.js';
import { credentialsFromText } from '../../../client/credentials.js';
import { watchFiles } from '../../../client/credential-file-watcher.js';
import { loadConfig, type LoadedLines } from '../../../base/config/config-file.js';
import { ConfigFileError, ConfigFileUnreadable } from '../../../base/config/errors.js';
import { RESERVED_DIRECTIVES } from '../../../base/config/scopes.js';
import { ServerConfig } from '../../../base/config/server-config.js';
import { openFilesLimit } from '../../../instance/launch/open-files-limit.js';
import type { Logger } from '../../../base/log/logger.js';
import { interfaceAddresses } from '../../../base/platform/node/machine.js';
import { addressFamily, isLinkLocal, isLoopbackHost, isWildcard } from '../../../base/platform/ip-address.js';
import type { Platform } from '../../../base/platform/platform.js';
import { DEFAULTS } from '../../../proxy/settings.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import { bindHostsOf } from '../../../member/addresses/bind-addresses.js';
import { readMembersFile, watchMembersFile } from '../../../member/addresses/members-file.js';
import { ServeError } from '../../../member/model/errors.js';
import {
  addressOf,
  checkedList,
  dataMembers,
  parseMemberNames,
  SHARD_SIZE,
  type MemberList,
  type MemberName,
} from '../../../member/model/member-list.js';
import { memoryBudget } from '../../../member/model/memory-budget.js';
import { processLimits } from '../../../member/model/process-limits.js';
import type {
  AccessSettings,
  Machine,
  MemberSettings,
  OperatorConfig,
} from '../../../member/model/settings.js';
import { DEFAULT_BUSY_TIMEOUT_MS, DEFAULT_DOWN_AFTER_MS } from '../../../member/timeouts.js';
import { listenTlsFor } from '../listener-tls-flags.js';
import { proxySettings } from '../proxy-flags.js';
import type { ServeFlags } from './serve-flags.js';

/** The memory reserved for the continuous backup process of `--backup`, which any member may have to run. */
const BACKUP_BYTES = 160 * MIB;

function refuse(problem: string): never {
  throw new ServeError('BAD_SETTING', problem);
}

/** @throws ServeError */
export function listOf({ disk }: Platform, flags: ServeFlags): MemberList {
  const namesIn = (text = ''): MemberName[] => parseMemberNames(text, flags.port);
  const { shards } = flags;
  if (shards !== undefined && flags.cluster === true)
    refuse('--shards and --cluster are two kinds of sharding; give only one');
  if (flags.shard !== undefined && shards !== undefined)
    refuse('--shard needs --cluster; with --shards use --zone');
  if (flags.membersFile !== undefined) {
    if (flags.cluster !== true && shards === undefined)
      refuse(
        '--members-file needs --cluster or --shards. To change an unsharded group, restart its members with a new --members.',
      );
    return checkedList(
      readMembersFile(disk, flags.membersFile, flags.port, shards).names,
      namesIn(flags.witness),
      true,
      shards,
    );
  }
  if (flags.shard !== undefined && flags.cluster !== true)
    refuse('--shard needs --cluster. For the number of shards, give --shards.');
  return checkedList(
    namesIn(flags.members ?? '127.0.0.1'),
    namesIn(flags.witness),
    flags.cluster === true,
    // A proxy learns from the members that they have shards, and need not list all of them.
    flags.proxyOnly === true ? undefined : shards,
  );
}

/** The lines of `--password-file`, or the one password of `--password` or the environment. @throws PasswordFileError */
function passwordsIn(
  platform: Platform,
  log: Logger,
  file: string | undefined,
  given?: string,
): readonly string[] {
  const passwords = readSecrets(platform, log, file, given, ['VEDETTE_PASSWORD']);
  if (file !== undefined && passwords.length === 0) throw new PasswordFileError(`${file} has no password`);
  return passwords;
}

/** @throws ServeError, PasswordFileError, TlsFileError */
export function accessSettings(
  platform: Platform,
  flags: ServeFlags,
  list: MemberList,
  bindHosts: readonly string[],
  log: Logger,
): AccessSettings {
  const { passwordFile, cert, certKey, busyTimeout } = flags;
  const read = (): readonly string[] => passwordsIn(platform, log, passwordFile, flags.password);
  const paths = passwordFile === undefined ? [] : [passwordFile];
  const passwords = watchFiles(platform.disk, log, {
    paths,
    name: 'password',
    read,
    unusable: PasswordFileError,
  });
  const outerHost = bindHosts.find((host) => !isLoopbackHost(host));
  if (passwords().length === 0 && outerHost !== undefined)
    refuse(
      `a member that listens on ${outerHost} needs a password. Set VEDETTE_PASSWORD, or give --password-file. With --clients-without-password only members and operators need it.`,
    );
  const usesTls = (flags.cacert ?? flags.tls) !== undefined;
  if (usesTls && (cert ?? flags.listenCert) === undefined && outerHost !== undefined)
    refuse(`a proxy of a group with TLS needs --cert and --cert-key to listen on ${outerHost}`);
  return {
    list,
    proxy: {
      // Twice the busy timeout, because a slow write runs twice: on the master, and then on its replicas.
      maxWaitMs: busyTimeout && Math.max(DEFAULTS.maxWaitMs, 2 * busyTimeout),
      usesHostNames: usesTls,
      ...proxySettings(flags),
    },
    isEphemeral: flags.ephemeral,
    bindHost: bindHosts[0],
    otherBindHosts: bindHosts.slice(1),
    passwords,
    username: flags.user === 'default' ? undefined : flags.user,
    listenTls:
      listenTlsFor(platform, flags, log) ??
      listenTlsFor(platform, { listenCert: cert, listenKey: certKey }, log) ??
      null,
    limits: processLimits(openFilesLimit(platform.disk) ?? Infinity, platform.memory.limitBytes()),
  };
}

/** The current tokens for `/metrics`. @throws PasswordFileError */
export function metricsTokens(
  platform: Platform,
  { metricsTokenFile: file }: ServeFlags,
  log: Logger,
): () => readonly string[] {
  return watchFiles(platform.disk, log, {
    paths: file === undefined ? [] : [file],
    name: 'metrics token',
    read: () => readSecrets(platform, log, file, undefined, ['VEDETTE_METRICS_TOKEN']),
    unusable: PasswordFileError,
  });
}

/** @throws ServeError, PasswordFileError */
export function memberSettings(
  machine: Machine,
  flags: ServeFlags,
  access: AccessSettings,
  self: MemberName,
): MemberSettings {
  const { platform } = machine;
  const { cert, certKey = cert, cacert, tlsExpectedPeerName: expectedNames = '' } = flags;
  const namesError = expectedNamesError(expectedNames);
  if (namesError !== null) refuse(`--tls-expected-peer-name ${namesError}`);
  const absolute = (path: string): string => platform.disk.absolutePath(path);
  const { host } = addressOf(self, 'clients');
  const isHere = (other: string): boolean =>
    other === host || (isLoopbackHost(other) && isLoopbackHost(host));
  const neighbors = dataMembers(access.list).filter((name) => isHere(addressOf(name, 'clients').host));
  const backupBytes = flags.backup === undefined ? 0 : BACKUP_BYTES;
  const serverCount =
    flags.shards === undefined ? 1 : Math.ceil((SHARD_SIZE * flags.shards) / access.list.names.length);
  const shareBytes = (platform.memory.limitBytes() - backupBytes) / Math.max(1, neighbors.length);
  const budget = memoryBudget(shareBytes, serverCount);
  return {
    ...access,
    currentList:
      flags.membersFile === undefined
        ? undefined
        : watchMembersFile(
            platform.disk,
            machine.logOf('member'),
            flags.membersFile,
            self,
            access.list,
            flags.port,
          ),
    self,
    machineAddresses: machineAddressesOf(access),
    directory: absolute(flags.dir),
    markerFile: flags.markerFile && absolute(flags.markerFile),
    zone: flags.zone ?? flags.machine ?? '',
    machineName: flags.machine,
    isOpenToClients: flags.clientsWithoutPassword,
    isDiscoveryOpen: flags.discoveryWithoutPassword,
    externalReplicaLogin: credentialsFromText(flags.externalReplicaUser, flags.externalReplicaPassword, true),
    refusesWhenCutOff: flags.refuseWhenCutOff,
    shardLabel: flags.shard ?? '',
    downAfterMs: flags.downAfter ?? DEFAULT_DOWN_AFTER_MS,
    busyTimeoutMs: flags.busyTimeout ?? (flags.downAfter === undefined ? DEFAULT_BUSY_TIMEOUT_MS : undefined),
    watchesMachines: flags.downAfter === undefined,
    totalMemoryBytes: Math.max(0, Math.floor(shareBytes)),
    memoryBudgetBytes: flags.maxmemory ?? budget.dataBytes,
    bufferBytes: budget.bufferBytes,
    hasMaxmemoryFlag: flags.maxmemory !== undefined,
    tlsFiles:
      cert === undefined || certKey === undefined || cacert === undefined
        ? null
        : {
            certificate: absolute(cert),
            key: absolute(certKey),
            caCertificate: absolute(cacert),
            expectedNames,
          },
    config: operatorConfig(platform, flags.config === undefined ? null : absolute(flags.config), flags),
    logLevel: flags.loglevel,
    logFormat: flags.logFormat,
  };
}

function machineAddressesOf(access: AccessSettings): string[] {
  const outer = interfaceAddresses().filter((address) => !isLoopbackHost(address) && !isLinkLocal(address));
  const inFamilyOf = (host: string): string[] =>
    outer.filter((each) => addressFamily(each) === addressFamily(host));
  return bindHostsOf(access)
    .flatMap((host) => (isWildcard(host) ? inFamilyOf(host) : [host]))
    .sort();
}

function operatorConfig(platform: Platform, path: string | null, flags: ServeFlags): OperatorConfig {
  const config = new ServerConfig(platform.processes, 'server');
  let lines: LoadedLines;
  try {
    lines = loadConfig(config, platform.disk, { path, standardInput: null, options: '' });
  } catch (error) {
    if (error instanceof ConfigFileUnreadable) refuse(error.message);
    if (!(error instanceof ConfigFileError)) throw error;
    refuse(
      `${path}${error.line === null ? '' : `, line ${error.line.lineNumber}`}: ${textFromBytes(error.reason)}`,
    );
  }
  checkLines(lines, path);
  const limit = lines.locations.get('maxmemory');
  if (limit !== undefined && flags.maxmemory !== undefined)
    refuse(`${path}, line ${limit.lineNumber}: --maxmemory sets maxmemory too. Remove one of the two.`);
  const { values } = config;
  const logName = textFromBytes(values.appendfilename);
  return {
    path,
    snapshotFile: textFromBytes(values.dbfilename),
    legacyAofFile: logName,
    manifestFile: join(textFromBytes(values.appenddirname), `${logName}.manifest`),
    memoryBudgetBytes: limit === undefined ? undefined : values.maxmemory,
    hasUsers: lines.users.length > 0,
    hasOutputLimits: lines.locations.has('client-output-buffer-limit'),
    hasBacklogSize: lines.locations.has('repl-backlog-size'),
  };
}

function checkLines({ locations, users, renamedCommands }: LoadedLines, path: string | null): void {
  const problems = [
    ...[...locations].flatMap(([name, line]) =>
      name in RESERVED_DIRECTIVES
        ? [{ line, text: `the member sets ${name} itself; see ${RESERVED_DIRECTIVES[name]}` }]
        : [],
    ),
    ...users.flatMap((line) =>
      /^(default$|vedette-)/.test(line.args[1])
        ? [{ line, text: `the user ${line.args[1]} is reserved, and managed by vedette serve` }]
        : [],
    ),
    ...renamedCommands.flatMap((line) =>
      /^(acl|auth|client|cluster|config|exec|failover|info|multi|ping|psync|publish|replconf|replicaof|role|slaveof|subscribe)$/i.test(
        line.args[1],
      )
        ? [{ line, text: `the members need ${line.args[1]}. Deny it to clients with a \`user\` line` }]
        : [],
    ),
  ];
  if (problems.length > 0)
    refuse(problems.map(({ line, text }) => `${path}, line ${line.lineNumber}: ${text}`).join('\n'));
}
