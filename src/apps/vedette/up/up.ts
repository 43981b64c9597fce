/**
 * `vedette up`: runs a topology. On a terminal it prints the events and accepts keys. Without a terminal it runs until
 * a signal ends it. With --exec it runs a command against the topology and ends with the command's status.
 */
import type { Platform } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import type { Demonstration } from './demonstration.js';
import { meaningOf } from './durable-notes.js';
import { runCommand } from '../run-command.js';
import type { Screen } from '../screen.js';
import { onAskedToEnd } from '../signals.js';
import { EventPrinter } from './event-printer.js';
import { RunningCounter } from './running-counter.js';
import { tlsEnvironment, tlsField } from './tls-notes.js';
import { TopologyKeys } from './topology-keys.js';

export interface UpOptions {
  /** Describes the topology. */
  readonly summary: string;
  /** Starts the topology; only {@link up} closes it. */
  readonly start: () => Promise<Demonstration>;
  /** A shell command to run against the topology. */
  readonly command: string | undefined;
  /** Print every event, not only the main steps. */
  readonly isVerbose: boolean;
  /** On a terminal, run a counter through the proxy. */
  readonly hasCounter: boolean;
  /** Serve the live page, on this port or on the usual one; null: no page. */
  readonly page: { readonly port: number | undefined } | null;
}

/** @returns the exit status: that of the command, if there is one */
export async function up(
  platform: Platform,
  terminal: Terminal,
  screen: Screen,
  options: UpOptions,
): Promise<number> {
  const { command, summary } = options;
  const startMs = platform.clock.monotonicMs();
  // If the end is requested during the start, the start completes first, so that closing the topology ends every
  // process.
  let mustEnd = false;
  let end = (): void => undefined;
  const askedToEnd = new Promise<void>((resolve) => (end = resolve));
  const stopListening = onAskedToEnd(platform, () => {
    mustEnd = true;
    end();
  });
  if (command === undefined && !screen.isJson) screen.line(`Starting ${summary} ...`);
  try {
    const demonstration = await options.start();
    const tookMs = Math.round(platform.clock.monotonicMs() - startMs);
    const { topology } = demonstration;
    try {
      if (mustEnd) return 1;
      if (command === undefined) {
        return await show(platform, terminal, screen, options, demonstration, tookMs, askedToEnd);
      }
      const environment = { ...demonstration.environment(), ...tlsEnvironment(topology) };
      return await runCommand(platform, command, environment, topology.guard);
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
  screen: Screen,
  { summary, isVerbose, hasCounter, page: wanted }: UpOptions,
  demonstration: Demonstration,
  tookMs: number,
  askedToEnd: Promise<void>,
): Promise<number> {
  const { topology, observer, proxy } = demonstration;
  const printer = new EventPrinter(screen, observer, isVerbose, demonstration.publicAddresses);
  for (const member of topology.members) {
    member.on('exit', ({ code, signal }, timeMs) => {
      const how = signal === null ? `with status ${code}` : `by ${signal}`;
      observer.reportFault(member, 'exit', `process ended ${how}`, timeMs);
    });
    member.on('change', (change) =>
      observer.reportFault(member, change, change === 'restarted' ? `process ${member.pid}` : ''),
    );
  }
  const hasKeys = terminal.isInputTerminal && terminal.isOutputTerminal && !screen.isJson;
  const page =
    wanted && (await (await import('./up-page.js')).openPage(platform, demonstration, wanted.port));
  await observer.start();
  if (screen.isJson) {
    const { directory } = topology;
    screen.json({
      event: 'ready',
      tookMs,
      ...demonstration.readyFields(),
      ...tlsField(topology),
      page: page?.url,
      directory,
    });
  } else {
    const group = await demonstration.groupOf(demonstration.firstMaster);
    introduce(
      screen,
      demonstration,
      `Ready in ${tookMs} ms: ${summary}`,
      meaningOf(group),
      page?.url,
      hasKeys,
    );
  }
  const keys = hasKeys ? new TopologyKeys(terminal, screen, demonstration, printer) : null;
  const counter =
    hasKeys && hasCounter && proxy !== null
      ? new RunningCounter(platform, topology, proxy, {
          onState: (text) => screen.footer(text),
          onReport: (text) => observer.reportClient('counter', text),
        })
      : null;
  await Promise.race([askedToEnd, ...(keys === null ? [] : [keys.untilQuit()])]);
  counter?.stop();
  screen.footer('');
  keys?.stop();
  page?.close();
  observer.stop();
  for (const member of topology.members) member.removeAllListeners('exit');
  return 0;
}

function introduce(
  screen: Screen,
  demonstration: Demonstration,
  title: string,
  durability: string | null,
  pageUrl: string | undefined,
  hasKeys: boolean,
): void {
  const { bold, dim } = screen.colors;
  screen.line(bold(title));
  screen.line();
  if (durability !== null) screen.field('durable', durability);
  if (pageUrl !== undefined) screen.field('page', pageUrl);
  demonstration.introduce(screen);
  if (hasKeys) {
    screen.line();
    screen.line(dim('  k kill a master  p pause/resume it  r restart what is down  s status  q quit'));
  }
  screen.line();
}
