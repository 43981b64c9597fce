/** The command-line options of `vedette compare`. */
import { InvalidArgumentError, Option, type Command } from 'commander';
import type { Platform } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import { adaptToEngine } from '../../topologies/imported/engine-compatibility.js';
import {
  importConfiguration,
  type ConfigurationFiles,
} from '../../topologies/imported/imported-configuration.js';
import { addConfigOption, addSentinelConfigOptions } from '../configuration-flags.js';
import { countFrom, ENGINE_NAMES, millisecondsFrom } from '../option-values.js';
import { OutputPrinter } from '../output-printer.js';
import { MIN_DOWN_AFTER_MS } from '../serve/serve-command.js';
import { formatTable } from '../text-layout.js';
import { commandLineOf } from './command-line-format.js';
import { findEngines, type EngineFlags } from './engines.js';
import type { Outputs } from './outputs.js';
import {
  ELECTION_DELAYS,
  FAULT_TEXTS,
  FAULTS,
  STANDARD_FAULTS,
  TELLING_FAULTS,
  TOPOLOGIES,
  type CompareSettings,
  type ElectionDelay,
  type Fault,
  type Limits,
  type NamedEngine,
  type TopologyName,
} from './settings.js';

export interface CompareFlags extends ConfigurationFiles, EngineFlags, Limits, Outputs {
  readonly fault?: readonly Fault[];
  readonly trials?: number;
  readonly downAfter?: number;
  readonly rate: number;
  readonly clients: number;
  readonly electionDelay?: readonly ElectionDelay[];
  readonly from?: string;
  readonly durable?: true;
  readonly fast?: true;
  readonly guards?: true;
  readonly proxy?: true;
  readonly tls?: true;
  readonly verbose?: true;
  readonly exec?: string;
  readonly check?: string;
  readonly hold?: number;
  readonly topology?: readonly TopologyName[];
}

const DEFAULT_TRIALS = { builtIn: 10, program: 3, tellingFaults: 2, severalFaults: 1 };
const DEFAULT_DOWN_AFTER_MS = 1000;
const DEFAULT_HOLD_MS = 15_000;
const LIMITS = ['maxPause', 'maxFailed', 'maxLost', 'maxRepeated'] as const;
/** The options that have an effect with `--from`. */
const OF_REPORTS = [...LIMITS, 'verbose', 'out', 'markdown', 'junit', 'json'];

export function addCompareCommand(
  program: Command,
  platform: Platform,
  terminal: Terminal,
  onStatus: (status: number) => void,
): void {
  compareOptions(
    program
      .command('compare')
      .description('compare Sentinel, Cluster and `vedette serve` in failovers, or test a service'),
  ).action(async (flags: CompareFlags) => {
    // The module is loaded on demand, because the other commands do not need its libraries.
    const { compare, redraw } = await import('./compare.js');
    const screen = new OutputPrinter(terminal, platform, false);
    const request = {
      outputs: flags,
      isVerbose: flags.verbose ?? false,
      limits: Object.fromEntries(
        LIMITS.flatMap((name) => (flags[name] === undefined ? [] : [[name, flags[name]]])),
      ),
      commandLine: commandLineOf(['vedette', ...program.args]),
    };
    if (flags.from !== undefined) return onStatus(redraw(platform, screen, flags.from, request));
    onStatus(await compare(platform, terminal, screen, await completeSettings(platform, flags), request));
  });
}

/** Adds the engines and the user's configuration to {@link settingsOf}. @throws LabError, RangeError */
export async function completeSettings(platform: Platform, flags: CompareFlags): Promise<CompareSettings> {
  const settings = { ...settingsOf(flags), engines: await findEngines(platform, flags) };
  const imported = importConfiguration(platform, flags);
  if (imported === null) return settings;
  const engines: NamedEngine[] = [];
  for (const engine of settings.engines)
    engines.push({ ...engine, imported: await adaptToEngine(platform, engine.engine, imported) });
  if (settings.overridesTimeouts) return { ...settings, engines };
  // A timeout that only one of the files sets applies to both Sentinel and Cluster, so that they can be compared.
  const downAfterMs = imported.master?.downAfterMs ?? imported.nodeTimeoutMs ?? settings.downAfterMs;
  const nodeTimeoutMs = imported.nodeTimeoutMs ?? downAfterMs;
  return { ...settings, engines, downAfterMs, ...(nodeTimeoutMs === downAfterMs ? {} : { nodeTimeoutMs }) };
}

function compareOptions(command: Command): Command {
  addSentinelConfigOptions(addConfigOption(command))
    .addOption(
      new Option(
        '--exec <command>',
        'your program as the client, with the addresses in its environment',
      ).conflicts(['rate', 'clients']),
    )
    .option(
      '--hold <time>',
      'with --exec: the time that each connection gets to follow a failover (default: 15s)',
      millisecondsFrom(0),
    )
    .option('--check <command>', 'runs after each trial against the surviving data, and must exit with 0')
    .option(
      '--fault <names>',
      'one or more of the faults below, or standard (default: kill, restart and partition-master; standard with --exec; kill with --topology)',
      adding(faultNames),
    )
    .option(
      '--topology <names>',
      `one or more of ${TOPOLOGIES.join(', ')} (default: Vedette's Sentinel and Cluster, and serve; with --exec, those without a proxy)`,
      adding((text) => inOrder(TOPOLOGIES, text)),
    )
    .option(
      '--max-pause <time>',
      'a trial fails with a longer time without writes (default: twice the timeout, plus 5s)',
      millisecondsFrom(0),
    )
    .option(
      '--max-failed <count>',
      'a trial fails with more failed operations (default: no limit)',
      countFrom(0),
    )
    .option(
      '--max-lost <count>',
      'a trial fails if it loses more acknowledged writes (default: 0)',
      countFrom(0),
    )
    .option('--max-repeated <count>', 'a trial fails if more writes run twice (default: 0)', countFrom(0))
    .option(
      '--trials <count>',
      'trials for each fault and topology (default: 2 with the default faults, 1 with several others, 3 with --exec, otherwise 10)',
      countFrom(1),
    )
    .option(
      '--down-after <time>',
      'down-after-milliseconds, and cluster-node-timeout (default: as in your files, or 1s)',
      millisecondsFrom(1),
    )
    .option('--rate <ops>', 'operations per second, on a fixed schedule', countFrom(1), 500)
    .option('--clients <count>', 'clients that share these operations', countFrom(2), 10)
    .option(
      '--engine <names>',
      'one or more of vedette, stock, redis and valkey, such as vedette,stock',
      (text) => namesIn(text, ENGINE_NAMES),
      ['vedette'],
    )
    .option(
      '--election-delay <names>',
      "the election delay of Vedette's cluster: standard, fast, or standard,fast (default: as shipped; standard in a stand-in for Redis)",
      (text) => inOrder(ELECTION_DELAYS, text),
    )
    .option('--durable', 'compare plain and durable mode: lost writes, stale reads, and the cost')
    .option('--fast', 'also measure Vedette with down-when-refused, as in `vedette up --fast`')
    .option('--guards', "keep Vedette's data-loss guards on in all topologies")
    .option('--proxy', 'also measure clients behind a proxy')
    .option('--tls', 'use TLS for all connections')
    .option(
      '--stock-bin <directory>',
      'directory of the Redis or Valkey executables, if not on the PATH; may be repeated',
      (directory, earlier: readonly string[] = []) => [...earlier, directory],
    )
    .option('--verbose', 'also print the phases of the failovers, all other figures, and the setup')
    .option('--out <file>', 'write the report as a single HTML file')
    .option('--markdown <file>', "write the report as Markdown, for a CI job's summary")
    .option('--junit <file>', 'write the scorecard as JUnit XML')
    .option('--json <file>', 'write the results as JSON');
  const ofTrials = command.options
    .map((each) => each.attributeName())
    .filter((name) => !OF_REPORTS.includes(name));
  return command
    .addOption(
      new Option('--from <file>', 'run no trials; report results that --json wrote').conflicts(ofTrials),
    )
    .addHelpText('after', faultsHelp());
}

function faultsHelp(): string {
  const rows = [...FAULTS.map((name) => [name, FAULT_TEXTS[name]]), ['standard', STANDARD_FAULTS.join(', ')]];
  return ['', 'Faults:', ...formatTable(rows).map((line) => `  ${line}`)].join('\n');
}

/** @throws RangeError for options that contradict each other */
export function settingsOf(flags: CompareFlags): Omit<CompareSettings, 'engines'> {
  const { exec: command, hold: holdMs = DEFAULT_HOLD_MS, topology, masterName, electionDelay } = flags;
  const isStockOnly = !flags.engine.includes('vedette');
  const ownTopology = topology?.find((name) => name === 'serve' || name.startsWith('guarded'));
  const canServe = (flags.downAfter ?? Infinity) >= MIN_DOWN_AFTER_MS;
  const lacks = (feature: string): string => `Stock Redis has no ${feature}. Add vedette to --engine`;
  const conflicts: [applies: boolean | undefined, message: string][] = [
    [
      flags.durable && flags.engine.some((name) => name !== 'vedette'),
      '--durable compares two modes of Vedette: stock Redis has only one. Leave out --engine',
    ],
    [
      flags.durable && electionDelay?.length === 2,
      '--durable compares two modes with the same election delay. Choose standard or fast',
    ],
    [isStockOnly && flags.fast, lacks('down-when-refused')],
    [isStockOnly && flags.guards, lacks('data-loss guards')],
    [isStockOnly && electionDelay?.includes('fast'), lacks('fast election')],
    [isStockOnly && ownTopology !== undefined, lacks(`topology ${ownTopology}`)],
    [command !== undefined && flags.tls, '--exec cannot observe encrypted connections. Leave out --tls'],
    [
      !canServe && topology?.includes('serve'),
      `vedette serve needs a --down-after of at least ${MIN_DOWN_AFTER_MS}ms`,
    ],
  ];
  for (const [applies, message] of conflicts) if (applies) throw new RangeError(message);
  const hasShippedDefaults = command === undefined && topology === undefined;
  const faults =
    flags.fault ??
    (hasShippedDefaults ? TELLING_FAULTS : topology === undefined ? STANDARD_FAULTS : ['kill']);
  const hasSeveral = faults.length > 1;
  const isTest = [command, flags.check, ...LIMITS.map((name) => flags[name])].some(
    (each) => each !== undefined,
  );
  const trials = DEFAULT_TRIALS[hasSeveral ? 'severalFaults' : command === undefined ? 'builtIn' : 'program'];
  return {
    faults,
    trials: flags.trials ?? (faults === TELLING_FAULTS ? DEFAULT_TRIALS.tellingFaults : trials),
    downAfterMs: flags.downAfter ?? DEFAULT_DOWN_AFTER_MS,
    overridesTimeouts: flags.downAfter !== undefined,
    rate: flags.rate,
    clients: flags.clients,
    hasShippedDefaults,
    electionDelays: electionDelay,
    comparesDurability: flags.durable ?? false,
    hasEarlyColumns: flags.fast ?? false,
    tls: flags.tls ?? false,
    topologies: topology ?? [
      'sentinel',
      'cluster',
      ...(flags.proxy ? (['proxy', 'cluster-proxy'] as const) : []),
      ...(hasShippedDefaults || flags.durable || flags.guards
        ? []
        : (['guarded-sentinel', 'guarded-cluster'] as const)),
      ...(flags.durable || flags.tls || !canServe ? [] : (['serve'] as const)),
    ],
    // Only a measurement saves this time, because a verdict must not depend on the other faults of the run.
    waitsForRejoin: isTest || !hasSeveral,
    guards: flags.guards,
    masterName,
    check: flags.check,
    ...(command === undefined ? {} : { command, holdMs }),
  };
}

/** A repeated option adds to the list. */
function adding<Name>(parse: (text: string) => Name[]): (text: string, earlier?: readonly Name[]) => Name[] {
  return (text, earlier = []) => [...new Set([...earlier, ...parse(text)])];
}

function namesIn<Name extends string>(text: string, known: readonly Name[]): Name[] {
  return [...new Set(text.split(','))].map((given) => {
    const name = known.find((each) => each === given);
    if (name === undefined) throw new InvalidArgumentError(`It must be one or more of ${known.join(', ')}.`);
    return name;
  });
}

function inOrder<Name extends string>(known: readonly Name[], text: string): Name[] {
  return namesIn(text, known).sort((a, b) => known.indexOf(a) - known.indexOf(b));
}

function faultNames(text: string): Fault[] {
  return namesIn(text, ['standard', ...FAULTS]).flatMap((name) =>
    name === 'standard' ? STANDARD_FAULTS : name,
  );
}
