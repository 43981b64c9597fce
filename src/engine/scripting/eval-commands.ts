/** EVAL, EVALSHA and their read-only forms. */
import { NOT_AN_INTEGER } from '../commands/error-texts.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import { keysCountedAt, type CommandFlag, type CommandSpec } from '../server/dispatch/command.js';
import { forwardedArguments, keysOf, readKeyCount, valuesOf } from './invocation-arguments.js';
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
    const found = cached(scripting, request);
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
        evaluate(scripting, client, request, scripting.cache.load(request, 1), false),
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
        evaluate(scripting, client, request, scripting.cache.load(request, 1), true),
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
      handler: (client, request) => evaluate(scripting, client, request, cached(scripting, request), false),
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
      handler: (client, request) => evaluate(scripting, client, request, cached(scripting, request), true),
    },
  ];
}

function cached({ cache }: Scripting, request: Request): CachedScript | string {
  return cache.find(request, 1) ?? NO_SCRIPT;
}

function evaluate(
  scripting: Scripting,
  client: Client,
  request: Request,
  found: CachedScript | string,
  isReadOnly: boolean,
): void {
  const { server, reply } = client;
  // MONITOR shows the script before the commands that it calls.
  if (server.monitors.size > 0) server.monitorFeed(client, request.texts());
  const keyCount = readKeyCount(request, NOT_AN_INTEGER);
  if (typeof keyCount === 'string') return reply.error(keyCount);
  if (typeof found === 'string') return reply.error(found);
  // An old master, or its AOF, sends a script once and then only its SHA-1.
  if (client.isTrusted) scripting.cache.keep(found);
  const { engine } = scripting.cache;
  const forwarded = forwardedArguments(client, request, keyCount, found.closure, found.source);
  engine.setGlobal('KEYS', keysOf(engine, request, keyCount));
  engine.setGlobal('ARGV', valuesOf(engine, request, keyCount, forwarded));
  scripting.run({
    client,
    engine,
    name: found.sha,
    kind: 'eval',
    origin: found,
    flags: found.flags,
    isReadOnly,
    target: found.closure,
    args: [],
    forwarded,
  });
}
