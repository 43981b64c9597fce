/**
 * Collects the responses of one round: queries all listed sentinels concurrently, and then the peers that they name. A sentinel on the
 * stale side of a partition sees the newer ones as down, so those are queried too.
 *
 * Anybody may listen at a peer's address, so the response of a discovered sentinel is admitted only if it has the id that was reported for
 * it, and names a confirmed server (confirmed-servers.ts).
 */
import { majorityOf } from '../failover/vote-count.js';
import { formatAddress, sameAddress, type HostAndPort } from './address.js';
import type { ConfirmedServers } from './confirmed-servers.js';
import type { Refusal } from './discovery.js';
import { ClientError } from './errors.js';
import type { ListedSentinel, SentinelList } from './sentinel-list.js';
import type { SentinelAnswer, SentinelQuery } from './sentinel-query.js';

export interface SentinelPollContext {
  /** The master's name as bytes. */
  readonly masterName: string;
  readonly list: SentinelList;
  /** The servers that may be contacted; null if any may. */
  readonly confirmed: ConfirmedServers | null;
  queryOf(sentinel: ListedSentinel): SentinelQuery;
  /** Translates an announced address to one that this client can reach. */
  readonly toReachable: (announced: HostAndPort) => HostAndPort;
}

export interface Report {
  readonly sentinel: ListedSentinel;
  readonly answer: SentinelAnswer;
}

interface Asked {
  readonly sentinel: ListedSentinel;
  readonly query: SentinelQuery;
  answer: SentinelAnswer | null;
  error: Error | null;
  isAdmitted: boolean;
}

export class SentinelPoll {
  private readonly asked: Asked[] = [];
  /** The configured sentinels that were asked for their replicas, and those that have yet to answer. */
  private readonly askedForReplicas = new Set<SentinelQuery>();
  private readonly owingReplicas = new Set<SentinelQuery>();
  private isOpen = true;

  /**
   * @param onAdmitted called for each admitted response, also after {@link close}
   * @param onChange called after each response or failure
   */
  constructor(
    private readonly context: SentinelPollContext,
    private readonly onAdmitted: (report: Report) => void,
    private readonly onChange: () => void,
  ) {}

  /** The admitted responses, in the order of the list. */
  get reports(): Report[] {
    return reportsOf(this.asked.filter(({ isAdmitted }) => isAdmitted));
  }

  get addresses(): HostAndPort[] {
    return this.asked.map(({ sentinel }) => sentinel.address);
  }

  get hasAnswer(): boolean {
    return this.asked.some(({ answer }) => answer !== null);
  }

  /** The queries under way. A sentinel that has answered at another address is not awaited. */
  get awaited(): SentinelQuery[] {
    const ids = new Set(this.reports.map(({ answer }) => answer.runId));
    const open = this.asked.filter(
      ({ sentinel: { runId, isConfigured }, answer, error }) =>
        answer === null && error === null && (isConfigured || runId === null || !ids.has(runId)),
    );
    return [...open.map(({ query }) => query), ...this.owingReplicas];
  }

  /**
   * Whether a majority has responded. A failover needs the votes of a majority, so every majority includes a sentinel from the side that
   * has failed over.
   */
  get hasMajority(): boolean {
    const { reports } = this;
    const count = new Set(reports.map(({ answer }) => answer.id)).size;
    return (
      count >= majorityOf(this.asked.filter(({ sentinel }) => sentinel.isConfigured).length) &&
      this.owingReplicas.size === 0 &&
      reports.every(({ answer }) => count >= majorityOf(answer.groupIds.length))
    );
  }

  start(): void {
    for (const sentinel of this.context.list.inOrder()) this.ask(sentinel);
  }

  /** Sends no further queries. Those under way go on, so that a slow sentinel is heard. */
  close(): void {
    this.isOpen = false;
  }

  /**
   * Why each sentinel has given no accepted response. One that is merely slower than the others is left out.
   * @param rejectionReason the reason against an admitted response
   */
  refusals(objectionTo: (answer: SentinelAnswer) => Error | null): Refusal[] {
    return this.asked.flatMap(({ sentinel, query, answer, error, isAdmitted }) => {
      const source = sentinel.address;
      if (answer === null) {
        if (error === null && this.hasAnswer && !query.isSilent) return [];
        return { source, error: error ?? new ClientError('TIMEOUT', 'No answer within the timeout') };
      }
      const reason = isAdmitted
        ? objectionTo(answer)
        : new ClientError('BAD_ANSWER', this.doubtAbout({ sentinel, answer }) ?? 'Not admitted');
      return reason === null ? [] : { source, error: reason };
    });
  }

  /**
   * Admits discovered sentinels if most of them agree. No response was admitted, so the configured sentinels are gone and the group has
   * moved.
   */
  admitAgreeing(): void {
    const answered = this.asked.filter(({ answer }) => answer !== null);
    for (const { answer } of reportsOf(answered)) {
      const agreeing = answered.filter((other) => sameAddress(other.answer!.master, answer.master));
      if (agreeing.length < majorityOf(answered.length)) continue;
      this.context.confirmed?.add(answer.master);
      for (const each of agreeing) this.admit(each);
      return;
    }
  }

  private ask(sentinel: ListedSentinel): void {
    const query = this.context.queryOf(sentinel);
    const asked: Asked = { sentinel, query, answer: null, error: null, isAdmitted: false };
    this.asked.push(asked);
    query.ask(this.context.masterName, (error, answer) => {
      asked.answer = answer;
      asked.error = error;
      if (answer !== null && sentinel.isConfigured) this.context.confirmed?.add(answer.master);
      this.review();
    });
  }

  private review(): void {
    const next = (): Asked | undefined =>
      this.asked.find(
        ({ sentinel, answer, isAdmitted }) =>
          answer !== null && !isAdmitted && this.doubtAbout({ sentinel, answer }) === null,
      );
    for (let asked = next(); asked !== undefined; asked = next()) this.admit(asked);
    if (this.isOpen) this.askForReplicas();
    this.onChange();
  }

  private admit(asked: Asked): void {
    const { sentinel, answer } = asked;
    if (answer === null) return;
    asked.isAdmitted = true;
    this.onAdmitted({ sentinel, answer });
    if (!this.isOpen || this.context.list.ignoresPeers) return;
    for (const { address: announced, runId } of answer.peers) {
      const address = this.context.toReachable(announced);
      if (!this.addresses.some((known) => sameAddress(known, address)))
        this.ask({ address, isConfigured: false, runId });
    }
  }

  private doubtAbout({ sentinel, answer }: Report): string | null {
    if (sentinel.isConfigured) return null;
    if (this.context.confirmed?.has(answer.master) === false)
      return `Names ${formatAddress(answer.master)}, which no configured sentinel and no verified server has named`;
    const isKnown =
      answer.runId === null ||
      answer.runId === sentinel.runId ||
      this.reports.some((other) => other.answer.groupIds.includes(answer.id));
    return isKnown ? null : 'Has an id that the other sentinels do not know';
  }

  /** Asks the configured sentinels for their replicas, because a stale sentinel knows the new master as a replica. */
  private askForReplicas(): void {
    const { confirmed, masterName } = this.context;
    if (!this.asked.some(({ answer }) => answer !== null && confirmed?.has(answer.master) === false)) return;
    for (const { sentinel, query, answer } of this.asked) {
      if (!sentinel.isConfigured || answer === null || this.askedForReplicas.has(query)) continue;
      this.askedForReplicas.add(query);
      this.owingReplicas.add(query);
      query.askReplicas(masterName, (replicas) => {
        this.owingReplicas.delete(query);
        for (const replica of replicas) confirmed?.add(replica);
        this.review();
      });
    }
  }
}

function reportsOf(asked: readonly Asked[]): Report[] {
  return asked.flatMap(({ sentinel, answer }) => (answer === null ? [] : { sentinel, answer }));
}
