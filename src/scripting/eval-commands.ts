/** EVAL, EVALSHA and their read-only forms. */
import { NOT_AN_INTEGER } from '../commands/error-texts.js';
import { toLowerAscii } from '../resp/ascii.js';
import type { Client } from '../server/clients/client.js';
import { keysCountedAt, type CommandFlag, type CommandSpec } from '../server/dispatch/command.js';
import { readInvocationArguments } from './invocation-arguments.js';
import type { CachedScript } from './script-cache.js';
import { readDeclaration } from './script-flags.js';
import type { Scripting } from './scripting.js';

const FLAGS: readonly CommandFlag[] = [
  'noscript',
  'stale',
  'skip_monitor',
  'may_replicate',
  'no_mandatory_keys',
  'movablekeys',
];
const READ_ONLY_FLAGS: readonly CommandFlag[] = [
  'readonly',
  'noscript',
  'stale',
  'skip_monitor',
  'no_mandatory_keys',
  'movablekeys',
];
const NO_SCRIPT = 'NOSCRIPT No matching script. Please use EVAL.';

export function evalCommands(scripting: Scripting): CommandSpec[] {
  const common = { group: 'scripting', complexity: 'Depends on the script', arity: -3 };
  const keys = [keysCountedAt(2, 'RW', 'access', 'update')];
  const bySource: CommandSpec['findEffectiveCommand'] = (request, called) => {
    if (!request.startsWith(1, '#!')) return called;
    const declaration = readDeclaration(request.text(1));
    return scripting.declaredFlags.apply(called, declaration.kind === 'declared' ? declaration.flags : null);
  };
  const bySha: CommandSpec['findEffectiveCommand'] = (request, called) => {
    const found = cached(scripting, request.text(1));
    return scripting.declaredFlags.apply(called, typeof found === 'string' ? null : found.flags);
  };
  const readKeys = [keysCountedAt(2, 'RO', 'access')];
  return [
    {
      ...common,
      name: 'eval',
      syntax: 'script numkeys:integer [key@0...] [arg...]',
      summary: 'Runs a Lua script.',
      since: '2.6.0',
      flags: FLAGS,
      keys,
      findEffectiveCommand: bySource,
      handler: (client, request) =>
        evaluate(scripting, client, request.texts(), scripting.cache.load(request.text(1)), false),
    },
    {
      ...common,
      name: 'eval_ro',
      syntax: 'script numkeys:integer [key@0...] [arg...]',
      summary: 'Runs a Lua script that does not write.',
      since: '7.0.0',
      flags: READ_ONLY_FLAGS,
      keys: readKeys,
      findEffectiveCommand: bySource,
      handler: (client, request) =>
        evaluate(scripting, client, request.texts(), scripting.cache.load(request.text(1)), true),
    },
    {
      ...common,
      name: 'evalsha',
      syntax: 'sha1 numkeys:integer [key@0...] [arg...]',
      summary: 'Runs a Lua script by the SHA-1 of its source.',
      since: '2.6.0',
      flags: FLAGS,
      keys,
      findEffectiveCommand: bySha,
      handler: (client, request) =>
        evaluate(scripting, client, request.texts(), cached(scripting, request.text(1)), false),
    },
    {
      ...common,
      name: 'evalsha_ro',
      syntax: 'sha1 numkeys:integer [key@0...] [arg...]',
      summary: 'Runs a Lua script that does not write by the SHA-1 of its source.',
      since: '7.0.0',
      flags: READ_ONLY_FLAGS,
      keys: readKeys,
      findEffectiveCommand: bySha,
      handler: (client, request) =>
        evaluate(scripting, client, request.texts(), cached(scripting, request.text(1)), true),
    },
  ];
}

function cached({ cache }: Scripting, sha: string): CachedScript | string {
  return cache.find(sha) ?? cache.find(toLowerAscii(sha)) ?? NO_SCRIPT;
}

function evaluate(
  scripting: Scripting,
  client: Client,
  args: string[],
  found: CachedScript | string,
  isReadOnly: boolean,
): void {
  const { server, reply } = client;
  // MONITOR shows the script before the commands that it calls.
  if (server.monitors.size > 0) server.monitorFeed(client, args);
  const given = readInvocationArguments(args, NOT_AN_INTEGER);
  if (given.kind === 'invalid') {
    reply.error(given.text);
    return;
  }
  if (typeof found === 'string') {
    reply.error(found);
    return;
  }
  const { engine } = scripting.cache;
  engine.setGlobal('KEYS', engine.list(given.keys));
  engine.setGlobal('ARGV', engine.list(given.values));
  scripting.run({
    client,
    engine,
    name: found.sha,
    kind: 'eval',
    flags: found.flags,
    isReadOnly,
    target: found.closure,
    args: [],
  });
}
