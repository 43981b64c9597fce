/** Stores the latency histogram that each sidecar sends with its requests, for tools that query a member about the load. */
import type { Clock } from '../../base/platform/platform.js';
import type { Proxy } from '../../proxy/proxy.js';
import type { ProxyLatencyCounts } from '../../proxy/latencies.js';
import { PEER_TIMEOUT_MS, PROXY_HEARTBEAT_MS } from '../timeouts.js';

const MAX_PROXIES = 10_000;

export function latenciesOf(id: string, proxy: Proxy | null): ProxyLatencyCounts | undefined {
  return proxy === null ? undefined : { id, counts: [...proxy.latencies.counts] };
}

export class ProxyLatencies {
  /** The most recently updated histogram comes last. */
  private readonly histograms = new Map<
    string,
    { readonly counts: readonly number[]; readonly atMs: number }
  >();

  constructor(
    private readonly clock: Clock,
    private readonly runId: string,
  ) {}

  record({ id, counts }: ProxyLatencyCounts): void {
    const { histograms } = this;
    histograms.delete(id);
    histograms.set(id, { counts, atMs: this.clock.monotonicMs() });
    if (histograms.size > MAX_PROXIES) histograms.delete(histograms.keys().next().value!);
  }

  all(localProxy: Proxy | null): ProxyLatencyCounts[] {
    const sinceMs = this.clock.monotonicMs() - PROXY_HEARTBEAT_MS - PEER_TIMEOUT_MS;
    const others = [...this.histograms].map(([id, { counts, atMs }]) =>
      atMs < sinceMs ? undefined : { id, counts },
    );
    return [latenciesOf(this.runId, localProxy), ...others].filter((waits) => waits !== undefined);
  }
}
