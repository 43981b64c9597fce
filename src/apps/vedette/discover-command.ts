/** The command line of `vedette discover`. */
import { InvalidArgumentError, Option, type Command } from 'commander';
import { loginOptions, LoginSource } from '../vedette-cli/logins.js';
import type { Platform } from '../../base/platform/platform.js';
import type { Terminal } from '../../base/platform/terminal.js';
import { SLOT_COUNT } from '../../base/resp/key-slot.js';
import { addAddressOptions } from './address-flags.js';
import { changeLog } from './credential-reload-log.js';
import { discover, discoverCluster } from './discover.js';
import { addLoginOptions } from './login-flags.js';
import {
  addressesWithPort,
  countFrom,
  millisecondsFrom,
  SENTINEL_PORT,
  SERVER_PORT,
} from './option-values.js';
import { OutputPrinter } from './output-printer.js';
import { accessByAddress, type TargetFlags } from './target-flags.js';
import { addTlsOptions, platformFor } from './tls-flags.js';
import type { HostAndPort } from '../../client/address.js';
import { HIGHEST_MEMBER_PORT, nameAt } from '../../member/model/member-list.js';
import { credentialsFromText } from '../../client/credentials.js';
import { alternativeMasterNames } from './master-name-suggestions.js';
import { hasSentinel } from './instance-detection.js';

interface DiscoverFlags extends TargetFlags {
  readonly slot?: number;
  readonly key?: string;
  readonly watch?: true;
  readonly json?: true;
}

type Seeds = Pick<TargetFlags, 'sentinel' | 'cluster'>;

const DEFAULT_NAME = 'mymaster';

export function addDiscoverCommand(
  program: Command,
  platform: Platform,
  terminal: Terminal,
  onStatus: (status: number) => void,
): void {
  const command = program
    .command('discover')
    .description('print the current master, or the masters of a cluster, verified by ROLE')
    .argument(
      '[address]',
      'a sentinel, a cluster node or a member of `vedette serve` as HOST:PORT or URL, or a comma-separated list',
    )
    .option('--sentinel <host:port>', 'a sentinel to ask; may be repeated', addressesWithPort(SENTINEL_PORT))
    .addOption(
      new Option('--cluster <host:port>', 'a node of a cluster to ask; may be repeated')
        .argParser(addressesWithPort(SERVER_PORT))
        .conflicts('sentinel'),
    )
    .addOption(
      new Option('--slot <number>', 'only the master of that slot').argParser(slotNumber).conflicts('key'),
    )
    .option('--key <key>', 'only the master of that key')
    .option(
      '--name <name>',
      "the master's name (default: VEDETTE_MASTER_NAME, or the only master, or mymaster)",
    )
    .option('--timeout <time>', 'reply timeout for each sentinel or node', millisecondsFrom(1), 500)
    .option('--watch', 'keep running, and print each change')
    .option('--json', 'print JSON, one object per line');
  addAddressOptions(command, platform, 'sentinel');
  addTlsOptions(addLoginOptions(command)).action(
    async (address: string | undefined, flags: DiscoverFlags) => {
      if (command.args.length > 0)
        command.error('error: give an address, --sentinel or --cluster, but only one');
      const screen = new OutputPrinter(terminal, platform, flags.json ?? false);
      const watch = flags.watch ?? false;
      const log = changeLog(platform);
      const machine = platformFor(platform, flags, log);
      const logins = new LoginSource(platform, flags).watch(log);
      const { sentinel, cluster } =
        address === undefined ? flags : await seedsAt(platform, flags, flags.sentinel ?? []);
      if (cluster !== undefined) {
        const options = {
          nodes: cluster,
          nodeTimeoutMs: flags.timeout,
          ...logins.server,
          optionalLogin: true,
        };
        const where = flags.slot ?? flags.key ?? null;
        return onStatus(await discoverCluster(machine, screen, options, { where, watch }));
      }
      if (sentinel === undefined)
        return command.error('error: an address, --sentinel or --cluster must be given');
      const given = flags.name ?? (platform.processes.environment.VEDETTE_MASTER_NAME || undefined);
      const wanted = given ?? DEFAULT_NAME;
      const login = credentialsFromText(logins.sentinel.username, logins.sentinel.password, true);
      const others = await alternativeMasterNames(machine, wanted, sentinel, login, flags.timeout);
      const name = given === undefined && others.length === 1 ? others[0] : wanted;
      if (others.length > 0 && !others.includes(name)) {
        screen.error(`The sentinels monitor ${others.join(', ')}. Choose one with --name.`);
        // With --watch the command keeps waiting, because the master may still be added.
        if (given === undefined && !watch) return onStatus(1);
      }
      const options = {
        sentinels: sentinel,
        name,
        sentinelTimeoutMs: flags.timeout,
        ...loginOptions(logins),
      };
      onStatus(await discover(machine, screen, options, { watch }));
    },
  );
}

/** Identifies the instances at the addresses as `vedette status` does. Those that do not respond are treated as sentinels. */
async function seedsAt(
  platform: Platform,
  flags: DiscoverFlags,
  addresses: readonly HostAndPort[],
): Promise<Seeds> {
  const machine = platformFor(platform, flags, changeLog(platform));
  const mayBeMembers = addresses.every(({ port }) => port <= HIGHEST_MEMBER_PORT);
  if (!mayBeMembers || (await hasSentinel(machine, addresses, flags.timeout))) return { sentinel: addresses };
  const names = addresses.map((address) => nameAt(address, 'clients'));
  const { target, absence } = await accessByAddress(platform, flags, names, 'show');
  if (absence !== undefined) return { sentinel: addresses };
  return target.mode === 'cluster' ? { cluster: target.seeds } : { sentinel: target.seeds };
}

function slotNumber(text: string): number {
  const slot = countFrom(0)(text);
  if (slot >= SLOT_COUNT) throw new InvalidArgumentError(`There are ${SLOT_COUNT} slots.`);
  return slot;
}
