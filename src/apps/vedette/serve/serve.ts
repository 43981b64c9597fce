/** Runs `vedette serve` from its flags to its exit status. */
import { join } from 'node:path';
import { formatAddress } from '../../../client/address.js';
import { LOCK_FILE } from '../../../instance/launch/member-files.js';
import type { Logger } from '../../../base/log/logger.js';
import { delay } from '../../../base/platform/delay.js';
import { lockFolder } from '../../../base/platform/node/folder-lock.js';
import { keepFilesPrivate } from '../../../base/platform/node/machine.js';
import type { Disk, Platform } from '../../../base/platform/platform.js';
import { logLockName } from '../../../engine/persistence/file-locks.js';
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import { bindHostsOf } from '../../../member/addresses/listening.js';
import { savedName } from '../../../member/directory/folder.js';
import { Front } from '../../../member/front.js';
import { Member } from '../../../member/member.js';
import { ServeError } from '../../../member/model/errors.js';
import { shardedLayoutOf } from '../../../member/model/layout.js';
import {
  addressOf,
  CLIENT_PORT,
  isSharded,
  proxyPortOf,
  shardPorts,
  type MemberName,
  type PortKind,
} from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/report.js';
import type { AccessSettings } from '../../../member/model/settings.js';
import { hasListener } from '../../topologies/ports/ports.js';
import { onAskedToEnd } from '../signals.js';
import { accessSettings, listOf, memberSettings, metricsTokens } from './flag-settings.js';
import { frontSettings } from './front-settings.js';
import { LocalMachine } from './local-machine.js';
import type { MemberBackup } from './member-backup.js';
import { openMemberSite } from './member-site.js';
import { findPlace, listeningError } from './own-place.js';
import { DEFAULT_STOP_WAIT_MS, patientStop } from './patient-stop.js';
import type { ServeFlags } from './serve-command.js';
import { UnitState } from './unit-state.js';
import { checkUserLines } from './user-lines.js';

/** The processes of a member that was killed a moment ago may still have its ports and its folder. */
const PORT_WAIT_MS = 2000;
const PORT_RETRY_MS = 50;
const LOCK_RETRY_MS = 200;

/** @throws ServeError, TlsFileError, PasswordFileError */
export async function serve(platform: Platform, flags: ServeFlags): Promise<number> {
  keepFilesPrivate();
  const list = listOf(platform, flags);
  const machine = new LocalMachine(platform, flags);
  const log = machine.logOf('member');
  let stop = (): void => platform.processes.exit(0);
  const onSignal = (signal: NodeJS.Signals): void => {
    log.notice(`Received ${signal}: stopping.`);
    stop();
  };
  onAskedToEnd(platform, onSignal, () => log.notice('Received SIGHUP: ignored.'));

  const { self, bindHosts } = await findPlace(platform, flags, list, log);
  const access = accessSettings(platform, flags, list, bindHosts, log);
  const tokens = metricsTokens(platform, flags, log);
  let onEnd: (error: ServeError | null) => void = () => undefined;
  const ended = new Promise<ServeError | null>((resolve) => (onEnd = resolve));
  const settings = flags.proxyOnly === true ? null : memberSettings(machine, flags, access, self);
  if (settings !== null) {
    await checkUserLines(machine, settings);
    await lockOwnFolder(platform, settings.directory, log);
  }
  await checkPorts(platform, access, self, portsOf(access, self, flags));
  const service =
    settings === null
      ? new Front(machine, await frontSettings(platform, flags, access, log), self, onEnd)
      : new Member(machine, settings, onEnd);
  const backup = service instanceof Member ? await backupOf(machine, flags, service) : null;
  const site = await openMemberSite(machine, settings ?? access, self, service, tokens, flags.cacert);
  const unit = UnitState.follow(platform, service, log);
  const stopNow = (): void => (backup === null ? service.stop() : backup.stop(() => service.stop()));
  const askToStop =
    service instanceof Member ? patientStop(platform, service, log, flags.stopWait, stopNow) : stopNow;
  stop = () => {
    unit?.beginStop(flags.stopWait ?? DEFAULT_STOP_WAIT_MS);
    askToStop();
  };
  service.start();
  backup?.start();
  announce(log, access, self, flags, service instanceof Member ? lastShardOf(service.report) : undefined);
  const error = await ended;
  unit?.close();
  if (backup !== null) await new Promise<void>((resolve) => backup.stop(resolve));
  site.close();
  machine.close();
  if (error !== null) throw error;
  log.notice('Stopped.');
  return 0;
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

function portsOf({ list }: AccessSettings, self: MemberName, flags: ServeFlags): PortKind[] {
  if (flags.proxyOnly === true) return ['clients', 'http'];
  if (list.witnesses.includes(self)) return ['http', 'peers', 'sentinel'];
  // A shard whose port is taken must not keep the others from starting.
  if (isSharded(list)) return ['clients', 'http', 'peers'];
  return ['clients', 'http', 'peers', 'server', ...(list.isCluster ? [] : (['sentinel'] as const))];
}

/** @throws ServeError */
async function lockOwnFolder(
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
    const outcome = lockFolder(join(directory, LOCK_FILE));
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

/** @throws ServeError */
async function checkPorts(
  platform: Platform,
  access: AccessSettings,
  self: MemberName,
  kinds: readonly PortKind[],
): Promise<void> {
  const endMs = platform.clock.monotonicMs() + PORT_WAIT_MS;
  for (const { kind, host } of bindHostsOf(access).flatMap((host) => kinds.map((kind) => ({ kind, host })))) {
    const address = { host, port: addressOf(self, kind).port };
    const advice =
      kind === 'clients'
        ? ''
        : `. It is the client port plus ${address.port - addressOf(self, 'clients').port}; free it, or choose another client port`;
    for (let error; (error = await listeningError(platform, address)) !== null;) {
      if (error.code !== 'EADDRINUSE' || platform.clock.monotonicMs() > endMs)
        throw new ServeError(
          'PORT_IN_USE',
          `cannot listen on ${formatAddress(address)} (${kind}): ${systemErrorText(error)}${advice}`,
        );
      await delay(platform.timers, PORT_RETRY_MS);
    }
    if (await hasListener(platform, host, address.port))
      throw new ServeError(
        'PORT_IN_USE',
        `cannot listen on ${formatAddress(address)} (${kind}): another process accepts connections there${advice}`,
      );
  }
}

function lastShardOf({ group, list }: Report): number | undefined {
  return shardedLayoutOf(group)?.shards.at(-1)?.number ?? list.shardCount;
}

function announce(
  log: Logger,
  access: AccessSettings,
  self: MemberName,
  flags: ServeFlags,
  lastShard?: number,
): void {
  const hasProxyPort = proxyPortOf(access.list) === 'proxy' && flags.proxyOnly !== true;
  const uses = {
    clients: hasProxyPort ? 'Redis Cluster clients' : 'clients',
    proxy: 'other clients',
    sentinel: 'Sentinel clients',
    http: access.username === undefined ? 'the dashboard' : 'probes and metrics',
    peers: 'members',
    server: access.list.isCluster ? 'the cluster bus' : 'replication',
  };
  const kinds = portsOf(access, self, flags);
  if (hasProxyPort) kinds.splice(1, 0, 'proxy');
  const ports = kinds.map((kind) => `${addressOf(self, kind).port} for ${uses[kind]}`);
  if (lastShard !== undefined)
    ports.push(
      `${shardPorts(self, 1)[0]} to ${shardPorts(self, lastShard)[1]} for the shards and Redis Cluster clients`,
    );
  log.notice(`Listening on ${bindHostsOf(access).join(' and ')}: ${ports.join(', ')}.`);
  const isPortImplied = flags.members?.split(',').some((name) => !/:\d+$/.test(name)) === true;
  if (flags.proxyOnly === true && flags.port !== CLIENT_PORT && isPortImplied)
    log.notice(
      `The members are expected at ${access.list.names.join(', ')}. If their port is another than --port, write HOST:PORT in --members.`,
    );
  if (flags.clientsWithoutPassword === true)
    log.notice(
      flags.proxyOnly === true
        ? 'Clients need no password if the members have --clients-without-password.'
        : 'Clients need no password.',
    );
}

/** A server that was started by hand locks only its own files. */
function refuseRunningServer(disk: Disk, directory: string): void {
  for (const name of [logLockName('appendonlydir', 'appendonly.aof'), 'dump.rdb.lock']) {
    const path = join(directory, name);
    if (disk.statusSync(path) !== null && disk.lockSync?.(path) === 'taken')
      throw new ServeError(
        'BAD_FOLDER',
        `the directory ${directory} is in use by a running vedette-server. Stop it, or give another --dir.`,
      );
  }
}
