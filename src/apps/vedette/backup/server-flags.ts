/** The options by which `vedette backup` and `vedette restore` name a server, a group or a cluster. */
import { Option, type Command } from 'commander';
import type { Source } from '../../../operations/backup/taking/source-masters.js';
import type { HostAndPort } from '../../../client/address.js';
import type { Target } from '../../../operations/monitoring/reading/topology-survey.js';
import type { Platform } from '../../../base/platform/platform.js';
import { ServeError } from '../../../member/model/errors.js';
import { oneAddressWithPort, SERVER_PORT } from '../option-values.js';
import { accessFrom, addTargetOptions, type TargetFlags } from '../target-flags.js';

export interface ServerFlags extends TargetFlags {
  readonly server?: readonly HostAndPort[];
}

export function addServerOptions(command: Command, platform: Platform): Command {
  const server = new Option('--server <host:port>', 'a single server')
    .argParser(oneAddressWithPort(SERVER_PORT))
    .conflicts(['sentinel', 'cluster', 'name']);
  return addTargetOptions(command.addOption(server), platform);
}

/** @throws TlsFileError, PasswordFileError, ServeError */
export async function serversFrom(
  platform: Platform,
  flags: ServerFlags,
  command: Command,
): Promise<{ machine: Platform; servers: Source & Pick<Target, 'group'> }> {
  const { server, sentinel, cluster } = flags;
  if ([server ?? sentinel ?? cluster, command.args.at(0)].filter((given) => given !== undefined).length !== 1)
    command.error('error: one of a member, --server, --sentinel or --cluster must be given');
  const { machine, target } = await accessFrom(platform, { ...flags, cluster: server ?? cluster }, command);
  const { mode } = target;
  if (mode === 'standalone')
    throw new ServeError(
      'NO_ANSWER',
      `no member answers at ${command.args[0]}. For a single server use --server.`,
    );
  return { machine, servers: { ...target, mode: server === undefined ? mode : 'server' } };
}
