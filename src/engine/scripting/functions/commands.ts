/** FCALL, FCALL_RO and FUNCTION. */
import { writeHelp } from '../../commands/help.js';
import { matchesGlob } from '../../../base/resp/glob.js';
import { writeBulks, writeMap, writeSimpleStrings, type ReplySink } from '../../../base/resp/reply-sink.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import type { RestorePolicy } from '../../server/function-libraries.js';
import { keysCountedAt, type CommandHandler, type CommandSpec } from '../../server/dispatch/command.js';
import { DOES_NOT_FIT } from '../../server/memory/process-memory.js';
import { forwardedArguments, keysOf, readKeyCount, valuesOf } from '../invocation-arguments.js';
import type { Scripting } from '../scripting.js';
import type { Library } from './library.js';

const RESTORE_POLICIES: readonly RestorePolicy[] = ['flush', 'append', 'replace'];
/** FUNCTION RESTORE holds this many copies of the expanded sources: as bytes, as text, and in the payload for replicas. */
const SOURCE_COPIES = 6;
/** The maximum memory that one byte of source needs while it is compiled. */
const COMPILED_BYTES = 200;

export function functionCommands(scripting: Scripting): CommandSpec[] {
  const common = { group: 'scripting', since: '7.0.0', complexity: 'Depends on the function', arity: -3 };
  const findEffectiveCommand: CommandSpec['findEffectiveCommand'] = (request, called) =>
    scripting.declaredFlags.apply(called, scripting.functions.find(request.text(1))?.flags ?? null);
  return [
    {
      ...common,
      name: 'fcall',
      syntax: 'function numkeys:integer [key@0...] [arg...]',
      summary: 'Runs a function.',
      flags: ['noscript', 'stale', 'skip_monitor', 'may_replicate', 'no_mandatory_keys', 'movablekeys'],
      keys: [keysCountedAt(2, 'RW', 'access', 'update')],
      findEffectiveCommand,
      handler: (client, request) => callFunction(scripting, client, request, false),
    },
    {
      ...common,
      name: 'fcall_ro',
      syntax: 'function numkeys:integer [key@0...] [arg...]',
      summary: 'Runs a function that does not write.',
      flags: ['readonly', 'noscript', 'stale', 'skip_monitor', 'no_mandatory_keys', 'movablekeys'],
      keys: [keysCountedAt(2, 'RO', 'access')],
      findEffectiveCommand,
      handler: (client, request) => callFunction(scripting, client, request, true),
    },
    functionCommand(scripting),
  ];
}

function functionCommand(scripting: Scripting): CommandSpec {
  const subcommand = (
    name: string,
    syntax: string,
    arity: number,
    flags: CommandSpec['flags'],
    summary: string,
    handler: CommandHandler,
    tips: readonly string[] = [],
  ): CommandSpec => ({
    name,
    syntax,
    summary,
    since: '7.0.0',
    group: 'scripting',
    complexity: 'O(N) in the number of functions',
    arity,
    flags,
    tips,
    handler,
  });
  const everywhere = ['request_policy:all_shards', 'response_policy:all_succeeded'];
  const once = ['request_policy:all_shards', 'response_policy:one_succeeded'];
  const bind =
    (run: (owner: Scripting, client: Client, request: Request) => void): CommandHandler =>
    (client, request) =>
      run(scripting, client, request);
  return {
    name: 'function',
    summary: 'A container for commands about functions.',
    since: '7.0.0',
    group: 'scripting',
    complexity: 'Depends on the subcommand',
    arity: -2,
    flags: [],
    subcommands: [
      subcommand(
        'load',
        '[REPLACE] function-code',
        -3,
        ['noscript', 'write', 'denyoom'],
        'Loads a library.',
        bind(load),
        everywhere,
      ),
      subcommand(
        'delete',
        'library-name',
        3,
        ['noscript', 'write'],
        'Removes a library.',
        bind(remove),
        everywhere,
      ),
      subcommand(
        'flush',
        '[flush-type<ASYNC|SYNC>]',
        -2,
        ['noscript', 'write'],
        'Removes all libraries.',
        bind(flush),
        everywhere,
      ),
      subcommand(
        'list',
        '[LIBRARYNAME=library-name-pattern] [WITHCODE]',
        -2,
        ['noscript'],
        'Lists the libraries.',
        bind(list),
        ['nondeterministic_output_order'],
      ),
      subcommand('dump', '', 2, ['noscript'], 'Serializes all libraries.', bind(dump)),
      subcommand(
        'restore',
        'serialized-value [policy<FLUSH|APPEND|REPLACE>]',
        -3,
        ['noscript', 'write', 'denyoom'],
        'Loads the libraries of a FUNCTION DUMP payload.',
        bind(restore),
        everywhere,
      ),
      subcommand(
        'stats',
        '',
        2,
        ['noscript', 'allow_busy'],
        'Shows the running function and the number of functions.',
        bind(statistics),
        ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
      ),
      subcommand(
        'kill',
        '',
        2,
        ['noscript', 'allow_busy'],
        'Ends the running function if it has not written.',
        (client) => scripting.kill(client, 'function'),
        once,
      ),
      subcommand('help', '', 2, ['loading', 'stale'], 'Shows the subcommands.', help),
    ],
  };
}

function callFunction(scripting: Scripting, client: Client, request: Request, isReadOnly: boolean): void {
  const { server, reply } = client;
  if (server.monitors.size > 0) server.monitorFeed(client, request.texts());
  const found = scripting.functions.find(request.text(1));
  if (found === undefined) return reply.error('ERR Function not found');
  const keyCount = readKeyCount(request, 'ERR Bad number of keys provided');
  if (typeof keyCount === 'string') return reply.error(keyCount);
  const { engine } = scripting.functions;
  const forwarded = forwardedArguments(client, request, keyCount, found.callback, found.library.source);
  scripting.run({
    client,
    engine,
    name: found.name,
    kind: 'function',
    origin: found.library,
    flags: found.flags,
    isReadOnly,
    target: found.callback,
    args: [keysOf(engine, request, keyCount), valuesOf(engine, request, keyCount, forwarded)],
    forwarded,
  });
}

function load({ functions }: Scripting, { reply, server }: Client, request: Request): void {
  const replaces = request.count === 4 && request.isWord(2, 'replace');
  if (request.count > 3 && !replaces) return reply.error(`ERR Unknown option given: ${request.text(2)}`);
  const outcome = functions.add(request.text(request.count - 1), replaces);
  if (outcome.kind === 'refused') return reply.error(outcome.text);
  server.keyspace.dirty++;
  reply.bulk(outcome.name);
}

function remove({ functions }: Scripting, { reply, server }: Client, request: Request): void {
  if (!functions.delete(request.text(2))) return reply.error('ERR Library not found');
  server.keyspace.dirty++;
  reply.ok();
}

function flush({ functions }: Scripting, { reply, server }: Client, request: Request): void {
  if (request.count > 3) return reply.error(wrongArguments('flush'));
  if (request.count === 3 && !request.isWord(2, 'sync') && !request.isWord(2, 'async'))
    return reply.error('ERR FUNCTION FLUSH only supports SYNC|ASYNC option');
  functions.clear();
  server.keyspace.dirty++;
  reply.ok();
}

function list({ functions }: Scripting, { reply }: Client, request: Request): void {
  let pattern: string | null = null;
  let withCode = false;
  for (let i = 2; i < request.count; i++) {
    if (!withCode && request.isWord(i, 'withcode')) withCode = true;
    else if (pattern === null && request.isWord(i, 'libraryname')) {
      if (i + 1 >= request.count) return reply.error('ERR library name argument was not given');
      pattern = request.text(++i);
    } else {
      return reply.error(`ERR Unknown argument ${request.text(i)}`);
    }
  }
  const chosen = [...functions.all()].filter(
    ({ name }) => pattern === null || matchesGlob(pattern, name, true),
  );
  reply.arrayHeader(chosen.length);
  for (const library of chosen) writeLibrary(reply, library, withCode);
}

function writeLibrary(reply: ReplySink, library: Library, withCode: boolean): void {
  writeMap(reply, {
    library_name: library.name,
    engine: 'LUA',
    functions: () => {
      reply.arrayHeader(library.functions.size);
      for (const { name, description, flags } of library.functions.values())
        writeMap(reply, { name, description, flags: () => writeSimpleStrings(reply, flags.flags) });
    },
    library_code: withCode ? library.source : undefined,
  });
}

function dump({ functions }: Scripting, { reply, server }: Client): void {
  const payload = server.ports.persistence?.functionPayloads.encode(functions.sources());
  if (payload === undefined) reply.error('ERR This server has no persistence');
  else reply.bulkBuffer(payload);
}

function restore({ functions }: Scripting, client: Client, request: Request): void {
  const { reply, server } = client;
  if (request.count > 4) return reply.error(wrongArguments('restore'));
  const policy = request.count === 3 ? 'append' : RESTORE_POLICIES.find((word) => request.isWord(3, word));
  if (policy === undefined)
    return reply.error('ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.');
  const { process } = server.memory;
  let sourceBytes = 0;
  const mayExpand = (bytes: number): boolean => {
    sourceBytes += bytes;
    return client.isTrusted || process.tryAllocate(SOURCE_COPIES * sourceBytes);
  };
  const mayCompile = ({ length }: string): boolean =>
    client.isTrusted ||
    process.tryAllocate(
      Math.min(COMPILED_BYTES * length, process.scriptLimitBytes) + (SOURCE_COPIES - 2) * sourceBytes,
    );
  const sources = server.ports.persistence?.functionPayloads.decode(request.text(2), mayExpand) ?? null;
  if (sources === null) reply.error('ERR DUMP payload version or checksum are wrong');
  else if (sources === 'broken') reply.error('ERR failed loading functions from the payload');
  else if (sources === 'too-large') reply.error(DOES_NOT_FIT);
  else {
    const problem = functions.restore(sources, policy, mayCompile);
    if (problem !== null) return reply.error(problem);
    server.keyspace.dirty++;
    // The payload may be in a dialect that some replicas do not read.
    const payload = server.ports.persistence?.functionPayloads.encode(sources).latin1Slice() ?? '';
    server.dispatcher.propagateTexts(client, request.texts().with(2, payload));
    reply.ok();
  }
}

function statistics(scripting: Scripting, { reply, server }: Client): void {
  const { running, functions } = scripting;
  if (running?.options.kind === 'eval') return reply.error(server.suspension.busyText);
  writeMap(reply, {
    running_script: running && {
      name: running.options.name,
      command: () => writeBulks(reply, running.args),
      duration_ms: Math.round(running.elapsedMs),
    },
    engines: { LUA: { libraries_count: functions.libraryCount, functions_count: functions.functionCount } },
  });
}

function wrongArguments(subcommand: string): string {
  return `ERR unknown subcommand or wrong number of arguments for '${subcommand}'. Try FUNCTION HELP.`;
}

const help: CommandHandler = (client) =>
  writeHelp(client, 'function', [
    ['LOAD [REPLACE] <FUNCTION CODE>', 'Load a library.'],
    ['DELETE <LIBRARY NAME>', 'Remove a library.'],
    ['LIST [LIBRARYNAME PATTERN] [WITHCODE]', 'List the libraries and their functions.'],
    ['STATS', 'Show the running function and the number of functions.'],
    ['KILL', 'End the function that is running.'],
    ['FLUSH [ASYNC|SYNC]', 'Remove all libraries.'],
    ['DUMP', 'Serialize all libraries.'],
    [
      'RESTORE <PAYLOAD> [FLUSH|APPEND|REPLACE]',
      'Load the libraries of a payload: replace all, add only new ones, or replace those of the same name.',
    ],
  ]);
