/**
 * The cluster nodes to ask, in order. Configured nodes are never removed. Discovered nodes are those of the newest
 * answer. A node that was asked moves to the end, so that all nodes are asked in turn.
 */
import { formatAddress, type HostAndPort } from './address.js';

export class NodeList {
  private readonly configured: ReadonlySet<string>;
  private readonly nodes: Map<string, HostAndPort>;

  constructor(configured: readonly HostAndPort[]) {
    this.nodes = new Map(configured.map((address) => [formatAddress(address), address]));
    this.configured = new Set(this.nodes.keys());
  }

  /** Returns a copy. */
  inOrder(): readonly HostAndPort[] {
    return [...this.nodes.values()];
  }

  moveToEnd(address: HostAndPort): void {
    const key = formatAddress(address);
    if (this.nodes.delete(key)) this.nodes.set(key, address);
  }

  /** @param reported the addresses of all nodes in one response */
  learn(reported: readonly HostAndPort[]): void {
    const keys = new Set(reported.map(formatAddress));
    for (const key of this.nodes.keys()) {
      if (!keys.has(key) && !this.configured.has(key)) this.nodes.delete(key);
    }
    for (const address of reported) {
      const key = formatAddress(address);
      if (!this.nodes.has(key)) this.nodes.set(key, address);
    }
  }
}
