/** The command-line options of `vedette compare`. */
import { InvalidArgumentError, Option, type Command } from 'commander';
import { maxOf } from '../../../base/platform/arrays.js';
import type { Platform } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import { LabError } from '../../topologies/errors.js';
import { canRelay } from '../../topologies/fault-network.js';
import { fittedTo } from '../../topologies/imported/engine-lines.js';
import {
  importConfiguration,
  type ConfigurationFiles,
} from '../../topologies/imported/imported-configuration.js';
import { addConfigOption, addSentinelConfigOptions, printNotes } from '../configuration-flags.js';
import { countFrom, ENGINE_NAMES, millisecondsFrom, type EngineName } from '../option-values.js';
import { Screen } from '../screen.js';
import { isGiven } from '../up/kept-options.js';
import { findEngines } from './engines.js';
import type { Limits } from './limits.js';
import {
  columnsOf,
  ELECTION_DELAYS,
  FAULTS,
  TOPOLOGIES,
  whySkipped,
  type CompareSettings,
  type ElectionDelay,
  type Fault,
  type NamedEngine,
  type TopologyName,
} from './settings.js';

export interface CompareFlags extends ConfigurationFiles, Limits {
  readonly fault: Fault;
  readonly trials: number;
  readonly downAfter: number;
  readonly rate: number;
  readonly clients: number;
  readonly engine: readonly EngineName[];
  readonly electionDelay?: readonly ElectionDelay[];
  readonly stockBin?: readonly string[];
  readonly out?: string;
  readonly json?: string;
  readonly from?: string;
  readonly durable?: true;
  readonly fast?: true;
  readonly guards?: true;
  readonly proxy?: true;
  readonly tls?: true;
  readonly exec?: string;
  readonly hold?: number;
  readonly topology?: readonly TopologyName[];
}

/** A trial of a program takes about half a minute. */
const PROGRAM_TRIALS = 3;
const DEFAULT_HOLD_MS = 15_000;

const FAULT_TEXTS: Readonly<Record<Fault, string>> = {
  kill: 'the master is killed, and started again after the failover',
  pause: 'the master is frozen, and resumed after the failover',
  restart: 'the master is killed and restarted immediately, without data',
  'partition-master': 'the master and half of the clients are cut off from the rest',
  'partition-client': 'half of the clients cannot reach the master',
  'split-brain': 'the master is cut off from the members, not from clients',
  jitter: 'packets are delayed at random, by less than the timeout',
  flap: 'the master is cut off repeatedly, for less than the timeout',
  'replica-kill': 'a replica is killed',
  'sentinel-kill': 'a sentinel and the master are killed together',
  manual: 'an operator requests a failover',
};

/** @param onStatus gets the exit status */
export function addCompareCommand(
  program: Command,
  platform: Platform,
  terminal: Terminal,
  onStatus: (status: number) => void,
): void {
  compareOptions(
    program.command('compare').description('measure the effects of a fault with Sentinel and in a cluster'),
  ).action(async (flags: CompareFlags, command: Command) => {
    // The module is loaded on demand, because the other commands do not need its libraries.
    const { compare, redraw } = await import('./compare.js');
    const screen = new Screen(terminal, platform, false);
    const outputs = { reportFile: flags.out, resultsFile: flags.json, limits: flags };
    if (flags.from !== undefined) return onStatus(redraw(platform, screen, flags.from, outputs));
    const settings = await completeSettings(platform, screen, flags, command);
    onStatus(await compare(platform, terminal, screen, settings, outputs));
  });
}

/** Adds the engines and the user's configuration to {@link settingsOf}. @throws LabError, RangeError */
async function completeSettings(
  platform: Platform,
  screen: Screen,
  flags: CompareFlags,
  command: Command,
): Promise<CompareSettings> {
  const hasProgram = flags.exec !== undefined;
  if (hasProgram && !canRelay(platform)) throw new LabError('NOT_SUPPORTED', '--exec needs Linux');
  const trials = hasProgram && !isGiven(command, 'trials') ? PROGRAM_TRIALS : flags.trials;
  const settings = { ...settingsOf({ ...flags, trials }), engines: await findEngines(platform, flags) };
  if (columnsOf(settings).every((column) => whySkipped(flags.fault, column, settings.program) !== null))
    throw new RangeError(`--fault ${flags.fault} does not apply to these topologies`);
  const imported = importConfiguration(platform, flags);
  if (imported === null) return settings;
  const engines: NamedEngine[] = [];
  for (const engine of settings.engines)
    engines.push({ ...engine, imported: await fittedTo(platform, engine.engine, imported) });
  printNotes(screen, [...new Set(engines.flatMap((engine) => engine.imported?.notes ?? []))]);
  if (isGiven(command, 'downAfter')) return { ...settings, engines };
  // A timeout that only one of the files has applies to both kinds, so that they can be compared.
  const downAfterMs = imported.master?.downAfterMs ?? imported.nodeTimeoutMs ?? flags.downAfter;
  const nodeTimeoutMs = imported.nodeTimeoutMs ?? downAfterMs;
  return { ...settings, engines, downAfterMs, ...(nodeTimeoutMs === downAfterMs ? {} : { nodeTimeoutMs }) };
}

function compareOptions(command: Command): Command {
  return addSentinelConfigOptions(addConfigOption(command))
    .addOption(
      new Option(
        '--exec <command>',
        'your program as the client, with the addresses in its environment',
      ).conflicts(['rate', 'clients', 'from']),
    )
    .option(
      '--hold <time>',
      'with --exec: how long the fault lasts after the failover while the program cannot write (default: 15s)',
      millisecondsFrom(0),
    )
    .option('--topology <names>', `only some of ${TOPOLOGIES.join(', ')}`, topologyNames)
    .option(
      '--max-pause <time>',
      'exit with 2 if a trial has a longer time without writes',
      millisecondsFrom(0),
    )
    .option('--max-failed <count>', 'exit with 2 if more operations fail in a trial', countFrom(0))
    .option('--max-lost <count>', 'exit with 2 if a trial loses more acknowledged writes', countFrom(0))
    .option('--fault <name>', 'one of the faults below', faultName, 'kill')
    .option('--trials <count>', 'trials of each kind; 3 with --exec', countFrom(1), 10)
    .option(
      '--down-after <time>',
      'down-after-milliseconds, and cluster-node-timeout',
      millisecondsFrom(1),
      1000,
    )
    .option('--rate <ops>', 'operations per second, on a fixed schedule', countFrom(1), 500)
    .option('--clients <count>', 'clients that share these operations', countFrom(2), 10)
    .option(
      '--engine <names>',
      'one or more of vedette, stock, redis and valkey, such as vedette,stock',
      engineNames,
      ['vedette'],
    )
    .option(
      '--election-delay <names>',
      "the election delay of Vedette's cluster: standard, fast, or standard,fast (default: both; standard with --durable or --exec)",
      electionDelayNames,
    )
    .option('--durable', 'compare plain and durable mode: lost writes, stale reads, and the cost')
    .option('--fast', 'also measure Vedette with down-when-refused, as in `vedette up --fast`')
    .option('--guards', "keep Vedette's data-loss guards on, instead of losing data where Redis does")
    .option('--proxy', 'also measure clients behind a proxy, and count commands that ran twice')
    .option('--tls', 'use TLS for all connections')
    .option(
      '--stock-bin <directory>',
      'directory of the Redis or Valkey executables, if not on the PATH; may be repeated',
      (directory, earlier: readonly string[] = []) => [...earlier, directory],
    )
    .option('--out <file>', 'write the report as a single HTML file')
    .option('--json <file>', 'write the results as JSON')
    .option('--from <file>', 'run no trials; report results that --json wrote')
    .addHelpText('after', faultsHelp());
}

function faultsHelp(): string {
  const width = maxOf(FAULTS.map(({ length }) => length));
  return ['', 'Faults:', ...FAULTS.map((name) => `  ${name.padEnd(width)}  ${FAULT_TEXTS[name]}`)].join('\n');
}

/** @throws RangeError for options that contradict each other */
export function settingsOf(flags: CompareFlags): Omit<CompareSettings, 'engines'> {
  const comparesDurability = flags.durable ?? false;
  if (comparesDurability && flags.engine.some((name) => name !== 'vedette')) {
    throw new RangeError(
      '--durable compares two modes of Vedette: stock Redis has only one. Leave out --engine',
    );
  }
  if (flags.fast === true && !flags.engine.includes('vedette'))
    throw new RangeError('Stock Redis has no down-when-refused. Add vedette to --engine');
  if (flags.guards === true && !flags.engine.includes('vedette'))
    throw new RangeError('Stock Redis has no data-loss guards. Add vedette to --engine');
  const { exec: command, hold: holdMs = DEFAULT_HOLD_MS, topology, masterName } = flags;
  if (command !== undefined && flags.tls === true)
    throw new RangeError('--exec cannot observe encrypted connections. Leave out --tls');
  const hasProxy = flags.proxy === true || topology?.some((name) => name.endsWith('proxy')) === true;
  return {
    fault: flags.fault,
    trials: flags.trials,
    downAfterMs: flags.downAfter,
    rate: flags.rate,
    clients: flags.clients,
    electionDelays: electionDelaysOf(flags),
    comparesDurability,
    variants: [
      ...(flags.fast === true ? (['early'] as const) : []),
      ...(hasProxy ? (['proxied'] as const) : []),
    ],
    hasTls: flags.tls ?? false,
    ...(flags.guards === true ? { hasGuards: true } : {}),
    ...(topology === undefined ? {} : { topologies: topology }),
    ...(masterName === undefined ? {} : { masterName }),
    ...(command === undefined ? {} : { program: { command, holdMs } }),
  };
}

function electionDelaysOf({ electionDelay, engine, durable, exec }: CompareFlags): readonly ElectionDelay[] {
  if (electionDelay === undefined)
    return durable === true || exec !== undefined ? ['standard'] : ELECTION_DELAYS;
  if (electionDelay.includes('fast') && !engine.includes('vedette')) {
    throw new RangeError('Stock Redis has no fast election. Add vedette to --engine');
  }
  if (durable === true && electionDelay.length > 1) {
    throw new RangeError(
      '--durable compares two modes with the same election delay. Choose standard or fast',
    );
  }
  return electionDelay;
}

function faultName(text: string): Fault {
  const fault = FAULTS.find((name) => name === text);
  if (fault === undefined) throw new InvalidArgumentError(`It must be one of ${FAULTS.join(', ')}.`);
  return fault;
}

function topologyNames(text: string): TopologyName[] {
  const names = new Set(text.split(','));
  const known = TOPOLOGIES.filter((name) => names.has(name));
  if (known.length < names.size)
    throw new InvalidArgumentError(`It must be one or more of ${TOPOLOGIES.join(', ')}.`);
  return known;
}

function engineNames(text: string): EngineName[] {
  return [...new Set(text.split(','))].map((name) => {
    const known = ENGINE_NAMES.find((each) => each === name);
    if (known !== undefined) return known;
    throw new InvalidArgumentError('It must be vedette, stock or a list such as vedette,redis,valkey.');
  });
}

function electionDelayNames(text: string): ElectionDelay[] {
  const names = new Set(text.split(','));
  const delays = ELECTION_DELAYS.filter((name) => names.has(name));
  if (delays.length < names.size)
    throw new InvalidArgumentError('It must be standard, fast or standard,fast.');
  return delays;
}
