/** `redis.*`: the functions through which scripts use the server. Each function works for the script that is running. */
import { withoutLineBreaks } from '../../base/resp/ascii.js';
import type { Audience } from '../server/dispatch/propagation.js';
import { maxCallBytes } from './redis-call-encoder.js';
import type { ScriptEngine } from './script-engine.js';
import { LuaError } from './lua/error.js';
import { InPlaceFunction } from './lua/function.js';
import type { Machine, Roots } from './lua/machine.js';
import { LuaTable } from './lua/table.js';
import type { LuaValue } from './lua/value.js';
import { addFunctions } from './lua/library/arguments.js';
import { argumentBytes } from './result-writer.js';
import type { ScriptRun } from './script-run.js';

export interface ScriptHost {
  /** The running script, or null while a library of functions is loaded. */
  readonly running: ScriptRun | null;
  readonly redisVersion: string;
  sha1Hex(bytes: string): string;
  log(level: ScriptLogLevel, message: string): void;
}

/** What a store of scripts or functions needs. */
export interface EngineHost extends ScriptHost {
  createEngine(roots: Roots): ScriptEngine;
}

export type ScriptLogLevel = 'debug' | 'verbose' | 'notice' | 'warning';

const LOG_LEVELS: readonly ScriptLogLevel[] = ['debug', 'verbose', 'notice', 'warning'];

/** Indexed by the flags of redis.set_repl: 1 is the AOF, 2 the replicas. */
const AUDIENCES: readonly Audience[] = ['nobody', 'log', 'replicas', 'all'];
/** The Valkey version that scripts see and compare. Valkey has no 7.4, and this server lacks parts of Valkey 8. */
const VALKEY_VERSION = '7.2.6';
const CONSTANTS: Readonly<Record<string, number | string>> = {
  LOG_DEBUG: 0,
  LOG_VERBOSE: 1,
  LOG_NOTICE: 2,
  LOG_WARNING: 3,
  REPL_AOF: 1,
  REPL_SLAVE: 2,
  REPL_REPLICA: 2,
  REPL_ALL: 3,
  REPL_NONE: 0,
  SERVER_NAME: 'vedette',
  VALKEY_VERSION,
  VALKEY_VERSION_NUM: versionNumber(VALKEY_VERSION),
};

/** The globals that hold the table `redis`. Valkey's scripts and libraries call it `server`. */
export const API_NAMES = ['redis', 'server'] as const;

/** 7.2.0 as 0x00070200. */
function versionNumber(version: string): number {
  const [major, minor, patch] = version.split('.').map(Number);
  return (major << 16) | (minor << 8) | patch;
}

export function setRedisVersion(library: LuaTable, version: string): void {
  library.set('REDIS_VERSION', version);
  library.set('REDIS_VERSION_NUM', versionNumber(version));
}

/** The table `redis` of running scripts. Its functions for debugging do nothing, as in Redis without a debugger. */
export function redisLibrary(engine: ScriptEngine, host: ScriptHost): LuaTable {
  const library = libraryWithoutCalls(engine, host);
  library.set('call', callFunction(host, true));
  library.set('pcall', callFunction(host, false));
  addFunctions(library, {
    error_reply: (args, machine) => [singleField(machine, args, 'err', errorText)],
    status_reply: (args, machine) => [singleField(machine, args, 'ok', (text) => text)],
    setresp: (args, machine) => setProtocol(host, machine, args),
    set_repl: (args, machine) => setReplication(host, machine, args),
    replicate_commands: () => [true],
    breakpoint: () => [false],
    debug: () => [],
    acl_check_cmd: (args, machine) => [checkAcl(host, machine, args)],
  });
  return library;
}

/** The part of `redis` that does not need a running script. It also exists while a library of functions is loaded. */
export function libraryWithoutCalls(engine: ScriptEngine, host: ScriptHost): LuaTable {
  const library = new LuaTable(engine.machine.heap);
  for (const [name, value] of Object.entries(CONSTANTS)) library.set(name, value);
  setRedisVersion(library, host.redisVersion);
  return addFunctions(library, {
    log: (args, machine) => writeLog(host, machine, args),
    sha1hex: (args, machine) => {
      if (args.length !== 1) fail(machine, 'ERR wrong number of arguments');
      return [host.sha1Hex(argumentBytes(args[0]) ?? '')];
    },
  });
}

/** Raises an error in Redis's form: a table with the text in `err`. */
export function fail(machine: Machine, text: string): never {
  throw new LuaError(errorTable(machine, text), machine.position());
}

function errorTable(machine: Machine, text: string): LuaTable {
  const table = new LuaTable(machine.heap);
  table.set('err', text);
  return table;
}

/** @param raises whether an error reply becomes an error of the script */
function callFunction(host: ScriptHost, raises: boolean): InPlaceFunction {
  return new InPlaceFunction((values, from, count, machine) => {
    const reply = callForReply(host, machine, values, from, count);
    if (
      raises &&
      typeof reply === 'object' &&
      reply instanceof LuaTable &&
      reply.getString('err') !== undefined
    ) {
      throw new LuaError(reply, machine.position());
    }
    return reply;
  });
}

function callForReply(
  { running }: ScriptHost,
  machine: Machine,
  values: readonly LuaValue[],
  from: number,
  count: number,
): LuaValue {
  if (running === null)
    return errorTable(machine, 'ERR redis.call/pcall can only be called inside a script invocation');
  if (count === 0) {
    return errorTable(machine, 'ERR Please specify at least one argument for this redis lib call');
  }
  const maxBytes = maxCallBytes(values, from, count);
  if (maxBytes < 0)
    return errorTable(machine, 'ERR Lua redis lib command arguments must be strings or integers');
  machine.checkAllocations();
  const reply = running.call(values, from, count, maxBytes);
  machine.checkAllocations();
  return reply;
}

function errorText(text: string): string {
  // A leading dash, as in RESP, means that the text has its error code. A single word gets the code ERR.
  const bare = text.startsWith('-') ? text.slice(1) : text;
  return text.startsWith('-') || text.includes(' ') ? bare : `ERR ${bare}`;
}

function singleField(
  machine: Machine,
  args: LuaValue[],
  field: 'err' | 'ok',
  shape: (text: string) => string,
): LuaTable {
  const [text] = args;
  if (args.length !== 1 || typeof text !== 'string') {
    return errorTable(machine, 'ERR wrong number or type of arguments');
  }
  const table = new LuaTable(machine.heap);
  table.set(field, shape(withoutLineBreaks(text)));
  return table;
}

function writeLog(host: ScriptHost, machine: Machine, args: LuaValue[]): LuaValue[] {
  if (args.length < 2) fail(machine, 'ERR redis.log() requires two arguments or more.');
  const [level, ...words] = args;
  if (typeof level !== 'number') fail(machine, 'ERR First argument must be a number (log level).');
  const name = LOG_LEVELS[Math.trunc(level)];
  if (name === undefined) fail(machine, 'ERR Invalid debug level.');
  host.log(name, words.map((word) => argumentBytes(word) ?? '').join(' '));
  return [];
}

function setProtocol({ running }: ScriptHost, machine: Machine, args: LuaValue[]): LuaValue[] {
  if (args.length !== 1) fail(machine, 'ERR redis.setresp() requires one argument.');
  const version = args[0];
  if (version !== 2 && version !== 3) fail(machine, 'ERR RESP version must be 2 or 3.');
  running?.setProtocol(version);
  return [];
}

function setReplication({ running }: ScriptHost, machine: Machine, args: LuaValue[]): LuaValue[] {
  if (args.length !== 1) fail(machine, 'ERR redis.set_repl() requires two arguments.');
  const audience = AUDIENCES[Math.trunc(Number(args[0]))];
  if (audience === undefined) {
    fail(machine, 'ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.');
  }
  running?.setAudience(audience);
  return [];
}

function checkAcl({ running }: ScriptHost, machine: Machine, args: LuaValue[]): boolean {
  if (args.length === 0) fail(machine, 'ERR Please specify at least one argument for this redis lib call');
  const words = args.map((arg) => {
    const bytes = argumentBytes(arg);
    if (bytes === undefined) fail(machine, 'ERR redis.acl_check_cmd() arguments must be strings or integers');
    return bytes;
  });
  const allowed = running?.mayCall(words) ?? null;
  if (allowed === null) fail(machine, `ERR Invalid command passed to redis.acl_check_cmd()`);
  return allowed;
}
