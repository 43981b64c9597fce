/**
 * One round of queries to a Sentinel group: chooses among the responses (sentinel-poll.ts), and verifies the master with ROLE.
 *
 * The highest epoch wins, whatever the order of the responses. The round chooses when all sentinels have responded or failed, or a grace
 * period after its start if a majority has responded (discovery-round-timeouts.ts). A discovery that follows the group skips that period, so that a dead
 * sentinel does not delay a failover. A response that comes too late still supersedes an older master.
 */
import type { Timer, Timers } from '../base/platform/platform.js';
import { textFromBytes } from '../base/resp/ascii.js';
import { formatAddress, sameAddress, type HostAndPort } from './address.js';
import type { ClientConnection } from './connection.js';
import { Deadline, TLS_TURNS } from './deadline.js';
import type { Refusal, ResolvedMaster } from './discovery.js';
import { ClientError } from './errors.js';
import type { ConfigEpochFilter } from './config-epoch-filter.js';
import { GRACE_MS } from './discovery-round-timeouts.js';
import { SentinelPoll, type Report, type SentinelPollContext } from './sentinel-poll.js';

export type RoundOutcome =
  /** `connection` is null when the master is already watched and was not verified again. */
  | {
      readonly kind: 'verified';
      readonly master: ResolvedMaster;
      readonly connection: ClientConnection | null;
    }
  | { readonly kind: 'failed'; readonly refusals: readonly Refusal[] };

export interface SentinelRoundContext extends SentinelPollContext {
  readonly timers: Timers;
  /** The round fails if no sentinel has responded in this time. */
  readonly timeoutMs: number;
  /** Whether the discovery watches, and has had a master. */
  readonly isFollowing: boolean;
  readonly newest: ConfigEpochFilter;
  /** Called for each response with a higher epoch than all before, before its master is verified, and also after the round. */
  onNewer(named: ResolvedMaster): void;
  /** Checks that a server is a master. The callback gets the connection, which is closed if there is an error. */
  check(
    address: HostAndPort,
    callback: (error: Error | null, connection: ClientConnection) => void,
  ): ClientConnection;
  /** True when an open connection to this master has verified it. */
  isVerified(address: HostAndPort): boolean;
  hasMaster(): boolean;
}

export class SentinelDiscoveryRound {
  readonly poll: SentinelPoll;
  /** The masters that failed verification, by address. Each is checked and reported once, even if several sentinels name it. */
  private readonly failedChecks = new Map<string, Refusal>();
  /** The verification under way, and the greatest epoch at its start. */
  private check: { readonly epoch: number; readonly connection: ClientConnection } | null = null;
  private timers: Timer[] = [];
  private isGraceOver = false;
  private isTimeoutOver = false;
  private ended = false;

  constructor(
    private readonly context: SentinelRoundContext,
    private readonly callback: (outcome: RoundOutcome) => void,
  ) {
    this.poll = new SentinelPoll(
      context,
      (report) => this.consider(report),
      () => this.advance(),
    );
  }

  start(): void {
    const { timers, timeoutMs } = this.context;
    this.timers = [
      timers.after(Math.min(GRACE_MS, timeoutMs), () => {
        this.isGraceOver = true;
        this.advance();
      }),
      new Deadline(timers, timeoutMs, TLS_TURNS, () => {
        this.isTimeoutOver = true;
        this.advance();
      }),
    ];
    this.poll.start();
  }

  /** Ends the round without calling back. */
  abort(): void {
    this.ended = true;
    this.poll.close();
    for (const timer of this.timers) timer.cancel();
    this.cancelCheck();
  }

  private consider(report: Report): void {
    const { context } = this;
    if (!context.newest.isNewer(report.response)) return;
    context.newest.accept(report.response);
    context.onNewer(this.masterOf(report));
  }

  private advance(): void {
    const { context, poll } = this;
    if (this.ended || this.check?.epoch === context.newest.epoch) return;
    this.cancelCheck();
    const { awaited, hasResponse } = poll;
    // A sentinel that let its last query time out is not awaited again.
    const isComplete =
      awaited.length === 0 ||
      (hasResponse
        ? (context.isFollowing || this.isGraceOver) && awaited.every(({ isSilent }) => isSilent)
        : this.isTimeoutOver);
    if (isComplete && poll.reports.length === 0) poll.admitAgreeing();
    if (this.ended) return;
    const current = this.currentReports();
    const outdated = poll.reports.filter(({ response }) => context.newest.rejectionReason(response) !== null);
    const isClear =
      poll.hasMajority &&
      (context.isFollowing || this.isGraceOver) &&
      current.every(({ response }) => sameAddress(response.master, current[0].response.master));
    if (!isComplete && !isClear) return;
    const best = current.find((report) => !this.hasFailed(report));
    // The outdated sentinels may have been set up from scratch. Only all responses show whether they are a majority.
    const confirms =
      best !== undefined && outdated.length > 0 && context.isVerified(this.masterOf(best).address);
    if (best !== undefined && !confirms) this.follow(best);
    else if (isComplete) this.weighOutdated(outdated, best ?? null);
    else if (outdated.length === 0 && (context.isFollowing || this.isTimeoutOver)) this.fail();
  }

  /** The responses with the highest epoch. If an operator has made them differ, the master that most sentinels name is first. */
  private currentReports(): Report[] {
    const current = this.poll.reports.filter(
      ({ response }) => this.context.newest.rejectionReason(response) === null,
    );
    const votes = ({ response }: Report): number =>
      current.filter((other) => sameAddress(other.response.master, response.master)).length;
    return current.toSorted((a, b) => votes(b) - votes(a));
  }

  private follow(report: Report): void {
    const { newest } = this.context;
    newest.accept(report.response);
    this.prefer(report);
    this.verify(report, () => newest.stopWaiting());
  }

  /**
   * Decides whether outdated responses form a majority to follow.
   * @param confirming a response that names the master in use
   */
  private weighOutdated(outdated: readonly Report[], confirming: Report | null): void {
    const { context } = this;
    const { newest } = context;
    if (confirming !== null) newest.accept(confirming.response);
    const majority = newest.findMajority(outdated, {
      listedCount: context.list.inOrder().length,
      hasMaster: context.hasMaster(),
      isConfirmed: confirming !== null,
    });
    if (majority?.isAccepted === true && !this.hasFailed(majority.reports[0])) {
      this.verify(majority.reports[0], () => {
        newest.restartWith(majority.reports.map(({ response }) => response));
        this.prefer(majority.reports[0]);
      });
    } else if (confirming === null) {
      this.fail();
    } else {
      if (majority === null) this.prefer(confirming);
      this.verify(confirming, () => undefined);
    }
  }

  private prefer({ sentinel, response }: Report): void {
    const { list, toReachable } = this.context;
    list.moveToFront(sentinel);
    const others = response.others.map((other) => ({ ...other, address: toReachable(other.address) }));
    list.learn(sentinel, response.runId, others);
  }

  private masterOf({ sentinel, response }: Report): ResolvedMaster {
    return {
      name: textFromBytes(this.context.masterName),
      address: this.context.toReachable(response.master),
      announced: response.master,
      configEpoch: response.configEpoch,
      source: sentinel.address,
    };
  }

  private hasFailed(report: Report): boolean {
    return this.failedChecks.has(formatAddress(this.masterOf(report).address));
  }

  /**
   * Ends the round if the reported server is a master.
   * @param beforeEnd called in that case
   */
  private verify(report: Report, beforeEnd: () => void): void {
    const { context } = this;
    const named = this.masterOf(report);
    const succeed = (connection: ClientConnection | null): void => {
      beforeEnd();
      this.end({ kind: 'verified', master: named, connection });
    };
    if (context.isVerified(named.address)) return succeed(null);
    const { epoch } = context.newest;
    const connection = context.check(named.address, (error) => {
      if (this.check?.connection !== connection) return;
      // A late response from an earlier round may have superseded this master.
      if (epoch !== context.newest.epoch) return this.advance();
      this.check = null;
      if (error === null) return succeed(connection);
      this.failedChecks.set(formatAddress(named.address), { source: named.address, error });
      this.advance();
    });
    this.check = { epoch, connection };
  }

  private cancelCheck(): void {
    const { check } = this;
    this.check = null;
    check?.connection.close();
  }

  private fail(): void {
    const refusals = this.poll.refusals((response) => {
      const rejection = this.context.newest.rejectionReason(response);
      return rejection === null ? null : new ClientError('OLD_EPOCH', rejection);
    });
    this.end({ kind: 'failed', refusals: [...refusals, ...this.failedChecks.values()] });
  }

  private end(outcome: RoundOutcome): void {
    this.abort();
    this.callback(outcome);
  }
}
