/** `vedette watch`: serves the page, the metrics and the health checks of a topology until it is asked to end. */
import { Monitor } from '../../monitoring/live/monitor.js';
import { routesOf } from '../../monitoring/web/routes.js';
import type { Screen } from '../screen.js';
import { untilAskedToEnd } from '../signals.js';
import { listenAs, type SiteFlags } from '../site-flags.js';
import type { Access } from '../target-flags.js';
import { printSummary } from './status-screen.js';

export async function watch(
  { machine, target, cli }: Access,
  screen: Screen,
  flags: SiteFlags,
  port: number,
): Promise<number> {
  const monitor = new Monitor(machine, target, cli);
  const ending = untilAskedToEnd(machine, () => undefined);
  try {
    await monitor.start();
    const site = await listenAs(machine, flags, port, routesOf(machine, monitor, null));
    screen.field('page', site.url);
    screen.field('metrics', `${site.url}metrics`);
    screen.field('health', `${site.url}health/failover`);
    let shown = '';
    const printChange = (): void => {
      if (monitor.status.summary !== shown) printSummary(screen, monitor.status);
      shown = monitor.status.summary;
    };
    printChange();
    monitor.on('status', printChange);
    await ending;
    site.close();
    return 0;
  } finally {
    monitor.stop();
  }
}
