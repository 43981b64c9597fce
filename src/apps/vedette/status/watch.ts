/** `vedette watch`: serves the dashboard, the metrics and the health checks of a topology until it gets a termination signal. */
import { Monitor } from '../../../operations/monitoring/live/monitor.js';
import { routesOf } from '../../../operations/monitoring/web/routes.js';
import type { OutputPrinter } from '../output-printer.js';
import { untilTerminationSignal } from '../signals.js';
import { listenForHttp, type HttpFlags } from '../http-flags.js';
import type { Access } from '../target-flags.js';
import { printHeadline } from './status-screen.js';
import { utcOffsetOf } from './status.js';

export interface WatchFlags extends HttpFlags {
  readonly port: number;
  readonly showKeys?: true;
}

export async function watch(access: Access, screen: OutputPrinter, flags: WatchFlags): Promise<number> {
  const { machine, target, cli } = access;
  const monitor = new Monitor(machine, target, cli);
  const ending = untilTerminationSignal(machine, () => undefined);
  try {
    await monitor.start();
    const route = routesOf(machine, monitor, null, () => flags.showKeys === true);
    const site = await listenForHttp(machine, flags, flags.port, route);
    screen.field('page', site.url);
    screen.field('metrics', `${site.url}metrics`);
    screen.field('health', `${site.url}health/failover`);
    let shown = '';
    const printChange = (): void => {
      const { health, outlook, causes } = monitor.status;
      const state = [health, outlook, causes.at(0)?.title].join();
      if (state !== shown) printHeadline(screen, monitor.status, utcOffsetOf(access));
      shown = state;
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
