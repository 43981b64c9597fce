/** Subcommands that change which masters are monitored, and their settings. */
import { textFromBytes } from '../../base/resp/ascii.js';
import { parseSafeInteger } from '../../base/resp/numbers.js';
import type { Client } from '../../engine/server/clients/client.js';
import { addressOf, isAddress, type InstanceAddress } from '../instances/address.js';
import { applySettings, defaultMasterSettings, type SetContext } from '../configuration/master-settings.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Sentinel } from '../sentinel.js';
import {
  replyWhenReady,
  okWhenSaved,
  SAVE_FAILED,
  subcommand,
  withMaster,
  type SubcommandGroup,
} from './subcommand.js';

export const monitoringSubcommands: SubcommandGroup = (sentinel) => [
  subcommand('monitor', (client, request) => monitor(client, sentinel, request.texts())),
  subcommand(
    'remove',
    withMaster(sentinel, (client, master) => {
      sentinel.remove(master);
      okWhenSaved(client, sentinel);
    }),
  ),
  subcommand('reset', ({ reply }, request) => reply.integer(sentinel.reset(request.text(2)))),
  subcommand(
    'forget',
    withMaster(sentinel, (client, master, args) => forget(client, sentinel, master, args[3], args[4])),
  ),
  subcommand(
    'set',
    withMaster(sentinel, (client, master, args) => setOptions(client, sentinel, master, args.slice(3))),
  ),
];

function monitor(client: Client, sentinel: Sentinel, args: string[]): void {
  const [, , name, host, portText, quorumText] = args;
  const quorum = parseSafeInteger(quorumText);
  const port = parseSafeInteger(portText);
  const errorText = Number.isNaN(quorum)
    ? 'ERR Invalid quorum'
    : Number.isNaN(port)
      ? 'ERR Invalid port'
      : quorum <= 0
        ? 'ERR Quorum must be 1 or greater.'
        : null;
  if (errorText !== null) return client.reply.error(errorText);
  replyWhenReady<string | null>(
    client,
    (ready) => {
      sentinel.resolver.resolve(addressOf(host, port), (address) => {
        const refusal = refusalToMonitor(sentinel, name, address);
        if (refusal !== null || address === null) {
          ready(refusal);
          return;
        }
        sentinel.monitor(name, address, defaultMasterSettings(quorum, sentinel.periods));
        sentinel.store.save((saved) => ready(saved ? null : SAVE_FAILED));
      });
    },
    (error) => {
      if (error === null) client.reply.ok();
      else client.reply.error(error);
    },
  );
}

/**
 * SENTINEL FORGET: replies with the number of instances at the address. An instance that is still running is found again by its next
 * message.
 */
function forget(
  client: Client,
  sentinel: Sentinel,
  master: MonitoredMaster,
  host: string,
  portText: string,
): void {
  const port = parseSafeInteger(portText);
  if (Number.isNaN(port)) return client.reply.error('ERR Invalid port');
  const found = [...master.replicas.values(), ...master.peers.values()].filter(({ address }) =>
    isAddress(address, host, port),
  );
  if (master.leadership !== null && found.some(({ role }) => role === 'replica'))
    return client.reply.error('INPROG Failover already in progress');
  for (const instance of found) sentinel.lostInstances.forget(instance);
  sentinel.checkSoon(master);
  client.reply.integer(found.length);
}

function refusalToMonitor(sentinel: Sentinel, name: string, address: InstanceAddress | null): string | null {
  if (address === null) return 'ERR Invalid IP address or hostname specified';
  if (address.port < 0 || address.port > 65535) return 'ERR Invalid port number.';
  return sentinel.masters.has(name) ? 'ERR Duplicate master name.' : null;
}

/** Applies the options one by one. Those before an invalid one stay applied and are saved. */
function setOptions(
  client: Client,
  sentinel: Sentinel,
  master: MonitoredMaster,
  args: readonly string[],
): void {
  const context: SetContext = {
    isExecutable: (path) => sentinel.platform.disk.statusSync(textFromBytes(path))?.isExecutable === true,
    scriptsDenied: sentinel.options.denyScriptsReconfig,
  };
  const errorText = applySettings(master.settings, args, context, ({ privacy }, values) => {
    if (privacy !== 'none') sentinel.links.reconnectServers(master);
    sentinel.events.publish({ kind: 'setting-changed', master: master.reference, args: values });
  });
  sentinel.rulesChanged();
  if (errorText === null) {
    okWhenSaved(client, sentinel);
    return;
  }
  sentinel.store.save();
  client.reply.error(errorText);
}
