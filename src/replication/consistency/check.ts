/**
 * One consistency check, at the master. It waits until all servers can hash, starts a round, and collects their fingerprints. If these
 * differ, a second round confirms that and lists the keys of some differing buckets.
 *
 * Only fingerprints of the same round are compared. A server without one is reported as `unanswered`, and never as differing.
 */
import { maxOf, minOf } from '../../base/platform/arrays.js';
import { Comparison } from './comparison.js';
import type { Participant } from './participant.js';
import { MOST_BUCKETS, type CheckReport, type Progress, type Round } from './protocol.js';

const ANSWER_LIMIT_MS = 10_000;
/** Replicas reconnect within this time after a failover. */
const LINK_LIMIT_MS = 10_000;
const LAG_LIMIT_MS = 60_000;
const SNAPSHOT_LIMIT_MS = 600_000;
const MOST_INTERRUPTIONS = 5;
/** These two limits bound the size of a response, and the time to compare it. */
const MOST_LISTED_BUCKETS = 256;
const USUAL_LISTED_KEYS = 4000;
const LEAST_BUCKETS = 16;
const NO_ROUND = '0';

export type RoundStarter = (scope: Omit<Round, 'id'>) => { readonly id: string; readonly offset: number };

export class Check {
  progress: Progress = { stage: 'waiting for the members', percent: 0 };
  private round: ReturnType<RoundStarter> | null = null;
  private bucketCount = 0;
  private listedBuckets: readonly number[] = [];
  private stageSinceMs: number;
  private askedAtMs = 0;

  /** @param participants the master is first */
  constructor(
    private readonly participants: readonly Participant[],
    private readonly beginRound: RoundStarter,
    nowMs: number,
  ) {
    this.stageSinceMs = nowMs;
    this.ask(nowMs);
  }

  /** Called periodically between two execution units. Returns the report at the end. */
  step(nowMs: number): CheckReport | null {
    const silent = this.active.filter(({ answer }) => answer === null);
    if (silent.length > 0 && nowMs - this.askedAtMs < ANSWER_LIMIT_MS) return null;
    for (const participant of silent) participant.drop('its server does not answer');
    const { round } = this;
    if (this.active.length === 0) return this.report(null);
    const report = round === null ? this.prepare(nowMs) : this.collect(round.offset, nowMs);
    if (report !== null) return report;
    if (this.round !== round) this.stageSinceMs = nowMs;
    this.ask(nowMs);
    return null;
  }

  close(): void {
    for (const participant of this.participants) participant.close();
  }

  private get active(): Participant[] {
    return this.participants.filter(({ problem }) => problem === null);
  }

  private get mostKeys(): number {
    return maxOf(
      this.active.map(({ answer }) => answer?.totalKeys ?? 0),
      1,
    );
  }

  private ask(nowMs: number): void {
    const { round } = this;
    this.askedAtMs = nowMs;
    for (const participant of this.active)
      if (round === null || participant.answer?.digest === undefined) participant.ask(round?.id ?? NO_ROUND);
  }

  private prepare(nowMs: number): null {
    const waitedMs = nowMs - this.stageSinceMs;
    for (const participant of this.active) {
      const state = participant.answer?.state;
      if (state === 'unlinked' && waitedMs > LINK_LIMIT_MS)
        participant.drop('it is not in sync with the master');
      else if (state !== 'ready' && waitedMs > SNAPSHOT_LIMIT_MS)
        participant.drop('it is still writing a snapshot');
    }
    const awaited = this.active.find(({ answer }) => answer?.state !== 'ready');
    if (awaited === undefined) {
      this.bucketCount ||= Math.min(MOST_BUCKETS, Math.max(LEAST_BUCKETS, this.mostKeys));
      this.round = this.beginRound({ bucketCount: this.bucketCount, listedBuckets: this.listedBuckets });
    } else {
      const what = awaited.answer?.state === 'saving' ? 'finish a snapshot' : 'synchronize';
      this.progress = { stage: `waiting for ${awaited.name} to ${what}`, percent: 0 };
    }
    return null;
  }

  private collect(offset: number, nowMs: number): CheckReport | null {
    for (const participant of this.active) {
      const { answer } = participant;
      if (answer === null || answer.state === 'hashing' || answer.digest !== undefined) continue;
      if (answer.state !== 'unlinked' && answer.offset < offset) {
        if (nowMs - this.stageSinceMs > LAG_LIMIT_MS) participant.drop('it lags too far behind the master');
      } else if (++participant.interruptions > MOST_INTERRUPTIONS)
        participant.drop('snapshots or resynchronizations keep interrupting it');
      else this.round = null;
    }
    const { active } = this;
    if (this.round === null || active.length === 0) return null;
    const shares = active.map(
      ({ answer }) => (answer?.hashedKeys ?? 0) / Math.max(1, answer?.totalKeys ?? 0),
    );
    const stage = this.listedBuckets.length === 0 ? 'hashing' : 'finding the differing keys';
    this.progress = { stage, percent: Math.floor(100 * minOf(shares)) };
    const digests = active.flatMap(({ name, answer }) => (answer?.digest ? { ...answer.digest, name } : []));
    return digests.length < active.length ? null : this.conclude(new Comparison(digests));
  }

  private conclude(comparison: Comparison): CheckReport | null {
    if (comparison.differing.length === 0 || this.listedBuckets.length > 0) return this.report(comparison);
    const most = Math.min(MOST_LISTED_BUCKETS, (USUAL_LISTED_KEYS * this.bucketCount) / this.mostKeys);
    const share = Math.ceil(most / comparison.differing.length);
    this.listedBuckets = comparison.differingBuckets.flatMap((buckets) => buckets.slice(0, share));
    if (this.listedBuckets.length === 0) return this.report(comparison);
    this.round = null;
    return null;
  }

  private report(comparison: Comparison | null): CheckReport {
    const differences = comparison === null ? [] : comparison.differences;
    const listed = new Set(this.listedBuckets);
    return {
      offset: this.round?.offset ?? 0,
      members: this.participants.map(({ name, answer, problem }) => {
        if (problem !== null) return { name, state: 'unanswered', keys: null, problem };
        const differs = comparison?.differing.some((each) => each.name === name) === true;
        return { name, state: differs ? 'differs' : 'agrees', keys: answer?.totalKeys ?? 0, problem };
      }),
      hasMajority: 2 * (comparison?.agreeingCount ?? 0) > this.participants.length,
      differences: differences ?? [],
      hasMoreDifferences:
        differences === null ||
        comparison?.differingBuckets.flat().some((bucket) => !listed.has(bucket)) === true,
    };
  }
}
