/** The values of directives that would stop the writes, resynchronizations, failovers or restarts of a group. Pure. */
import type { ConfigValues, DirectiveName } from '../../base/config/directives/index.js';
import { memoryLimitBytes } from '../../base/config/memory-limit.js';

const KB = 1024;
const MB = 1024 * KB;
const REPLICAS_OF_SHARD = 2;

/**
 * The setting with which a migration's cutover stops the writes at its source, because no master has that many replicas. It must be
 * allowed, because the source may be a group.
 */
export const FENCE = ['min-replicas-to-write', '1000000', 'min-replicas-max-lag', '10'];

/** Returns the harm and what to do instead, or null. It gets all values as they would be after the command. */
type Rule = (values: ConfigValues, hasPassword: boolean) => string | null;
type NumericName = {
  [Name in DirectiveName]: ConfigValues[Name] extends number ? Name : never;
}[DirectiveName];
type Rules = Readonly<Partial<Record<DirectiveName, Rule>>>;

const BREAKS_LINKS = 'the links between the members would break';
const DELAYS_FULL_SYNC = 'a new member would wait too long for its copy';
const STALLS_STARTUP = 'a server that loads its data would seem to hang';
const LOSES_REPLIES = 'a failover would lose the replies to commands in flight';

const RULES: Rules = {
  ...atLeast('repl-timeout', 20, BREAKS_LINKS),
  ...atMost('repl-ping-replica-period', 10, BREAKS_LINKS),
  ...atMost('repl-diskless-sync-delay', 60, DELAYS_FULL_SYNC),
  ...atMost('rdb-key-save-delay', 1000, DELAYS_FULL_SYNC),
  ...atMost('key-load-delay', 1000, DELAYS_FULL_SYNC),
  ...atMost('loading-process-events-interval-bytes', 16 * MB, STALLS_STARTUP),
  ...atLeast('session-max-memory', MB, LOSES_REPLIES),
  ...atLeast('session-max-reply-bytes', KB, LOSES_REPLIES),
  ...atLeast('session-timeout', 30, LOSES_REPLIES),
  ...atLeast('shutdown-timeout', 1, 'a stopping master would have no time for a switchover'),
  'min-replicas-to-write': tooManyReplicas,
  'min-replicas-max-lag': tooManyReplicas,
  'aof-load-truncated': (values) =>
    values['aof-load-truncated']
      ? null
      : 'The members could not start after a power failure. Keep aof-load-truncated yes.',
  'repl-backlog-size': (values) =>
    isBacklogTooLarge(values)
      ? 'The backlog would take the memory of the data. Set repl-backlog-size to at most half of maxmemory.'
      : null,
  maxmemory: (values) =>
    !values['repl-backlog-follows-maxmemory'] && isBacklogTooLarge(values)
      ? 'The backlog would take the memory of the data. Set maxmemory to at least twice repl-backlog-size, or lower that size first.'
      : null,
  'client-output-buffer-limit': ({ 'client-output-buffer-limit': limits }) =>
    [limits.normal, limits.replica, limits.pubsub].some(
      ({ hardBytes, softBytes }) => isTight(hardBytes) || isTight(softBytes),
    )
      ? tightBuffer('client-output-buffer-limit')
      : null,
  'cluster-link-sendbuf-limit': (values) =>
    isTight(values['cluster-link-sendbuf-limit']) ? tightBuffer('cluster-link-sendbuf-limit') : null,
  'protected-mode': (values, hasPassword) =>
    values['protected-mode'] && !hasPassword && replicaCount(values) > 0
      ? 'Without a password protected-mode would lock the other members out. See --password-file.'
      : null,
};

export function harmOf(name: DirectiveName, values: ConfigValues, hasPassword: boolean): string | null {
  return RULES[name]?.(values, hasPassword) ?? null;
}

function atLeast(name: NumericName, min: number, harm: string): Rules {
  const rule: Rule = (values) =>
    values[name] < min ? `With that value ${harm}. Set ${name} to at least ${min}.` : null;
  return { [name]: rule };
}

function atMost(name: NumericName, max: number, harm: string): Rules {
  const rule: Rule = (values) =>
    values[name] > max ? `With that value ${harm}. Set ${name} to at most ${max}.` : null;
  return { [name]: rule };
}

function isTight(limitBytes: number): boolean {
  return limitBytes > 0 && limitBytes < 64 * KB;
}

function tightBuffer(name: DirectiveName): string {
  return `With that value ${BREAKS_LINKS}. Set ${name} to at least 64kb, or 0 for no limit.`;
}

function replicaCount(values: ConfigValues): number {
  return values['cluster-enabled'] ? REPLICAS_OF_SHARD : values['durable-peers'].length;
}

function tooManyReplicas(values: ConfigValues): string | null {
  const replicas = replicaCount(values);
  const hasFailover = replicas > 1 || values['durable-witness'] !== null;
  const max = hasFailover ? replicas - 1 : replicas;
  if (values['min-replicas-to-write'] <= max || values['min-replicas-max-lag'] === 0) return null;
  const when = values['min-replicas-to-write'] > replicas ? 'immediately' : 'when one member fails';
  return `Writes would stop ${when}. Set min-replicas-to-write to at most ${max}. To keep each write on more replicas, change --members.`;
}

function isBacklogTooLarge(values: ConfigValues): boolean {
  return values.maxmemory > 0 && values['repl-backlog-size'] > memoryLimitBytes(values) / 2;
}
