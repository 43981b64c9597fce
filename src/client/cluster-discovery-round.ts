/**
 * One round of queries to a cluster. It queries three nodes, including those that the responses name, and replaces each one that fails or
 * is slow.
 *
 * A node that does not reach most masters may be on the stale side of a partition. In that case the round also queries the nodes that it
 * suspects, and waits longer (discovery-round-timeouts.ts). A response that arrives after the end is still passed on.
 */
import { isError } from '../base/platform/is-error.js';
import type { Timer, Timers } from '../base/platform/platform.js';
import { formatAddress, type HostAndPort } from './address.js';
import { isSuspected, reachesMajority, type NodeView } from './cluster-nodes.js';
import { Deadline, TLS_TURNS } from './deadline.js';
import type { Refusal } from './discovery.js';
import { ClientError } from './errors.js';
import { GRACE_MS } from './discovery-round-timeouts.js';

const NODES_PER_ROUND = 3;
/** Limits the queries to the other side of a partition in a large cluster. */
const MAX_SUSPECTED_NODES = 8;

export interface ClusterRoundContext {
  /** In the order in which to query them. */
  readonly nodes: readonly HostAndPort[];
  readonly timers: Timers;
  /** The timeout for a node, unless only a minority has responded. */
  readonly timeoutMs: number;
  readonly toReachable: (announced: HostAndPort) => HostAndPort;
  queryNode(node: HostAndPort, callback: (response: Error | readonly NodeView[]) => void): void;
  /** Called for each response as it arrives. */
  onResponse(node: HostAndPort, views: readonly NodeView[]): void;
  onRefusal(refusal: Refusal): void;
  /** Called once. The refusals are in the order of arrival. */
  onEnd(responders: number, refusals: readonly Refusal[], queried: readonly HostAndPort[]): void;
}

interface Query {
  readonly node: HostAndPort;
  state: 'awaited' | 'slow' | 'overdue' | 'done';
  readonly timers: Timer[];
}

export class ClusterDiscoveryRound {
  /** The nodes that are still to be queried, and the queries that were sent, both by address. */
  private readonly candidates: Map<string, HostAndPort>;
  private readonly queries = new Map<string, Query>();
  private readonly refusals: Refusal[] = [];
  /** The ids of the nodes that have responded, and of those among them that reach most masters. */
  private readonly responders = new Set<string>();
  private readonly inMajority = new Set<string>();
  private hasQueriedSuspected = false;
  private hasEnded = false;

  constructor(private readonly context: ClusterRoundContext) {
    this.candidates = new Map(context.nodes.map((node) => [formatAddress(node), node]));
  }

  start(): void {
    this.advance();
  }

  abort(): void {
    this.hasEnded = true;
    for (const { timers } of this.queries.values()) for (const timer of timers) timer.cancel();
  }

  private count(state: Query['state']): number {
    return [...this.queries.values()].filter((query) => query.state === state).length;
  }

  private advance(): void {
    if (this.hasEnded) return;
    const { responders, inMajority } = this;
    const isConfirmed = inMajority.size > 1;
    // Limit the attempts, because otherwise all nodes that are unreachable at their announced addresses would be tried in turn.
    const hasTriedEnough =
      responders.size > 0 && this.count('slow') + this.count('overdue') >= NODES_PER_ROUND;
    for (const node of this.candidates.values()) {
      if (responders.size + this.count('awaited') >= NODES_PER_ROUND || hasTriedEnough) break;
      if (isConfirmed && this.count('slow') > 0) break;
      this.queryNode(node);
    }
    const isMinority = responders.size > 0 && inMajority.size === 0;
    const awaitedCount =
      this.count('awaited') +
      (isConfirmed ? 0 : this.count('slow')) +
      (isMinority ? this.count('overdue') : 0);
    if (awaitedCount === 0) this.end();
  }

  private queryNode(node: HostAndPort): void {
    const { context } = this;
    const key = formatAddress(node);
    if (this.queries.has(key)) return;
    const become = (state: Query['state']) => (): void => {
      query.state = state;
      this.advance();
    };
    const timers = [
      context.timers.after(Math.min(GRACE_MS, context.timeoutMs / 2), become('slow')),
      new Deadline(context.timers, context.timeoutMs, TLS_TURNS, become('overdue')),
    ];
    const query: Query = { node, state: 'awaited', timers };
    this.candidates.delete(key);
    this.queries.set(key, query);
    context.queryNode(node, (response) => {
      for (const timer of timers) timer.cancel();
      query.state = 'done';
      if (!isError(response)) this.handleResponse(node, response);
      else if (!this.hasEnded) this.refuse({ source: node, error: response });
      this.advance();
    });
  }

  private handleResponse(node: HostAndPort, views: readonly NodeView[]): void {
    const { context } = this;
    context.onResponse(node, views);
    if (this.hasEnded) return;
    const id = views.find(({ flags }) => flags.has('myself'))?.id ?? formatAddress(node);
    const addressOf = ({ address }: NodeView) => (address === null ? [] : context.toReachable(address));
    const peers = views
      .filter(({ flags }) => !flags.has('myself') && !flags.has('handshake'))
      .sort((a, b) => Math.sign(b.slots.length) - Math.sign(a.slots.length));
    this.responders.add(id);
    for (const peer of peers.filter((view) => !isSuspected(view)).flatMap(addressOf))
      if (!this.queries.has(formatAddress(peer))) this.candidates.set(formatAddress(peer), peer);
    if (reachesMajority(views)) {
      this.inMajority.add(id);
    } else if (this.inMajority.size === 0 && !this.hasQueriedSuspected) {
      this.hasQueriedSuspected = true;
      for (const peer of peers.filter(isSuspected).flatMap(addressOf).slice(0, MAX_SUSPECTED_NODES))
        this.queryNode(peer);
    }
  }

  private refuse(refusal: Refusal): void {
    this.refusals.push(refusal);
    this.context.onRefusal(refusal);
  }

  private end(): void {
    const queries = [...this.queries.values()];
    this.abort();
    for (const { node, state } of queries) {
      if (state !== 'done')
        this.refuse({ source: node, error: new ClientError('TIMEOUT', 'No answer within the timeout') });
    }
    this.context.onEnd(
      this.responders.size,
      this.refusals,
      queries.map(({ node }) => node),
    );
  }
}
