/** The causes of failures and their remedies. test/integration/compare-remedies.test.ts applies each remedy. Backticks enclose code. Pure. */
import type { ColumnResults, Stuck, TrialResult } from '../results.js';
import { isDurable, needsFailover } from '../settings.js';
import { formatSettings, measuredAs } from './client-settings.js';

/** The label of a cell, and the heading in a report. The order is that of a report: causes before their effects. */
export const CAUSES = {
  'no-failover': ['no failover', 'The servers did not get a new master'],
  exited: ['exited', 'The program exited'],
  refused: ['refused', 'The new master refused the writes'],
  stuck: ['stuck', 'The client was stuck until the fault ended'],
  'never-asked': ['never asked', 'The client never asked for the new master'],
  'former-master': ['old master', 'The client kept writing to the former master'],
  'empty-restart': ['emptied', 'The master restarted without its data'],
  'second-promotion': ['second promotion', 'The servers promoted another master than the fault called for'],
  power: ['not on disk', 'Acknowledged writes were not on disk'],
  unreplicated: ['lost', 'Writes were lost by asynchronous replication'],
  lost: ['lost', 'Acknowledged writes were lost'],
  repeated: ['ran twice', 'The client repeated a write that had run'],
  unchecked: ['unchecked', 'Some writes could not be checked'],
  check: ['check', 'Your check failed'],
  'slow-servers': ['slow servers', 'The servers took too long'],
  'slow-client': ['slow client', 'The client was slow to follow'],
  slow: ['slow', 'The pause was too long'],
  errors: ['errors', 'Too many operations failed'],
} as const satisfies Record<string, readonly [label: string, title: string]>;
export type Cause = keyof typeof CAUSES;

export const REMEDIES = {
  timeout:
    'Give every connection a read timeout, and let the client ask for the master again after it. A connect timeout does not help, because a silent master closes no connection.',
  heartbeat:
    'Let each subscriber send `PING` every second, and give its connection a read timeout. A subscriber that only listens cannot tell a silent master from a quiet channel.',
  discovery:
    'Use a client for Sentinel or Cluster, which asks for the master again after each failed connection or error. Give it the addresses of several sentinels or nodes, not only that of the master.',
  proxy:
    'Connect to a proxy, which follows the failover for any client: `vedette proxy`, or the sidecar of `vedette serve`. Measure it with `--topology proxy,serve` and `REDIS_URL`.',
  once: "Connect through Vedette's proxy without a timeout of your own: it runs each command once, also when a reply is lost. If a second run does no harm, allow it with `--max-repeated`.",
  durable:
    'Use durable mode (`min-replicas-to-acknowledge 1`) or `vedette serve`, where a master acknowledges a write only when a replica has it. Measure it with `--durable`.',
  'min-replicas':
    'With Redis, `min-replicas-to-write 1` and `min-replicas-max-lag 1` stop an isolated master after about two seconds. That limits the loss, but does not prevent it, and the client must ask for the master again after `NOREPLICAS`.',
  guards:
    "Use Vedette's servers and sentinels with `data-loss-guards yes`, their default. They pause the writes for a planned failover, and replace a master that comes back empty, so that only what it accepts meanwhile is lost.",
  fsync: 'Set `appendonly yes` and `appendfsync always`. `vedette serve` has both by default.',
  reconnect: 'Catch connection errors and error replies in every thread of the program, and connect again.',
  configuration: 'Change the line that is named above.',
  'failure-timeout':
    'Lower `down-after-milliseconds` or `cluster-node-timeout`, and measure it with `--down-after`. After a crash, `down-when-refused` skips the timeout; measure it with `--fast`.',
  'retry-delay': "Shorten the client's read timeout and its delay between two attempts.",
  'own-connection': 'Subscribe on a connection of its own, and do not write there.',
  eviction: 'Measure with a `maxmemory-policy` that evicts only keys with an expiry, or with more memory.',
  script: 'After `NOSCRIPT`, send the script again, because a new master may not have it.',
} as const;
export type Remedy = keyof typeof REMEDIES;

const CLIENT_REMEDIES: readonly Remedy[] = ['timeout', 'heartbeat', 'discovery', 'retry-delay'];

export function isSubscriber({ detail = '' }: Stuck): boolean {
  return /^[PS]?SUBSCRIBE$/.test(detail);
}

/** Returns the remedies as sentences, the most specific one first. Empty for a cause that only the user can investigate. */
export function remediesOf(cause: Cause, column: ColumnResults, trial: TrialResult): string[] {
  const remedies = chooseRemedies(cause, column, trial);
  // The built-in clients cannot be changed.
  const clientRemedies = trial.program === undefined ? CLIENT_REMEDIES : [];
  // A client that knows one address, or that gets replies, has no use for the timeouts of a library's Sentinel or Cluster client.
  const isAboutClient =
    cause !== 'never-asked' &&
    cause !== 'former-master' &&
    remedies.some((remedy) => CLIENT_REMEDIES.includes(remedy));
  return [
    ...(isAboutClient ? librarySettingsOf(column, trial) : []),
    ...remedies.filter((remedy) => !clientRemedies.includes(remedy)).map((remedy) => REMEDIES[remedy]),
  ];
}

export function chooseRemedies(cause: Cause, column: ColumnResults, { evidence }: TrialResult): Remedy[] {
  const { fault, variant } = column;
  const { stuck = null, blockingLines = [], unchecked = {} } = evidence ?? {};
  const when = (condition: boolean, ...remedies: Remedy[]): Remedy[] => (condition ? remedies : []);
  const proxy = when(variant !== 'proxied', 'proxy');
  const guards = when(column.defaults === 'redis' || column.engine === 'stock', 'guards');
  const durable = when(!isDurable(column), 'durable');
  const isIsolated = fault === 'split-brain' || fault === 'partition-master';
  switch (cause) {
    case 'stuck':
      if (stuck?.state === 'waiting') return [isSubscriber(stuck) ? 'heartbeat' : 'timeout', ...proxy];
      return [
        ...when(stuck === null || stuck.isPartial === true, 'reconnect'),
        ...when(stuck !== null, 'discovery'),
        ...proxy,
      ];
    case 'never-asked':
      return ['discovery', ...proxy];
    case 'former-master':
      if (stuck?.isPartial) return ['discovery', ...proxy];
      if (fault === 'split-brain') return durable;
      if (fault === 'manual') return [...when(stuck !== null, 'discovery'), ...guards, ...durable];
      // The former master was down, and the client reconnected to it.
      return ['discovery', ...durable];
    case 'unreplicated':
      return [
        ...(fault === 'manual' ? guards : []),
        ...durable,
        ...when(isIsolated && column.mode === 'sentinel', 'min-replicas'),
      ];
    case 'lost':
    case 'second-promotion':
      return durable;
    case 'empty-restart':
      return [...guards, ...durable, 'fsync'];
    case 'power':
      return ['fsync'];
    case 'repeated':
      return ['once'];
    case 'exited':
      return ['reconnect', ...proxy];
    case 'no-failover':
      return when(blockingLines.length > 0, 'configuration');
    case 'refused':
      if (blockingLines.length > 0) return ['configuration'];
      return [
        ...when(stuck?.detail === 'NOSCRIPT', 'script'),
        ...when(stuck?.detail === 'READONLY', 'discovery'),
      ];
    case 'slow-servers':
      return when(needsFailover(fault) && fault !== 'manual', 'failure-timeout');
    case 'slow-client':
      return ['retry-delay', ...proxy];
    case 'errors':
      return proxy;
    case 'unchecked':
      return [
        ...when('unpaired' in unchecked, 'own-connection'),
        ...when('evicted' in unchecked, 'eviction'),
      ];
    case 'check':
    case 'slow':
      return [];
  }
}

function librarySettingsOf({ mode, variant }: ColumnResults, { program }: TrialResult): string[] {
  return (variant === 'proxied' ? [] : (program?.libraries ?? [])).flatMap((library) => {
    const measured = measuredAs(library);
    const setup = measured?.[mode];
    if (measured === undefined || setup?.settings === undefined) return [];
    const where = `${measured.name} with ${mode === 'sentinel' ? 'Sentinel' : 'Cluster'}`;
    return setup.follows
      ? `For ${where}, set \`${formatSettings(setup.settings)}\` (measured with version ${measured.version}). A blocking command needs a longer timeout than its own.`
      : `For ${where}, no measured setting helps (version ${measured.version}).`;
  });
}
