/** SCRIPT: manages the cache of scripts and ends a script that runs too long. */
import { writeHelp } from '../commands/help.js';
import { LOAD_EVICTABLE } from '../../base/resp/well-known-names.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import type { CommandSpec } from '../server/dispatch/command.js';
import type { Scripting } from './scripting.js';

export function scriptCommand(scripting: Scripting): CommandSpec {
  return {
    name: 'script',
    summary: 'A container for commands about scripts.',
    since: '2.6.0',
    group: 'scripting',
    complexity: 'Depends on the subcommand',
    arity: -2,
    flags: [],
    subcommands: [
      {
        name: 'load',
        syntax: 'script',
        summary: 'Adds a script to the cache for EVALSHA.',
        since: '2.6.0',
        group: 'scripting',
        complexity: 'O(N) in the length of the script',
        arity: 3,
        flags: ['noscript', 'stale'],
        tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
        handler: ({ reply }, request) => {
          const script = scripting.cache.load(request, 2);
          if (typeof script === 'string') return reply.error(script);
          if (request.text(1) !== LOAD_EVICTABLE) scripting.cache.keep(script);
          reply.bulk(script.sha);
        },
      },
      {
        name: 'exists',
        syntax: 'sha1...',
        summary: 'Shows which scripts are in the cache.',
        since: '2.6.0',
        group: 'scripting',
        complexity: 'O(N) in the number of hashes',
        arity: -3,
        flags: ['noscript'],
        tips: ['request_policy:all_shards', 'response_policy:agg_logical_and'],
        handler: ({ reply }, request) => {
          reply.arrayHeader(request.count - 2);
          for (let i = 2; i < request.count; i++) {
            reply.integer(scripting.cache.find(request, i) === undefined ? 0 : 1);
          }
        },
      },
      {
        name: 'show',
        syntax: 'sha1',
        summary: 'Returns the source of a script in the cache.',
        since: '8.0.0',
        group: 'scripting',
        complexity: 'O(1)',
        arity: 3,
        flags: ['noscript', 'stale'],
        handler: ({ reply }, request) => {
          const script = scripting.cache.find(request, 2);
          if (script === undefined) reply.error('NOSCRIPT No matching script.');
          else reply.bulk(script.source);
        },
      },
      {
        name: 'flush',
        syntax: '[flush-type<ASYNC|SYNC>^6.2.0]',
        summary: 'Removes all scripts from the cache.',
        since: '2.6.0',
        changes: ['6.2.0 the options `ASYNC` and `SYNC`'],
        group: 'scripting',
        complexity: 'O(N) in the number of cached scripts',
        arity: -2,
        flags: ['noscript'],
        tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
        handler: (client, request) => flush(scripting, client, request),
      },
      {
        name: 'kill',
        summary: 'Ends the running script if it has not written.',
        since: '2.6.0',
        group: 'scripting',
        complexity: 'O(1)',
        arity: 2,
        flags: ['noscript', 'allow_busy'],
        tips: ['request_policy:all_shards', 'response_policy:one_succeeded'],
        handler: (client) => scripting.kill(client, 'eval'),
      },
      {
        name: 'debug',
        syntax: 'mode<YES|SYNC|NO>',
        summary: 'Sets the debug mode of scripts. There is no debugger.',
        since: '3.2.0',
        group: 'scripting',
        complexity: 'O(1)',
        arity: 3,
        flags: ['noscript'],
        handler: setDebugMode,
      },
      {
        name: 'help',
        summary: 'Shows the subcommands.',
        since: '5.0.0',
        group: 'scripting',
        complexity: 'O(1)',
        arity: 2,
        flags: ['loading', 'stale'],
        handler: (client) =>
          writeHelp(client, 'script', [
            ['DEBUG (YES|SYNC|NO)', 'Set the debug mode of later scripts; there is no debugger.'],
            ['EXISTS <sha1> [<sha1> ...]', 'Show which of these scripts are in the cache.'],
            ['FLUSH [ASYNC|SYNC]', 'Remove all scripts from the cache.'],
            ['KILL', 'End the script that is running.'],
            ['LOAD <script>', 'Add a script to the cache without running it.'],
            ['SHOW <sha1>', 'Return the source of a script in the cache.'],
          ]),
      },
    ],
  };
}

function flush({ cache }: Scripting, { reply }: Client, request: Request): void {
  const isRight =
    request.count === 2 || (request.count === 3 && (request.isWord(2, 'sync') || request.isWord(2, 'async')));
  if (!isRight) return reply.error('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
  cache.clear();
  reply.ok();
}

/** Accepts the debug modes, so that programs that set them work, but there is no debugger. */
function setDebugMode({ reply, server }: Client, request: Request): void {
  if (request.isWord(2, 'yes') || request.isWord(2, 'sync')) {
    server.log.warning('SCRIPT DEBUG: there is no Lua debugger, scripts run without stopping');
    reply.ok();
  } else if (request.isWord(2, 'no')) reply.ok();
  else reply.error('ERR Use SCRIPT DEBUG YES/SYNC/NO');
}
