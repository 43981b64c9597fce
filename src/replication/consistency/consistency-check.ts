/**
 * One consistency check, at the master. It waits until all servers can hash, starts a round, and collects their fingerprints. If these
 * differ, a second round confirms that and lists the keys of some differing buckets.
 *
 * Only fingerprints of the same round are compared. A server without one is reported as `unanswered`, and never as differing.
 */
import { maxOf, minOf } from '../../base/platform/arrays.js';
import { FingerprintComparison } from './fingerprint-comparison.js';
import type { Participant } from './participant.js';
import { MAX_BUCKETS, type CheckReport, type Progress, type Round } from './protocol.js';

const RESPONSE_TIMEOUT_MS = 10_000;
/** Replicas reconnect within this time after a failover. */
const LINK_TIMEOUT_MS = 10_000;
const LAG_TIMEOUT_MS = 60_000;
const SNAPSHOT_TIMEOUT_MS = 600_000;
const MAX_INTERRUPTIONS = 5;
/** These two limits bound the size of a response, and the time to compare it. */
const MAX_LISTED_BUCKETS = 256;
const TARGET_LISTED_KEYS = 4000;
const MIN_BUCKETS = 16;
const NO_ROUND = '0';

export type RoundStarter = (scope: Omit<Round, 'id'>) => { readonly id: string; readonly offset: number };

export class ConsistencyCheck {
  progress: Progress = { stage: 'waiting for the members', percent: 0 };
  private round: ReturnType<RoundStarter> | null = null;
  private bucketCount = 0;
  private listedBuckets: readonly number[] = [];
  private stageSinceMs: number;
  private requestedAtMs = 0;

  /** @param participants the master is first */
  constructor(
    private readonly participants: readonly Participant[],
    private readonly beginRound: RoundStarter,
    nowMs: number,
  ) {
    this.stageSinceMs = nowMs;
    this.request(nowMs);
  }

  /** Called periodically between two execution units. Returns the report at the end. */
  step(nowMs: number): CheckReport | null {
    const silent = this.active.filter(({ response }) => response === null);
    if (silent.length > 0 && nowMs - this.requestedAtMs < RESPONSE_TIMEOUT_MS) return null;
    for (const participant of silent) participant.drop('its server does not answer');
    const { round } = this;
    if (this.active.length === 0) return this.report(null);
    const report = round === null ? this.prepare(nowMs) : this.collect(round.offset, nowMs);
    if (report !== null) return report;
    if (this.round !== round) this.stageSinceMs = nowMs;
    this.request(nowMs);
    return null;
  }

  close(): void {
    for (const participant of this.participants) participant.close();
  }

  private get active(): Participant[] {
    return this.participants.filter(({ problem }) => problem === null);
  }

  private get maxKeyCount(): number {
    return maxOf(
      this.active.map(({ response }) => response?.totalKeys ?? 0),
      1,
    );
  }

  private request(nowMs: number): void {
    const { round } = this;
    this.requestedAtMs = nowMs;
    for (const participant of this.active)
      if (round === null || participant.response?.digest === undefined)
        participant.request(round?.id ?? NO_ROUND);
  }

  private prepare(nowMs: number): null {
    const waitedMs = nowMs - this.stageSinceMs;
    for (const participant of this.active) {
      const state = participant.response?.state;
      if (state === 'unlinked' && waitedMs > LINK_TIMEOUT_MS)
        participant.drop('it is not in sync with the master');
      else if (state !== 'ready' && waitedMs > SNAPSHOT_TIMEOUT_MS)
        participant.drop('it is still writing a snapshot');
    }
    const awaited = this.active.find(({ response }) => response?.state !== 'ready');
    if (awaited === undefined) {
      this.bucketCount ||= Math.min(MAX_BUCKETS, Math.max(MIN_BUCKETS, this.maxKeyCount));
      this.round = this.beginRound({ bucketCount: this.bucketCount, listedBuckets: this.listedBuckets });
    } else {
      const what = awaited.response?.state === 'saving' ? 'finish a snapshot' : 'synchronize';
      this.progress = { stage: `waiting for ${awaited.name} to ${what}`, percent: 0 };
    }
    return null;
  }

  private collect(offset: number, nowMs: number): CheckReport | null {
    for (const participant of this.active) {
      const { response } = participant;
      if (response === null || response.state === 'hashing' || response.digest !== undefined) continue;
      if (response.state !== 'unlinked' && response.offset < offset) {
        if (nowMs - this.stageSinceMs > LAG_TIMEOUT_MS) participant.drop('it lags too far behind the master');
      } else if (++participant.interruptions > MAX_INTERRUPTIONS)
        participant.drop('snapshots or resynchronizations keep interrupting it');
      else this.round = null;
    }
    const { active } = this;
    if (this.round === null || active.length === 0) return null;
    const shares = active.map(
      ({ response }) => (response?.hashedKeys ?? 0) / Math.max(1, response?.totalKeys ?? 0),
    );
    const stage = this.listedBuckets.length === 0 ? 'hashing' : 'finding the differing keys';
    this.progress = { stage, percent: Math.floor(100 * minOf(shares)) };
    const digests = active.flatMap(({ name, response }) =>
      response?.digest ? { ...response.digest, name } : [],
    );
    return digests.length < active.length ? null : this.conclude(new FingerprintComparison(digests));
  }

  private conclude(comparison: FingerprintComparison): CheckReport | null {
    if (comparison.differing.length === 0 || this.listedBuckets.length > 0) return this.report(comparison);
    const maxBuckets = Math.min(
      MAX_LISTED_BUCKETS,
      (TARGET_LISTED_KEYS * this.bucketCount) / this.maxKeyCount,
    );
    const share = Math.ceil(maxBuckets / comparison.differing.length);
    this.listedBuckets = comparison.differingBuckets.flatMap((buckets) => buckets.slice(0, share));
    if (this.listedBuckets.length === 0) return this.report(comparison);
    this.round = null;
    return null;
  }

  private report(comparison: FingerprintComparison | null): CheckReport {
    const differences = comparison === null ? [] : comparison.differences;
    const listed = new Set(this.listedBuckets);
    return {
      offset: this.round?.offset ?? 0,
      members: this.participants.map(({ name, response, problem }) => {
        if (problem !== null) return { name, state: 'unanswered', keys: null, problem };
        const differs = comparison?.differing.some((each) => each.name === name) === true;
        return { name, state: differs ? 'differs' : 'agrees', keys: response?.totalKeys ?? 0, problem };
      }),
      hasMajority: 2 * (comparison?.agreeingCount ?? 0) > this.participants.length,
      differences: differences ?? [],
      hasMoreDifferences:
        differences === null ||
        comparison?.differingBuckets.flat().some((bucket) => !listed.has(bucket)) === true,
    };
  }
}
