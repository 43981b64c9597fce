/** Judges one trial. This is the only place that applies the limits, and it gives the cause of each failure with its evidence. Pure. */
import { sum } from '../../../../base/platform/arrays.js';
import { counted, listed } from '../../../../base/text/format.js';
import { formatSeconds, tally, uncheckedIn } from '../topology-statistics.js';
import type { ColumnResults, Loss, Stuck, TrialResult, Unchecked } from '../results.js';
import { needsFailover, type Limits } from '../settings.js';
import { isSubscriber, remediesOf, type Cause } from './causes.js';

export interface Finding {
  readonly cause: Cause;
  /** The evidence, in complete sentences. */
  readonly evidence: string;
  /** The end of the output of the program or the check. */
  readonly output?: string;
  readonly remedies: readonly string[];
}

type Failure = Omit<Finding, 'remedies'>;

export interface Judgment {
  readonly trial: TrialResult;
  /** `unmeasured`: nothing has failed, but the trial could not tell whether a connection follows. */
  readonly status: 'pass' | 'fail' | 'unmeasured';
  readonly pauseMs: number | null;
  readonly keysAffected: number | null;
  /** The failures that no limit excuses. */
  readonly outages: readonly Failure[];
  /** All lost writes, by the way in which they were lost. */
  readonly losses: Readonly<Partial<Record<Loss | 'lost', number>>>;
  readonly hasLostTooMany: boolean;
  /** The other limits that the trial exceeds. */
  readonly excesses: readonly Failure[];
  readonly notes: readonly string[];
}

const RARE_WRITES_MS = 1000;

const LOSSES: Readonly<Record<Loss | 'lost', string>> = {
  'former-master': 'the former master had acknowledged after the promotion',
  unreplicated: 'the master had acknowledged before any promotion, and the new master never got',
  'empty-restart': 'the restarted master no longer had, or acknowledged while it was being replaced',
  'second-promotion': 'a master had acknowledged before a further promotion replaced it',
  power: 'no server had synced to its disk',
  lost: 'the results do not explain',
};

const UNCHECKED: Readonly<Record<Unchecked, string>> = {
  unpaired: 'their connection had subscribed in RESP2, or used MONITOR or CLIENT REPLY',
  refused: 'the server refused their markers',
  evicted: 'the server may have evicted their markers',
  keyless: 'they have no key, so their shard is not known',
  unreadable: 'no master answered at the end of the trial',
};

export function judge(trial: TrialResult, column: ColumnResults, limits: Limits): Judgment {
  const { writes, evidence, program, windowMs, keysAffected = null } = trial;
  const outages = outagesOf(trial, column);
  // The length of an outage is not judged, because it lasts as long as the trial holds the fault.
  const hasRecovered = outages.every(({ cause }) => cause === 'exited' && program?.hasExitedEarly === false);
  const excesses = [...excessesOf(trial, limits), ...(hasRecovered ? slownessOf(trial, limits) : [])];
  const known = evidence?.lost ?? {};
  const hasLostTooMany = writes.lost > (limits.maxLost ?? Infinity);
  const hasFailed = hasLostTooMany || outages.length + excesses.length > 0;
  return {
    trial,
    status: hasFailed ? 'fail' : idleIn(trial) === undefined ? 'pass' : 'unmeasured',
    pauseMs: windowMs,
    keysAffected,
    outages,
    losses: { ...known, lost: writes.lost - sum(Object.values(known)) },
    hasLostTooMany,
    excesses,
    notes: notesOf(trial, column, hasFailed),
  };
}

/** One finding for each cause in the trials of a cell: the outages, then the losses of all trials by their size, then the rest. */
export function findingsOf(
  judgments: readonly Judgment[],
  column: ColumnResults,
  { maxLost }: Limits,
): Finding[] {
  const firstOfEach = (part: 'outages' | 'excesses'): (Failure & { trial: TrialResult })[] => {
    const all = judgments.flatMap(({ trial, [part]: failures }) =>
      failures.map((each) => ({ ...each, trial })),
    );
    return [...Map.groupBy(all, ({ cause }) => cause).values()].map(({ 0: first, length }) => {
      const often =
        judgments.length === 1 ? '' : ` This cause was seen in ${length} of ${judgments.length} trials.`;
      return { ...first, evidence: first.evidence + often };
    });
  };
  const outages = firstOfEach('outages');
  // A client that did not follow the failover writes to the former master when it returns, so this loss is an effect, not a cause.
  const root = outages.find(({ cause }) => cause === 'stuck' || cause === 'never-asked')?.cause;
  const worst = judgments.find(({ hasLostTooMany }) => hasLostTooMany);
  const counts = worst === undefined ? [] : tally(judgments.map(({ losses }) => losses));
  const total = counted(sum(counts.map(([, count]) => count)), 'write');
  const scope = judgments.length === 1 ? '' : ` in ${judgments.length} trials`;
  const limit = maxLost ? ` The limit is ${maxLost} for each trial.` : '';
  const losses = counts.map(([way, count]) => ({
    cause: way === 'former-master' ? (root ?? way) : way,
    evidence: `${total} ${total === '1 write' ? 'was' : 'were'} lost${scope}, ${counts.length === 1 ? 'which' : `${count} of which`} ${LOSSES[way]}.${limit}`,
    trial: worst!.trial,
  }));
  const all = [...outages, ...losses, ...firstOfEach('excesses')];
  return [...Map.groupBy(all, ({ cause }) => cause).values()].map((same) => {
    const { trial, ...first } = same[0];
    const evidence = same.map((each) => each.evidence).join(' ');
    return { ...first, evidence, remedies: remediesOf(first.cause, column, trial) };
  });
}

function outagesOf(trial: TrialResult, { fault }: ColumnResults): Failure[] {
  const { evidence, program, windowMs, repairAtMs, promotions } = trial;
  const { serversMs = null, stuck = null, blockingLines = [] } = evidence ?? {};
  const failures: Failure[] = [];
  const add = (cause: Cause, text: string, lines: readonly string[] = []): void =>
    void failures.push({ cause, evidence: [text, ...lines].join(' '), output: program?.output });
  if (program?.exitStatus || (program?.hasExitedEarly === true && (windowMs === null || stuck !== null))) {
    const when = program.hasExitedEarly === false ? 'when it was asked to stop' : 'after the fault';
    add('exited', `The program exited with status ${program.exitStatus} ${when}.`);
    if (program.hasExitedEarly !== false) return failures;
  }
  if (evidence?.hasNoMaster ?? (needsFailover(fault) && promotions === 0)) {
    add('no-failover', `No server became a working master in ${formatSeconds(repairAtMs)}.`, blockingLines);
  } else if (stuck !== null) {
    const end = promotions > 0 ? `the fault was ended after ${formatSeconds(repairAtMs)}` : 'its time was up';
    const hasNew = serversMs !== null && promotions > 0;
    const promoted = hasNew ? `The servers had a new master after ${formatSeconds(serversMs)}. ` : '';
    const cause = stuck.state === 'waiting' || stuck.state === 'silent' ? 'stuck' : stuck.state;
    if (cause === 'refused') add(cause, describeStuck(stuck, end), blockingLines);
    else add(cause, promoted + describeStuck(stuck, end));
  } else if (windowMs === null) {
    const cause = blockingLines.length > 0 ? 'refused' : 'stuck';
    add(cause, 'The client never wrote again, although the fault had ended.', blockingLines);
  }
  return failures;
}

function describeStuck(stuck: Stuck, end: string): string {
  const { state, detail, isPartial } = stuck;
  const subject = isPartial ? 'Other commands succeeded again, but one connection' : 'The client';
  switch (state) {
    case 'waiting':
      return `${subject} was still ${isSubscriber(stuck) ? 'subscribed at the former master' : `waiting for the reply to ${detail}`} when ${end}.`;
    case 'former-master':
      return isPartial
        ? `${subject} still used the former master${detail === undefined ? '' : ` (${detail})`} when its time was up.`
        : `The client was still writing to the former master when ${end}.`;
    case 'never-asked':
      return `From then on the client asked no sentinel and no other node for it, until ${end}.`;
    case 'refused':
      return `A new master was promoted, but the client's writes got ${detail} until ${end}.`;
    case 'silent':
      return isPartial
        ? `Other commands succeeded again, but ${detail}, which the program had kept up until the fault, did not in time.`
        : `The client had not written to it when ${end}.`;
  }
}

function excessesOf(trial: TrialResult, limits: Limits): Failure[] {
  const { maxLost = Infinity, maxFailed = Infinity, maxRepeated = Infinity } = limits;
  const { writes, reads, check, evidence } = trial;
  const { lost, twice = 0 } = writes;
  const failures: Failure[] = [];
  if (twice > maxRepeated) {
    const { repeatedCommand, hasRepeatChangedData } = evidence ?? {};
    const text =
      `${counted(twice, 'write')}${repeatedCommand === undefined ? '' : ` (${repeatedCommand})`} ran without a reply, ` +
      `and ${hasRepeatChangedData ? 'changed data' : 'ran again'} when the client sent the same bytes. ` +
      `That happens only if the fault comes between a write and its reply, so other trials may pass. --max-repeated ${twice} accepts this one.`;
    failures.push({ cause: 'repeated', evidence: text });
  }
  if (lost <= maxLost && lost + uncheckedIn(trial) > maxLost)
    failures.push({ cause: 'unchecked', evidence: `${describeUnchecked(trial)} They count as lost.` });
  if (check !== undefined && check.exitStatus !== 0) {
    const end = check.exitStatus === null ? 'did not end in time' : `exited with status ${check.exitStatus}`;
    failures.push({ cause: 'check', evidence: `The command of --check ${end}.`, output: check.output });
  }
  const failed = writes.failed + reads.failed;
  if (failed > maxFailed) {
    const kinds = tally([trial.errors]).map(([code, count]) => `${count} ${code}`);
    const text = `${counted(failed, 'operation')} failed (${kinds.join(', ')}); the limit is ${maxFailed}.`;
    failures.push({ cause: 'errors', evidence: text });
  }
  return failures;
}

function describeUnchecked(trial: TrialResult): string {
  const reasons = tally([trial.evidence?.unchecked ?? {}]).map(([reason]) => UNCHECKED[reason]);
  const because = reasons.length === 0 ? '' : `, because ${reasons.join(', or ')}`;
  return `${counted(uncheckedIn(trial), 'write')} could not be checked${because}.`;
}

/** The pause that the program has even without a fault, because it writes rarely or waits in blocking commands. */
function baselinePauseMs({ evidence }: TrialResult): number {
  const { intervalMs = 0 } = evidence ?? {};
  return intervalMs > RARE_WRITES_MS ? intervalMs : 0;
}

function slownessOf(trial: TrialResult, { maxPause = Infinity }: Limits): Failure[] {
  const baselineMs = baselinePauseMs(trial);
  const pauseMs = (trial.windowMs ?? 0) - baselineMs;
  if (pauseMs <= maxPause) return [];
  const beyond = baselineMs === 0 ? '' : " beyond the program's own interval";
  const pause = `No write was acknowledged for ${formatSeconds(pauseMs)}${beyond}; the limit is ${formatSeconds(maxPause)}.`;
  const serversMs = trial.evidence?.serversMs;
  if (serversMs === undefined) return [{ cause: 'slow', evidence: pause }];
  if (serversMs === null)
    return [{ cause: 'slow-servers', evidence: `${pause} No failover ended that pause.` }];
  const evidence = `${pause} The servers accepted writes again after ${formatSeconds(serversMs)}.`;
  return [
    { cause: serversMs > maxPause || 2 * serversMs > pauseMs ? 'slow-servers' : 'slow-client', evidence },
  ];
}

/** The connections of a program that has finished its work have nothing left to follow. */
function idleIn({ evidence, program }: TrialResult): string | undefined {
  return program?.hasExitedEarly === true ? undefined : evidence?.idle;
}

function notesOf(trial: TrialResult, { fault }: ColumnResults, hasFailed: boolean): string[] {
  const { promotions } = trial;
  const { stuck, spare, notRepeated = [], maybeRepeated = 0 } = trial.evidence ?? {};
  const [idle, baselineMs] = [idleIn(trial), baselinePauseMs(trial)];
  const mayFailOver = needsFailover(fault) || fault === 'restart' || fault === 'power';
  return [
    promotions > 1 &&
      `The servers made ${promotions} promotions in one trial. A longer --down-after may prevent that.`,
    promotions === 1 && !mayFailOver && 'The servers failed over unnecessarily.',
    stuck?.state === 'waiting' &&
      fault === 'partition-master' &&
      'A client that relies on TCP_USER_TIMEOUT or TCP keepalive cannot be judged here, because the relays acknowledge every packet. It may survive a real partition.',
    idle !== undefined &&
      `The connection that had sent ${idle} was not used again in time, so the trial cannot tell whether it follows. Raise --hold, or close the connection if its work is done.`,
    !hasFailed &&
      idle === undefined &&
      notRepeated.length > 0 &&
      `These writes were seen only before the fault, so the trial does not show that they survive it: ${listed(notRepeated)}.`,
    !hasFailed &&
      spare !== undefined &&
      `A connection that had sent ${spare} was not used again within --hold. The trial takes it for a spare one of a pool, or its work for done.`,
    baselineMs > 0 &&
      `The program writes only about every ${Math.round(baselineMs / 1000)} s. That part of a pause does not count for the limit.`,
    !hasFailed && uncheckedIn(trial) > 0 && describeUnchecked(trial),
    maybeRepeated > 0 &&
      'A write ran without a reply. The program sends the same command routinely, so a repetition cannot be told from its next write; --check can compare the counts.',
  ].filter((note) => note !== false);
}
