/** Explains the differences between the columns in sentences, from their figures. Pure. */
import { pushAll } from '../../../base/platform/arrays.js';
import { electionRetryMs, expectsNewMaster, skipsTimeout, totalOf as totalOfBudget } from './budget.js';
import { costsOf } from './durability.js';
import {
  capitalised,
  failuresIn,
  firstOf,
  nameOfColumn,
  repeatsIn,
  spreadOf,
  totalOf,
  triedOf,
  unrecoveredIn,
} from './figures.js';
import { counted } from '../wrap.js';
import type { ColumnResults, CompareResults } from './results.js';
import { timeoutMsOf, type Fault } from './settings.js';
import { formatMs } from './table.js';

/** The fault in a few words. */
export const FAULT_TITLES: Readonly<Record<Fault, string>> = {
  kill: 'a master is killed',
  pause: 'a master hangs',
  restart: 'a master restarts empty',
  'partition-master': 'a master is cut off',
  'partition-client': 'clients are cut off from the master',
  'split-brain': 'a master is cut off, but keeps its clients',
  jitter: 'packets are delayed at random',
  flap: 'a master is cut off repeatedly',
  'replica-kill': 'a replica is killed',
  'sentinel-kill': 'a sentinel and the master are killed',
  manual: 'an operator requests a failover',
};

/** The fault in detail. */
const FAULT_TEXTS: Readonly<Record<Fault, string>> = {
  kill: 'the master is killed (SIGKILL) and started again after the failover',
  pause: 'the master is frozen (SIGSTOP) and continues after the failover',
  restart: 'the master is killed and restarted immediately, with nothing on disk',
  'partition-master':
    'the master is cut off from all other members, together with half of the clients, until after the failover',
  'partition-client': 'half of the clients cannot reach the master; the members reach each other',
  'split-brain':
    'the master is cut off from all other members until after the failover; clients reach both sides',
  jitter: 'all packets are delayed at random, some by up to 0.8 of the timeout',
  flap: 'the master is cut off five times, for 0.6 of the timeout each',
  'replica-kill': 'a replica is killed',
  'sentinel-kill': 'a sentinel and the master are killed at the same time',
  manual: 'an operator requests a failover (SENTINEL FAILOVER, CLUSTER FAILOVER)',
};

/** The user's program is one client, so no fault divides it. */
const PROGRAM_FAULT_TEXTS: Readonly<Partial<Record<Fault, string>>> = {
  'partition-master':
    'the master is cut off from all other members and from the program, until after the failover',
  'partition-client': 'the program cannot reach the master; the members reach each other',
};

export const NOT_OBSERVED =
  "Only the program's connections to the servers are observed. Not observed: timeouts, retries and errors inside the " +
  'program, connections that were refused, stale reads, and commands that ran twice. A failed operation is a read or a ' +
  'write that got an error or no reply, even if the program repeated it.';

type RunSettings = CompareResults['settings'];

export function describeFault({ fault, command }: Pick<RunSettings, 'fault' | 'command'>): string {
  return (command === undefined ? undefined : PROGRAM_FAULT_TEXTS[fault]) ?? FAULT_TEXTS[fault];
}

export function describeLoad({
  rate,
  clients,
  command,
  downAfterMs,
  nodeTimeoutMs,
  tls,
  guards,
}: Omit<RunSettings, 'fault' | 'trials'>): string {
  const load =
    command === undefined
      ? `${rate} operations per second from ${clients} clients`
      : 'Your program is the client';
  const timeouts =
    nodeTimeoutMs === undefined
      ? `down-after-milliseconds and cluster-node-timeout ${downAfterMs}`
      : `down-after-milliseconds ${downAfterMs}, cluster-node-timeout ${nodeTimeoutMs}`;
  const guarded = guards === true ? ' Vedette has its data-loss guards on.' : '';
  return `${load}; ${timeouts}.${tls ? ' All connections use TLS.' : ''}${guarded}`;
}

export function summarise(results: CompareResults): string[] {
  const { fault, command } = results.settings;
  const tried = triedOf(results);
  const sentences = tried.flatMap((column) =>
    expectsNewMaster(fault, column) ? failoverOf(column, results.settings) : needlessFailoversOf(column),
  );
  pushAll(sentences, [...fastElectionOf(tried), ...variantsOf(tried)]);
  for (const column of tried) pushAll(sentences, [...lossOf(column), ...errorsAndRepeatsOf(column)]);
  pushAll(sentences, costsOf(results));
  if (command !== undefined) sentences.push(NOT_OBSERVED);
  else if (expectsNewMaster(fault, { durability: null })) pushAll(sentences, otherKeysOf(tried));
  for (const column of results.columns) {
    if (column.skipped !== null)
      sentences.push(`${capitalised(nameOfColumn(column))} was skipped: ${column.skipped}.`);
  }
  return sentences;
}

/** How long writes were unavailable, and whether the configuration implies that. */
function failoverOf(column: ColumnResults, settings: RunSettings): string[] {
  const { fault } = settings;
  const downAfterMs = timeoutMsOf(settings, column.mode);
  const name = capitalised(nameOfColumn(column));
  const failed = unrecoveredIn(column) + column.trials.filter(({ promotions }) => promotions === 0).length;
  const sentences =
    failed === 0 ? [] : [`${name} did not fail over, or did not recover, in ${failed} trials.`];
  const window = spreadOf(column, ({ windowMs }) => windowMs);
  if (window === null) return sentences;
  const beyond =
    fault === 'manual' || skipsTimeout(fault, column) || window.median < downAfterMs
      ? ''
      : `, ${formatMs(window.median - downAfterMs)} ms beyond the timeout`;
  sentences.push(
    `${name}: writes were unavailable for ${formatMs(window.median)} ms (worst ${formatMs(window.worst)})${beyond}.`,
  );
  if (settings.command !== undefined) {
    const promoted = spreadOf(column, (trial) => firstOf(trial, 'promoted'));
    if (promoted !== null)
      sentences.push(`The servers had a new master after ${formatMs(promoted.median)} ms.`);
    return sentences;
  }
  const { fromMs, toMs } = totalOfBudget(column.budget);
  const stall = spreadOf(column, ({ stallMs }) => stallMs);
  if (window.worst > toMs && toMs > 0) {
    const isRetry = window.worst >= fromMs + electionRetryMs(column.mode, downAfterMs);
    sentences.push(
      `That is more than the ${fromMs} to ${toMs} ms which the configuration implies: ` +
        `${isRetry ? 'an election had no winner, or ' : ''}this machine was slow, or busy ` +
        `(the measuring process itself was blocked for up to ${formatMs(stall?.worst ?? 0)} ms).`,
    );
  }
  return sentences;
}

/** Names the setting of the fast cluster, so that the reader can use it. */
function fastElectionOf(columns: readonly ColumnResults[]): string[] {
  if (!columns.some(({ electionDelay, variant }) => electionDelay === 'fast' && variant === undefined))
    return [];
  return [
    'The fast cluster has cluster-election-delay fast. With standard, the default, a replica waits for 500 to 1000 ms ' +
      'before it asks for votes, as in Redis.',
  ];
}

function variantsOf(columns: readonly ColumnResults[]): string[] {
  if (!columns.some(({ variant }) => variant === 'early')) return [];
  return [
    'The early columns have down-when-refused, and the early cluster has fast elections too. They replace a master whose ' +
      'process has died without waiting for the timeout.',
  ];
}

/** Needless failovers, after faults that require none. */
function needlessFailoversOf(column: ColumnResults): string[] {
  const name = capitalised(nameOfColumn(column));
  const promotions = totalOf(column, (trial) => trial.promotions);
  const attempts = totalOf(column, (trial) => trial.attempts);
  const window = spreadOf(column, ({ windowMs }) => windowMs);
  const pause =
    window === null
      ? 'writes never resumed'
      : `the longest time without an acknowledged write was ${formatMs(window.median)} ms (worst ${formatMs(window.worst)})`;
  if (promotions > 0) return [`${name} failed over unnecessarily ${times(promotions)}; ${pause}.`];
  if (attempts > 0) return [`${name} tried to fail over ${times(attempts)}, without a promotion; ${pause}.`];
  return [`${name} did not fail over, as expected; ${pause}.`];
}

function lossOf(column: ColumnResults): string[] {
  const name = capitalised(nameOfColumn(column));
  const lost = totalOf(column, ({ writes }) => writes.lost);
  const acknowledged = totalOf(column, ({ writes }) => writes.acknowledged);
  const onOldMaster = totalOf(column, ({ writes }) => writes.onOldMaster);
  const stale = totalOf(column, ({ reads }) => reads.stale);
  const unchecked = totalOf(column, ({ program }) => program?.uncheckedWrites ?? 0);
  if (unchecked > 0)
    return [
      `${name} lost ${lost} of ${acknowledged} acknowledged writes; ${counted(unchecked, 'write')} could not be checked.`,
    ];
  const knowsReads = column.durability !== null && column.trials[0]?.program === undefined;
  const reads = knowsReads ? ', and no read missed one' : '';
  if (lost === 0 && stale === 0) return [`${name} lost none of ${acknowledged} acknowledged writes${reads}.`];
  const old =
    onOldMaster === 0 ? '' : ` ${onOldMaster} had been accepted by the old master after the promotion.`;
  const seen =
    stale === 0 ? '' : ` ${counted(stale, 'read')} did not see a write that had been acknowledged.`;
  return [`${name} lost ${lost} of ${acknowledged} acknowledged writes.${old}${seen}`];
}

function errorsAndRepeatsOf(column: ColumnResults): string[] {
  const repeats = repeatsIn(column);
  if (repeats === null) return [];
  return [
    `Its clients got ${counted(failuresIn(column), 'error')}, and ${counted(repeats, 'command')} ran twice.`,
  ];
}

/** Which keys the failure affected. */
function otherKeysOf(columns: readonly ColumnResults[]): string[] {
  const cluster = columns.find(({ mode }) => mode === 'cluster');
  if (cluster === undefined) return [];
  const others = spreadOf(cluster, ({ otherKeysWindowMs }) => otherKeysWindowMs);
  if (others === null) return [];
  return [
    `With sentinels one master has all keys. In ${cluster.label === undefined ? 'the cluster' : `the cluster of ${cluster.label}`} it has a third of them; ` +
      `keys of the other masters were unavailable for ${formatMs(others.median)} ms, as a cluster stops as a whole ` +
      'from FAIL to the promotion unless cluster-require-full-coverage is off.',
  ];
}

function times(count: number): string {
  return count === 1 ? 'once' : `${count} times`;
}
