/**
 * Decides which directives of a user's file reach a member. The files come from production, so this is an allow-list: a directive
 * passes only if its value cannot be an address, a path or a program. Pure.
 */
import type { Directive } from '../../../base/config/directive.js';
import { DIRECTIVES, type DirectiveName } from '../../../base/config/directives/index.js';
import { scopeOf } from '../../../base/config/scopes.js';

/** Directives that are allowed by name: they have a grammar of their own, or free text that is only compared. */
const ALLOWED: readonly DirectiveName[] = [
  'client-output-buffer-limit',
  'latency-tracking-info-percentiles',
  'masterauth',
  'masteruser',
  'maxclients-exempt-users',
  'maxmemory-clients',
  'notify-keyspace-events',
  'reported-redis-version',
  'requirepass',
  'save',
  'shutdown-on-sigint',
  'shutdown-on-sigterm',
];

/** Numbers, switches and choices that concern ports, the process or its log. The topology sets them itself. */
const TOPOLOGY_SETTINGS = [
  /(^|-)port$/,
  /^(tls|rdma|syslog|durable)-/,
  /^(loglevel|log-format|log-timestamp-format|daemonize|supervised|socket-mark-id|mptcp|repl-mptcp)$/,
  /^(protected-mode|enable-protected-configs|enable-module-command|replica-announced)$/,
  /^cluster-(enabled|shard-elections|preferred-endpoint-type|bus-port-protected-mode)$/,
];

export function isAllowed(name: DirectiveName): boolean {
  if (ALLOWED.includes(name)) return true;
  const { type, defaultValue } = DIRECTIVES[name] as Directive<unknown>;
  const isClosed =
    typeof defaultValue === 'number' || typeof defaultValue === 'boolean' || type.isChoice === true;
  // One file configures all servers, so a setting of one machine, such as its priority, does not apply.
  return isClosed && scopeOf(name) !== 'machine' && !TOPOLOGY_SETTINGS.some((pattern) => pattern.test(name));
}

/** The settings of a monitored master that only Vedette's sentinels have. */
export const VEDETTE_MASTER_SETTINGS: readonly string[] = ['down-when-refused', 'forget-after-milliseconds'];

export const ALLOWED_MASTER_SETTINGS: readonly string[] = [
  'auth-pass',
  'auth-user',
  'down-after-milliseconds',
  'failover-timeout',
  'master-reboot-down-after-period',
  'parallel-syncs',
  'primary-reboot-down-after-period',
  'rename-command',
  ...VEDETTE_MASTER_SETTINGS,
];

export const ALLOWED_SENTINEL_SETTINGS: readonly string[] = ['sentinel-user', 'sentinel-pass'];

/** Whether a topology needs this command to start and be observed, so that `rename-command` must not remove it. */
export function isNeededCommand(name: string): boolean {
  return /^(auth|client|cluster|command|hello|info|ping|psubscribe|psync|replconf|role|sentinel|subscribe)$/i.test(
    name,
  );
}
