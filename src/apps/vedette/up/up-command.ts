/** The command line of `vedette up`. */
import { Option, type Command } from 'commander';
import type { Platform } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import { PersistentDirectory } from './persistent-directory.js';
import {
  countFrom,
  engineName,
  millisecondsFrom,
  portNumber,
  portOrFree,
  type EngineName,
} from '../option-values.js';
import { addConfigOption, addSentinelConfigOptions, printNotes } from '../configuration-flags.js';
import { adaptToEngine } from '../../topologies/imported/engine-compatibility.js';
import { importConfiguration } from '../../topologies/imported/imported-configuration.js';
import type { Engine } from '../../topologies/programs.js';
import { memberConfiguration } from '../../topologies/serve/member-configuration.js';
import { findStockEngine } from '../../topologies/stock-executables.js';
import { OutputPrinter } from '../output-printer.js';
import { MIN_DOWN_AFTER_MS } from '../serve/serve-command.js';
import { DEFAULT_MASTER_PORT } from './sentinel-ports.js';
import { DEFAULT_NODE_PORT, planCluster, type UpClusterFlags } from './up-cluster-plan.js';
import type { UpFlags, PlanContext, Plan } from './up-plan.js';
import { planSentinel, type UpSentinelFlags } from './up-sentinel-plan.js';
import { portChoiceOf } from './free-port-suggestions.js';
import { relaysFor, type RelayFlags, type Relays } from './network-relay-options.js';
import type { ControlOptions } from './up-control.js';
import { up } from './up.js';

/** The options as they were typed, with the name of an engine instead of its programs. */
type Typed<Flags extends UpFlags> = Omit<Flags, 'engine'> & {
  readonly engine: EngineName;
  readonly stockBin?: string;
};

interface UpServeFlags
  extends RelayFlags, Pick<UpFlags, 'port' | 'json' | 'verbose' | 'watchPort' | 'controlPort' | 'config'> {
  readonly downAfter?: number;
  readonly shards?: number;
}

const DIR_HELP = 'keep configuration, logs and data in this directory, and reuse them on the next run';
const PROXY_PORT_HELP = "the proxy's port; implies --proxy (default: the one below --port, or a free one)";

export function addUpCommands(
  upCommand: Command,
  platform: Platform,
  terminal: Terminal,
  onStatus: (status: number) => void,
): void {
  addUpServe(upCommand, platform, terminal, onStatus);
  commonOptions(
    addSentinelConfigOptions(
      upCommand.command('sentinel').description('a master, replicas and sentinels that fail over'),
    )
      .option('--replicas <count>', 'the number of replicas', countFrom(0), 2)
      .option('--sentinels <count>', 'sentinels', countFrom(1), 3)
      .option(
        '--port <port>',
        "the master's port; the replicas follow; 0 for free ports",
        portOrFree,
        DEFAULT_MASTER_PORT,
      )
      .option(
        '--sentinel-port <port>',
        "the first sentinel's port; the others follow (default: 20000 above --port)",
        portNumber,
      )
      .option(
        '--down-after <time>',
        'time without a reply after which the master is down',
        millisecondsFrom(1),
        1000,
      )
      .option('--proxy', 'also start a proxy: one address that always reaches the master')
      .option('--proxy-port <port>', PROXY_PORT_HELP, portOrFree)
      .option(
        '--demo',
        '--proxy with a running counter, plus --fast, --guards and --durable where supported',
      ),
  ).action(async (typed: Typed<UpSentinelFlags>, command: Command) => {
    const flags = { ...typed, engine: engineOf(platform, typed) };
    const makePlan = (context: PlanContext): Plan => planSentinel(platform, flags, context);
    onStatus(await run(platform, terminal, flags, command, ['server', 'sentinel'], makePlan));
  });
  commonOptions(
    upCommand
      .command('cluster')
      .description('masters that share the slots, with replicas that replace them')
      .option('--masters <count>', 'masters; a failover needs at least three', countFrom(1), 3)
      .option('--replicas <count>', 'replicas of each master; two with --durable', countFrom(0), 1)
      .option(
        '--port <port>',
        "the first node's port; the others follow, cluster buses are 10000 above; 0 for free ports",
        portOrFree,
        DEFAULT_NODE_PORT,
      )
      .option(
        '--node-timeout <time>',
        'time without a reply after which a node is suspected',
        millisecondsFrom(1),
        1000,
      )
      .option('--proxy', 'also start a proxy: one address for the whole cluster')
      .option('--proxy-port <port>', PROXY_PORT_HELP, portOrFree),
  ).action(async (typed: Typed<UpClusterFlags>, command: Command) => {
    const flags = { ...typed, engine: engineOf(platform, typed) };
    const makePlan = (context: PlanContext): Plan => planCluster(platform, flags, context);
    onStatus(await run(platform, terminal, flags, command, ['node'], makePlan));
  });
}

function addUpServe(
  upCommand: Command,
  platform: Platform,
  terminal: Terminal,
  onStatus: (status: number) => void,
): void {
  sharedOptions(
    upCommand
      .command('serve')
      .description('three members of `vedette serve`, with a running counter and the dashboard')
      .option(
        '--port <port>',
        "the first member's port; the others follow, and a proxy is one below; 0 for free ports",
        portOrFree,
        DEFAULT_MASTER_PORT,
      )
      .option(
        '--down-after <time>',
        'the timeout after which an unresponsive master is replaced (default: as `vedette serve`)',
        millisecondsFrom(MIN_DOWN_AFTER_MS),
      )
      .option('--shards <count>', 'divide the data among this many shards', countFrom(1))
      .option('--dir <directory>', DIR_HELP)
      .option('--watch', 'let the dashboard cut a member off too; it is served in any case')
      .option('--watch-port <port>', "the dashboard's port (default: a free one)", portNumber),
  ).action(async (flags: UpServeFlags, command: Command) => {
    const { demonstrateServe } = await import('./up-serve.js');
    const screen = new OutputPrinter(terminal, platform, flags.json ?? false);
    const choice = portChoiceOf(flags, command);
    if (choice.port === 0 && flags.dir !== undefined)
      throw new RangeError('The members in --dir are named by their ports, so --port cannot be 0');
    const imported = importConfiguration(platform, flags);
    const { managed, ...configured } = memberConfiguration(imported);
    printNotes(screen, imported?.notes ?? []);
    if (managed.length > 0)
      printNotes(screen, [`Left out, because the members manage them: ${managed.join(', ')}.`]);
    const relays = await relaysFor(platform, flags);
    const settings = {
      downAfterMs: flags.downAfter,
      directory: flags.dir,
      shardCount: flags.shards,
      ...configured,
    };
    onStatus(
      await up(platform, terminal, screen, {
        summary: `three members of vedette serve${flags.shards === undefined ? '' : ` --shards ${flags.shards}`}`,
        start: () => demonstrateServe(platform, settings, choice, relays),
        command: flags.exec,
        page: { port: flags.watchPort },
        control: controlOptionsOf(flags, relays),
        isVerbose: flags.verbose ?? false,
        hasCounter: true,
      }),
    );
  });
}

function controlOptionsOf({ controlPort = 0, dir }: UpFlags | UpServeFlags, relays: Relays): ControlOptions {
  return {
    host: relays.controlHost,
    port: controlPort,
    isExposed: relays.isExposed,
    keepsData: dir !== undefined,
  };
}

function engineOf(platform: Platform, { engine, stockBin }: Typed<UpFlags>): Engine {
  return engine === 'vedette'
    ? engine
    : findStockEngine(platform, engine, stockBin === undefined ? [] : [stockBin]);
}

function commonOptions(command: Command): Command {
  command
    .option('--dir <directory>', DIR_HELP)
    .option(
      '--engine <name>',
      'vedette, redis, valkey, or stock for whichever of the two is installed',
      engineName,
      'vedette',
    )
    .addOption(
      new Option(
        '--stock-bin <directory>',
        'directory of the Redis or Valkey executables, if not on the PATH',
      ).implies({ engine: 'stock' }),
    )
    .option('--durable', 'no failover loses an acknowledged write; needs two replicas for each master')
    .option('--fast', 'replace a killed master immediately instead of after the timeout')
    .option('--guards', 'keep the data-loss guards on, instead of losing data where Redis does')
    .option('--tls', 'encrypt all connections, with certificates generated for this topology')
    .option('--watch', 'serve a dashboard with fault injection, metrics and health checks')
    .addOption(
      new Option('--watch-port <port>', "the dashboard's port (default: 8379, or a free one)")
        .argParser(portNumber)
        .implies({ watch: true }),
    );
  return sharedOptions(command);
}

function sharedOptions(command: Command): Command {
  return addConfigOption(command)
    .option('--link-faults', 'relay all connections, so that `vedette control` can cut and delay them')
    .option('--control-port <port>', 'the port for `vedette control` (default: a free one)', portOrFree)
    .option('--bind <address>', 'also listen on this address, or on all with 0.0.0.0')
    .option(
      '--announce-host <host>',
      'the host at which clients find the members, for example in a container',
    )
    .option('--exec <command>', 'run a shell command against the topology, and exit with its status')
    .option('--json', 'one JSON object per event')
    .option('--verbose', 'print every event, not only the main steps');
}

async function run(
  platform: Platform,
  terminal: Terminal,
  flags: UpFlags,
  command: Command,
  roles: readonly string[],
  makePlan: (context: PlanContext) => Plan,
): Promise<number> {
  const screen = new OutputPrinter(terminal, platform, flags.json ?? false);
  const read = importConfiguration(platform, flags);
  const imported = read && (await adaptToEngine(platform, flags.engine, read));
  printNotes(screen, imported?.notes ?? []);
  const relays = await relaysFor(platform, flags);
  const directory =
    flags.dir === undefined ? null : await PersistentDirectory.open(platform, flags.dir, roles);
  try {
    const { summary, demoNote, start } = makePlan({ command, directory, imported, relays });
    return await up(platform, terminal, screen, {
      summary,
      demoNote,
      start: async () => {
        const demonstration = await start((text) => screen.error(text));
        directory?.finish();
        return demonstration;
      },
      command: flags.exec,
      page: flags.watch ? { port: flags.watchPort } : null,
      control: controlOptionsOf(flags, relays),
      isVerbose: flags.verbose ?? false,
      hasCounter: flags.demo ?? false,
    });
  } finally {
    directory?.close();
  }
}
