/** A library of functions: reads its metadata and runs its source, which registers the functions. */
import { BytesMap } from '../../../base/resp/bytes-map.js';
import { LuaError, LuaSyntaxError } from '../lua/error.js';
import { CallbackFunction, Closure, NativeFunction, type LuaFunction } from '../lua/function.js';
import { addFunctions } from '../lua/library/arguments.js';
import { plainText } from '../lua/library/base.js';
import type { Machine } from '../lua/machine.js';
import { LuaTable } from '../lua/table.js';
import type { LuaValue } from '../lua/value.js';
import type { ScriptEngine } from '../script-engine.js';
import { argumentBytes } from '../result-writer.js';
import { API_NAMES, fail, libraryWithoutCalls, type ScriptHost } from '../redis-api.js';
import { MAX_SHEBANG_BYTES, parseFlag, ScriptFlags, type ScriptFlag } from '../script-flags.js';
import { splitArgs, toLowerAscii } from '../../../base/resp/ascii.js';

export interface LibraryFunction {
  readonly name: string;
  readonly description: string | null;
  readonly flags: ScriptFlags;
  readonly callback: LuaFunction;
  readonly library: Library;
}

export interface Library {
  readonly name: string;
  readonly source: string;
  /** The functions by their names in lower case. */
  readonly functions: BytesMap<LibraryFunction>;
  /** The estimated memory of the source and of the compiled code. */
  readonly memoryBytes: number;
}

export type Metadata =
  | { readonly kind: 'valid'; readonly name: string; readonly code: string }
  | { readonly kind: 'invalid'; readonly text: string };

const NAME_RULE =
  'can only contain letters, numbers, or underscores(_) and must be at least one character long';
const VALID_NAME = /^[A-Za-z0-9_]+$/;

/** Globals that a library cannot use while it is loaded, because their results differ between servers. */
const HIDDEN_WHILE_LOADING = ['math', 'getmetatable', 'os'] as const;

/** The library that is being loaded. Functions can be registered only while it is open. */
interface Registrar {
  readonly library: Library;
  isOpen: boolean;
}

/** The work that loading a library may take: about half a second, because the server does nothing else meanwhile. */
const LOAD_WORK = 12_000_000;

/** Reads the `#!lua name=...` line of a library's source. */
export function readMetadata(source: string): Metadata {
  const end = source.indexOf('\n');
  if (!source.startsWith('#!')) return invalid('Missing library metadata');
  const args = end === -1 || end > MAX_SHEBANG_BYTES ? null : splitArgs(source.slice(0, end));
  if (args === null || args.length === 0) return invalid('Invalid library metadata');
  const engine = args[0].slice(2);
  let name: string | null = null;
  for (const word of args.slice(1)) {
    if (!toLowerAscii(word).startsWith('name=')) return invalid(`Invalid metadata value given: ${word}`);
    if (name !== null) return invalid('Invalid metadata value, name argument was given multiple times');
    name = word.slice('name='.length);
  }
  if (name === null) return invalid('Library name was not given');
  if (!VALID_NAME.test(name)) return invalid(`Library names ${NAME_RULE}`);
  if (toLowerAscii(engine) !== 'lua') return invalid(`Engine '${engine}' not found`);
  return { kind: 'valid', name, code: source.slice(end) };
}

function invalid(text: string): Metadata {
  return { kind: 'invalid', text: `ERR ${text}` };
}

/** Runs the source of a library, which registers its functions. Returns the library or the text of an error. */
export function loadLibrary(
  engine: ScriptEngine,
  host: ScriptHost,
  source: string,
  { name, code }: Extract<Metadata, { kind: 'valid' }>,
): Library | string {
  const { machine } = engine;
  let closure: Closure;
  try {
    closure = engine.compile(code, '@user_function');
  } catch (error) {
    if (error instanceof LuaSyntaxError) return `ERR Error compiling function: ${error.message}`;
    throw error;
  }
  const memoryBytes = source.length + closure.prototype.memoryBytes;
  const library: Library = { name, source, functions: new BytesMap(), memoryBytes };
  const registrar: Registrar = { library, isOpen: true };
  const savedGlobals = [...HIDDEN_WHILE_LOADING, ...API_NAMES].map(
    (name) => [name, machine.globals.getString(name)] as const,
  );
  for (const name of HIDDEN_WHILE_LOADING) engine.setGlobal(name, undefined);
  const api = loadingLibrary(engine, host, registrar);
  for (const name of API_NAMES) engine.setGlobal(name, api);
  try {
    machine.start(closure, []);
    if (!machine.run(LOAD_WORK)) return 'ERR Error registering functions: FUNCTION LOAD timeout';
  } catch (error) {
    if (error instanceof LuaError) return `ERR Error registering functions: ${errorText(machine, error)}`;
    throw error;
  } finally {
    registrar.isOpen = false;
    for (const [name, value] of savedGlobals) engine.setGlobal(name, value);
  }
  return library.functions.size === 0 ? 'ERR No functions registered' : library;
}

function errorText(machine: Machine, { value }: LuaError): string {
  if (!(value instanceof LuaTable)) return `ERR ${plainText(machine, value)}`;
  const text = value.getString('err');
  return typeof text === 'string' ? text : 'ERR unknown error';
}

/** The table `redis` for a library that is being loaded. It has no function that needs a running script. */
function loadingLibrary(engine: ScriptEngine, host: ScriptHost, registrar: Registrar): LuaTable {
  const table = libraryWithoutCalls(engine, host);
  addFunctions(table, { register_function: (args, machine) => register(machine, registrar, args) });
  // A missing field gives the same error as an unknown global.
  table.metatable = engine.machine.globals.metatable;
  table.isReadOnly = true;
  return table;
}

interface Registration {
  name: string | null;
  callback: LuaFunction | null;
  description: string | null;
  flags: readonly ScriptFlag[];
}

function register(machine: Machine, { library, isOpen }: Registrar, args: LuaValue[]): LuaValue[] {
  if (!isOpen) fail(machine, 'ERR redis.register_function can only be called on FUNCTION LOAD command');
  if (args.length < 1 || args.length > 2) {
    fail(machine, 'ERR wrong number of arguments to redis.register_function');
  }
  const registration = args.length === 1 ? namedArguments(machine, args[0]) : positional(machine, args);
  const { name, callback, description, flags } = registration;
  if (name === null) fail(machine, 'ERR redis.register_function must get a function name argument');
  if (callback === null) fail(machine, 'ERR redis.register_function must get a callback argument');
  if (!VALID_NAME.test(name)) fail(machine, `ERR Library names ${NAME_RULE}`);
  const key = toLowerAscii(name);
  if (library.functions.has(key)) fail(machine, 'ERR Function already exists in the library');
  library.functions.set(key, {
    name,
    description,
    flags: new ScriptFlags([...new Set(flags)], false),
    callback,
    library,
  });
  return [];
}

function positional(machine: Machine, args: LuaValue[]): Registration {
  const name = argumentBytes(args[0]);
  if (name === undefined) fail(machine, 'ERR first argument to redis.register_function must be a string');
  if (!isFunction(args[1])) {
    fail(machine, 'ERR second argument to redis.register_function must be a function');
  }
  return { name, callback: args[1], description: null, flags: [] };
}

function namedArguments(machine: Machine, given: LuaValue): Registration {
  if (!(given instanceof LuaTable)) {
    fail(
      machine,
      'ERR calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).',
    );
  }
  const registration: Registration = { name: null, callback: null, description: null, flags: [] };
  given.forEach((key, value) => {
    switch (key) {
      case 'function_name': {
        const name = argumentBytes(value);
        if (name === undefined) {
          fail(machine, 'ERR function_name argument given to redis.register_function must be a string');
        }
        registration.name = name;
        return;
      }
      case 'description': {
        const description = argumentBytes(value);
        if (description === undefined) {
          fail(machine, 'ERR description argument given to redis.register_function must be a string');
        }
        registration.description = description;
        return;
      }
      case 'callback':
        if (!isFunction(value)) {
          fail(machine, 'ERR callback argument given to redis.register_function must be a function');
        }
        registration.callback = value;
        return;
      case 'flags':
        registration.flags = readFlags(machine, value);
        return;
      default:
        fail(
          machine,
          typeof key === 'string'
            ? 'ERR unknown argument given to redis.register_function'
            : 'ERR named argument key given to redis.register_function is not a string',
        );
    }
  });
  return registration;
}

function readFlags(machine: Machine, value: LuaValue): readonly ScriptFlag[] {
  if (!(value instanceof LuaTable)) {
    fail(
      machine,
      'ERR flags argument to redis.register_function must be a table representing function flags',
    );
  }
  return value.array.map((name) => {
    const flag = typeof name === 'string' ? parseFlag(name) : null;
    if (flag === null) fail(machine, 'ERR unknown flag given');
    return flag;
  });
}

function isFunction(value: LuaValue): value is LuaFunction {
  return value instanceof Closure || value instanceof NativeFunction || value instanceof CallbackFunction;
}
