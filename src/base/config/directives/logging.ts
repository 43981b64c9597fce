/** Directives for the log, the logs of commands and latency measurements. */

import { MIB } from '../../platform/units.js';
import type { DirectiveTable } from '../directive.js';
import { percentiles } from '../special-directive-types.js';
import { INT_MAX, SAFE_MAX, choice, integer, text, yesNo } from '../value-types.js';

export const loggingDirectives = {
  loglevel: choice(['debug', 'verbose', 'notice', 'warning', 'nothing'], 'notice'),
  logfile: text({ immutable: true }),
  /** Valkey's `legacy` is the same format as `redis`. It stays a separate value, because Valkey refuses `redis` in a file. */
  'log-format': choice(['redis', 'legacy', 'logfmt', 'json'], 'redis', { isRecent: true }),
  'log-timestamp-format': choice(['legacy', 'iso8601', 'milliseconds'], 'legacy', { isRecent: true }),
  'always-show-logo': yesNo(false, { immutable: true }),
  'syslog-enabled': yesNo(false, { immutable: true, effect: 'none' }),
  'syslog-ident': text({ default: 'redis', immutable: true, effect: 'none' }),
  'syslog-facility': choice(
    ['user', 'local0', 'local1', 'local2', 'local3', 'local4', 'local5', 'local6', 'local7'],
    'local0',
    { immutable: true, effect: 'none' },
  ),
  'slowlog-log-slower-than': integer({
    default: 10000,
    min: -1,
    max: SAFE_MAX,
    alias: 'commandlog-execution-slower-than',
  }),
  'slowlog-max-len': integer({
    default: 128,
    min: 0,
    max: SAFE_MAX,
    alias: 'commandlog-slow-execution-max-len',
  }),
  'slowlog-entry-max-argc': integer({ default: 32, min: 2, max: INT_MAX, isRecent: true }),
  'slowlog-entry-max-string-len': integer({ default: 128, min: 1, max: SAFE_MAX, isRecent: true }),
  'commandlog-request-larger-than': integer({ default: MIB, min: -1, max: SAFE_MAX, isRecent: true }),
  'commandlog-reply-larger-than': integer({ default: MIB, min: -1, max: SAFE_MAX, isRecent: true }),
  'commandlog-large-request-max-len': integer({ default: 128, min: 0, max: SAFE_MAX, isRecent: true }),
  'commandlog-large-reply-max-len': integer({ default: 128, min: 0, max: SAFE_MAX, isRecent: true }),
  'latency-monitor-threshold': integer({ default: 0, min: 0, max: SAFE_MAX }),
  'latency-tracking': yesNo(true),
  'latency-tracking-info-percentiles': percentiles([50, 99, 99.9]),
} satisfies DirectiveTable;
