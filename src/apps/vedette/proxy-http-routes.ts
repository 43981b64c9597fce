/** The HTTP routes of `vedette proxy`: metrics and health. They are loaded only with --metrics-port. */
import { Scrape } from '../../operations/monitoring/web/metrics.js';
import { respond, type Route } from '../../operations/monitoring/web/http-server.js';
import type { HttpResponse } from '../../base/platform/http.js';
import type { Proxy } from '../../proxy/proxy.js';
import { LATENCY_BUCKETS_MS } from '../../proxy/latencies.js';

export function routesOf(proxy: Proxy): Route {
  return ({ pathname }) => {
    switch (pathname) {
      case '/live':
        return respond(200, 'alive\n');
      case '/ready':
        return proxy.isReady ? respond(200, 'ready\n') : respond(503, 'not ready\n');
      case '/metrics':
        return proxyMetrics(proxy);
      default:
        return respond(404, 'The proxy serves /live, /ready and /metrics.\n');
    }
  };
}

export function proxyMetrics({ counters, master, latencies }: Proxy): HttpResponse | Promise<HttpResponse> {
  const scrape = new Scrape();
  const add = (name: string, value: number, help: string): void =>
    scrape.add(`vedette_proxy_${name}`, help, value);
  add('has_master', master === null ? 0 : 1, 'Whether the proxy has a master.');
  add('connected_clients', counters.clients, 'Connected clients.');
  add('connections_received_total', counters.connections, 'Accepted client connections.');
  add('commands_total', counters.commands, 'Commands received from clients.');
  add('failovers_total', counters.failovers, 'Master changes.');
  add('pauses_total', counters.pauses, 'Periods without a master.');
  add('paused_seconds_total', counters.pausedMs / 1000, 'Total time without a master.');
  add('unknown_outcomes_total', counters.unknownOutcomes, 'Commands whose outcome is unknown.');
  add('expired_commands_total', counters.expiredCommands, 'Commands that timed out waiting for a master.');
  add('lost_writes_total', counters.lostWrites, 'Acknowledged writes that the next master lacks.');
  add('reply_mismatches_total', counters.replyMismatches, 'Replies that did not match their command.');
  let count = 0;
  const limits = [...LATENCY_BUCKETS_MS.map((ms) => String(ms / 1000)), '+Inf'];
  const points = limits.map((limit, index) => [limit, (count += latencies.counts[index])] as const);
  scrape.addDistribution('vedette_proxy_wait_seconds', 'Command latency, excluding blocking commands.', {
    type: 'histogram',
    points,
    sum: latencies.totalMs / 1000,
    count,
  });
  return scrape.response();
}
