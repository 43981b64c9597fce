/** Runs `vedette serve` from its flags to its exit status. */
import { formatAddress } from '../../client/address.js';
import type { Logger } from '../../log/logger.js';
import { delay } from '../../platform/delay.js';
import { keepFilesPrivate } from '../../platform/node/machine.js';
import type { Platform } from '../../platform/platform.js';
import { systemErrorText } from '../../platform/system-errors.js';
import { ServeError } from '../../serve/errors.js';
import { Front } from '../../serve/front.js';
import { addressOf, parseMemberName, type MemberName, type PortKind } from '../../serve/member-list.js';
import { Member } from '../../serve/member.js';
import type { AccessSettings } from '../../serve/settings.js';
import { onAskedToEnd } from '../signals.js';
import { accessSettings, listOf, memberSettings } from './flag-settings.js';
import { LocalMachine } from './local-machine.js';
import type { MemberBackup } from './member-backup.js';
import { openMemberSite } from './member-site.js';
import { findSelf, listeningError } from './own-place.js';
import type { ServeFlags } from './serve-command.js';

/** The processes of a member that was killed a moment ago may still have its ports. */
const PORT_WAIT_MS = 2000;
const PORT_RETRY_MS = 50;

/** @throws ServeError, TlsFileError, PasswordFileError */
export async function serve(platform: Platform, flags: ServeFlags): Promise<number> {
  keepFilesPrivate();
  const list = listOf(flags);
  const machine = new LocalMachine(platform, flags);
  const log = machine.logOf('member');
  let stop = (): void => platform.processes.exit(0);
  const onSignal = (signal: NodeJS.Signals): void => {
    log.notice(`Received ${signal}: stopping.`);
    stop();
  };
  onAskedToEnd(platform, onSignal, () => log.notice('Received SIGHUP: going on.'));

  const { self, bindHost } =
    flags.proxyOnly === true
      ? { self: parseMemberName('localhost', flags.port), bindHost: flags.bind ?? '127.0.0.1' }
      : await findSelf(platform, flags, list, log);
  const access = accessSettings(platform, flags, list, bindHost, log);
  let onEnd: (error: ServeError | null) => void = () => undefined;
  const ended = new Promise<ServeError | null>((resolve) => (onEnd = resolve));
  const settings = flags.proxyOnly === true ? null : memberSettings(machine, flags, access, self);
  await checkPorts(platform, access, self, portsOf(access, self, flags));
  const service =
    settings === null ? new Front(machine, access, self, onEnd) : new Member(machine, settings, onEnd);
  const backup = service instanceof Member ? await backupOf(machine, flags, service) : null;
  const site = await openMemberSite(machine, access, self, service);
  stop = () => (backup === null ? service.stop() : backup.stop(() => service.stop()));
  service.start();
  backup?.start();
  announce(log, access, self, flags);
  const error = await ended;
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
  return ['clients', 'http', 'peers', 'server', ...(list.isCluster ? [] : (['sentinel'] as const))];
}

/** @throws ServeError */
async function checkPorts(
  platform: Platform,
  { bindHost: host }: AccessSettings,
  self: MemberName,
  kinds: readonly PortKind[],
): Promise<void> {
  const endMs = platform.clock.monotonicMs() + PORT_WAIT_MS;
  for (const kind of kinds) {
    const address = { host, port: addressOf(self, kind).port };
    for (let error; (error = await listeningError(platform, address)) !== null;) {
      if (error.code !== 'EADDRINUSE' || platform.clock.monotonicMs() > endMs)
        throw new ServeError(
          'PORT_IN_USE',
          `cannot listen on ${formatAddress(address)} (${kind}): ${systemErrorText(error)}`,
        );
      await delay(platform.timers, PORT_RETRY_MS);
    }
  }
}

function announce(log: Logger, access: AccessSettings, self: MemberName, flags: ServeFlags): void {
  const uses = {
    clients: 'clients',
    sentinel: 'Sentinel clients',
    http: 'the page',
    peers: 'members',
    server: 'members',
  };
  const ports = portsOf(access, self, flags).map((kind) => `${addressOf(self, kind).port} for ${uses[kind]}`);
  log.notice(`Listening on ${access.bindHost}: ${ports.join(', ')}.`);
}
