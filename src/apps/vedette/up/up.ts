/**
 * `vedette up`: runs a topology. On a terminal it prints the events and accepts keyboard shortcuts. Without a terminal it runs until a
 * signal stops it. With --exec it runs a command against the topology and exits with the command's status.
 */
import type { Platform } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import type { TopologyPresenter } from './topology-presenter.js';
import { meaningOf } from './durability-explanations.js';
import { runCommand } from '../run-shell-command.js';
import type { OutputPrinter } from '../output-printer.js';
import { onTerminationSignal } from '../signals.js';
import { redirectedVariables } from '../exec-environment-variables.js';
import { EventPrinter } from './event-printer.js';
import { DemoCounter } from './demo-counter.js';
import { tlsField } from './tls-output.js';
import { KeyboardShortcuts } from './keyboard-shortcuts.js';
import type { ControlOptions, OpenControl } from './up-control.js';

const EXPOSURE_WARNING = 'Warning: other machines can connect, and the servers have no requirepass.';
const URL_NOTICE = 'REDIS_URL names another server, so the command gets the URL of this topology instead.';

export interface UpOptions {
  readonly summary: string;
  /** What `--demo` has switched on. */
  readonly demoNote?: string | undefined;
  /** Starts the topology; only {@link up} closes it. */
  readonly start: () => Promise<TopologyPresenter>;
  /** A shell command to run against the topology. */
  readonly command: string | undefined;
  /** Print every event, not only the main steps. */
  readonly isVerbose: boolean;
  /** On a terminal, run a counter through the proxy. */
  readonly hasCounter: boolean;
  /** Serve the live dashboard, on this port or on the default one; null for no dashboard. */
  readonly page: { readonly port: number | undefined } | null;
  readonly control: ControlOptions;
}

interface Running {
  readonly demonstration: TopologyPresenter;
  readonly site: OpenControl;
  readonly tookMs: number;
}

/** @returns the exit status: that of the command, if there is one */
export async function up(
  platform: Platform,
  terminal: Terminal,
  screen: OutputPrinter,
  options: UpOptions,
): Promise<number> {
  const { command, summary } = options;
  const startMs = platform.clock.monotonicMs();
  // If a stop is requested during the start, the start completes first, so that closing the topology stops every process.
  let mustStop = false;
  const { promise: stopRequested, resolve: end } = Promise.withResolvers<void>();
  const stopListening = onTerminationSignal(platform, () => {
    mustStop = true;
    end();
  });
  if (command === undefined && !screen.isJson) screen.line(`Starting ${summary} ...`);
  try {
    const demonstration = await options.start();
    const tookMs = Math.round(platform.clock.monotonicMs() - startMs);
    const { topology } = demonstration;
    try {
      if (mustStop) return 1;
      const { openControl } = await import('./up-control.js');
      const site = await openControl(platform, demonstration, options.control);
      try {
        if (options.control.isExposed && topology.password === undefined) screen.error(EXPOSURE_WARNING);
        if (command === undefined)
          return await show(
            platform,
            terminal,
            screen,
            options,
            { demonstration, site, tookMs },
            stopRequested,
          );
        await demonstration.observer.start();
        if (mustStop) return 1;
        const [inherited, topologyVariables] = [platform.processes.environment, demonstration.environment()];
        const environment = {
          ...redirectedVariables(inherited, topologyVariables),
          ...topologyVariables,
          ...site.variables,
        };
        if ((inherited.REDIS_URL || environment.REDIS_URL) !== environment.REDIS_URL)
          screen.error(URL_NOTICE);
        return await runCommand(platform, command, environment, topology.guard);
      } finally {
        site.close();
        // Waits for a running reset, which could start members after the topology is closed. The reset's caller gets its failure.
        await Promise.allSettled([site.control.runningReset]);
        demonstration.observer.stop();
      }
    } finally {
      await topology.close();
    }
  } finally {
    // The listener stays until the topology is closed, so that a second signal does not interrupt the cleanup.
    stopListening();
  }
}

async function show(
  platform: Platform,
  terminal: Terminal,
  screen: OutputPrinter,
  { summary, demoNote, isVerbose, hasCounter, page: wanted }: UpOptions,
  { demonstration, site, tookMs }: Running,
  stopRequested: Promise<void>,
): Promise<number> {
  const { topology, observer } = demonstration;
  const { control } = site;
  const printer = new EventPrinter(screen, observer, isVerbose, demonstration.publicAddresses);
  printer.follow(control);
  const hasKeys = terminal.isInputTerminal && terminal.isOutputTerminal && !screen.isJson;
  const page =
    wanted &&
    (await (await import('./up-dashboard.js')).openDashboard(platform, demonstration, control, wanted.port));
  await observer.start();
  if (screen.isJson) {
    const { directory } = topology;
    screen.json({
      event: 'ready',
      tookMs,
      ...demonstration.readyFields(),
      ...tlsField(topology),
      page: page?.url,
      control: { url: site.url, token: site.token },
      directory,
    });
  } else {
    const { firstMaster } = demonstration;
    const durability = meaningOf([firstMaster, ...(await control.roles.replicasOf(firstMaster))]);
    screen.line(screen.colors.bold(`Ready in ${tookMs} ms: ${summary}`));
    screen.line();
    if (demoNote !== undefined) screen.field('demo', demoNote);
    if (durability !== null) screen.field('durable', durability);
    if (page !== null) screen.field('page', page.url);
    demonstration.introduce(screen);
    explainFaults(screen, site, hasKeys);
  }
  const keys = hasKeys ? new KeyboardShortcuts(terminal, screen, demonstration, control, printer) : null;
  const startCounter = (): DemoCounter | null =>
    hasKeys && hasCounter && demonstration.proxy !== null
      ? new DemoCounter(platform, topology, demonstration.proxy, {
          onState: (text) => screen.footer(text),
          onReport: (text) => observer.reportClient('counter', text),
        })
      : null;
  let counter = startCounter();
  control.on('reset', () => {
    counter?.stop();
    counter = startCounter();
  });
  await Promise.race([stopRequested, ...(keys === null ? [] : [keys.untilQuit()])]);
  counter?.stop();
  screen.footer('');
  keys?.stop();
  page?.close();
  return 0;
}

function explainFaults(screen: OutputPrinter, { variables }: OpenControl, hasKeys: boolean): void {
  screen.line();
  screen.line('  For `vedette control` in another terminal:');
  for (const [name, value] of Object.entries(variables)) screen.line(`  export ${name}=${value}`);
  if (hasKeys) {
    screen.line();
    screen.line(
      screen.colors.dim('  k kill a master  p pause/resume it  r restart what is down  s status  q quit'),
    );
  }
  screen.line();
}
