/** Judges one trial by the limits, and gives the cause of each failure with the evidence for it. Pure. */
import { pushAll, sum } from '../../../../base/platform/arrays.js';
import { counted } from '../../../../base/text/format.js';
import { formatSeconds, uncheckedIn } from '../topology-statistics.js';
import type { Loss, Stuck, TrialResult, Unchecked } from '../results.js';
import type { Limits } from '../settings.js';

/** The label of a cell, and the heading in a report. The order is that of a cell's findings: causes before their effects. */
export const CAUSES = {
  'no-failover': ['no failover', 'The servers did not get a new master'],
  exited: ['exited', 'The program exited'],
  refused: ['refused', 'The new master refused the writes'],
  stuck: ['stuck', 'The client was stuck until the fault ended'],
  'never-asked': ['never asked', 'The client never asked for the new master'],
  'former-master': ['old master', 'The client kept writing to the former master'],
  'empty-restart': ['emptied', 'The master restarted without its data'],
  power: ['not on disk', 'Acknowledged writes were not on disk'],
  unreplicated: ['lost', 'Writes were lost by asynchronous replication'],
  lost: ['lost', 'Acknowledged writes were lost'],
  repeated: ['ran twice', 'The client repeated a write that had run'],
  unchecked: ['unchecked', 'Some writes could not be checked'],
  check: ['check', 'Your check failed'],
  'slow-servers': ['slow servers', 'The servers took too long'],
  'slow-client': ['slow client', 'The client was slow to follow'],
  errors: ['errors', 'Too many operations failed'],
} as const satisfies Record<string, readonly [label: string, title: string]>;
export type Cause = keyof typeof CAUSES;

export interface Finding {
  readonly cause: Cause;
  /** The evidence, in complete sentences. */
  readonly evidence: string;
  /** The end of the output of the program or the check. */
  readonly output?: string;
}

const RARE_WRITES_MS = 1000;

const LOSSES: Readonly<Record<Loss, string>> = {
  'former-master': 'that the former master had acknowledged after the promotion',
  unreplicated: 'that the master had acknowledged before any promotion, and that the new master never got',
  'empty-restart': 'that the restarted master no longer had, or acknowledged while it was being replaced',
  power: 'that no server had synced to its disk',
};

const UNCHECKED: Readonly<Record<Unchecked, string>> = {
  unpaired: 'their connection had subscribed in RESP2, or used MONITOR or CLIENT REPLY',
  refused: 'the server refused their markers',
  evicted: 'the server may have evicted their markers',
  keyless: 'they have no key, so their shard is not known',
  unreadable: 'no master answered at the end of the trial',
};

/** Empty if the trial passes. */
export function findingsOf(trial: TrialResult, limits: Limits): Finding[] {
  const { writes, reads, check, evidence } = trial;
  const { maxFailed = Infinity, maxRepeated = Infinity } = limits;
  const outage = outageOf(trial);
  // A client that did not follow the failover writes to the former master when it returns, so this loss is an effect, not a cause.
  const root = outage.find(({ cause }) => cause === 'stuck' || cause === 'never-asked')?.cause;
  const losses = lossesOf(trial, limits).map((loss) =>
    loss.cause === 'former-master' ? { ...loss, cause: root ?? loss.cause } : loss,
  );
  const findings = [...outage, ...losses];
  // The length of an outage is not judged, because it lasts as long as the trial holds the fault.
  if (outage.length === 0 || (trial.program?.hasExitedEarly === false && outage[0].cause === 'exited'))
    pushAll(findings, slownessOf(trial, limits));
  if ((writes.twice ?? 0) > maxRepeated) {
    const example = evidence.repeatedCommand === undefined ? '' : `, such as ${evidence.repeatedCommand},`;
    const text = `${counted(writes.twice!, 'write')}${example} ran without a reply, and ran again when the client sent the same bytes.`;
    findings.push({ cause: 'repeated', evidence: text });
  }
  if (check !== undefined && check.exitStatus !== 0) {
    const end = check.exitStatus === null ? 'did not end in time' : `exited with status ${check.exitStatus}`;
    findings.push({ cause: 'check', evidence: `The command of --check ${end}.`, output: check.output });
  }
  const failed = writes.failed + reads.failed;
  if (failed > maxFailed) {
    const kinds = Object.entries(trial.errors).map(([code, count]) => `${count} ${code}`);
    findings.push({
      cause: 'errors',
      evidence: `${counted(failed, 'operation')} failed (${kinds.join(', ')}); the limit is ${maxFailed}.`,
    });
  }
  const order = Object.keys(CAUSES);
  return findings.sort((a, b) => order.indexOf(a.cause) - order.indexOf(b.cause));
}

/** The failures that fail a trial regardless of the limits. */
function outageOf(trial: TrialResult): Finding[] {
  const { evidence, program, windowMs, repairAtMs } = trial;
  const { serversMs, stuck, blockingLines } = evidence;
  const findings: Finding[] = [];
  const hasGivenUp = program?.hasExitedEarly === true && (windowMs === null || stuck !== null);
  if (program !== undefined && (program.exitStatus || hasGivenUp)) {
    const when = program.hasExitedEarly === false ? 'when it was asked to stop' : 'after the fault';
    findings.push({
      cause: 'exited',
      evidence: `The program exited with status ${program.exitStatus} ${when}.`,
      output: program.output,
    });
    if (program.hasExitedEarly !== false) return findings;
  }
  if (evidence.hasNoMaster) {
    const text = [`No server became a working master in ${formatSeconds(repairAtMs)}.`, ...blockingLines];
    findings.push({ cause: 'no-failover', evidence: text.join(' ') });
  } else if (stuck !== null) {
    const promoted =
      stuck.state === 'refused' || serversMs === null || trial.promotions === 0
        ? []
        : [`The servers had a new master after ${formatSeconds(serversMs)}.`];
    const cause = stuck.state === 'waiting' || stuck.state === 'silent' ? 'stuck' : stuck.state;
    const text = [
      ...promoted,
      describeStuck(stuck, `the fault was ended after ${formatSeconds(repairAtMs)}`),
      ...(cause === 'refused' ? blockingLines : []),
    ];
    findings.push({ cause, evidence: text.join(' '), output: program?.output });
  } else if (windowMs === null) {
    const text = ['The client never wrote again, although the fault had ended.', ...blockingLines];
    findings.push({
      cause: blockingLines.length > 0 ? 'refused' : 'stuck',
      evidence: text.join(' '),
      output: program?.output,
    });
  }
  return findings;
}

function describeStuck({ state, detail, isPartial }: Stuck, end: string): string {
  const subject = isPartial ? 'Other commands moved there, but one connection' : 'The client';
  switch (state) {
    case 'waiting':
      return `${subject} was still waiting for the former master's reply to ${detail} when ${end}.`;
    case 'former-master':
      return isPartial
        ? `${subject} kept writing to the former master${detail === undefined ? '' : `, and got ${detail}`}.`
        : `The client was still writing to the former master when ${end}.`;
    case 'never-asked':
      return `From then on the client asked no sentinel and no other node for it, until ${end}.`;
    case 'refused':
      return `A new master was promoted, but the client's writes got ${detail} until ${end}.`;
    case 'silent':
      return isPartial
        ? `Other writes resumed, but ${detail}, which the program had sent regularly before the fault, did not in time.`
        : `The client had not written to it when ${end}.`;
  }
}

function lossesOf(trial: TrialResult, { maxLost = Infinity }: Limits): Finding[] {
  const { lost } = trial.writes;
  if (lost <= maxLost) {
    const unchecked = uncheckedIn(trial);
    return lost + unchecked <= maxLost
      ? []
      : [{ cause: 'unchecked', evidence: `${describeUnchecked(trial)} They count as lost.` }];
  }
  const limit = maxLost === 0 ? '' : ` The limit is ${maxLost} in all.`;
  const known = Object.entries(trial.evidence.lost) as [Loss, number][];
  const findings = known.map(([cause, count]): Finding => ({
    cause,
    evidence: `${lostWrites(count)} ${LOSSES[cause]}.${limit}`,
  }));
  const rest = lost - sum(known.map(([, count]) => count));
  return rest === 0
    ? findings
    : [...findings, { cause: 'lost', evidence: `${lostWrites(rest)}; the results do not say how.${limit}` }];
}

function lostWrites(count: number): string {
  return `${counted(count, 'write')} ${count === 1 ? 'was' : 'were'} lost`;
}

export function describeUnchecked(trial: TrialResult): string {
  const reasons = (Object.keys(trial.evidence.unchecked) as Unchecked[]).map((reason) => UNCHECKED[reason]);
  const because = reasons.length === 0 ? '' : `, because ${reasons.join(', or ')}`;
  return `${counted(uncheckedIn(trial), 'write')} could not be checked${because}.`;
}

/** The pause that the program has even without a fault, because it writes rarely or waits in blocking commands. */
export function baselinePauseMs({ evidence: { intervalMs = 0 } }: TrialResult): number {
  return intervalMs > RARE_WRITES_MS ? intervalMs : 0;
}

function slownessOf(trial: TrialResult, { maxPause = Infinity }: Limits): Finding[] {
  const { serversMs } = trial.evidence;
  const baselineMs = baselinePauseMs(trial);
  const pauseMs = (trial.windowMs ?? 0) - baselineMs;
  if (pauseMs <= maxPause) return [];
  const beyond = baselineMs === 0 ? '' : " beyond the program's own interval";
  const pause = `No write was acknowledged for ${formatSeconds(pauseMs)}${beyond}; the limit is ${formatSeconds(maxPause)}.`;
  if (serversMs === null)
    return [{ cause: 'slow-servers', evidence: `${pause} No failover ended that pause.` }];
  const evidence = `${pause} The servers accepted writes again after ${formatSeconds(serversMs)}.`;
  return [
    { cause: serversMs > maxPause || 2 * serversMs > pauseMs ? 'slow-servers' : 'slow-client', evidence },
  ];
}
