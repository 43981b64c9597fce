/** Stores the latency histogram that each sidecar sends with its requests, for tools that query a member about the load. */
import type { Clock } from '../../base/platform/platform.js';
import type { Proxy } from '../../proxy/proxy.js';
import type { ProxyWaits } from '../../proxy/waits.js';
import { PEER_TIMEOUT_MS, PROXY_HEARTBEAT_MS } from '../times.js';

const MOST_PROXIES = 10_000;

export function waitsOf(id: string, proxy: Proxy | null): ProxyWaits | undefined {
  return proxy === null ? undefined : { id, counts: [...proxy.waits.counts] };
}

export class ProxyLatencies {
  /** The latency histogram of each sidecar, the most recently updated last. */
  private readonly heard = new Map<string, { readonly counts: readonly number[]; readonly atMs: number }>();

  constructor(
    private readonly clock: Clock,
    private readonly runId: string,
  ) {}

  take({ id, counts }: ProxyWaits): void {
    const { heard } = this;
    heard.delete(id);
    heard.set(id, { counts, atMs: this.clock.monotonicMs() });
    if (heard.size > MOST_PROXIES) heard.delete(heard.keys().next().value!);
  }

  all(own: Proxy | null): ProxyWaits[] {
    const sinceMs = this.clock.monotonicMs() - PROXY_HEARTBEAT_MS - PEER_TIMEOUT_MS;
    const others = [...this.heard].map(([id, { counts, atMs }]) =>
      atMs < sinceMs ? undefined : { id, counts },
    );
    return [waitsOf(this.runId, own), ...others].filter((waits) => waits !== undefined);
  }
}
