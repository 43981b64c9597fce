/**
 * Releases the memory that is not data before a write is refused: the stream for replicas that writes do not need, cached scripts, and the
 * output of clients that do not read. All of it can be had again, or belongs to the one who has caused the shortage.
 */
import { memoryLimitBytes } from '../../../base/config/memory-limit.js';
import type { Client } from '../clients/client.js';
import type { Server } from '../server.js';
import type { ProcessMemory } from './process-memory.js';

const MEGABYTE = 1024 * 1024;
/** The release begins at this share of the limit, so that it is done before writes are refused. */
const PRESSURE_SHARE = 0.8;
/** A member's own process, with its proxy, is in the same container. */
const MEMBER_PROCESS_BYTES = 90 * MEGABYTE;
/** A client is the cause if it has this much unread output, and has sent nothing for this time. */
const MIN_UNREAD_BYTES = MEGABYTE;
const MIN_SILENCE_MS = 1000;
const RETRY_MS = 50;
/** Writes must have been refused for this long before a restart is asked for. */
const EXHAUSTION_MS = 3000;

export interface ReleasableMemory {
  /** The part that counts towards `maxmemory`. */
  countedBytes(): number;
  /** Returns false if there was nothing to release. */
  release(): boolean;
}

export class MemoryPressure {
  /** Other parts add theirs. */
  readonly releasable: ReleasableMemory[] = [];
  private fullSinceMs = Infinity;
  private triedAtMs = -Infinity;

  constructor(
    private readonly server: Server,
    private readonly process: ProcessMemory,
  ) {}

  /** Writes are refused although a new process would have room for the same data, for example because the allocator keeps freed memory. */
  get isExhausted(): boolean {
    const { server } = this;
    return (
      server.steadyNowMs - this.fullSinceMs >= EXHAUSTION_MS && this.process.wouldFit(server.memory.read())
    );
  }

  /** The periodic check. */
  check(): void {
    const { process, server } = this;
    const sharedBytes = process.limitBytes - (server.administration === null ? 0 : MEMBER_PROCESS_BYTES);
    const pressureBytes = (sharedBytes * PRESSURE_SHARE) / server.config.values['memory-limit-divisor'];
    if (process.isFull || process.residentBytes > pressureBytes) this.relieveProcess();
    this.fullSinceMs = process.isFull ? Math.min(this.fullSinceMs, server.steadyNowMs) : Infinity;
  }

  relieveProcess(): void {
    if (!this.mayTry()) return;
    const hasReleased = this.releasable.some((each) => each.release()) || this.closeStalledClient();
    if (hasReleased && this.process.isFull) this.process.collectAndRead();
  }

  /** For a server above `maxmemory` that cannot evict keys. Nothing is released unless that is enough. Returns whether it was. */
  relieveMaxmemory(): boolean {
    const { memory, config } = this.server;
    if (!this.mayTry()) return false;
    const excessBytes = memory.read() - memory.notCountedBytes - memoryLimitBytes(config.values);
    const parts = this.releasable.filter((each) => each.countedBytes() > 0);
    const partBytes = parts.reduce((sum, each) => sum + each.countedBytes(), 0);
    const clientBytes = this.stalledClients().reduce((sum, each) => sum + each.memoryBytes, 0);
    if (partBytes + clientBytes < excessBytes) return false;
    for (const part of parts) part.release();
    while (!memory.isWithinLimit()) if (!this.closeStalledClient()) return false;
    this.triedAtMs = -Infinity;
    return true;
  }

  /** A search looks at all clients, so a flood of refused writes must not start one each. */
  private mayTry(): boolean {
    const { steadyNowMs, dispatcher } = this.server;
    if (dispatcher.isExecuting || steadyNowMs - this.triedAtMs < RETRY_MS) return false;
    this.triedAtMs = steadyNowMs;
    return true;
  }

  /** Only a member evicts clients by default. Any other server does so only at `maxmemory-clients`, like Redis. */
  private stalledClients(): Client[] {
    const { administration, clients, config, steadyNowMs } = this.server;
    if (administration === null || config.values['maxmemory-clients'].amount === 0) return [];
    return [...clients.all()].filter(
      (client) =>
        (client.kind === 'normal' || client.kind === 'pubsub') &&
        !client.noEvict &&
        client.isStalled &&
        client.pendingOutputBytes - client.heldBytes >= MIN_UNREAD_BYTES &&
        steadyNowMs - client.lastInteractionMs >= MIN_SILENCE_MS,
    );
  }

  private closeStalledClient(): boolean {
    const { clients, log, statistics } = this.server;
    const largest = this.stalledClients()
      .sort((a, b) => b.pendingOutputBytes - a.pendingOutputBytes)
      .at(0);
    if (largest === undefined) return false;
    log.warning(
      `Evicting a client that does not read, because memory is short: ${clients.describe(largest)}`,
    );
    clients.dismiss(largest, 'maxmemory-clients');
    statistics.evictedClients++;
    return true;
  }
}
