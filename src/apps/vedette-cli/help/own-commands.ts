/**
 * The commands of Vedette's data server, for help without a server. They come from a data server that is composed on
 * a virtual machine and never started. This module loads much code, so it is imported only when needed.
 */
import { argumentsOf } from '../../../engine/commands/argument-syntax.js';
import { ServerConfig } from '../../../base/config/server-config.js';
import { composeDataServer } from '../../../instance/launch/data-server.js';
import { createLogger } from '../../../base/log/logger.js';
import { VirtualWorld } from '../../../base/platform/virtual/index.js';
import { toUpperAscii } from '../../../base/resp/ascii.js';
import type { Command } from '../../../engine/server/dispatch/command.js';
import type { CommandDocs } from './command-docs.js';

export function ownCommands(): CommandDocs[] {
  const platform = new VirtualWorld().createProcess('help');
  const { server } = composeDataServer({
    platform,
    config: new ServerConfig(platform.processes),
    log: createLogger({ platform, level: 'warning', file: '', role: 'M', format: 'redis' }),
    lines: { users: [], renamedCommands: [], sentinel: [], annotations: [], warnings: [] },
    onRoleChange: () => undefined,
  });
  return [...server.commands.all()].flatMap((command) => [
    docsOf(command),
    ...[...(command.subcommands?.values() ?? [])].map(docsOf),
  ]);
}

function docsOf({ fullName, spec }: Command): CommandDocs {
  const words = toUpperAscii(fullName).split('|');
  const args = argumentsOf(spec);
  return {
    name: words.join(' '),
    words,
    summary: spec.summary,
    since: spec.since,
    group: spec.group,
    args: args.length === 0 ? null : args,
  };
}
