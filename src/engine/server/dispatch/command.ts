/**
 * The declaration of a command, which dispatch, COMMAND, ACL, routing and the documentation read, and the command's
 * record in a running server.
 */
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../clients/client.js';
import { LatencyHistogram } from '../statistics/latency-histogram.js';
import { digestKindOf, textDigest, type DigestKind } from './command-digest.js';
import { KeyFinder } from './key-finding.js';
import type { LongArgument } from './incremental-argument-parsing.js';

/**
 * Flags in Redis's spelling and bit order. COMMAND INFO shows them, except `may_replicate` and
 * `touches_arbitrary_keys`, which are internal in Redis as well.
 */
export const COMMAND_FLAGS = [
  'write',
  'readonly',
  'denyoom',
  'module',
  'admin',
  'pubsub',
  'noscript',
  'blocking',
  'loading',
  'stale',
  'skip_monitor',
  'skip_slowlog',
  'asking',
  'fast',
  'no_auth',
  'may_replicate',
  'no_mandatory_keys',
  'no_async_loading',
  'no_multi',
  'movablekeys',
  'allow_busy',
  'touches_arbitrary_keys',
] as const;

export type CommandFlag = (typeof COMMAND_FLAGS)[number];

export const ACL_CATEGORIES = [
  'keyspace',
  'read',
  'write',
  'set',
  'sortedset',
  'list',
  'hash',
  'string',
  'bitmap',
  'hyperloglog',
  'geo',
  'stream',
  'pubsub',
  'admin',
  'fast',
  'slow',
  'blocking',
  'dangerous',
  'connection',
  'transaction',
  'scripting',
] as const;

export type AclCategory = (typeof ACL_CATEGORIES)[number];

export type KeySpecFlag =
  | 'RO'
  | 'RW'
  | 'OW'
  | 'RM'
  | 'access'
  | 'update'
  | 'insert'
  | 'delete'
  | 'not_key'
  | 'incomplete'
  | 'variable_flags';

/** The positions of keys among the arguments, in the form of COMMAND INFO's key specifications. */
export interface KeySpec {
  readonly flags: readonly KeySpecFlag[];
  readonly begin:
    { readonly index: number } | { readonly keyword: string; readonly startFrom: number } | 'unknown';
  readonly find:
    | { readonly lastKey: number; readonly step: number; readonly limit: number }
    | { readonly keyCountIndex: number; readonly firstKey: number; readonly step: number }
    | 'unknown';
}

export function keyAt(index: number, ...flags: KeySpecFlag[]): KeySpec {
  return { flags, begin: { index }, find: { lastKey: 0, step: 1, limit: 0 } };
}

/** Keys from `first` to `last`, every `step` arguments. A negative `last` counts from the end. */
export function keyRange(first: number, last: number, step: number, ...flags: KeySpecFlag[]): KeySpec {
  return {
    flags,
    begin: { index: first },
    find: { lastKey: last < 0 ? last : last - first, step, limit: 0 },
  };
}

/** A key count at argument `index`, followed by the keys. */
export function keysCountedAt(index: number, ...flags: KeySpecFlag[]): KeySpec {
  return { flags, begin: { index }, find: { keyCountIndex: 0, firstKey: 1, step: 1 } };
}

/** The arguments that are channels, or patterns of channels, to which the command publishes or subscribes. */
export interface ChannelArguments {
  readonly first: number;
  /** Number of channels; `all`: up to the last argument. */
  readonly count: number | 'all';
  readonly arePatterns: boolean;
}

/**
 * Runs a command for a client, a transaction, a script, the AOF or the replication stream. Argument 0 is the name of the command, and
 * argument 1 that of the subcommand if there is one. The number of arguments has been checked. Replies go to `client.reply`, changes to the
 * keyspace of `client.server` (see propagation.ts for their propagation). A handler must not throw for any input of a client.
 */
export type CommandHandler = (client: Client, request: Request) => void;

/** Called before each execution of the command, until it returns null. */
export type LongArgumentFinder = (client: Client, request: Request) => LongArgument | null;

export interface CommandSpec {
  /** Lower case. For a subcommand it is the subcommand's name alone. */
  readonly name: string;
  /** The arguments, in the notation of engine/commands/argument-syntax.ts; absent or empty when there are none. */
  readonly syntax?: string;
  readonly summary: string;
  readonly since: string;
  /** Later changes of the command, oldest first: the version, a space, and a description. */
  readonly changes?: readonly string[];
  /** For a write that Redis 7.0 lacks: the stock servers that execute it. Replication keeps it from all others. */
  readonly executedBy?: readonly ('redis8' | 'valkey9')[];
  /** The group of COMMAND DOCS: `string`, `list`, `generic`, `server`, `connection`, ... */
  readonly group: string;
  readonly complexity?: string;
  /** Number of arguments including the names. A negative number is a minimum. */
  readonly arity: number;
  readonly flags: readonly CommandFlag[];
  /** Categories that cannot be derived from the flags and the group; see {@link categoriesOf}. */
  readonly categories?: readonly AclCategory[];
  /** The category of the data type, if it differs from the group's; null: no such category (SORT). */
  readonly groupCategory?: AclCategory | null;
  readonly keys?: readonly KeySpec[];
  /** The positions of the keys, for commands whose key specifications cannot express them. Null: syntax error. */
  readonly findKeys?: (request: Request) => number[] | null;
  /** The flags of the key at a position, for commands where other arguments decide them (SET ... GET). */
  readonly keyFlags?: (request: Request, position: number) => readonly KeySpecFlag[];
  readonly channels?: ChannelArguments;
  /** Finds an argument that must be read in slices before the command is executed; null if there is none. */
  readonly findLongArgument?: LongArgumentFinder;
  /**
   * The command whose flags apply to this call in gates and pauses. It differs from the called one for scripts,
   * which declare flags of their own.
   */
  readonly findEffectiveCommand?: (request: Request, called: Command) => Command;
  /** Command tips: hints for client libraries. */
  readonly tips?: readonly string[];
  readonly deprecatedSince?: string;
  readonly replacedBy?: string;
  readonly subcommands?: readonly CommandSpec[];
  /** Absent for a container that cannot be called without a subcommand. */
  readonly handler?: CommandHandler;
}

/** A registered command or subcommand with its statistics. */
export class Command {
  readonly spec: CommandSpec;
  readonly name: string;
  /** `config|get` for a subcommand, the name otherwise. */
  readonly fullName: string;
  readonly nameDigest: number;
  readonly digestKind: DigestKind;
  readonly parent: Command | null;
  readonly arity: number;
  readonly handler: CommandHandler | null;
  readonly keys: KeyFinder;
  /** The keys, or the shard channels, whose slot decides which node of a cluster serves the command. */
  readonly routingKeys: KeyFinder;
  readonly isShardPubSub: boolean;
  readonly channels: ChannelArguments | undefined;
  private readonly findEffectiveCommand: CommandSpec['findEffectiveCommand'];
  readonly findLongArgument: LongArgumentFinder | null;
  readonly subcommands: Map<string, Command> | null;
  private readonly subcommandList: readonly Command[];
  readonly categories: ReadonlySet<AclCategory>;
  /** Position in the table. ACL rules have one bit for each command. */
  readonly id: number;

  readonly isWrite: boolean;
  readonly isReadOnly: boolean;
  readonly deniedWhenOutOfMemory: boolean;
  readonly isAdmin: boolean;
  readonly isBlocking: boolean;
  readonly allowedWhileLoading: boolean;
  readonly allowedWhenStale: boolean;
  readonly skipsMonitor: boolean;
  /** Whether this server's group sends the command on connections that also carry the commands of applications. */
  mayBeHidden = false;
  readonly skipsSlowLog: boolean;
  readonly needsNoAuth: boolean;
  readonly mayReplicate: boolean;
  readonly isFast: boolean;
  /** The command is so quick that a run of calls is timed as a whole; see command-timing.ts. */
  readonly isTimedInRuns: boolean;
  /** Whether the command acts on the connection, as PING, HELLO and SUBSCRIBE do. */
  readonly isConnectionCommand: boolean;
  readonly deniedInMulti: boolean;
  /** In a transaction of a master's stream the command is never refused, postponed or suspended. */
  readonly runsImmediately: boolean;
  /** False for the commands that act on a transaction instead of being queued in it. */
  readonly isQueued: boolean;
  readonly allowedWhenBusy: boolean;
  readonly deniedInScripts: boolean;
  readonly isPubSub: boolean;
  readonly deniedWhileAsyncLoading: boolean;
  /** Whether the command reads keys that are not among its arguments. Expiries that it causes are not part of its transaction. */
  readonly touchesArbitraryKeys: boolean;
  /** Whether the command reads and changes only the keys that {@link keys} finds. */
  readonly usesOnlyNamedKeys: boolean;
  /** False for PING, INFO, CONFIG and others whose replies reveal nothing of the dataset; see data-independent-replies.ts. */
  readonly revealsData: boolean;

  calls = 0;
  microseconds = 0;
  rejectedCalls = 0;
  failedCalls = 0;
  /** Created by the first call with `latency-tracking`. */
  latency: LatencyHistogram | null = null;

  constructor(spec: CommandSpec, parent: Command | null, allocateId: () => number) {
    this.spec = spec;
    this.parent = parent;
    this.id = allocateId();
    this.name = spec.name;
    this.fullName = parent === null ? spec.name : `${parent.name}|${spec.name}`;
    this.nameDigest = textDigest(this.fullName);
    this.digestKind = digestKindOf(spec.name);
    this.arity = spec.arity;
    this.handler = spec.handler ?? null;
    this.keys = new KeyFinder(spec, false);
    this.isShardPubSub =
      spec.name === 'spublish' || spec.name === 'ssubscribe' || spec.name === 'sunsubscribe';
    this.routingKeys = this.isShardPubSub ? new KeyFinder(spec, true) : this.keys;
    this.channels = spec.channels;
    this.findEffectiveCommand = spec.findEffectiveCommand;
    this.findLongArgument = spec.findLongArgument ?? null;
    this.categories = categoriesOf(spec, parent);
    const has = (flag: CommandFlag): boolean => spec.flags.includes(flag);
    this.isWrite = has('write');
    this.isReadOnly = has('readonly');
    this.deniedWhenOutOfMemory = has('denyoom');
    this.isAdmin = has('admin');
    this.isBlocking = has('blocking');
    this.allowedWhileLoading = has('loading');
    this.allowedWhenStale = has('stale');
    // Administrative commands may contain secrets.
    this.skipsMonitor = has('skip_monitor') || has('admin');
    this.skipsSlowLog = has('skip_slowlog');
    this.needsNoAuth = has('no_auth');
    this.mayReplicate = has('may_replicate');
    this.isFast = has('fast');
    this.isTimedInRuns =
      (this.isFast || spec.complexity === 'O(1)') &&
      (this.isWrite || this.isReadOnly || spec.name === 'ping') &&
      !has('blocking');
    this.isConnectionCommand = spec.group === 'connection' || spec.name.endsWith('subscribe');
    this.deniedInMulti = has('no_multi');
    this.runsImmediately =
      parent === null &&
      spec.subcommands === undefined &&
      spec.group !== 'scripting' &&
      !this.deniedInMulti &&
      (this.isWrite || spec.name === 'select' || spec.name === 'replconf');
    this.isQueued = !NOT_QUEUED.has(spec.name);
    this.allowedWhenBusy = has('allow_busy');
    this.deniedInScripts = has('noscript');
    this.isPubSub = has('pubsub');
    this.deniedWhileAsyncLoading = has('no_async_loading');
    this.touchesArbitraryKeys = has('touches_arbitrary_keys');
    // SORT reads keys by patterns, and a repeated STORE option is ambiguous.
    this.usesOnlyNamedKeys =
      this.hasKeys &&
      (this.isWrite || this.isReadOnly) &&
      !this.touchesArbitraryKeys &&
      !this.isBlocking &&
      spec.group !== 'scripting' &&
      !/^(sort|georadius)/.test(spec.name);
    this.revealsData =
      !(GROUPS_WITHOUT_DATA.has(spec.group) || COMMANDS_WITHOUT_DATA.has(this.fullName)) ||
      COMMANDS_WITH_DATA.has(this.fullName) ||
      this.hasKeys ||
      this.isWrite ||
      this.isReadOnly ||
      this.isPubSub ||
      this.mayReplicate;
    this.subcommands =
      spec.subcommands === undefined
        ? null
        : new Map(spec.subcommands.map((sub) => [sub.name, new Command(sub, this, allocateId)]));
    this.subcommandList = Array.from(this.subcommands?.values() ?? []);
  }

  /** The subcommand that a request for this container calls. It is this command itself if there is none to look for. */
  calledBy(request: Request): Command | undefined {
    if (this.subcommands === null || request.count === 1) return this;
    const list = this.subcommandList;
    for (let i = 0; i < list.length; i++) if (request.isWord(1, list[i].spec.name)) return list[i];
    return undefined;
  }

  /** The command whose flags apply to this call; see {@link CommandSpec.findEffectiveCommand}. */
  effectiveCommand(request: Request): Command {
    return this.findEffectiveCommand === undefined ? this : this.findEffectiveCommand(request, this);
  }

  /** False for a container that needs a subcommand. */
  get isCallable(): boolean {
    return this.handler !== null;
  }

  acceptsArgumentCount(count: number): boolean {
    return this.arity >= 0 ? count === this.arity : count >= -this.arity;
  }

  get hasKeys(): boolean {
    return (this.spec.keys?.length ?? 0) > 0 || this.spec.findKeys !== undefined;
  }

  resetStatistics(): void {
    this.calls = 0;
    this.microseconds = 0;
    this.rejectedCalls = 0;
    this.failedCalls = 0;
    this.latency = null;
  }

  recordLatency(milliseconds: number, count: number): void {
    (this.latency ??= new LatencyHistogram()).record(milliseconds, count);
  }
}

/** Derives the categories from the flags (by Redis's rules) and from the group, and adds those of the declaration. */
function categoriesOf(spec: CommandSpec, parent: Command | null): Set<AclCategory> {
  const categories = new Set<AclCategory>(spec.categories ?? []);
  const has = (flag: CommandFlag): boolean => spec.flags.includes(flag);
  const isContainer = spec.handler === undefined && spec.subcommands !== undefined;
  const group = spec.groupCategory === undefined ? GROUP_CATEGORY[spec.group] : spec.groupCategory;
  if (group !== undefined && group !== null && !isContainer) categories.add(group);
  if (has('write')) categories.add('write');
  if (has('readonly') && spec.group !== 'scripting') categories.add('read');
  if (has('admin')) {
    categories.add('admin');
    categories.add('dangerous');
  }
  if (has('pubsub')) categories.add('pubsub');
  if (has('blocking')) categories.add('blocking');
  categories.add(has('fast') ? 'fast' : 'slow');
  if (parent !== null) for (const inherited of parent.spec.categories ?? []) categories.add(inherited);
  return categories;
}

const NOT_QUEUED: ReadonlySet<string> = new Set(['exec', 'discard', 'multi', 'watch', 'quit', 'reset']);
const GROUPS_WITHOUT_DATA: ReadonlySet<string> = new Set([
  'cluster',
  'connection',
  'sentinel',
  'server',
  'transactions',
]);
/** SCRIPT LOAD counts as a command without data, because proxies load their scripts on the connection that checks the role. */
const COMMANDS_WITHOUT_DATA: ReadonlySet<string> = new Set(['script|load']);
const COMMANDS_WITH_DATA: ReadonlySet<string> = new Set([
  'cluster|countkeysinslot',
  'cluster|getkeysinslot',
  'cluster|slot-stats',
  'debug',
  'exec',
]);

const GROUP_CATEGORY: Readonly<Record<string, AclCategory | undefined>> = {
  generic: 'keyspace',
  string: 'string',
  list: 'list',
  set: 'set',
  'sorted-set': 'sortedset',
  hash: 'hash',
  bitmap: 'bitmap',
  hyperloglog: 'hyperloglog',
  geo: 'geo',
  stream: 'stream',
  connection: 'connection',
  transactions: 'transaction',
  scripting: 'scripting',
};

/** Each command, followed by its subcommands. */
export function withSubcommands(commands: Iterable<Command>): Command[] {
  return [...commands].flatMap((command) => [command, ...(command.subcommands?.values() ?? [])]);
}
