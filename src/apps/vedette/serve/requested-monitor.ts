/** The monitor of a member's page. It runs from a request until nobody has looked for a while, and keeps its history and counts meanwhile. */
import { Chronicle } from '../../../operations/monitoring/history/chronicle.js';
import type { Monitor } from '../../../operations/monitoring/live/monitor.js';
import { FailoverCounters } from '../../../operations/monitoring/web/failover-counters.js';
import { routesOf } from '../../../operations/monitoring/web/routes.js';
import type { Route } from '../../../operations/monitoring/web/site.js';
import type { Platform, Timer } from '../../../base/platform/platform.js';

/** Longer than the usual intervals of scrapes and health checks, because a first reading waits for silent members. */
const UNWATCHED_MS = 90_000;

export class RequestedMonitor {
  private readonly chronicle = new Chronicle();
  private readonly counters = new FailoverCounters();
  private running: { readonly monitor: Monitor; readonly routes: Promise<Route> } | null = null;
  private timer: Timer | null = null;

  constructor(
    private readonly platform: Pick<Platform, 'disk' | 'clock' | 'timers'>,
    private readonly showsKeys: () => boolean,
    private readonly create: (chronicle: Chronicle) => Monitor,
  ) {}

  readonly route: Route = async (url, method) => {
    const { monitor, routes } = (this.running ??= this.start());
    this.timer?.cancel();
    this.timer = this.platform.timers.every(UNWATCHED_MS, () => {
      // Each open page listens.
      if (monitor.listenerCount('status') === 0) this.stop();
    });
    return (await routes)(url, method);
  };

  stop(): void {
    this.timer?.cancel();
    this.running?.monitor.stop();
    this.running = null;
  }

  private start(): NonNullable<RequestedMonitor['running']> {
    const monitor = this.create(this.chronicle);
    return {
      monitor,
      routes: monitor
        .start()
        .then(() => routesOf(this.platform, monitor, null, this.showsKeys, this.counters)),
    };
  }
}
