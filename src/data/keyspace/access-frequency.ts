/**
 * The access frequency of keys for the LFU policies. Each key has a counter of eight bits that grows
 * logarithmically with the number of accesses and falls by one every `lfu-decay-time` minutes. The mark in an
 * entry holds the minute of the last update, modulo 2^16, and the counter in its lowest eight bits.
 */
import type { Randomness } from '../../base/platform/platform.js';

const MINUTE_MS = 60_000;
const MINUTES_MASK = 0xffff;
const COUNTER_MASK = 0xff;
/** The counter of a new key. It is above zero so that new keys are not evicted first. */
const FIRST_COUNT = 5;
const CHANCES = 0x40000000;

export interface FrequencySettings {
  /** `lfu-log-factor`: a greater factor makes the counter grow more slowly. */
  readonly logFactor: number;
  /** `lfu-decay-time`, in minutes; 0 means no decay. */
  readonly decayMinutes: number;
}

export class AccessFrequency {
  private nowMinutes = 0;

  constructor(
    private readonly random: Randomness,
    private readonly settings: () => FrequencySettings,
  ) {}

  firstMark(nowMs: number): number {
    this.nowMinutes = Math.floor(nowMs / MINUTE_MS) & MINUTES_MASK;
    return (this.nowMinutes << 8) | FIRST_COUNT;
  }

  nextMark(mark: number): number {
    return (this.nowMinutes << 8) | this.grown(this.countOf(mark));
  }

  /** The counter after the decay since its last update. */
  countOf(mark: number): number {
    const count = mark & COUNTER_MASK;
    const { decayMinutes } = this.settings();
    if (decayMinutes === 0) return count;
    const elapsedMinutes = (this.nowMinutes - (mark >>> 8)) & MINUTES_MASK;
    return Math.max(0, count - Math.floor(elapsedMinutes / decayMinutes));
  }

  private grown(count: number): number {
    if (count === COUNTER_MASK) return count;
    const base = Math.max(0, count - FIRST_COUNT);
    const chance = 1 / (base * this.settings().logFactor + 1);
    return this.random.integer(CHANCES) < chance * CHANCES ? count + 1 : count;
  }
}
