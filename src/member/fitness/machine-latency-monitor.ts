/**
 * Measures the delays of this member's machine, about once a second. It sends nothing, and writes nothing.
 *
 * The wait for the CPU is measured here and not in the server, because a master's own commands delay its timers.
 */
import type { Platform, Timer } from '../../base/platform/platform.js';
import { SIGNIFICANT_FACTOR } from '../decisions/master-fitness.js';
import type { MemberName } from '../model/member-list.js';
import type { Weakness } from '../model/status-report.js';
import { HARMFUL_DELAYS_MS, HEARTBEAT_MS } from '../timeouts.js';

const WAKE_UP_SAMPLES = 20;
/** This many of the sampled wake-ups must be late for a CPU delay to be reported. One long pause delays only one wake-up. */
const LATE_WAKE_UPS = 8;
const ROUND_TRIP_SAMPLES = 10;
/** The minimum number of round trip samples, because the first responses include a handshake, and come from a member that is starting. */
const MIN_ROUND_TRIPS = 3;
/** A reported delay stays until the measured one differs by this factor, because each change is sent to all members. */
const REPORT_THRESHOLD_FACTOR = 1.5;
/** A CPU quota throttles a process at a fixed period. Steps of the golden ratio spread the wake-ups evenly over any such period. */
const PHASE_STEP = (Math.sqrt(5) - 1) / 2;

type Delay = Exclude<Weakness, 'link' | 'clock'>;

export interface DelaySources {
  peers(): readonly MemberName[];
  /** The round trip of the last response; null unless that member is reachable. */
  roundTripMs(name: MemberName): number | null;
  fsyncMs(): number;
  /** The fraction of a CPU core that the member's server has used recently. */
  serverCores(): number;
}

export class MachineLatencyMonitor {
  delaysMs: Readonly<Record<Delay, number>> = { cpu: 0, disk: 0, distance: 0 };
  private latenessesMs: readonly number[] = [];
  private roundTripsMs = new Map<MemberName, readonly number[]>();
  private phase = 0;
  private timer: Timer | null = null;

  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'timers' | 'processes'>,
    private readonly sources: DelaySources,
  ) {}

  start(): void {
    if (this.timer === null) this.sleep();
  }

  close(): void {
    this.timer?.cancel();
  }

  private sleep(): void {
    const { clock, timers } = this.platform;
    this.phase = (this.phase + PHASE_STEP) % 1;
    const sleepMs = Math.round(HEARTBEAT_MS * (0.5 + this.phase));
    const [startedAtMs, cpuBeforeMs] = [clock.monotonicMs(), this.cpuMs];
    this.timer = timers.after(sleepMs, () => {
      const passedMs = clock.monotonicMs() - startedAtMs;
      const latenessMs = passedMs - sleepMs;
      const usedCores = (this.cpuMs - cpuBeforeMs) / passedMs + this.sources.serverCores();
      this.measure(
        latenessMs,
        latenessMs >= HARMFUL_DELAYS_MS.cpu / SIGNIFICANT_FACTOR && this.isSelfInflicted(usedCores),
      );
      this.sleep();
    });
  }

  /**
   * Whether the local proxy and server use up a core or their quota. Such delays are ignored, because they would follow the clients to any
   * other master.
   */
  private isSelfInflicted(usedCores: number): boolean {
    return usedCores > Math.min(1, this.platform.processes.cpuQuotaCores?.() ?? Infinity) / 2;
  }

  private get cpuMs(): number {
    const { user, system } = this.platform.processes.cpuSeconds();
    return 1000 * (user + system);
  }

  private measure(latenessMs: number, isSelfInflicted: boolean): void {
    this.latenessesMs = [...this.latenessesMs, isSelfInflicted ? 0 : latenessMs].slice(-WAKE_UP_SAMPLES);
    if (!isSelfInflicted)
      this.roundTripsMs = new Map(this.sources.peers().map((name) => [name, this.roundTripsTo(name)]));
    this.delaysMs = {
      cpu: this.smoothed('cpu', ascending(this.latenessesMs).at(-LATE_WAKE_UPS) ?? 0),
      disk: this.smoothed('disk', this.sources.fsyncMs()),
      distance: this.smoothed('distance', this.distanceMs),
    };
  }

  /** An absent member keeps its round trip samples. Otherwise the two survivors of three would be equally distant. */
  private roundTripsTo(name: MemberName): readonly number[] {
    const known = this.roundTripsMs.get(name) ?? [];
    const lastMs = this.sources.roundTripMs(name);
    return lastMs === null ? known : [...known, lastMs].slice(-ROUND_TRIP_SAMPLES);
  }

  /** The round trip to the nearest majority of the data members. It uses each member's fastest response, because load delays the others. */
  private get distanceMs(): number {
    const fastestMs = [...this.roundTripsMs.values()].map((times) =>
      times.length < MIN_ROUND_TRIPS ? 0 : ascending(times)[0],
    );
    return ascending(fastestMs).at(Math.ceil(fastestMs.length / 2) - 1) ?? 0;
  }

  private smoothed(weakness: Delay, measuredMs: number): number {
    const reportedMs = this.delaysMs[weakness];
    if (!isSignificantChange(reportedMs, measuredMs)) return reportedMs;
    return measuredMs < HARMFUL_DELAYS_MS[weakness] / SIGNIFICANT_FACTOR ? 0 : Math.round(measuredMs);
  }
}

export function isSignificantChange(reportedMs: number, measuredMs: number): boolean {
  return (
    measuredMs > reportedMs * REPORT_THRESHOLD_FACTOR || measuredMs < reportedMs / REPORT_THRESHOLD_FACTOR
  );
}

function ascending(times: readonly number[]): number[] {
  return times.toSorted((a, b) => a - b);
}
