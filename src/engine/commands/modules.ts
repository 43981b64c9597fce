/**
 * The MODULE command. This server cannot load modules, because they are machine code for Redis. The command
 * exists because clients list the modules to learn the features of a server, and because MODULE LOAD should
 * give the reason of its failure.
 */
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import { isLocal } from '../server/clients/clients.js';
import type { CommandFlag, CommandHandler, CommandSpec } from '../server/dispatch/command.js';
import { writeHelp } from './help.js';

const NOT_ALLOWED =
  'ERR MODULE command not allowed. If the enable-module-command option is set to "local", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.';

function list({ reply }: Client): void {
  reply.arrayHeader(0);
}

function load({ reply, server }: Client, request: Request): void {
  server.log.warning(`Module ${request.text(2)} was not loaded: this server does not support modules.`);
  reply.error('ERR Error loading the extension. Please check the server logs.');
}

function unload({ reply }: Client): void {
  reply.error('ERR Error unloading module: no such module with that name');
}

/** Applies the directive `enable-module-command` to a subcommand. */
function guarded(handler: CommandHandler): CommandHandler {
  return (client, request) => {
    const { connection, reply, server } = client;
    const permission = server.config.values['enable-module-command'];
    const isAllowed =
      permission === 'yes' || (permission === 'local' && connection !== null && isLocal(connection));
    if (isAllowed) handler(client, request);
    else reply.error(NOT_ALLOWED);
  };
}

function help(client: Client): void {
  writeHelp(client, 'module', [
    ['LIST', 'List the loaded modules: none.'],
    ['LOAD <path> [<arg> ...]', 'Fail: this server does not support modules.'],
    ['LOADEX <path> [CONFIG <name> <value>]... [ARGS ...]', 'Fail, likewise.'],
    ['UNLOAD <name>', 'Fail: there is none of that name.'],
  ]);
}

const FLAGS: readonly CommandFlag[] = ['admin', 'noscript', 'no_async_loading'];

function subcommand(name: string, since: string, arity: number, rest: Partial<CommandSpec>): CommandSpec {
  return { name, since, arity, summary: '', group: 'server', complexity: 'O(1)', flags: FLAGS, ...rest };
}

export const moduleCommand: CommandSpec = {
  name: 'module',
  summary: 'Tells of modules, which this server does not take.',
  since: '4.0.0',
  group: 'server',
  complexity: 'Depends on the subcommand',
  arity: -2,
  flags: [],
  subcommands: [
    subcommand('list', '4.0.0', 2, {
      summary: 'Lists the loaded modules: none.',
      flags: ['admin', 'noscript'],
      tips: ['nondeterministic_output_order'],
      handler: list,
    }),
    subcommand('load', '4.0.0', -3, {
      syntax: 'path [arg...]',
      summary: 'Fails: no modules are taken.',
      handler: guarded(load),
    }),
    subcommand('loadex', '7.0.0', -3, {
      syntax: 'path [CONFIG...=configs{name value}] [ARGS=args...]',
      summary: 'Fails: no modules are taken.',
      handler: guarded(load),
    }),
    subcommand('unload', '4.0.0', 3, {
      syntax: 'name',
      summary: 'Fails: there are no modules.',
      handler: guarded(unload),
    }),
    subcommand('help', '5.0.0', 2, {
      summary: 'Describes the subcommands.',
      flags: ['loading', 'stale'],
      handler: help,
    }),
  ],
};
