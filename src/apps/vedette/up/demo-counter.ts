/**
 * A client that increments one key through the proxy, without retries. It shows the value, and reports after each failover whether a number
 * was skipped or repeated.
 */
import { ClientConnection } from '../../../client/connection.js';
import { ReplyError, type Reply } from '../../../client/reply.js';
import type { Platform, Timer } from '../../../base/platform/platform.js';
import type { TopologyProxy } from '../../topologies/topology-proxy.js';
import type { Topology } from '../../topologies/topology.js';

export const COUNTER_KEY = 'vedette:counter';
const INTERVAL_MS = 20;

export interface CounterOutput {
  /** Gets the current state as one line. */
  readonly onState: (text: string) => void;
  /** Reports a failover, a gap or an error. */
  readonly onReport: (text: string) => void;
}

export class DemoCounter {
  private readonly connection: ClientConnection;
  private timer: Timer | null = null;
  private value: number | null = null;
  private errors = 0;
  private gaps = 0;
  private failovers: number;
  private isStopped = false;

  constructor(
    private readonly platform: Platform,
    topology: Topology,
    private readonly proxy: TopologyProxy,
    private readonly output: CounterOutput,
  ) {
    this.failovers = proxy.failovers;
    this.connection = new ClientConnection(topology.forClients(), {
      address: proxy.address,
      ...topology.serverCredentials,
    });
    this.increment();
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
    this.connection.close();
  }

  private increment(): void {
    const { clock, timers } = this.platform;
    const sentMs = clock.monotonicMs();
    this.connection.ask(['INCR', COUNTER_KEY], (error, reply) => {
      if (this.isStopped) return;
      if (error !== null) return this.output.onReport(`has ended: ${error.message}`);
      this.handleReply(reply, Math.round(clock.monotonicMs() - sentMs));
      this.timer = timers.after(INTERVAL_MS, () => this.increment());
    });
  }

  private handleReply(reply: Reply, tookMs: number): void {
    if (typeof reply === 'number') {
      const isGap = this.value !== null && reply !== this.value + 1;
      if (isGap) this.gaps++;
      if (isGap || this.proxy.failovers !== this.failovers)
        this.output.onReport(
          `${this.value ?? 0}, ${reply} after ${tookMs} ms: ${isGap ? 'a gap' : 'no gap'}`,
        );
      this.value = reply;
      this.failovers = this.proxy.failovers;
    } else {
      this.errors++;
      this.output.onReport(
        `gets the error ${reply instanceof ReplyError ? reply.code : 'of an unexpected reply'}`,
      );
    }
    this.output.onState(`  counter ${this.value ?? 0}   gaps ${this.gaps}   errors ${this.errors}`);
  }
}
