/** A client of the proxy that opens connections in bursts. Each has its own list, commands, speed and lifetime. */
import type { HostAndPort } from '../../../src/client/address.js';
import type { Timer } from '../../../src/base/platform/platform.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { between, oneOf } from '../plan/draw.js';
import { keptByProxyBytes } from '../plan/knobs.js';
import type { Scene } from '../run/scene.js';
import { BurstConnection, type BurstOwner } from './burst-connection.js';
import type { RunClient } from './client.js';

/** The mean number of bursts while faults happen. */
const BURSTS = 10;
const MAX_BURST_SIZE = 8;
/** Above the shrunk limits of the proxy. */
const MAX_VALUE_BYTES = 16 * 1024;
const RECONNECT_MS = 200;

export class BurstClient implements RunClient, BurstOwner {
  acknowledgedCount = 0;
  readonly maxValueBytes: number;
  private readonly connections: BurstConnection[] = [];
  private timer: Timer | null = null;
  private burstsEndMs = 0;

  /** @param tags in front of a cluster: the hash tags of the keys */
  constructor(
    readonly scene: Scene,
    readonly process: VirtualProcess,
    readonly proxy: HostAndPort,
    private readonly tags?: readonly string[],
  ) {
    // The proxy of a cluster refuses a command or transaction above its limit.
    const limitBytes = tags === undefined ? Infinity : keptByProxyBytes(scene.plan) - 1024;
    this.maxValueBytes = Math.min(MAX_VALUE_BYTES, limitBytes);
  }

  get name(): string {
    return this.process.name;
  }

  get awaitsLastReplies(): boolean {
    return this.timer === null && this.connections.some(({ awaitsReplies }) => awaitsReplies);
  }

  start(): void {
    this.burstsEndMs = this.scene.nowMs + this.scene.plan.chaosMs;
    this.burst();
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
  }

  private burst(): void {
    const { random, timers } = this.process;
    const { nowMs, plan } = this.scene;
    if (nowMs > this.burstsEndMs) return this.keepOneConnection();
    for (let left = between(random, 1, MAX_BURST_SIZE); left > 0; left--) this.connect();
    this.timer = timers.after(between(random, 1, Math.ceil((2 * plan.chaosMs) / BURSTS)), () => this.burst());
  }

  private keepOneConnection(): void {
    if (this.connections.every(({ isClosed }) => isClosed)) this.connect();
    this.timer = this.process.timers.after(RECONNECT_MS, () => this.keepOneConnection());
  }

  private connect(): void {
    const tag = oneOf(this.process.random, this.tags ?? ['']);
    this.connections.push(new BurstConnection(this, `${tag}burst-${this.connections.length + 1}`));
  }
}
