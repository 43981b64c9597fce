/**
 * Releases memory that is not data before a write is refused: the stream for replicas that writes do not need, cached scripts, and the
 * output of clients that do not read. All of it can be recreated, or belongs to the client that has caused the shortage.
 */
import { evictionLimitBytes } from '../../../base/config/memory-limit.js';
import type { Server } from '../server.js';
import type { ProcessMemory } from './process-memory.js';
import { StalledReaders } from './stalled-readers.js';

type ServerParts = Pick<
  Server,
  'clients' | 'config' | 'dispatcher' | 'log' | 'memory' | 'ports' | 'statistics' | 'steadyNowMs'
>;

/** The release begins at this share of the limit, so that it is done before writes are refused. */
const PRESSURE_SHARE = 0.8;
/** A client is evicted when it has not read for this time. The kernel's buffers hide the progress of a slow reader for seconds. */
const STALL_MS = 5000;
/** The stall time while the process is so full that it refuses writes. */
const URGENT_STALL_MS = 1000;
const RETRY_MS = 50;
/** Writes must have been refused for this long before a restart is requested. */
const EXHAUSTION_MS = 3000;

export interface ReleasableMemory {
  /** The part that counts towards `maxmemory`. */
  countedBytes(): number;
  /** Returns false if there was nothing to release. */
  release(): boolean;
}

export class MemoryPressure {
  /** Other components add their own entries. */
  readonly releasable: ReleasableMemory[] = [];
  private readonly readers: StalledReaders;
  private fullSinceMs = Infinity;
  private triedAtMs = -Infinity;

  constructor(
    private readonly server: ServerParts,
    private readonly process: ProcessMemory,
  ) {
    this.readers = new StalledReaders(server);
  }

  /** Whether writes are refused although a new process could hold the same data, as when the allocator keeps freed memory. */
  get isExhausted(): boolean {
    const { server } = this;
    return (
      server.steadyNowMs - this.fullSinceMs >= EXHAUSTION_MS && this.process.wouldFit(server.memory.read())
    );
  }

  check(): void {
    const { process, server } = this;
    if (this.evictsClients) this.readers.observe();
    const sharedBytes = process.limitBytes - server.ports.administration.policy.reservedBytes;
    const pressureBytes = (sharedBytes * PRESSURE_SHARE) / server.config.values['memory-limit-divisor'];
    if (process.isFull || process.residentBytes > pressureBytes) this.relieveProcess();
    this.fullSinceMs = process.isFull ? Math.min(this.fullSinceMs, server.steadyNowMs) : Infinity;
  }

  relieveProcess(): void {
    if (!this.mayTry()) return;
    const stalledMs = this.process.isFull ? URGENT_STALL_MS : STALL_MS;
    const hasReleased = this.releasable.some((each) => each.release()) || this.closeStalledClient(stalledMs);
    if (hasReleased && this.process.isFull) this.process.collectAndRead();
  }

  /**
   * For a server above `maxmemory` that cannot evict keys. Returns whether it may accept writes. It may if only the clients' output exceeds
   * the limit, because that is either read soon or released. Nothing is released unless that is enough.
   */
  relieveMaxmemory(): boolean {
    const { memory } = this.server;
    if (this.mayTry()) {
      const parts = this.releasable.filter((each) => each.countedBytes() > 0);
      if (parts.reduce((sum, each) => sum + each.countedBytes(), 0) < this.lastingExcessBytes) return false;
      for (const part of parts) part.release();
      while (!memory.isWithinLimit())
        if (!this.closeStalledClient(STALL_MS)) return this.lastingExcessBytes <= 0;
      this.triedAtMs = -Infinity;
    }
    return this.lastingExcessBytes <= 0;
  }

  /** The memory above `maxmemory`, without the output of clients that may be evicted. */
  private get lastingExcessBytes(): number {
    const { memory, clients, config } = this.server;
    const outputBytes = this.evictsClients ? clients.evictableOutputBytes : 0;
    return memory.read() - memory.notCountedBytes - outputBytes - evictionLimitBytes(config.values);
  }

  /** A search visits all clients, so a flood of refused writes must not start one each. */
  private mayTry(): boolean {
    const { steadyNowMs, dispatcher } = this.server;
    if (dispatcher.isExecuting || steadyNowMs - this.triedAtMs < RETRY_MS) return false;
    this.triedAtMs = steadyNowMs;
    return true;
  }

  private get evictsClients(): boolean {
    const { config } = this.server;
    const { administration } = this.server.ports;
    return administration.policy.evictsClients && config.values['maxmemory-clients'].amount !== 0;
  }

  private closeStalledClient(stalledMs: number): boolean {
    const { clients, log, statistics } = this.server;
    const largestReader = this.evictsClients ? this.readers.largestStalled(stalledMs) : undefined;
    if (largestReader === undefined) return false;
    log.warning(
      `Evicting a client that does not read, because memory is short: ${clients.describe(largestReader)}`,
    );
    clients.dismiss(largestReader, 'maxmemory-clients');
    statistics.evictedClients++;
    return true;
  }
}
