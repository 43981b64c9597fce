/**
 * The monitor behind a member's dashboard. It starts at a request, stops when nobody has used it for a while, and keeps its history and
 * counters in between.
 */
import { HistoryCollector } from '../../../operations/monitoring/history/history-collector.js';
import type { Monitor } from '../../../operations/monitoring/live/monitor.js';
import { FailoverCounters } from '../../../operations/monitoring/web/failover-counters.js';
import { routesOf } from '../../../operations/monitoring/web/routes.js';
import type { Route } from '../../../operations/monitoring/web/http-server.js';
import type { Platform, Timer } from '../../../base/platform/platform.js';
import type { Report } from '../../../member/model/status-report.js';
import type { Service } from './service-status.js';

/**
 * The idle time after which the monitor stops. It is longer than the usual intervals of scrapes and health checks, because a first reading
 * waits for unreachable members.
 */
const UNWATCHED_MS = 90_000;

interface Running {
  readonly monitor: Monitor;
  readonly routes: Promise<Route>;
  stop(): void;
}

export class OnDemandMonitor {
  private readonly chronicle = new HistoryCollector();
  private readonly counters = new FailoverCounters();
  private running: Promise<Running> | null = null;
  private timer: Timer | null = null;

  constructor(
    private readonly platform: Pick<Platform, 'disk' | 'clock' | 'timers'>,
    private readonly service: Pick<Service, 'subscribe' | 'followReports' | 'otherReports' | 'report'>,
    private readonly showsKeys: () => boolean,
    private readonly create: (chronicle: HistoryCollector) => Monitor,
  ) {}

  readonly route: Route = async (url, method) => {
    const { monitor, routes } = await (this.running ??= this.start());
    this.timer?.cancel();
    this.timer = this.platform.timers.every(UNWATCHED_MS, () => {
      // Each open dashboard is a listener, and keeps the monitor running.
      if (monitor.listenerCount('status') === 0) this.stop();
    });
    return (await routes)(url, method);
  };

  stop(): void {
    void this.running?.then((running) => running.stop());
    this.running = null;
  }

  private async start(): Promise<Running> {
    const { service } = this;
    let unfollow: (() => void) | undefined;
    if (service.followReports !== undefined)
      await new Promise<void>((resolve) => (unfollow = service.followReports?.(resolve)));
    const monitor = this.create(this.chronicle);
    let shown = this.roles;
    const unsubscribe = service.subscribe(() => {
      const { roles } = this;
      if (roles !== shown) monitor.readAllSoon();
      shown = roles;
    });
    return {
      monitor,
      routes: monitor
        .start()
        .then(() => routesOf(this.platform, monitor, null, this.showsKeys, this.counters)),
      stop: () => {
        this.timer?.cancel();
        unsubscribe();
        unfollow?.();
        monitor.stop();
      },
    };
  }

  /** A summary of the members' roles. A change of roles is shown immediately, whereas rates wait for the monitor's next sample. */
  private get roles(): string {
    const { report, otherReports } = this.service;
    const rolesIn = (each: Report): unknown[] => [
      each.name,
      each.servers.map(({ isReady, view }) => [isReady, view?.master]),
    ];
    return [report ?? [], otherReports].flat().map(rolesIn).join();
  }
}
