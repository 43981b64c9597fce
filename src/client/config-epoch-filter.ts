/**
 * Decides which responses of sentinels are accepted.
 *
 * The highest configuration epoch wins, so a sentinel with an outdated view cannot redirect clients. But sentinels that are set up from
 * scratch start at epoch 0, so a lower epoch is accepted when a majority of the sentinels agrees on it.
 *
 * A majority also has a lower epoch briefly after each failover, until the leader's hello arrives. Therefore a majority that names another
 * master needs evidence of a new setup, or must persist for some time.
 */
import type { Timer, Timers } from '../base/platform/platform.js';
import { majorityOf } from '../failover/voting/vote-count.js';
import { formatAddress, sameAddress } from './address.js';
import type { SentinelResponse } from './sentinel-query.js';

/** Five hello periods. A sentinel that has not heard of a failover by then goes on without it. */
const STABLE_MAJORITY_MS = 10_000;

/** The sentinels that agree on an outdated configuration. */
export interface Majority<Report> {
  readonly reports: readonly Report[];
  /** False while the majority has not persisted long enough. */
  readonly isAccepted: boolean;
}

export interface RoundFacts {
  /** The number of sentinels that the client queries. */
  readonly listedCount: number;
  readonly hasMaster: boolean;
  /** Whether a sentinel with the newest configuration has named the master in use. */
  readonly isConfirmed: boolean;
}

export class ConfigEpochFilter {
  private newest: SentinelResponse | null = null;
  /** The ids of the sentinels that belong to the newest configuration, each with the epoch that it last reported. */
  private group = new Map<string, number>();
  /** The setup that the current one has replaced. One of its sentinels may still be running. */
  private abandoned: { readonly epoch: number; readonly ids: ReadonlySet<string> } | null = null;
  private waiting: { readonly key: string; readonly timer: Timer; hasLasted: boolean } | null = null;

  constructor(private readonly timers: Timers) {}

  /** The highest accepted epoch; -1 before the first response. */
  get epoch(): number {
    return this.newest?.configEpoch ?? -1;
  }

  /** Whether a response is acceptable, and has a higher epoch than all before. */
  isNewer(response: SentinelResponse): boolean {
    return response.configEpoch > this.epoch && this.rejectionReason(response) === null;
  }

  rejectionReason({ id, master, configEpoch }: SentinelResponse): string | null {
    const { newest, abandoned } = this;
    if (newest === null) return null;
    const claim = `Names ${formatAddress(master)} with config epoch ${configEpoch}`;
    if (configEpoch < newest.configEpoch) return `${claim}, which is older than ${newest.configEpoch}`;
    const isLeftOver =
      abandoned?.ids.has(id) === true && !this.group.has(id) && configEpoch <= abandoned.epoch;
    return isLeftOver ? `${claim}, from before the other sentinels were recreated` : null;
  }

  /** The response must have no rejection reason. */
  accept(response: SentinelResponse): void {
    this.newest = response;
    this.group = new Map(response.groupIds.map((id) => [id, this.group.get(id) ?? 0]));
    this.group.set(response.id, response.configEpoch);
  }

  /** Looks for a majority among all outdated responses of a round. */
  findMajority<Report extends { readonly response: SentinelResponse }>(
    outdated: readonly Report[],
    facts: RoundFacts,
  ): Majority<Report> | null {
    const { newest } = this;
    const reports =
      newest === null ? undefined : agreeing(outdated).find((each) => isMajority(each, newest, facts));
    const isRecreated = reports?.some(({ response }) => this.isRecreated(response)) === true;
    if (newest === null || reports === undefined || (facts.isConfirmed && !isRecreated)) {
      this.stopWaiting();
      return null;
    }
    const { response } = reports[0];
    const isHarmless = sameAddress(response.master, newest.master) || (isRecreated && !facts.hasMaster);
    return { reports, isAccepted: isHarmless || this.hasLasted(configurationKey(response)) };
  }

  /** Continues with the configuration of an accepted majority. */
  restartWith(responses: readonly SentinelResponse[]): void {
    const epoch = Math.max(this.newest?.configEpoch ?? 0, this.abandoned?.epoch ?? 0);
    this.abandoned = { epoch, ids: new Set(this.group.keys()) };
    this.newest = responses[0];
    this.group = new Map(responses.flatMap(({ groupIds }) => groupIds).map((id) => [id, 0]));
    this.stopWaiting();
  }

  stopWaiting(): void {
    this.waiting?.timer.cancel();
    this.waiting = null;
  }

  /** A sentinel keeps its id and its epoch in its file, so only an operator can change the id or lower the epoch. */
  private isRecreated({ id, configEpoch }: SentinelResponse): boolean {
    return configEpoch < (this.group.get(id) ?? Infinity);
  }

  private hasLasted(key: string): boolean {
    if (this.waiting?.key === key) return this.waiting.hasLasted;
    this.stopWaiting();
    const waiting = {
      key,
      hasLasted: false,
      timer: this.timers.after(STABLE_MAJORITY_MS, () => (waiting.hasLasted = true)),
    };
    this.waiting = waiting;
    return false;
  }
}

function configurationKey({ master, configEpoch }: SentinelResponse): string {
  return `${formatAddress(master)} ${configEpoch}`;
}

/** Groups the reports by their configuration. A sentinel that was asked at two addresses counts once. */
function agreeing<Report extends { readonly response: SentinelResponse }>(
  reports: readonly Report[],
): Report[][] {
  const bySentinel = new Map(reports.map((each) => [each.response.id, each]));
  return [...Map.groupBy(bySentinel.values(), ({ response }) => configurationKey(response)).values()];
}

/**
 * The sentinels must be a majority of those that they know themselves, and of those that were up in the newest configuration.
 * One sentinel is enough only if there has never been another.
 */
function isMajority(
  reports: readonly { readonly response: SentinelResponse }[],
  newest: SentinelResponse,
  { listedCount }: RoundFacts,
): boolean {
  const count = reports.length;
  if (count === 1 && (listedCount > 1 || newest.groupIds.length > 1)) return false;
  return (
    count >= majorityOf(1 + newest.others.length) &&
    reports.every(({ response }) => count >= majorityOf(response.groupIds.length))
  );
}
