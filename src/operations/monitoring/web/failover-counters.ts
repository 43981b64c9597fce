/** Counts each failover and each refusal once, so that the counts stay when the instances forget their steps. */
import { Counter, Histogram } from 'prom-client';
import type { Failover, Step } from '../history/failovers.js';

const REFUSALS = ['held-back', 'aborted', 'choice-refused'];
const BUCKETS_SECONDS = [0.01, 0.05, 0.1, 0.25, 0.5, 1, 2, 5, 15, 30, 60];
/**
 * The delay before a failover is counted. Its phases are known only when all instances have reported their steps, and a histogram cannot
 * undo an observation.
 */
const SETTLING_MS = 1000;
const MAX_FORGOTTEN_STEPS = 10_000;

interface Counted {
  readonly atMs: number;
  phases: Failover['phases'];
}

export class FailoverCounters {
  private readonly failovers = new Counter({
    name: 'vedette_failovers_total',
    help: 'Masters that were replaced.',
    registers: [],
  });
  private readonly refusals = new Counter({
    name: 'vedette_failover_refusals_total',
    help: 'Failovers that were not started, were aborted, or were refused by the replica.',
    labelNames: ['kind'],
    registers: [],
  });
  private readonly times = new Histogram({
    name: 'vedette_failover_phase_seconds',
    help: 'The duration of each failover phase.',
    labelNames: ['phase'],
    buckets: BUCKETS_SECONDS,
    registers: [],
  });
  /** The steps that were counted. A failover is recognized by any instance's switch step, because each forgets at its own time. */
  private seen = new Map<string, Counted | null>();
  private readonly unsettled = new Set<Counted>();

  constructor() {
    for (const kind of REFUSALS) this.refusals.inc({ kind }, 0);
  }

  /** @param nowMs on the monotonic clock */
  update(failovers: readonly Failover[], nowMs: number): void {
    const present = new Map<string, Counted | null>();
    for (const { steps, phases } of failovers) {
      for (const step of steps.filter(({ event }) => REFUSALS.includes(event))) {
        if (!this.seen.has(keyOf(step))) this.refusals.inc({ kind: step.event });
        present.set(keyOf(step), null);
      }
      const switches = steps.filter(({ event }) => event === 'switched').map(keyOf);
      if (switches.length === 0) continue;
      const counted = switches.map((key) => this.seen.get(key)).find(Boolean) ?? this.count(nowMs);
      if (nowMs - counted.atMs < SETTLING_MS) counted.phases = phases;
      for (const key of switches) present.set(key, counted);
    }
    if (this.seen.size > present.size + MAX_FORGOTTEN_STEPS) this.seen = present;
    else for (const [key, counted] of present) this.seen.set(key, counted);
    this.settle(nowMs);
  }

  metricsAt(nowMs: number): readonly (Counter | Histogram)[] {
    this.settle(nowMs);
    return [this.failovers, this.refusals, this.times];
  }

  private count(atMs: number): Counted {
    const counted = { atMs, phases: [] };
    this.failovers.inc();
    this.unsettled.add(counted);
    return counted;
  }

  private settle(nowMs: number): void {
    for (const counted of this.unsettled) {
      if (nowMs - counted.atMs < SETTLING_MS) return;
      for (const { phase, ms } of counted.phases) this.times.observe({ phase }, ms / 1000);
      this.unsettled.delete(counted);
    }
  }
}

function keyOf({ observer, timeMs, event, master }: Step): string {
  return `${observer} ${timeMs} ${event} ${master}`;
}
