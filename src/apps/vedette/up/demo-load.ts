/**
 * The load that the dashboard of `vedette up` can switch on: a few writes per second, with their pauses and errors. It uses the proxy if
 * there is one.
 */
import { MasterDiscovery } from '../../../client/master-discovery.js';
import { discoveryLogins } from '../../../operations/monitoring/live/local-failover-observer.js';
import type { LabState } from '../../../operations/monitoring/web/dashboard-messages.js';
import type { Platform, Timer } from '../../../base/platform/platform.js';
import type { TopologyProxy } from '../../topologies/topology-proxy.js';
import type { Topology } from '../../topologies/topology.js';
import { ClusterClient } from '../../topologies/clients/cluster-client.js';
import { ProxyClient } from '../../topologies/clients/proxy-client.js';
import { SentinelClient } from '../../topologies/clients/sentinel-client.js';
import type { Access } from '../target-flags.js';

const WRITE_INTERVAL_MS = 10;
const SAMPLE_MS = 250;
const HISTORY_LENGTH = { samples: 240, pauses: 5 };
const KEY_COUNT = 50;
/** In a cluster only some keys fail, so failures that are this close belong to one pause. */
const PAUSE_GAP_MS = 600;
/** A write that has waited this long also counts as part of a pause. */
const LONG_WAIT_MS = 250;

export class DemoLoad {
  readonly samples: LabState['samples'][number][] = [];
  readonly pauses: { startMs: number; ms: number; errors: Record<string, number> }[] = [];
  private counts = { acknowledged: 0, failed: 0 };
  private writes = 0;
  private readonly discovery: MasterDiscovery | null;
  private readonly client: SentinelClient | ClusterClient | ProxyClient;
  private timers: Timer[] = [];
  private readonly machine: Platform;

  constructor(
    { machine, target: { seeds, name } }: Access,
    { logins, serverCredentials }: Topology,
    private readonly proxy: TopologyProxy | null,
  ) {
    this.machine = machine;
    const livenessPing = { intervalMs: 100, deadlineMs: 500 };
    const isDiscovering = name !== null && proxy === null;
    this.discovery = isDiscovering
      ? new MasterDiscovery(machine, { sentinels: seeds, name, livenessPing, ...discoveryLogins(logins) })
      : null;
    if (proxy !== null) this.client = new ProxyClient(machine, proxy.address, serverCredentials);
    else if (this.discovery === null) this.client = new ClusterClient(machine, seeds, serverCredentials);
    else this.client = new SentinelClient(machine, this.discovery);
  }

  /** Rejects if there is no master. */
  async start(onSample: () => void): Promise<void> {
    const { timers, clock } = this.machine;
    this.discovery?.start();
    if ('open' in this.client) await this.client.open();
    const sample = (): void => {
      const { acknowledged, failed } = this.counts;
      this.counts = { acknowledged: 0, failed: 0 };
      const rates = { acknowledged: (acknowledged * 1000) / SAMPLE_MS, failed: (failed * 1000) / SAMPLE_MS };
      if (this.samples.push({ timeMs: clock.nowMs(), ...rates }) > HISTORY_LENGTH.samples)
        this.samples.shift();
      onSample();
    };
    this.timers = [timers.every(WRITE_INTERVAL_MS, () => this.write()), timers.every(SAMPLE_MS, sample)];
  }

  stop(): void {
    for (const timer of this.timers) timer.cancel();
    this.client.close();
    this.discovery?.stop();
  }

  private write(): void {
    const sentMs = this.machine.clock.nowMs();
    const failovers = this.proxy?.failovers;
    this.client.command(
      ['SET', `vedette:load:${this.writes++ % KEY_COUNT}`, String(this.writes), 'EX', '60'],
      (result) => {
        const waitedMs = this.machine.clock.nowMs() - sentMs;
        const isError = result.kind === 'error';
        this.counts[isError ? 'failed' : 'acknowledged']++;
        if (!isError && waitedMs < LONG_WAIT_MS && failovers === this.proxy?.failovers) return;
        let pause = this.pauses.at(-1);
        if (pause === undefined || sentMs > pause.startMs + pause.ms + PAUSE_GAP_MS) {
          if (this.pauses.push((pause = { startMs: sentMs, ms: 0, errors: {} })) > HISTORY_LENGTH.pauses)
            this.pauses.shift();
        }
        pause.ms = Math.max(pause.ms, sentMs + (isError ? WRITE_INTERVAL_MS : waitedMs) - pause.startMs);
        if (isError) pause.errors[result.error] = (pause.errors[result.error] ?? 0) + 1;
      },
    );
  }
}
