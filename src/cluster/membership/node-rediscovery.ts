/**
 * Looks for an unresponsive node by its host name, because it may have restarted at another address. A node that has moved normally
 * notifies the others itself, but cannot if they have all moved too.
 *
 * A name may be outdated, or lead to a load balancer. So it is probed on a separate link, and the view changes only when the node responds
 * there with its id.
 */
import { isNumericAddress } from '../../base/platform/ip-address.js';
import type { Bus } from '../bus/bus.js';
import type { BusLink } from '../bus/link.js';
import type { NodeContext } from '../node-context.js';
import type { NodeSuspicions } from '../failure-detection/node-suspicions.js';
import { KnownNode } from '../view/node.js';

/** The search starts when a PING has been pending for this long. The backoff doubles after each attempt. */
const INITIAL_BACKOFF_MS = 250;
const MAX_BACKOFF_MS = 2000;
/** The timeout for the DNS lookup and the connection. An outdated address often does not respond at all. */
const CONNECT_TIMEOUT_MS = 2000;

interface Search {
  /** A placeholder node for the probe link, which is not part of the view. Null between two attempts. */
  probe: KnownNode | null;
  backoffMs: number;
  nextMs: number;
}

/** The name by which a node can be found; empty if it has none. `cluster-announce-ip` may be a name too. */
export function nameOf({ host, hostname }: KnownNode): string {
  return host === '' || isNumericAddress(host) ? hostname : host;
}

export class NodeRediscovery {
  private readonly searches = new Map<KnownNode, Search>();

  constructor(
    private readonly context: NodeContext,
    private readonly bus: Bus,
    private readonly suspicions: NodeSuspicions,
  ) {}

  /** The node that a probe link is looking for; null for any other link. */
  targetOf({ node }: BusLink): KnownNode | null {
    if (node?.membership !== 'probe') return null;
    for (const [sought, { probe }] of this.searches) if (probe === node) return sought;
    return null;
  }

  /**
   * Whether a probe has reached an address that already has a link. The probe is then dropped, because it would replace that link at the
   * other end.
   */
  isRedundantProbe({ node: probe, remoteAddress }: BusLink): boolean {
    if (probe?.membership !== 'probe') return false;
    for (const node of this.context.view.nodes) {
      const link = this.bus.linkTo(node);
      if (
        link?.isConnected === true &&
        link.remoteAddress === remoteAddress &&
        node.busPort === probe.busPort
      )
        return true;
    }
    return false;
  }

  /** Returns the next deadline. */
  runDue(nowMs: number): number {
    const { view } = this.context;
    for (const [node, search] of this.searches) {
      if (this.isMissing(node) && view.find(node.id) === node) continue;
      this.endAttempt(search, nowMs);
      this.searches.delete(node);
    }
    let nextMs = Infinity;
    for (const node of view.nodes)
      if (this.isMissing(node)) nextMs = Math.min(nextMs, this.search(node, nowMs));
    return nextMs;
  }

  private isMissing(node: KnownNode): boolean {
    const isMember = node.membership === 'member' && node !== this.context.view.myself;
    return isMember && (node.pingSentMs !== 0 || node.hasNoAddress) && nameOf(node) !== '';
  }

  private search(node: KnownNode, nowMs: number): number {
    // The regular link to an announced name resolves the name by itself.
    if (node.host === nameOf(node) && !node.hasNoAddress) return Infinity;
    const search = this.searches.get(node) ?? {
      probe: null,
      backoffMs: INITIAL_BACKOFF_MS,
      nextMs: nowMs + INITIAL_BACKOFF_MS,
    };
    this.searches.set(node, search);
    if (search.probe === null && nowMs >= search.nextMs) search.probe = this.connect(node, nowMs);
    const { probe } = search;
    if (probe === null) return search.nextMs;
    const responseTimeoutMs = this.bus.isConnectedTo(probe) ? this.context.nodeTimeoutMs : 0;
    const endMs = probe.createdAtMs + CONNECT_TIMEOUT_MS + responseTimeoutMs;
    if (probe.isLinked && nowMs < endMs) return endMs;
    this.endAttempt(search, nowMs);
    return search.nextMs;
  }

  private connect(node: KnownNode, nowMs: number): KnownNode {
    const { id, shardId, port } = node;
    // Redis and earlier releases save no ports for a node without an address.
    const busPort = node.busPort || this.context.view.myself.busPort;
    const probe = new KnownNode({ id, shardId, host: nameOf(node), port, busPort }, nowMs);
    probe.membership = 'probe';
    this.bus.connect(probe);
    return probe;
  }

  private endAttempt(search: Search, nowMs: number): void {
    const { probe } = search;
    if (probe === null) return;
    this.bus.drop(probe);
    probe.pingSentMs = 0;
    this.suspicions.forget(probe);
    search.probe = null;
    search.nextMs = nowMs + search.backoffMs;
    search.backoffMs = Math.min(2 * search.backoffMs, MAX_BACKOFF_MS);
  }
}
