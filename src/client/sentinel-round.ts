/**
 * One round of queries to a Sentinel group: asks the sentinels in turn until one names a master that can be verified.
 *
 * Rules, from Redis's guidelines for Sentinel clients and from faults of real clients: a sentinel that does not
 * answer in time is skipped; one that answers is asked first next time; the named server must confirm the role
 * of a master. An outdated answer is refused, and then all sentinels are asked, because they may have been set up anew.
 */
import { textFromBytes } from '../base/resp/ascii.js';
import { formatAddress, sameAddress, type HostAndPort } from './address.js';
import type { ConfirmedServers } from './confirmed-servers.js';
import type { ClientConnection } from './connection.js';
import type { Refusal, ResolvedMaster } from './discovery.js';
import { ClientError } from './errors.js';
import type { NewestConfiguration } from './newest-configuration.js';
import type { ListedSentinel, SentinelList } from './sentinel-list.js';
import type { SentinelAnswer, SentinelQuery } from './sentinel-query.js';

export type RoundOutcome =
  /** `connection` is null when the master is already watched and was not verified again. */
  | {
      readonly kind: 'verified';
      readonly master: ResolvedMaster;
      readonly connection: ClientConnection | null;
    }
  | { readonly kind: 'failed'; readonly refusals: readonly Refusal[] };

/** The discovery's side of a round. */
export interface SentinelRoundContext {
  /** The name as bytes. */
  readonly masterName: string;
  readonly list: SentinelList;
  readonly newest: NewestConfiguration;
  /** Null if any server may be contacted. */
  readonly confirmed: ConfirmedServers | null;
  queryOf(sentinel: ListedSentinel): SentinelQuery;
  /** Translates an announced address to one that this client can reach. */
  readonly toReachable: (announced: HostAndPort) => HostAndPort;
  /** Called for each answer with a greater epoch than all before, before its master is verified. */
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

interface Report {
  readonly sentinel: ListedSentinel;
  readonly answer: SentinelAnswer;
}

export class SentinelRound {
  private readonly refusals: Refusal[] = [];
  /**
   * Masters that failed verification in this round. Each is checked and reported once, even if several sentinels name
   * it.
   */
  private readonly failedChecks = new Set<string>();
  private readonly unasked: ListedSentinel[];
  private readonly addresses: HostAndPort[];
  private readonly outdated: Report[] = [];
  /** The answers of discovered sentinels that name an unknown server. */
  private readonly unconfirmed: Report[] = [];
  private hasConfirmedAnswer = false;
  /** An answer that names the master in use, while the round still asks the other sentinels. */
  private confirming: Report | null = null;
  private check: ClientConnection | null = null;
  private asked: SentinelQuery | null = null;
  private ended = false;

  constructor(
    private readonly context: SentinelRoundContext,
    private readonly callback: (outcome: RoundOutcome) => void,
  ) {
    this.unasked = [...context.list.inOrder()];
    this.addresses = this.unasked.map(({ address }) => address);
  }

  start(): void {
    this.askNext();
  }

  /** Ends the round without calling back. */
  abort(): void {
    this.ended = true;
    this.check?.close();
    this.asked?.close();
  }

  private askNext(): void {
    const sentinel = this.unasked.shift();
    if (sentinel === undefined) {
      if (this.hasConfirmedAnswer || this.unconfirmed.length === 0) this.weighOutdated();
      else this.followUnconfirmed();
      return;
    }
    this.asked = this.context.queryOf(sentinel);
    this.asked.ask(this.context.masterName, (error, answer) => {
      if (this.ended) return;
      this.asked = null;
      if (answer === null) this.refuse(sentinel, error ?? new ClientError('BAD_ANSWER', 'No answer'));
      else this.consider({ sentinel, answer });
    });
  }

  private refuse(sentinel: ListedSentinel, error: Error): void {
    this.refusals.push({ source: sentinel.address, error });
    this.askNext();
  }

  private consider(report: Report): void {
    const { context } = this;
    const { sentinel, answer } = report;
    if (sentinel.isConfigured) context.confirmed?.add(answer.master);
    if (context.confirmed?.has(answer.master) === false) {
      this.unconfirmed.push(report);
      const text = `Names ${formatAddress(answer.master)}, which no configured sentinel and no verified server has named`;
      return this.refuse(sentinel, new ClientError('BAD_ANSWER', text));
    }
    this.hasConfirmedAnswer = true;
    const objection = context.newest.objectionTo(report.answer);
    if (objection !== null) {
      this.outdated.push(report);
      this.includePeersOf(report.answer);
      this.refuse(report.sentinel, new ClientError('OLD_EPOCH', objection));
      return;
    }
    const named = this.masterOf(report);
    if (context.newest.accept(report.answer)) context.onNewer(named);
    if (this.ended) return;
    if (this.outdated.length > 0 && context.isVerified(named.address)) {
      this.confirming = report;
      this.askNext();
      return;
    }
    this.prefer(report);
    this.verify(
      named,
      () => context.newest.stopWaiting(),
      () => this.askNext(),
    );
  }

  /** No sentinel names a known server, so the configured ones are gone and the group has moved. Most of the others must agree. */
  private followUnconfirmed(): void {
    const { unconfirmed } = this;
    const agreed = unconfirmed.find(
      ({ answer }) =>
        2 * unconfirmed.filter((other) => sameAddress(other.answer.master, answer.master)).length >
        unconfirmed.length,
    );
    if (agreed === undefined) return this.weighOutdated();
    this.context.confirmed?.add(agreed.answer.master);
    this.consider(agreed);
  }

  /** Sentinels that are set up anew may have other addresses. They are listed only when their configuration is accepted. */
  private includePeersOf({ others }: SentinelAnswer): void {
    for (const other of others) {
      const address = this.context.toReachable(other.address);
      if (this.addresses.some((known) => sameAddress(known, address))) continue;
      this.addresses.push(address);
      this.unasked.unshift({ address, isConfigured: false, runId: other.runId });
    }
  }

  /** All sentinels have been asked. */
  private weighOutdated(): void {
    const { context, confirming } = this;
    const { newest } = context;
    const majority = newest.findMajority(this.outdated, {
      listedCount: context.list.inOrder().length,
      hasMaster: context.hasMaster(),
      isConfirmed: confirming !== null,
    });
    const fail = (): void => this.end({ kind: 'failed', refusals: this.refusals });
    const keepMaster = (): void => {
      if (confirming === null) fail();
      else this.verify(this.masterOf(confirming), () => undefined, fail);
    };
    if (majority?.isAccepted === true) {
      const restart = (): void => {
        newest.restartWith(majority.reports.map(({ answer }) => answer));
        this.prefer(majority.reports[0]);
      };
      this.verify(this.masterOf(majority.reports[0]), restart, keepMaster);
      return;
    }
    // While a majority has to last, its sentinel stays the first one, so that each round asks all.
    if (majority === null && confirming !== null) this.prefer(confirming);
    keepMaster();
  }

  private prefer({ sentinel, answer }: Report): void {
    const { list, toReachable } = this.context;
    list.moveToFront(sentinel);
    const others = answer.others.map((other) => ({ ...other, address: toReachable(other.address) }));
    list.learn(sentinel, answer.runId, others);
  }

  private masterOf({ sentinel, answer }: Report): ResolvedMaster {
    return {
      name: textFromBytes(this.context.masterName),
      address: this.context.toReachable(answer.master),
      announced: answer.master,
      configEpoch: answer.configEpoch,
      source: sentinel.address,
    };
  }

  /** Ends the round if the server is a master. @param beforeEnd called in that case @param otherwise called if it is not */
  private verify(named: ResolvedMaster, beforeEnd: () => void, otherwise: () => void): void {
    const { context } = this;
    const succeed = (connection: ClientConnection | null): void => {
      beforeEnd();
      this.end({ kind: 'verified', master: named, connection });
    };
    if (context.isVerified(named.address)) return succeed(null);
    const key = formatAddress(named.address);
    if (this.failedChecks.has(key)) return otherwise();
    this.check = context.check(named.address, (error, connection) => {
      if (this.ended) return;
      this.check = null;
      if (error === null) return succeed(connection);
      this.failedChecks.add(key);
      this.refusals.push({ source: named.address, error });
      otherwise();
    });
  }

  private end(outcome: RoundOutcome): void {
    this.ended = true;
    this.callback(outcome);
  }
}
