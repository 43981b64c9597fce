/** The command-line options of `vedette compare`. */
import { InvalidArgumentError, type Command } from 'commander';
import { maxOf } from '../../../base/platform/arrays.js';
import { ENGINE_NAMES, millisecondsFrom, type EngineName } from '../option-values.js';
import { ELECTION_DELAYS, FAULTS, type CompareSettings, type ElectionDelay, type Fault } from './settings.js';

export interface CompareFlags {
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
  readonly proxy?: true;
  readonly tls?: true;
}

const FAULT_TEXTS: Readonly<Record<Fault, string>> = {
  kill: 'the master is killed, and started again after the failover',
  pause: 'the master is frozen, and resumed after the failover',
  restart: 'the master is killed and restarted immediately, without data',
  'partition-master': 'the master and half of the clients are cut off from the rest',
  'partition-client': 'half of the clients cannot reach the master',
  jitter: 'packets are delayed at random, by less than the timeout',
  flap: 'the master is cut off repeatedly, for less than the timeout',
  'replica-kill': 'a replica is killed',
  'sentinel-kill': 'a sentinel and the master are killed together',
  manual: 'an operator requests a failover',
};

export function compareOptions(
  command: Command,
  countFrom: (least: number) => (text: string) => number,
): Command {
  return command
    .option('--fault <name>', 'one of the faults below', faultName, 'kill')
    .option('--trials <count>', 'trials of each kind', countFrom(1), 10)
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
      "the election delay of Vedette's cluster: standard, fast, or standard,fast (default: both; standard with --durable)",
      electionDelayNames,
    )
    .option('--durable', 'compare plain and durable mode: lost writes, stale reads, and the cost')
    .option('--fast', 'also measure Vedette with down-when-refused, as in `vedette up --fast`')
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
      ...(flags.proxy === true ? (['proxied'] as const) : []),
    ],
    hasTls: flags.tls ?? false,
  };
}

function electionDelaysOf({ electionDelay, engine, durable }: CompareFlags): readonly ElectionDelay[] {
  if (electionDelay === undefined) return durable === true ? ['standard'] : ELECTION_DELAYS;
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
