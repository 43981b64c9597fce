/** The user's program as the client of a trial. Its connections pass through relays, which record them. */
import { maxOf, sum } from '../../../../base/platform/arrays.js';
import { delay } from '../../../../base/platform/delay.js';
import { formatDuration } from '../../../../base/text/format.js';
import type { HostAndPort } from '../../../../client/address.js';
import { LabError } from '../../../topologies/errors.js';
import { FaultNetwork } from '../../../topologies/fault-network.js';
import { findBlockingLines } from '../../../topologies/imported/config-line-diagnosis.js';
import type { Member } from '../../../topologies/member.js';
import { defaultLimitMs } from '../../../topologies/wait.js';
import { topologyOf } from '../settings.js';
import { MAJORITY_SIDE, HARNESS_SIDE } from '../trial/faults.js';
import type { Load, OpenLoad, TrialContext } from '../trial/load.js';
import type { LoadReport } from '../trial/observation.js';
import { PROXY, writtenTo, type Connections, type Operation } from '../trial/operations.js';
import { serverName } from '../trial/trial-topology.js';
import { CommandMetadata } from './command-metadata.js';
import { ConnectionTap, type Endpoint } from './connection-tap.js';
import { ForwardedPorts } from './forwarded-ports.js';
import { checkWrites, collectMarkers } from './write-markers.js';
import { RunningProgram } from './running-program.js';
import { RecordedTraffic } from './recorded-traffic.js';

/** A program may have to be compiled first, so its first start gets a multiple of the usual time. */
const FIRST_START_FACTOR = 4;
/** Later starts get a multiple of the longest one so far, and at least the usual time. */
const LATER_START_FACTOR = 4;
const CHECK_INTERVAL_MS = 20;
/** At the end of a trial, a command that has waited so long for its reply has failed. */
const OVERDUE_MS = 5000;
const NO_CONNECTION =
  'It never connected. Its addresses are in REDIS_URL, VEDETTE_SENTINELS or VEDETTE_NODES.';

/** The loads of one run share what they learn about the program's time to start. */
export function programLoads(): OpenLoad {
  const startsMs: number[] = [];
  return (context) => new ProgramLoad(context, startsMs);
}

class ProgramLoad implements Load {
  readonly clientCount = 1;
  readonly holdMs: number;
  /** A proxy is a sidecar, so it is cut off with the program. */
  readonly strandedClients = [MAJORITY_SIDE, HARNESS_SIDE];
  private readonly traffic: RecordedTraffic;
  private readonly network: FaultNetwork;
  private readonly ports: ForwardedPorts;
  /** The connections to servers and proxies. */
  private readonly taps: ConnectionTap[] = [];
  private running: RunningProgram | null = null;

  constructor(
    private readonly context: TrialContext,
    private readonly startsMs: number[],
  ) {
    const { platform, subject, settings } = context;
    const { network } = subject.topology;
    this.holdMs = settings.holdMs!;
    this.network = network ?? new FaultNetwork(platform);
    this.ports = new ForwardedPorts(platform, this.network);
    this.traffic = new RecordedTraffic({
      shardCount: subject.masters.length,
      shardOf: (key) => subject.shardOf(key),
      nowMs: () => platform.clock.monotonicMs(),
      digestOf: (bytes) => platform.hash.sha1(bytes).toString('hex'),
      ...(network === undefined ? { translate: (reply) => this.ports.translate(reply) } : {}),
    });
  }

  get operations(): readonly Operation[] {
    return this.traffic.operations;
  }

  get hasEnded(): boolean {
    return this.running?.hasExited === true;
  }

  async start(): Promise<void> {
    const { platform, fault, settings, subject, interruption } = this.context;
    const { clock, timers } = platform;
    await this.tapConnections();
    const given = Object.entries({ ...subject.variables(subject.masters[0]!), VEDETTE_FAULT: fault });
    const variables = Object.fromEntries(
      given.map(([name, value]) => [name, name.includes('PASSWORD') ? value : this.ports.translate(value)]),
    );
    interruption.throwIfAborted();
    this.running = new RunningProgram(platform, settings.command!, variables, subject.topology);
    const usualMs = defaultLimitMs(platform);
    const limitMs =
      this.startsMs.length === 0
        ? FIRST_START_FACTOR * usualMs
        : Math.max(usualMs, LATER_START_FACTOR * maxOf(this.startsMs));
    const startMs = clock.monotonicMs();
    while (!this.operations.some((operation) => writtenTo(operation) !== null)) {
      interruption.throwIfAborted();
      if (this.hasEnded || clock.monotonicMs() - startMs > limitMs) {
        const errors = [...this.traffic.errorReplies.keys()].join(' ');
        const { sources } = this.context.column.engine.imported ?? {};
        throw this.failure(
          `had no successful write to the topology${this.hasEnded ? '' : ` in ${formatDuration(limitMs)}`}`,
          await findBlockingLines(sources, subject.topology.members, 'writes', errors),
        );
      }
      await delay(timers, CHECK_INTERVAL_MS);
    }
    this.startsMs.push(clock.monotonicMs() - startMs);
  }

  /** Chooses the shard that has received most of the program's writes. */
  chooseShard(): number {
    if (this.hasEnded)
      throw this.failure('ended before the fault. It must keep writing until it gets SIGTERM');
    const counts = this.context.subject.masters.map(
      (_, shard) => this.operations.filter((each) => each.shard === shard && writtenTo(each) !== null).length,
    );
    return counts.indexOf(maxOf(counts));
  }

  connections(): Connections {
    return { links: this.taps.map(({ link }) => link), lookUps: this.traffic.lookUps };
  }

  async finish(): Promise<LoadReport> {
    const { traffic } = this;
    const { platform, subject } = this.context;
    const running = this.running!;
    const { hasExited: hasExitedEarly, output: earlierOutput } = running;
    for (const tap of this.taps) tap.failPending(platform.clock.monotonicMs() - OVERDUE_MS);
    traffic.stop();
    await running.stop();
    this.network.tapFor = () => null;
    const checked = checkWrites(traffic, await collectMarkers(subject.roles, traffic));
    const { exitStatus, output, endMs } = running;
    const program = {
      exitStatus,
      hasExitedEarly,
      libraries: [...traffic.libraries.values()],
      errorReplies: Object.fromEntries(traffic.errorReplies),
      uncheckedWrites: sum(Object.values(checked.unchecked)),
      // A shell's message about the signal explains nothing, so the earlier output is used.
      output: exitStatus ? output : earlierOutput,
    };
    return { ...checked, endMs: endMs!, program };
  }

  async close(): Promise<void> {
    await this.running?.stop();
    this.network.close();
    this.ports.release();
  }

  /** Puts a tap on each port that the program may use. */
  private async tapConnections(): Promise<void> {
    const { topology, masters, roles, proxy, sentinels } = this.context.subject;
    const facts = new CommandMetadata(await masters[0]!.call('COMMAND'));
    const endpoints = new Map<number, Endpoint>();
    const add = async (address: HostAndPort, endpoint: Endpoint, member?: Member): Promise<void> => {
      const hasRelay = member !== undefined && topology.network !== undefined;
      endpoints.set(hasRelay ? address.port : await this.ports.forward(address, member), endpoint);
    };
    // The sentinels come last among the members, and each member of `vedette serve` has a port for Sentinel clients.
    for (const [index, address] of sentinels?.addresses.toReversed().entries() ?? [])
      await add(address, { shard: null, server: 'sentinel' }, topology.members.at(-1 - index));
    for (const [shard, master] of masters.entries()) {
      for (const member of [master, ...(await roles.replicasOf(master))]) {
        const [server, forClients] = [serverName(member), topology.clientAddressOf(member)];
        await add(member.announced, { shard, server }, member);
        // A member of `vedette serve` has a proxy at its port for clients.
        if (forClients.port !== member.announced.port)
          await add(forClients, { shard, server: PROXY, member: server }, member);
      }
    }
    if (proxy !== null) await add(proxy, { shard: masters.length === 1 ? 0 : null, server: PROXY });
    this.network.tapFor = (port) => {
      const endpoint = endpoints.get(port);
      if (endpoint === undefined) return null;
      const tap = new ConnectionTap(this.traffic, facts, endpoint);
      if (endpoint.server !== 'sentinel') this.taps.push(tap);
      return tap;
    };
  }

  private failure(problem: string, blockingLines: readonly string[] = []): LabError {
    const { output, hasExited, exitStatus } = this.running!;
    const errors = [...this.traffic.errorReplies.keys()];
    const lines = [
      `The command of --exec ${problem}.`,
      `The topology was ${topologyOf(this.context.column)}; --topology chooses those that the program supports.`,
      ...(this.traffic.connectionCount === 0 ? [NO_CONNECTION] : []),
      ...(errors.length === 0 ? [] : [`Its error replies: ${errors.join(', ')}.`]),
      ...blockingLines,
      ...(hasExited ? [`Its exit status: ${exitStatus}.`] : []),
      ...(output.trim() === '' ? [] : ['Its last output:', output.trimEnd()]),
    ];
    return new LabError('NOT_READY', lines.join('\n'));
  }
}
