/**
 * Collects the responses of one round: queries all listed sentinels concurrently, and then the peers that they name. A sentinel on the
 * stale side of a partition sees the newer ones as down, so those are queried too.
 *
 * Anybody may listen at a peer's address, so the response of a discovered sentinel is admitted only if it has the id that was reported for
 * it, and names a confirmed server (trusted-servers.ts).
 */
import { majorityOf } from '../failover/voting/vote-count.js';
import { formatAddress, sameAddress, type HostAndPort } from './address.js';
import type { TrustedServers } from './trusted-servers.js';
import type { Refusal } from './discovery.js';
import { ClientError } from './errors.js';
import type { ListedSentinel, SentinelList } from './sentinel-list.js';
import type { SentinelResponse, SentinelQuery } from './sentinel-query.js';

export interface SentinelPollContext {
  /** The master's name as bytes. */
  readonly masterName: string;
  readonly list: SentinelList;
  /** The servers that may be contacted; null if any may. */
  readonly confirmed: TrustedServers | null;
  queryOf(sentinel: ListedSentinel): SentinelQuery;
  readonly toReachable: (announced: HostAndPort) => HostAndPort;
}

export interface Report {
  readonly sentinel: ListedSentinel;
  readonly response: SentinelResponse;
}

interface QueriedSentinel {
  readonly sentinel: ListedSentinel;
  readonly query: SentinelQuery;
  response: SentinelResponse | null;
  error: Error | null;
  isAdmitted: boolean;
}

export class SentinelPoll {
  private readonly queried: QueriedSentinel[] = [];
  /** The configured sentinels that were asked for their replicas, and those that have yet to answer. */
  private readonly queriedForReplicas = new Set<SentinelQuery>();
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
    return reportsOf(this.queried.filter(({ isAdmitted }) => isAdmitted));
  }

  get addresses(): HostAndPort[] {
    return this.queried.map(({ sentinel }) => sentinel.address);
  }

  get hasResponse(): boolean {
    return this.queried.some(({ response }) => response !== null);
  }

  /** The queries in flight. A sentinel that has responded at another address is not awaited. */
  get awaited(): SentinelQuery[] {
    const ids = new Set(this.reports.map(({ response }) => response.runId));
    const open = this.queried.filter(
      ({ sentinel: { runId, isConfigured }, response, error }) =>
        response === null && error === null && (isConfigured || runId === null || !ids.has(runId)),
    );
    return [...open.map(({ query }) => query), ...this.owingReplicas];
  }

  /** A failover needs the votes of a majority, so every majority includes a sentinel from the side that has failed over. */
  get hasMajority(): boolean {
    const { reports } = this;
    const count = new Set(reports.map(({ response }) => response.id)).size;
    return (
      count >= majorityOf(this.queried.filter(({ sentinel }) => sentinel.isConfigured).length) &&
      this.owingReplicas.size === 0 &&
      reports.every(({ response }) => count >= majorityOf(response.groupIds.length))
    );
  }

  start(): void {
    for (const sentinel of this.context.list.inOrder()) this.querySentinel(sentinel);
  }

  /** Sends no further queries. Those in flight continue, so that a slow sentinel's response is still used. */
  close(): void {
    this.isOpen = false;
  }

  /**
   * Why each sentinel has given no accepted response. One that is merely slower than the others is left out.
   * @param rejectionReason the reason against an admitted response
   */
  refusals(rejectionReason: (response: SentinelResponse) => Error | null): Refusal[] {
    return this.queried.flatMap(({ sentinel, query, response, error, isAdmitted }) => {
      const source = sentinel.address;
      if (response === null) {
        if (error === null && this.hasResponse && !query.isSilent) return [];
        return { source, error: error ?? new ClientError('TIMEOUT', 'No answer within the timeout') };
      }
      const reason = isAdmitted
        ? rejectionReason(response)
        : new ClientError('BAD_ANSWER', this.distrustReason({ sentinel, response }) ?? 'Not admitted');
      return reason === null ? [] : { source, error: reason };
    });
  }

  /** Admits discovered sentinels if most agree. No response was admitted, so the configured ones are gone and the group has moved. */
  admitAgreeing(): void {
    const responded = this.queried.filter(({ response }) => response !== null);
    for (const { response } of reportsOf(responded)) {
      const agreeing = responded.filter((other) => sameAddress(other.response!.master, response.master));
      if (agreeing.length < majorityOf(responded.length)) continue;
      this.context.confirmed?.add(response.master);
      for (const each of agreeing) this.admit(each);
      return;
    }
  }

  private querySentinel(sentinel: ListedSentinel): void {
    const query = this.context.queryOf(sentinel);
    const queried: QueriedSentinel = { sentinel, query, response: null, error: null, isAdmitted: false };
    this.queried.push(queried);
    query.query(this.context.masterName, (error, response) => {
      queried.response = response;
      queried.error = error;
      if (response !== null && sentinel.isConfigured) this.context.confirmed?.add(response.master);
      this.review();
    });
  }

  private review(): void {
    const next = (): QueriedSentinel | undefined =>
      this.queried.find(
        ({ sentinel, response, isAdmitted }) =>
          response !== null && !isAdmitted && this.distrustReason({ sentinel, response }) === null,
      );
    for (let queried = next(); queried !== undefined; queried = next()) this.admit(queried);
    if (this.isOpen) this.requestReplicas();
    this.onChange();
  }

  private admit(queried: QueriedSentinel): void {
    const { sentinel, response } = queried;
    if (response === null) return;
    queried.isAdmitted = true;
    this.onAdmitted({ sentinel, response });
    if (!this.isOpen || this.context.list.ignoresPeers) return;
    for (const { address: announced, runId } of response.peers) {
      const address = this.context.toReachable(announced);
      if (!this.addresses.some((known) => sameAddress(known, address)))
        this.querySentinel({ address, isConfigured: false, runId });
    }
  }

  private distrustReason({ sentinel, response }: Report): string | null {
    if (sentinel.isConfigured) return null;
    if (this.context.confirmed?.has(response.master) === false)
      return `Names ${formatAddress(response.master)}, which no configured sentinel and no verified server has named`;
    const isKnown =
      response.runId === null ||
      response.runId === sentinel.runId ||
      this.reports.some((other) => other.response.groupIds.includes(response.id));
    return isKnown ? null : 'Has an id that the other sentinels do not know';
  }

  /** Asks the configured sentinels for their replicas, because a stale sentinel knows the new master as a replica. */
  private requestReplicas(): void {
    const { confirmed, masterName } = this.context;
    if (!this.queried.some(({ response }) => response !== null && confirmed?.has(response.master) === false))
      return;
    for (const { sentinel, query, response } of this.queried) {
      if (!sentinel.isConfigured || response === null || this.queriedForReplicas.has(query)) continue;
      this.queriedForReplicas.add(query);
      this.owingReplicas.add(query);
      query.queryReplicas(masterName, (replicas) => {
        this.owingReplicas.delete(query);
        for (const replica of replicas) confirmed?.add(replica);
        this.review();
      });
    }
  }
}

function reportsOf(queried: readonly QueriedSentinel[]): Report[] {
  return queried.flatMap(({ sentinel, response }) => (response === null ? [] : { sentinel, response }));
}
