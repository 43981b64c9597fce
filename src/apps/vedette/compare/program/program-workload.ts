/** The user's program as the client of a trial. Its connections pass through relays, which record them. */
import { maxOf, sum } from '../../../../base/platform/arrays.js';
import { delay } from '../../../../base/platform/delay.js';
import type { HostAndPort } from '../../../../client/address.js';
import { LabError } from '../../../topologies/errors.js';
import { RELAY_HOST, type Tap } from '../../../topologies/fault-network.js';
import { findBlockingLines } from '../../../topologies/imported/config-line-diagnosis.js';
import { ReservedPorts } from '../../../topologies/ports/reserved-ports.js';
import { defaultLimitMs } from '../../../topologies/wait.js';
import { topologyOf, type Program } from '../settings.js';
import { MAJORITY_SIDE, HARNESS_SIDE } from '../trial/faults.js';
import type { Load, OpenLoad, TrialContext } from '../trial/load.js';
import type { LoadReport } from '../trial/observation.js';
import { PROXY, writtenTo, type Operation, type PendingCommand } from '../trial/operations.js';
import { serverName } from '../trial/trial-topology.js';
import { CommandMetadata } from './command-metadata.js';
import { ConnectionTap, type Endpoint } from './connection-tap.js';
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

/** The loads of one run share what they learn about the program's time to start. */
export function programLoads(program: Program): OpenLoad {
  const startsMs: number[] = [];
  return (context) => new ProgramLoad(context, program, startsMs);
}

class ProgramLoad implements Load {
  readonly clientCount = 1;
  /** A proxy is a sidecar, so it is cut off with the program. */
  readonly strandedClients = [MAJORITY_SIDE, HARNESS_SIDE];
  private readonly traffic: RecordedTraffic;
  private readonly ports: ReservedPorts;
  private readonly taps = new Set<ConnectionTap>();
  private running: RunningProgram | null = null;

  constructor(
    private readonly context: TrialContext,
    private readonly program: Program,
    private readonly startsMs: number[],
  ) {
    const { platform, subject } = context;
    this.ports = new ReservedPorts(platform);
    this.traffic = new RecordedTraffic({
      shardCount: subject.masters.length,
      shardOf: (key) => subject.shardOf(key),
      nowMs: () => platform.clock.monotonicMs(),
      digestOf: (bytes) => platform.hash.sha1(bytes).toString('hex'),
    });
  }

  get operations(): readonly Operation[] {
    return this.traffic.operations;
  }

  get holdMs(): number {
    return this.program.holdMs;
  }

  get hasEnded(): boolean {
    return this.running?.hasExited === true;
  }

  async start(): Promise<void> {
    const { startsMs } = this;
    const { platform, fault, subject, interruption } = this.context;
    const { clock, timers } = platform;
    const variables = {
      ...subject.variables(subject.masters[0]!, await this.tapConnections()),
      VEDETTE_FAULT: fault,
    };
    interruption.check();
    this.running = new RunningProgram(platform, this.program.command, variables, subject.topology);
    const usualMs = defaultLimitMs(platform);
    const limitMs =
      startsMs.length === 0
        ? FIRST_START_FACTOR * usualMs
        : Math.max(usualMs, LATER_START_FACTOR * maxOf(startsMs));
    const startMs = clock.monotonicMs();
    while (!this.operations.some((operation) => writtenTo(operation) !== null)) {
      interruption.check();
      if (this.hasEnded || clock.monotonicMs() - startMs > limitMs) {
        const errors = [...this.traffic.errorReplies.keys()].join(' ');
        const { sources } = this.context.column.engine.imported ?? {};
        throw this.failure(
          `had no successful write to the topology${this.hasEnded ? '' : ` in ${Math.round(limitMs)} ms`}`,
          await findBlockingLines(sources, subject.topology.members, 'writes', errors),
        );
      }
      await delay(timers, CHECK_INTERVAL_MS);
    }
    startsMs.push(clock.monotonicMs() - startMs);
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

  pendingCommands(): readonly PendingCommand[] {
    return [...this.taps].flatMap((tap) => tap.pendingCommands());
  }

  async finish(): Promise<LoadReport> {
    const { traffic } = this;
    const { platform, subject } = this.context;
    const running = this.running!;
    const { hasExited: hasExitedEarly, output: earlierOutput } = running;
    for (const tap of this.taps) tap.failPending(platform.clock.monotonicMs() - OVERDUE_MS);
    traffic.stop();
    await running.stop();
    subject.topology.network!.tapFor = () => null;
    const checked = checkWrites(traffic, await collectMarkers(subject.roles, traffic));
    const { exitStatus, output, endMs } = running;
    const result = {
      exitStatus,
      hasExitedEarly,
      libraries: [...traffic.libraries.values()],
      errorReplies: Object.fromEntries(traffic.errorReplies),
      uncheckedWrites: sum(Object.values(checked.unchecked)),
      // A shell's message about the signal explains nothing, so the earlier output is used.
      output: exitStatus ? output : earlierOutput,
    };
    const usesProxy = this.operations.some((each) => writtenTo(each) === PROXY);
    return { ...checked, endMs: endMs!, program: { result, lookUps: traffic.lookUps, usesProxy } };
  }

  async close(): Promise<void> {
    await this.running?.stop();
    this.ports.release();
  }

  /** Puts a tap on each port that the program may use. Resolves with the proxy address to give to the program. */
  private async tapConnections(): Promise<HostAndPort | null> {
    const { topology, masters, roles, proxy, sentinels } = this.context.subject;
    const network = topology.network!;
    const facts = new CommandMetadata(await masters[0]!.call('COMMAND'));
    const endpoints = new Map<number, Endpoint>();
    for (const { port } of sentinels?.addresses ?? [])
      endpoints.set(port, { shard: null, server: 'sentinel' });
    for (const [shard, master] of masters.entries()) {
      for (const member of [master, ...(await roles.replicasOf(master))]) {
        // A member of `vedette serve` has a proxy at its port for clients.
        endpoints.set(topology.clientAddressOf(member).port, { shard, server: PROXY });
        endpoints.set(member.announced.port, { shard, server: serverName(member) });
      }
    }
    network.tapFor = (port) => {
      const endpoint = endpoints.get(port);
      return endpoint === undefined ? null : this.track(new ConnectionTap(this.traffic, facts, endpoint));
    };
    if (proxy === null) return null;
    const port = (await this.ports.reserve(1))[0]!;
    endpoints.set(port, { shard: masters.length === 1 ? 0 : null, server: PROXY });
    await network.forward(port, proxy);
    return { host: RELAY_HOST, port };
  }

  private track(tap: ConnectionTap): Tap {
    this.taps.add(tap);
    return {
      fromClient: (bytes) => tap.fromClient(bytes),
      toClient: (bytes) => tap.toClient(bytes),
      close: () => {
        tap.close();
        this.taps.delete(tap);
      },
    };
  }

  private failure(problem: string, blockingLines: readonly string[] = []): LabError {
    const { output, hasExited, exitStatus } = this.running!;
    const errors = [...this.traffic.errorReplies.keys()];
    const lines = [
      `The command of --exec ${problem}.`,
      `The topology was ${topologyOf(this.context.column)}; --topology chooses those that the program supports.`,
      ...(errors.length === 0 ? [] : [`Its error replies: ${errors.join(', ')}.`]),
      ...blockingLines,
      ...(hasExited ? [`Its exit status: ${exitStatus}.`] : []),
      ...(output.trim() === '' ? [] : ['Its last output:', output.trimEnd()]),
    ];
    return new LabError('NOT_READY', lines.join('\n'));
  }
}
