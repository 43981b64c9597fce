/** The command-line options of `vedette compare`. */
import { InvalidArgumentError, Option, type Command } from 'commander';
import type { Platform } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import { LabError } from '../../topologies/errors.js';
import { canRelay } from '../../topologies/fault-network.js';
import { adaptToEngine } from '../../topologies/imported/engine-compatibility.js';
import {
  importConfiguration,
  type ConfigurationFiles,
} from '../../topologies/imported/imported-configuration.js';
import { addConfigOption, addSentinelConfigOptions } from '../configuration-flags.js';
import { countFrom, ENGINE_NAMES, millisecondsFrom, type EngineName } from '../option-values.js';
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
  readonly exec?: string;
  readonly check?: string;
  readonly hold?: number;
  readonly topology?: readonly TopologyName[];
}

const DEFAULT_TRIALS = { builtIn: 10, program: 3, severalFaults: 1 };
const DEFAULT_DOWN_AFTER_MS = 1000;
const DEFAULT_HOLD_MS = 15_000;
const LIMITS = ['maxPause', 'maxFailed', 'maxLost', 'maxRepeated'] as const;

export function addCompareCommand(
  program: Command,
  platform: Platform,
  terminal: Terminal,
  onStatus: (status: number) => void,
): void {
  compareOptions(
    program.command('compare').description('test which faults a service survives, in each kind of topology'),
  ).action(async (flags: CompareFlags) => {
    // The module is loaded on demand, because the other commands do not need its libraries.
    const { compare, redraw } = await import('./compare.js');
    const screen = new OutputPrinter(terminal, platform, false);
    const request = {
      outputs: flags,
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
  if (flags.exec !== undefined && !canRelay(platform))
    throw new LabError('NOT_SUPPORTED', '--exec needs Linux');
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
    .addOption(
      new Option(
        '--check <command>',
        'runs after each trial against the surviving data, and must exit with 0',
      ).conflicts('from'),
    )
    .option(
      '--fault <names>',
      'one or more of the faults below, or standard (default: standard with --exec and without --topology, otherwise kill)',
      listOf(faultNames),
    )
    .option(
      '--topology <names>',
      `one or more of ${TOPOLOGIES.join(', ')} (default: those without a proxy, and serve)`,
      listOf(topologyNames),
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
      'trials for each fault and topology (default: 1 with several faults, 3 with --exec, otherwise 10)',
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
      engineNames,
      ['vedette'],
    )
    .option(
      '--election-delay <names>',
      "the election delay of Vedette's cluster: standard, fast, or standard,fast (default: both; standard with --durable, --exec or several faults)",
      electionDelayNames,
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
    .option('--out <file>', 'write the report as a single HTML file')
    .option('--markdown <file>', "write the report as Markdown, for a CI job's summary")
    .option('--junit <file>', 'write the scorecard as JUnit XML')
    .option('--json <file>', 'write the results as JSON')
    .option('--from <file>', 'run no trials; report results that --json wrote')
    .addHelpText('after', faultsHelp());
}

function faultsHelp(): string {
  const rows = [...FAULTS.map((name) => [name, FAULT_TEXTS[name]]), ['standard', STANDARD_FAULTS.join(', ')]];
  return ['', 'Faults:', ...formatTable(rows).map((line) => `  ${line}`)].join('\n');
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
  const faults =
    flags.fault ?? (command !== undefined && topology === undefined ? STANDARD_FAULTS : ['kill']);
  const hasSeveral = faults.length > 1;
  return {
    faults,
    trials:
      flags.trials ??
      DEFAULT_TRIALS[hasSeveral ? 'severalFaults' : command === undefined ? 'builtIn' : 'program'],
    downAfterMs: flags.downAfter ?? DEFAULT_DOWN_AFTER_MS,
    overridesTimeouts: flags.downAfter !== undefined,
    rate: flags.rate,
    clients: flags.clients,
    electionDelays: electionDelaysOf(flags, hasSeveral),
    comparesDurability,
    hasEarlyColumns: flags.fast ?? false,
    hasTls: flags.tls ?? false,
    topologies: topologiesOf(flags),
    waitsForRejoin: !hasSeveral,
    ...(flags.guards === true ? { hasGuards: true } : {}),
    ...(masterName === undefined ? {} : { masterName }),
    ...(command === undefined ? {} : { program: { command, holdMs } }),
    ...(flags.check === undefined ? {} : { check: flags.check }),
  };
}

function topologiesOf({
  topology,
  engine,
  proxy,
  durable,
  guards,
  tls,
  downAfter,
}: CompareFlags): readonly TopologyName[] {
  const canServe = (downAfter ?? Infinity) >= MIN_DOWN_AFTER_MS;
  const own = topology?.find((name) => name === 'serve' || name.startsWith('guarded'));
  if (own !== undefined && !engine.includes('vedette'))
    throw new RangeError(`Stock Redis has no topology ${own}. Add vedette to --engine`);
  if (topology?.includes('serve') === true && !canServe)
    throw new RangeError(`vedette serve needs a --down-after of at least ${MIN_DOWN_AFTER_MS}ms`);
  return (
    topology ?? [
      'sentinel',
      'cluster',
      ...(proxy ? (['proxy', 'cluster-proxy'] as const) : []),
      ...(durable || guards ? [] : (['guarded-sentinel', 'guarded-cluster'] as const)),
      ...(durable || tls || !canServe ? [] : (['serve'] as const)),
    ]
  );
}

function electionDelaysOf(
  { electionDelay, engine, durable, exec }: CompareFlags,
  hasSeveralFaults: boolean,
): readonly ElectionDelay[] {
  if (electionDelay === undefined)
    return durable === true || exec !== undefined || hasSeveralFaults ? ['standard'] : ELECTION_DELAYS;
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

/** A repeated option adds to the list. */
function listOf<Name>(parse: (text: string) => Name[]): (text: string, earlier?: readonly Name[]) => Name[] {
  return (text, earlier = []) => [...new Set([...earlier, ...parse(text)])];
}

function faultNames(text: string): Fault[] {
  return text.split(',').flatMap((given) => {
    const known = given === 'standard' ? STANDARD_FAULTS : FAULTS.find((name) => name === given);
    if (known !== undefined) return known;
    throw new InvalidArgumentError(`It must be standard, or one or more of ${FAULTS.join(', ')}.`);
  });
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
