/** The load that the page of `vedette up` can switch on: a few writes a second, with their pauses and errors. */
import { MasterDiscovery } from '../../client/master-discovery.js';
import type { LabState } from '../../monitoring/web/messages.js';
import type { Platform, Timer } from '../../platform/platform.js';
import { ClusterClient } from '../compare/cluster-client.js';
import { SentinelClient } from '../compare/sentinel-client.js';
import type { Access } from '../target-flags.js';

const WRITE_INTERVAL_MS = 10;
const SAMPLE_MS = 250;
const KEPT = { samples: 240, pauses: 5 };
const KEY_COUNT = 50;
/** In a cluster only some keys fail, so failures that are this close belong to one pause. */
const PAUSE_GAP_MS = 600;

export class SmallLoad {
  readonly samples: LabState['samples'][number][] = [];
  readonly pauses: { startMs: number; ms: number; errors: Record<string, number> }[] = [];
  private counts = { acknowledged: 0, failed: 0 };
  private writes = 0;
  private readonly discovery: MasterDiscovery | null;
  private readonly client: SentinelClient | ClusterClient;
  private timers: Timer[] = [];
  private readonly machine: Platform;

  constructor({ machine, target: { seeds, name } }: Access) {
    this.machine = machine;
    const livenessPing = { intervalMs: 100, deadlineMs: 500 };
    this.discovery =
      name === null ? null : new MasterDiscovery(machine, { sentinels: seeds, name, livenessPing });
    this.client =
      this.discovery === null
        ? new ClusterClient(machine, seeds)
        : new SentinelClient(machine, this.discovery);
  }

  /** Rejects if there is no master. */
  async start(onSample: () => void): Promise<void> {
    const { timers, clock } = this.machine;
    this.discovery?.start();
    await this.client.open();
    const sample = (): void => {
      const { acknowledged, failed } = this.counts;
      this.counts = { acknowledged: 0, failed: 0 };
      const rates = { acknowledged: (acknowledged * 1000) / SAMPLE_MS, failed: (failed * 1000) / SAMPLE_MS };
      if (this.samples.push({ timeMs: clock.nowMs(), ...rates }) > KEPT.samples) this.samples.shift();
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
    this.client.command(
      ['SET', `vedette:load:${this.writes++ % KEY_COUNT}`, String(this.writes), 'EX', '60'],
      (answer) => {
        if (answer.kind === 'reply') return void this.counts.acknowledged++;
        this.counts.failed++;
        let pause = this.pauses.at(-1);
        if (pause === undefined || sentMs > pause.startMs + pause.ms + PAUSE_GAP_MS) {
          if (this.pauses.push((pause = { startMs: sentMs, ms: 0, errors: {} })) > KEPT.pauses)
            this.pauses.shift();
        }
        pause.ms = Math.max(pause.ms, sentMs + WRITE_INTERVAL_MS - pause.startMs);
        pause.errors[answer.error] = (pause.errors[answer.error] ?? 0) + 1;
      },
    );
  }
}
