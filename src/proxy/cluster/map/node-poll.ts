/** Polls the nodes of a cluster for their views. Each node has at most one request in flight, so a node that hangs delays no other. */
import { isError } from '../../../base/platform/is-error.js';
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import type { NodeView } from '../../../client/cluster-nodes.js';
import { ClusterQuery } from '../../../client/cluster-query.js';
import { ReplyError } from '../../../client/reply.js';
import type { ProxyContext } from '../../context.js';

const TIMEOUT_MS = 1000;
/** Routine polls skip a node for this long after a failed connection, which is expensive with TLS. */
const RETRY_MS = 250;

type PollResult = Error | readonly NodeView[];

interface PolledNode {
  readonly query: ClusterQuery;
  isAwaited: boolean;
  failures: number;
  retryAtMs: number;
  /** The callbacks that wait for a request which has not been sent yet. */
  callbacks: ((response: PollResult) => void)[];
}

export class NodePoll {
  private readonly nodes = new Map<string, PolledNode>();

  constructor(
    private readonly context: ProxyContext,
    private readonly onResponse: (address: HostAndPort, response: PollResult) => void,
  ) {}

  /** @param callback called when a request sent after this call has succeeded or failed */
  request(address: HostAndPort, callback?: (response: PollResult) => void): void {
    const { platform, credentials } = this.context;
    const name = formatAddress(address);
    const node = this.nodes.getOrInsertComputed(name, () => ({
      query: new ClusterQuery(platform, address, credentials, TIMEOUT_MS),
      isAwaited: false,
      failures: 0,
      retryAtMs: 0,
      callbacks: [],
    }));
    if (callback !== undefined) node.callbacks.push(callback);
    if (node.isAwaited || (node.callbacks.length === 0 && platform.clock.monotonicMs() < node.retryAtMs))
      return;
    const callbacks = node.callbacks.splice(0);
    node.isAwaited = true;
    node.query.query((response) => {
      if (this.nodes.get(name) !== node) return;
      node.isAwaited = false;
      node.failures = isError(response) && !(response instanceof ReplyError) ? node.failures + 1 : 0;
      // The first failure is retried immediately, because a role change closes the connection once.
      node.retryAtMs = node.failures > 1 ? platform.clock.monotonicMs() + RETRY_MS : 0;
      this.onResponse(address, response);
      for (const each of callbacks) each(response);
      if (node.callbacks.length > 0) this.request(address);
    });
  }

  /** Drops the connection, so that the next request resolves the name again. */
  reconnect(address: HostAndPort): void {
    this.nodes.get(formatAddress(address))?.query.close();
  }

  /** Closes the idle connections to all other addresses. */
  keepOnly(addresses: readonly HostAndPort[]): void {
    const kept = new Set(addresses.map(formatAddress));
    for (const [name, { query, isAwaited, callbacks }] of this.nodes) {
      if (kept.has(name) || isAwaited || callbacks.length > 0) continue;
      this.nodes.delete(name);
      query.close();
    }
  }

  close(): void {
    const nodes = [...this.nodes.values()];
    this.nodes.clear();
    for (const { query } of nodes) query.close();
  }
}
