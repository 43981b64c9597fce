/** The clients of a trial without `--exec`. They know each of their writes, and read them all at the end. */
import type { ClientPlatform } from '../../../../client/connection.js';
import { MasterDiscovery } from '../../../../client/master-discovery.js';
import { discoveryLogins } from '../../../../operations/monitoring/live/local-failover-observer.js';
import { delay } from '../../../../base/platform/delay.js';
import { dividesClients } from '../settings.js';
import { CUT_OFF_SIDE, MAJORITY_SIDE } from '../trial/faults.js';
import type { Load, TrialContext } from '../trial/load.js';
import type { LoadReport } from '../trial/observation.js';
import type { Operation } from '../trial/operations.js';
import { networkOf } from '../trial/trial-topology.js';
import { ClusterClient } from '../../../topologies/clients/cluster-client.js';
import { measurePeakThroughput } from './peak-throughput.js';
import { ProxyClient } from '../../../topologies/clients/proxy-client.js';
import { SentinelClient } from '../../../topologies/clients/sentinel-client.js';
import type { CommandResult, WorkloadClient } from '../../../topologies/clients/client-connection.js';
import { keyOf, runsOf, Workload } from './workload.js';

/** Discovery timings that are shorter than the defaults, as in a latency-sensitive service. */
const DISCOVERY = { livenessPing: { intervalMs: 100, deadlineMs: 500 }, retryDelayMs: 20 };
/** Number of parallel reads in the check for lost writes. */
const VERIFY_BATCH = 200;
const ATTEMPTS = 50;
const RETRY_MS = 100;

export class BuiltInWorkload implements Load {
  readonly strandedClients = [CUT_OFF_SIDE];
  readonly holdMs = 30_000;
  readonly hasEnded = false;
  private readonly clients: WorkloadClient[] = [];
  private readonly discoveries: MasterDiscovery[] = [];
  private readonly measuredClients = new Set<number>();
  private readonly workload: Workload;
  private writesPerSecond: number | undefined;

  constructor(private readonly context: TrialContext) {
    const { platform, settings, subject } = context;
    this.workload = new Workload(platform, this.clients, settings.rate, (key) => subject.shardOf(key));
  }

  get operations(): readonly Operation[] {
    return this.workload.operations;
  }

  get clientCount(): number {
    return this.clients.length;
  }

  async start(): Promise<void> {
    const { platform, fault, settings, column, interruption } = this.context;
    const sides = dividesClients(fault) ? [MAJORITY_SIDE, CUT_OFF_SIDE] : [MAJORITY_SIDE];
    const measuredSide = fault === 'partition-client' ? CUT_OFF_SIDE : MAJORITY_SIDE;
    const opened: Promise<void>[] = [];
    for (const [index, side] of sides.entries()) {
      const newClient = this.clientsOn(side);
      for (let left = Math.ceil((settings.clients - index) / sides.length); left > 0; left--) {
        const client = newClient();
        if (side === measuredSide) this.measuredClients.add(this.clients.length);
        this.clients.push(client);
        if ('open' in client) opened.push(client.open());
      }
    }
    await Promise.all(opened);
    if (column.durability !== null)
      this.writesPerSecond = await measurePeakThroughput(platform, this.clients);
    interruption.throwIfAborted();
    this.workload.start();
  }

  chooseShard(): number {
    return 0;
  }

  async finish(): Promise<LoadReport> {
    const { workload, measuredClients, writesPerSecond } = this;
    const { clock, timers } = this.context.platform;
    workload.stop();
    const endMs = clock.monotonicMs();
    for (let attempt = 0; attempt < ATTEMPTS && workload.pendingCount > 0; attempt++)
      await delay(timers, RETRY_MS);
    const acknowledged = new Set(workload.acknowledged);
    const writes = workload.operations.filter(({ kind }) => kind === 'write').map(({ number }) => number);
    const runs = await this.countRuns(writes);
    const missing = writes.filter((number) => runs.get(number) === 0 && workload.known.has(number));
    const unreadable = workload.acknowledged.filter((number) => !runs.has(number)).length;
    return {
      endMs,
      lostWrites: missing.filter((number) => acknowledged.has(number)),
      vanishedWrites: missing.filter((number) => !acknowledged.has(number)),
      repeats: { count: [...runs.values()].filter((count) => count > 1).length },
      unchecked: unreadable === 0 ? {} : { unreadable },
      measuredClients,
      writesPerSecond,
    };
  }

  close(): Promise<void> {
    this.workload.stop();
    for (const client of this.clients) client.close();
    for (const discovery of this.discoveries) discovery.stop();
    return Promise.resolve();
  }

  /** Returns a factory for the clients on one side of a partition, which behave like the clients of one process. */
  private clientsOn(side: string): () => ProxyClient | ClusterClient | SentinelClient {
    const { platform, subject } = this.context;
    const { topology, proxy, sentinels, masters } = subject;
    const { serverCredentials } = topology;
    const network = networkOf(platform, topology.network, side);
    const machine: ClientPlatform = topology.forClients({ ...platform, network });
    if (proxy !== null) {
      // A member of `vedette serve` is a proxy too, for the clients that share its side.
      const address = side === CUT_OFF_SIDE ? topology.clientAddressOf(masters[0]!) : proxy;
      return () => new ProxyClient(machine, address, serverCredentials);
    }
    if (sentinels === null) {
      const nodes = topology.members.map(({ announced }) => announced);
      return () => new ClusterClient(machine, nodes, serverCredentials);
    }
    const discovery = new MasterDiscovery(machine, {
      sentinels: sentinels.addresses,
      name: sentinels.masterName,
      ...discoveryLogins(topology.logins),
      ...DISCOVERY,
    });
    this.discoveries.push(discovery);
    discovery.start();
    return () => new SentinelClient(platform, discovery);
  }

  /** Counts how often each write has taken effect. Stops early if the servers do not respond. */
  private async countRuns(writes: readonly number[]): Promise<Map<number, number>> {
    const runs = new Map<number, number>();
    for (let first = 0; first < writes.length && runs.size === first; first += VERIFY_BATCH) {
      const reads = writes.slice(first, first + VERIFY_BATCH).map(async (number) => {
        const result = await this.read(keyOf(number));
        if (result.kind === 'reply') runs.set(number, runsOf(number, result.value));
      });
      await Promise.all(reads);
    }
    return runs;
  }

  private async read(key: string): Promise<CommandResult> {
    for (let attempt = 1; ; attempt++) {
      const result = await new Promise<CommandResult>((resolve) =>
        this.clients[0]!.command(['GET', key], resolve),
      );
      if (result.kind === 'reply' || attempt === ATTEMPTS) return result;
      await delay(this.context.platform.timers, RETRY_MS);
    }
  }
}
