/** The HTTP routes of `vedette watch`: the dashboard with its event stream, JSON, metrics and health checks. */
import type { EventEmitter } from 'eventemitter3';
import type { Platform } from '../../../base/platform/platform.js';
import type { Monitor } from '../live/monitor.js';
import { WorkloadReader } from '../load/workload-reader.js';
import { nameOfServer, type Status } from '../model/status.js';
import { pageFilePath } from '../dashboard-files.js';
import { scrapeCommands } from './command-metrics.js';
import { FailoverCounters } from './failover-counters.js';
import { healthOf } from './health.js';
import type { LabState } from './dashboard-messages.js';
import { scrapeTopology } from './metrics.js';
import { respond, type Route } from './http-server.js';

/** The fault buttons of the dashboard. Only `vedette up` has them. */
export interface Lab extends EventEmitter<{ change: [] }> {
  readonly state: LabState;
  /** Resolves to the reason why the action is not possible, or to null when it is done. */
  act(action: string, member: string): Promise<string | null>;
}

const SHOWN_FAILOVERS = 20;
const FILES: ReadonlyMap<string, readonly [file: () => string, type: string]> = new Map([
  ['/', [() => pageFilePath('index.html'), 'text/html']],
  ['/page.css', [() => pageFilePath('page.css'), 'text/css']],
  ['/page.js', [() => pageFilePath('page.js'), 'text/javascript']],
  ['/chart.js', [() => pageFilePath('chart.js'), 'text/javascript']],
]);

/** @param showsKeys whether everyone with access to the site may see keys and arguments */
export function routesOf(
  { disk, clock, timers }: Pick<Platform, 'disk' | 'clock' | 'timers'>,
  monitor: Monitor,
  lab: Lab | null,
  showsKeys: () => boolean,
  counters = new FailoverCounters(),
): Route {
  const load = new WorkloadReader({ clock, timers }, monitor, showsKeys);
  const count = (): void => counters.update(monitor.failovers, clock.monotonicMs());
  count();
  monitor.on('failovers', count);
  return async ({ pathname: path, searchParams: query }, method) => {
    if (method === 'POST' && lab !== null && path.startsWith('/lab/')) {
      const problem = await lab.act(path.slice('/lab/'.length), query.get('member') ?? '');
      return respond(problem === null ? 200 : 409, problem ?? 'OK');
    }
    if (method === 'POST' && path === '/largest-keys') {
      const search = load.searchKeys();
      return search === null
        ? respond(403, 'This dashboard does not show keys. See --show-keys.\n')
        : respond(202, JSON.stringify(search.result), 'application/json');
    }
    // HAProxy checks with OPTIONS.
    if (!['GET', 'HEAD', 'OPTIONS'].includes(method)) return respond(405, 'This dashboard is read-only.\n');
    if (path.startsWith('/health/')) {
      const [status, reason] = healthOf(monitor.status, path.slice('/health/'.length), query);
      return respond(status, `${reason}\n`);
    }
    if (path === '/metrics') {
      const isExported = serversOf(monitor.status, query.get('member'));
      const scrape = scrapeTopology(monitor.status, monitor.survey.readings, isExported);
      for (const metric of counters.metricsAt(clock.monotonicMs())) scrape.registry.registerMetric(metric);
      await scrapeCommands(scrape, monitor, isExported);
      return scrape.response();
    }
    if (path === '/status.json') return respond(200, JSON.stringify(monitor.status), 'application/json');
    if (path === '/load.json') return respond(200, JSON.stringify(await load.read()), 'application/json');
    if (path === '/history.json')
      return respond(200, JSON.stringify({ failovers: monitor.failovers }), 'application/json');
    if (path === '/events') {
      const response = respond(200, (write) => stream(write, monitor, lab), 'text/event-stream');
      // Without this header nginx holds the events back until its buffer is full.
      return { ...response, headers: { ...response.headers, 'x-accel-buffering': 'no' } };
    }
    const [file, type] = FILES.get(path) ?? [];
    return file === undefined
      ? respond(404, 'No such page.\n')
      : respond(200, disk.readFileSync(file()), `${type}; charset=utf-8`);
  };
}

/** Selects the data servers of one member by their addresses, or all instances if none is named. */
function serversOf(status: Status, member: string | null): (address: string) => boolean {
  if (member === null) return () => true;
  // A member's name has its port only if the ports of the members differ.
  const isNamed = (name: string): boolean =>
    [name, `${name}:6379`].some((each) => each === member || each === `${member}:6379`);
  const onMachine = (status.served ?? []).flatMap(({ name, machine, addresses }) =>
    isNamed(machine ?? name) ? addresses : [],
  );
  const own = status.members.filter(
    ({ address, role }) =>
      role !== 'sentinel' && (onMachine.includes(address) || nameOfServer(status, address) === member),
  );
  return (address) => own.some((server) => server.address === address);
}

function stream(write: (text: string) => void, monitor: Monitor, lab: Lab | null): () => void {
  const send = (event: string, value: unknown): void =>
    write(`event: ${event}\ndata: ${JSON.stringify(value)}\n\n`);
  const onStatus = (): void => send('status', monitor.status);
  const onFailovers = (): void => send('failovers', monitor.failovers.slice(-SHOWN_FAILOVERS));
  const onLab = (): void => send('lab', lab?.state ?? null);
  for (const sendFirst of [onStatus, onFailovers, onLab]) sendFirst();
  monitor.on('status', onStatus).on('failovers', onFailovers);
  lab?.on('change', onLab);
  return () => {
    monitor.off('status', onStatus).off('failovers', onFailovers);
    lab?.off('change', onLab);
  };
}
