/**
 * Directives of Redis 8.10 and Valkey 9.1 that have no effect in this server. Their values are checked, stored and written back, so that
 * the files of those servers load and their tools can use CONFIG GET.
 */

import { MIB } from '../../platform/units.js';
import { refused, type Directive, type DirectiveTable } from '../directive.js';
import { bindAddresses, someOf } from '../special-directive-types.js';
import { INT_MAX, SAFE_MAX, choice, integer, memory, optionalText, text, yesNo } from '../value-types.js';

const none = { effect: 'none', isRecent: true } as const;
const hidden = { ...none, hidden: true } as const;
/** Hidden, because tools for Redis 7.2 set all listed directives that they do not know to be immutable. */
const atStart = { ...hidden, immutable: true } as const;

function number(value: number, min: number, max: number, traits: typeof none = none): Directive<number> {
  return integer({ default: value, min, max, ...traits });
}

function bytes(value: number, traits: typeof none = none): Directive<number> {
  return memory({ default: value, min: 0, max: SAFE_MAX, ...traits });
}

/** A size in bytes, or -1 for no limit. */
function bytesOrUnlimited(): Directive<number> {
  const { type, ...directive } = bytes(0);
  const parse: typeof type.parse = (args, context) =>
    args[0] === '-1' ? { value: -1 } : type.parse(args, context);
  return { ...directive, type: { ...type, parse } };
}

/** Accepts only the default, because ignoring another value would grant access that the operator has withheld, or yield different data. */
function onlyDefault<Value>({ type, ...directive }: Directive<Value>, reason: string): Directive<Value> {
  const parse: typeof type.parse = (args, context) => {
    const parsed = type.parse(args, context);
    return 'value' in parsed && !type.equals(parsed.value, directive.defaultValue) ? refused(reason) : parsed;
  };
  return { ...directive, type: { ...type, parse } };
}

const redisAndValkey = {
  'cluster-slot-stats-enabled': someOf(['no', 'yes', 'cpu', 'net', 'mem'], 'no', none),
  // Not `isRecent`, because Redis and Valkey have different defaults, so a rewritten file keeps the line.
  'hide-user-data-from-log': yesNo(false),
  'max-new-connections-per-cycle': number(10, 1, 1000),
  'max-new-tls-connections-per-cycle': number(1, 1, 1000),
  'prefetch-batch-max-size': number(16, 0, 128),
  'tls-auth-clients-user': onlyDefault(
    choice(['cn', 'uri', 'off'], 'off', none),
    "this server does not take users from certificates: set it to 'off' and let clients send AUTH",
  ),
} satisfies DirectiveTable;

const redisOnly = {
  'aof-load-corrupt-tail-max-size': number(0, 0, SAFE_MAX),
  'array-slice-size': number(4096, 256, 65536),
  'array-sparse-kmax': number(10, 0, 256),
  'array-sparse-kmin': number(5, 0, 256),
  'backup-sealed-ttl': number(0, 0, SAFE_MAX),
  backupdirname: text({ default: 'backupdir', ...atStart }),
  'cluster-compatibility-sample-ratio': number(0, 0, 100),
  'cluster-slot-migration-handoff-max-lag-bytes': bytes(MIB),
  'cluster-slot-migration-max-archived-tasks': number(32, 1, INT_MAX, hidden),
  'cluster-slot-migration-sync-buffer-drain-timeout': number(60_000, 0, SAFE_MAX, hidden),
  'cluster-slot-migration-write-pause-timeout': number(10_000, 0, SAFE_MAX),
  'hash-max-template-entries': number(0, 0, SAFE_MAX),
  'hash-min-template-entries': number(0, 0, SAFE_MAX),
  'hash-rdb-load-max-template-entries': number(0, 0, SAFE_MAX),
  'hash-rdb-load-min-template-entries': number(0, 0, SAFE_MAX),
  'hash-rdb-load-template-disassembly-threshold': number(0, 0, SAFE_MAX),
  'key-memory-histograms': yesNo(false, none),
  'lazyexpire-nested-arbitrary-keys': yesNo(true, hidden),
  lookahead: number(16, 1, INT_MAX),
  'preload-file': onlyDefault(
    optionalText(atStart),
    "this server loads only its own snapshot or log: put the file there, under the name of 'dbfilename' or 'appenddirname'",
  ),
  'repl-rdb-channel': yesNo(true, hidden),
  'replica-full-sync-buffer-limit': bytes(0),
  'vset-force-single-threaded-execution': yesNo(false, none),
} satisfies DirectiveTable;

const valkeyOnly = {
  'active-defrag-cycle-us': number(500, 0, 100_000),
  'cluster-announce-client-ipv4': optionalText(none),
  'cluster-announce-client-ipv6': optionalText(none),
  'cluster-announce-client-port': number(0, 0, 65535),
  'cluster-announce-client-tls-port': number(0, 0, 65535),
  'cluster-blacklist-ttl': number(60, 0, SAFE_MAX),
  'cluster-config-save-behavior': choice(['sync', 'best-effort'], 'sync', none),
  'cluster-manual-failover-timeout': number(5000, 1, INT_MAX),
  'cluster-message-gossip-perc': number(10, 1, 100, hidden),
  'cluster-replica-priority': number(0, 0, INT_MAX, hidden),
  'cluster-slot-migration-log-max-len': number(1000, 0, SAFE_MAX),
  'debug-context': optionalText(hidden),
  'dual-channel-replication-enabled': yesNo(false, none),
  'enable-debug-assert': yesNo(false, atStart),
  'extended-redis-compatibility': yesNo(false, none),
  'hash-seed': optionalText({ ...atStart, sensitive: true }),
  'import-mode': yesNo(false, none),
  'io-threads-always-active': yesNo(false, hidden),
  'min-io-threads-avoid-copy-reply': number(7, 0, INT_MAX, hidden),
  'min-string-size-avoid-copy-reply': number(16_384, 0, INT_MAX, hidden),
  'min-string-size-avoid-copy-reply-threaded': number(65_536, 0, INT_MAX, hidden),
  mptcp: yesNo(false, atStart),
  'rdma-bind': bindAddresses([], none),
  'rdma-completion-vector': number(-1, -1, 1024, atStart),
  'rdma-port': number(0, 0, 65535),
  'rdma-rx-size': bytes(MIB, atStart),
  'repl-mptcp': yesNo(false, atStart),
  'slot-migration-max-failover-repl-bytes': bytesOrUnlimited(),
  'tls-auto-reload-interval': number(0, 0, INT_MAX),
  unixsocketgroup: onlyDefault(
    optionalText(atStart),
    'this server does not change the group of its socket: put the socket into a directory that has the group and the setgid bit',
  ),
} satisfies DirectiveTable;

export const compatibilityDirectives = { ...redisAndValkey, ...redisOnly, ...valkeyOnly };
