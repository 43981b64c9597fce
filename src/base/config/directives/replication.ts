/** Directives for replication, of masters and replicas. */

import type { DirectiveTable } from '../directive.js';
import { masterAddress, serverAddresses } from '../special-directive-types.js';
import { INT_MAX, SAFE_MAX, choice, integer, memory, optionalText, text, yesNo } from '../value-types.js';

/** The cluster bus has four bits for the election penalty. */
export const MAX_ELECTION_PENALTY = 15;

export const MAX_LEASE_MS = 250;

export const replicationDirectives = {
  replicaof: masterAddress({ alias: 'slaveof', immutable: true }),
  masterauth: optionalText({ alias: 'primaryauth', sensitive: true }),
  masteruser: optionalText({ alias: 'primaryuser', sensitive: true }),
  'replica-serve-stale-data': yesNo(true, { alias: 'slave-serve-stale-data' }),
  'replica-read-only': yesNo(true, { alias: 'slave-read-only' }),
  'replica-priority': integer({ default: 100, min: 0, max: INT_MAX, alias: 'slave-priority' }),
  'aof-resume-replication': yesNo(true),
  'availability-zone': optionalText(),
  'replica-announce-ip': optionalText({ alias: 'slave-announce-ip' }),
  'replica-announce-port': integer({ default: 0, min: 0, max: 65535, alias: 'slave-announce-port' }),
  'replica-announced': yesNo(true),
  'data-loss-guards': yesNo(true),
  'replica-refuse-empty-master': yesNo(false, { effect: 'none' }),
  'replica-ignore-maxmemory': yesNo(true, { alias: 'slave-ignore-maxmemory' }),
  'replica-lazy-flush': yesNo(false, { alias: 'slave-lazy-flush', effect: 'none' }),
  'replica-ignore-disk-write-errors': yesNo(false),
  'propagation-error-behavior': choice(['ignore', 'panic', 'panic-on-replicas', 'stop'], 'stop'),
  'min-replicas-to-write': integer({ default: 0, min: 0, max: INT_MAX, alias: 'min-slaves-to-write' }),
  'min-replicas-max-lag': integer({ default: 10, min: 0, max: INT_MAX, alias: 'min-slaves-max-lag' }),
  'min-replicas-to-acknowledge': integer({ default: 0, min: 0, max: 100 }),
  'min-replicas-acknowledge-timeout': integer({ default: 2000, min: 1, max: INT_MAX }),
  'durable-group-file': text({ default: 'durable-group.json', immutable: true, isLeftOutOfAll: true }),
  'durable-election-timeout': integer({ default: 0, min: 0, max: INT_MAX }),
  'durable-down-when-refused': yesNo(true, { isLeftOutOfAll: true }),
  'durable-preferred-zone': optionalText({ isLeftOutOfAll: true }),
  // The election penalty: among otherwise equal replicas, the lowest wins.
  'durable-handicap': integer({
    default: 0,
    min: 0,
    max: MAX_ELECTION_PENALTY,
    isLeftOutOfAll: true,
    isInternal: true,
  }),
  'durable-lease': integer({
    default: 50,
    min: 10,
    max: MAX_LEASE_MS,
    immutable: true,
    isLeftOutOfAll: true,
  }),
  'durable-peers': serverAddresses({ immutable: true, isLeftOutOfAll: true }),
  'durable-witness': masterAddress({ immutable: true, isLeftOutOfAll: true, isInternal: true }),
  'durable-name': optionalText({ immutable: true, isLeftOutOfAll: true, isInternal: true }),
  'dataset-state': optionalText({ isLeftOutOfAll: true, isInternal: true }),
  // The desired voters, comma-separated, and the version of the layout that names them.
  'durable-wish': optionalText({ isLeftOutOfAll: true, isInternal: true }),
  'durable-wish-version': integer({
    default: 0,
    min: 0,
    max: SAFE_MAX,
    isLeftOutOfAll: true,
    isInternal: true,
  }),
  'consistency-check-interval': integer({ default: 0, min: 0, max: INT_MAX, isLeftOutOfAll: true }),
  'shutdown-hand-over': yesNo(true),
  'repl-timeout': integer({ default: 60, min: 1, max: INT_MAX }),
  'repl-ping-replica-period': integer({ default: 10, min: 1, max: INT_MAX, alias: 'repl-ping-slave-period' }),
  'repl-backlog-size': memory({
    default: 1024 * 1024,
    min: 1,
    max: SAFE_MAX,
    clamp: { min: 16 * 1024, max: SAFE_MAX },
  }),
  'repl-backlog-follows-maxmemory': yesNo(false),
  'repl-backlog-disk-size': memory({ default: 128 * 1024 * 1024, min: 0, max: SAFE_MAX }),
  'repl-backlog-ttl': integer({ default: 3600, min: 0, max: SAFE_MAX }),
  'repl-disable-tcp-nodelay': yesNo(false),
  'repl-diskless-sync': yesNo(true),
  'repl-diskless-sync-delay': integer({ default: 5, min: 0, max: INT_MAX }),
  'repl-diskless-sync-max-replicas': integer({ default: 0, min: 0, max: INT_MAX }),
  /** `flushdb` is Redis's word and `flush-before-load` Valkey's for the same mode. A rewritten file keeps the word. */
  'repl-diskless-load': choice(
    ['disabled', 'on-empty-db', 'swapdb', 'flushdb', 'flush-before-load'],
    'disabled',
    {
      deniedWhileLoading: true,
    },
  ),
} satisfies DirectiveTable;
