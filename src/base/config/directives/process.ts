/** Directives for the process: its start, environment and shutdown. */

import type { DirectiveTable } from '../directive.js';
import { oomScores, shutdownOptions, workingDirectory } from '../special-directive-types.js';
import { INT_MAX, SAFE_MAX, choice, integer, optionalText, text, yesNo } from '../value-types.js';
import { checkTitleTemplate } from '../title-template.js';
import { REDIS_VERSION } from '../version.js';

const noneAtStart = { immutable: true, effect: 'none' } as const;

/** Scripts get the version as one number, with a byte for each part. */
function checkVersion(version: string): string | null {
  const parts = version.split('.');
  const isByte = (part: string): boolean => /^(0|[1-9][0-9]*)$/.test(part) && Number(part) <= 255;
  return parts.length === 3 && parts.every(isByte) ? null : 'must be three numbers up to 255, such as 8.0.0';
}

export const processDirectives = {
  // Not in Redis: the version for clients that choose their features by it. It changes no behavior and no format.
  'reported-redis-version': text({ default: REDIS_VERSION, check: checkVersion }),
  daemonize: yesNo(false, { immutable: true }),
  supervised: choice(['upstart', 'systemd', 'auto', 'no'], 'no', { immutable: true }),
  pidfile: optionalText({ immutable: true }),
  dir: workingDirectory({ protected: true, deniedWhileLoading: true }),
  databases: integer({ default: 16, min: 1, max: INT_MAX, immutable: true }),
  hz: integer({ default: 10, min: 0, max: INT_MAX, clamp: { min: 1, max: 500 } }),
  'dynamic-hz': yesNo(true, { effect: 'none' }),
  'set-proc-title': yesNo(true, { immutable: true }),
  'proc-title-template': text({
    default: '{title} {listen-addr} {server-mode}',
    check: checkTitleTemplate,
  }),
  'locale-collate': text({ effect: 'none' }),
  'shutdown-timeout': integer({ default: 10, min: 0, max: INT_MAX }),
  'shutdown-on-sigint': shutdownOptions(),
  'shutdown-on-sigterm': shutdownOptions(),
  'busy-reply-threshold': integer({
    default: 5000,
    min: 0,
    max: SAFE_MAX,
    alias: 'lua-time-limit',
  }),
  'lua-enable-deprecated-api': yesNo(false, {
    immutable: true,
    hidden: true,
    effect: 'none',
    alias: 'lua-enable-insecure-api',
  }),
  'ignore-warnings': text({ effect: 'none' }),
  'crash-log-enabled': yesNo(true, { effect: 'none' }),
  'crash-memcheck-enabled': yesNo(true, { effect: 'none' }),
  'use-exit-on-panic': yesNo(false, { hidden: true, effect: 'none' }),
  'watchdog-period': integer({ default: 0, min: 0, max: INT_MAX, hidden: true }),
  'disable-thp': yesNo(true, { immutable: true, effect: 'none' }),
  'jemalloc-bg-thread': yesNo(true, { effect: 'none' }),
  'oom-score-adj': choice(['no', 'yes', 'absolute'], 'no', { synonyms: { relative: 'yes' } }),
  'oom-score-adj-values': oomScores([0, 200, 800]),
  server_cpulist: optionalText({ ...noneAtStart, alias: 'server-cpulist', hidesAlias: true }),
  bio_cpulist: optionalText({ ...noneAtStart, alias: 'bio-cpulist', hidesAlias: true }),
  aof_rewrite_cpulist: optionalText({ ...noneAtStart, alias: 'aof-rewrite-cpulist', hidesAlias: true }),
  bgsave_cpulist: optionalText({ ...noneAtStart, alias: 'bgsave-cpulist', hidesAlias: true }),
} satisfies DirectiveTable;
