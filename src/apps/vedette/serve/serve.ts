/** Runs a member of `vedette serve` from its flags to its exit status. */
import { join } from 'node:path';
import { LOCK_FILE } from '../../../instance/launch/member-files.js';
import type { Logger } from '../../../base/log/logger.js';
import { delay } from '../../../base/platform/delay.js';
import { lockDirectory } from '../../../base/platform/node/directory-lock.js';
import { keepFilesPrivate } from '../../../base/platform/node/machine.js';
import type { Disk, Platform } from '../../../base/platform/platform.js';
import { logLockName } from '../../../engine/persistence/file-locks.js';
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import { bindHostsOf } from '../../../member/addresses/bind-addresses.js';
import { savedName } from '../../../member/directory/member-directory.js';
import { Member } from '../../../member/member.js';
import { ServeError } from '../../../member/model/errors.js';
import { shardedLayoutOf } from '../../../member/model/shard-layout.js';
import {
  addressOf,
  isSharded,
  proxyPortOf,
  shardPorts,
  type MemberName,
  type PortKind,
} from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/status-report.js';
import type { AccessSettings } from '../../../member/model/settings.js';
import { onTerminationSignal } from '../signals.js';
import { accessSettings, memberSettings, metricsTokens } from './settings-from-flags.js';
import { LocalMachine } from './local-machine.js';
import type { MemberBackup } from './member-backup.js';
import { openMemberHttpServer } from './member-http-server.js';
import { findStartList } from './start-list.js';
import { DEFAULT_STOP_WAIT_MS, gracefulStop } from './graceful-stop.js';
import { checkPort, PORT_WAIT_MS } from './port-checks.js';
import type { ServeFlags } from './serve-flags.js';
import { SystemdUnit } from './systemd-unit.js';
import { checkUserLines } from './acl-user-check.js';

const LOCK_RETRY_MS = 200;

/** @throws ServeError, TlsFileError, PasswordFileError */
export async function serve(
  platform: Platform,
  flags: ServeFlags,
  isDirectoryGiven: boolean,
): Promise<number> {
  keepFilesPrivate();
  const machine = new LocalMachine(platform, flags);
  const log = machine.logOf('member');
  let stop = (): void => platform.processes.exit(0);
  const onSignal = (signal: NodeJS.Signals): void => {
    log.notice(`Received ${signal}: stopping.`);
    stop();
  };
  onTerminationSignal(platform, onSignal, () => log.notice('Received SIGHUP: ignored.'));

  const { list, self, bindHosts } = await findStartList(platform, flags, log);
  const access = accessSettings(platform, flags, list, bindHosts, log);
  const tokens = metricsTokens(platform, flags, log);
  const { promise: ended, resolve: onEnd } = Promise.withResolvers<ServeError | null>();
  const settings = memberSettings(machine, flags, access, self);
  if (list.names.length > 1 && !isDirectoryGiven) throw missingDirectory(platform.disk, settings.directory);
  await checkUserLines(machine, settings);
  await lockDataDirectory(platform, settings.directory, log);
  for (const host of bindHosts)
    for (const kind of portsOf(access, self))
      await checkPort(
        platform,
        { host, port: addressOf(self, kind).port },
        kind,
        addressOf(self, 'clients').port,
      );
  const member = new Member(machine, settings, onEnd);
  const backup = await backupOf(machine, flags, member);
  const site = await openMemberHttpServer(machine, settings, self, member, tokens, flags.cacert);
  const unit = SystemdUnit.follow(platform, member, log);
  const stopNow = (): void => (backup === null ? member.stop() : backup.stop(() => member.stop()));
  const requestStop = gracefulStop(platform, member, log, flags.stopWait, stopNow);
  stop = () => {
    unit?.beginStop(flags.stopWait ?? DEFAULT_STOP_WAIT_MS);
    requestStop();
  };
  member.start();
  backup?.start();
  announce(log, access, self, lastShardOf(member.report));
  if (flags.clientsWithoutPassword === true) log.notice('Clients need no password.');
  const error = await ended;
  unit?.close();
  if (backup !== null) await new Promise<void>((resolve) => backup.stop(resolve));
  site.close();
  machine.close();
  if (error !== null) throw error;
  log.notice('Stopped.');
  return 0;
}

/** The default is relative, so members that start in another working directory would form a new, empty group. */
function missingDirectory(disk: Disk, defaultDirectory: string): ServeError {
  const example =
    savedName(disk, defaultDirectory) === null
      ? 'such as --dir /var/lib/vedette'
      : `and one has its data here: --dir ${defaultDirectory}`;
  return new ServeError(
    'BAD_SETTING',
    `a group of several members needs a data directory for each, ${example}`,
  );
}

async function backupOf(
  machine: LocalMachine,
  flags: ServeFlags,
  member: Member,
): Promise<MemberBackup | null> {
  // A witness is meant for a small machine.
  const { list, name } = member.report;
  if (flags.backup === undefined || list.witnesses.includes(name)) return null;
  const { MemberBackup } = await import('./member-backup.js');
  return await MemberBackup.open(machine, flags, flags.backup, member);
}

function portsOf({ list }: AccessSettings, self: MemberName): PortKind[] {
  if (list.witnesses.includes(self)) return ['http', 'peers', 'sentinel'];
  // A shard whose port is taken must not keep the others from starting.
  if (isSharded(list)) return ['clients', 'http', 'peers'];
  return ['clients', 'http', 'peers', 'server', ...(list.isCluster ? [] : (['sentinel'] as const))];
}

async function lockDataDirectory(
  { disk, clock, timers }: Platform,
  directory: string,
  log: Logger,
): Promise<void> {
  try {
    disk.makeDirectorySync(directory);
  } catch (error) {
    if (!isSystemError(error)) throw error;
    throw new ServeError(
      'BAD_FOLDER',
      `the directory ${directory} cannot be used: ${systemErrorText(error)}`,
    );
  }
  const endMs = clock.monotonicMs() + PORT_WAIT_MS;
  for (;;) {
    const outcome = lockDirectory(join(directory, LOCK_FILE));
    if (outcome === 'unsupported')
      log.warning(
        `${directory} cannot be locked, so a second process could corrupt its files. Locking needs the flock command, or a file system that supports Unix sockets.`,
      );
    if (outcome !== 'taken') return refuseRunningServer(disk, directory);
    if (clock.monotonicMs() > endMs) {
      const name = savedName(disk, directory);
      const user = name === null ? 'another process' : `another process, probably the member ${name}`;
      throw new ServeError(
        'BAD_FOLDER',
        `the directory ${directory} is in use by ${user}. Stop that process, or give another --dir.`,
      );
    }
    await delay(timers, LOCK_RETRY_MS);
  }
}

function lastShardOf({ group, list }: Report): number | undefined {
  return shardedLayoutOf(group)?.shards.at(-1)?.number ?? list.shardCount;
}

function announce(log: Logger, access: AccessSettings, self: MemberName, lastShard?: number): void {
  const hasProxyPort = proxyPortOf(access.list) === 'proxy';
  const uses = {
    clients: hasProxyPort ? 'Redis Cluster clients' : 'clients',
    proxy: 'other clients',
    sentinel: 'Sentinel clients',
    http: 'the dashboard',
    peers: 'members',
    server: access.list.isCluster ? 'the cluster bus' : 'replication',
  };
  const kinds = portsOf(access, self);
  if (hasProxyPort) kinds.splice(1, 0, 'proxy');
  const ports = kinds.map((kind) => `${addressOf(self, kind).port} for ${uses[kind]}`);
  if (lastShard !== undefined)
    ports.push(
      `${shardPorts(self, 1)[0]} to ${shardPorts(self, lastShard)[1]} for the shards and Redis Cluster clients`,
    );
  log.notice(`Listening on ${bindHostsOf(access).join(' and ')}: ${ports.join(', ')}.`);
}

/** Refuses a directory in which a manually started server writes its AOF. Such a server does not lock the directory. */
function refuseRunningServer(disk: Disk, directory: string): void {
  const path = join(directory, logLockName('appendonlydir', 'appendonly.aof'));
  if (disk.statusSync(path) !== null && disk.lockSync?.(path) === 'taken')
    throw new ServeError(
      'BAD_FOLDER',
      `the directory ${directory} is in use by a running vedette-server. Stop it, or give another --dir.`,
    );
}
