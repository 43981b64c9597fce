/**
 * Measures memory, and evicts keys or refuses commands when it is short.
 *
 * `maxmemory` is compared with the server's own count of its dataset, buffers, scripts and backlog, because the system's figure
 * covers the whole process and falls only after garbage collection. process-memory.ts watches that figure.
 */
import { evictionLimitBytes, memoryLimitBytes } from '../../../base/config/memory-limit.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../clients/client.js';
import type { Command } from '../dispatch/command.js';
import { Eviction } from './eviction.js';
import { GateRank, type Gate } from '../dispatch/command-gates.js';
import type { Server } from '../server.js';
import { MemoryPressure } from './pressure.js';
import { DOES_NOT_FIT, ProcessMemory } from './process-memory.js';

const OUT_OF_MEMORY = "OOM command not allowed when used memory > 'maxmemory'.";
export const PROCESS_IS_FULL = 'OOM command not allowed when the process is near its memory limit.';
/** Commands that may be sent inside MULTI while memory is short, because they end the transaction. */
const ALWAYS_ALLOWED_IN_MULTI = new Set(['exec', 'discard', 'multi', 'quit', 'reset']);
/** The counted memory of an empty server, about that of Redis. */
const STARTUP_BYTES = 1024 * 1024;
/** The writes of an execution unit are copied as its buffer grows, and again for the replicas and for the AOF. */
const COPIES_OF_UNIT = 3;
/** Deletions may add this much to an execution unit, however short memory is. */
const SMALL_UNIT_BYTES = 1024 * 1024;
/**
 * The server's count grows by at most this multiple of the bytes that the process records as allocated, plus some blocks that were cached
 * for reuse. The worst case is a short command that copies the longest value of a record.
 */
const MAX_GROWTH_PER_TAKEN_BYTE = 128;
const UNTRACKED_BYTES = 4 * 1024 * 1024;
/** Pause between two rounds of an eviction that needs several. */
const EVICTION_PAUSE_MS = 1;
/** Keys that migrate one by one cannot be dropped again, so they leave room for the buffers of the migration. */
const SHARE_FOR_MOVED_KEYS = 0.95;

export class MemoryUsage implements Gate {
  readonly rank = GateRank.OutOfMemory;
  readonly startupBytes = STARTUP_BYTES;
  peakBytes = STARTUP_BYTES;
  readonly process: ProcessMemory;
  readonly pressure: MemoryPressure;
  private readonly eviction: Eviction;
  private isEvictionScheduled = false;
  /** The value of `allocatedBytes` below which `maxmemory` cannot have been reached, so commands need not add up the count. */
  private withinLimitUpTo = 0;

  constructor(private readonly server: Server) {
    this.eviction = new Eviction(server);
    this.process = new ProcessMemory(server.platform.memory, server.log);
    this.pressure = new MemoryPressure(server, this.process);
  }

  /** Called when all components whose memory counts are composed. */
  start(): void {
    const { config } = this.server;
    const limits = ['maxmemory', 'memory-limit-divisor', 'memory-limit-floor'] as const;
    config.follow([...limits, 'maxmemory-clients'], () => this.check());
    config.follow(['maxmemory'], ({ maxmemory }) => this.process.checkMaxmemory(maxmemory));
    config.follow(limits, () => {
      if (!this.isWithinLimit()) this.scheduleEviction();
    });
  }

  read(): number {
    const { keyspace, clients, persistenceStatus } = this.server;
    const replication = this.server.ports.replication.memory();
    const used =
      STARTUP_BYTES +
      keyspace.memoryBytes +
      clients.memoryBytes +
      this.server.ports.scripting.bytes() +
      replication.backlogBytes +
      replication.beyondBacklogBytes +
      persistenceStatus.aofBufferedBytes;
    this.peakBytes = Math.max(this.peakBytes, used);
    return used;
  }

  /** Memory that eviction cannot reduce. Each eviction adds to it, because replicas and the AOF get the deletions. */
  get notCountedBytes(): number {
    return (
      this.server.ports.replication.memory().beyondBacklogBytes +
      this.server.persistenceStatus.aofBufferedBytes
    );
  }

  /** Measures memory, and adds or removes the gate that checks every command. */
  check(): void {
    const { server } = this;
    const { values } = server.config;
    this.withinLimitUpTo = 0;
    const limitsClients = values['maxmemory-clients'].amount !== 0;
    server.clients.measuresMemory = values.maxmemory > 0 || limitsClients;
    if (server.clients.measuresMemory) server.clients.measure();
    // Clients are evicted at the end of the turn, when the memory of this turn's clients is known.
    if (limitsClients) server.scheduleTurnEnd();
    this.process.check(this.read());
    this.pressure.check();
    if (values.maxmemory > 0 || this.process.isNearLimit) server.gates.add(this);
    else server.gates.remove(this);
  }

  refusal(client: Client, command: Command, request: Request): string | null {
    const { server } = this;
    if (server.config.values['maxmemory-clients'].amount !== 0) server.clients.evictSurplus(client);
    const hasRoom = this.process.allocatedBytes < this.withinLimitUpTo || this.makeRoom();
    if (this.process.isNearLimit) this.process.onCountChanged(this.read());
    if (this.process.isFull && command.deniedWhenOutOfMemory) this.pressure.relieveProcess();
    if (hasRoom && !this.process.isFull)
      return request.end - request.start > SMALL_UNIT_BYTES ? this.refusalOfLarge(command, request) : null;
    const { transaction } = client;
    const isRefused =
      command.deniedWhenOutOfMemory ||
      (transaction !== null &&
        (command.name === 'exec'
          ? transaction.hasMemoryConsumers
          : !ALWAYS_ALLOWED_IN_MULTI.has(command.name)));
    if (!isRefused) return null;
    return hasRoom ? PROCESS_IS_FULL : OUT_OF_MEMORY;
  }

  /**
   * The error for a command inside a transaction or a script, which the gates have admitted as a whole. Stopping it half-way is
   * better than the end of the process.
   */
  refusalInUnit(client: Client, command: Command, request: Request): string | null {
    if (client.isTrusted || command.isReadOnly || !(command.isWrite || command.mayReplicate)) return null;
    // The commands of a script are checked one by one.
    if (!command.isWrite && command.spec.group === 'scripting') return null;
    const { propagation } = this.server;
    const requestBytes = request.end - request.start;
    const unitBytes = propagation.isActive ? propagation.sizeBytes + requestBytes : 0;
    if (command.isWrite && !command.deniedWhenOutOfMemory && unitBytes <= SMALL_UNIT_BYTES) return null;
    return this.process.hasRoom(requestBytes + unitBytes * COPIES_OF_UNIT) ? null : DOES_NOT_FIT;
  }

  /** The error for a large argument that is still arriving. A suspended script would mistake this check for one of its own allocations. */
  readonly refusalOfInput = (bytes: number): string | null =>
    this.server.suspension.isActive || this.process.hasRoom(bytes) ? null : DOES_NOT_FIT;

  /** Refuses a large write whose copies would end this process, or that of a replica with as much memory. */
  private refusalOfLarge(command: Command, request: Request): string | null {
    if (!command.deniedWhenOutOfMemory) return null;
    const { propagation, ports } = this.server;
    const hasReplicas = ports.replication.memory().backlogBytes > 0;
    // Copies: the value, the unit, and one for each sink. A replica also keeps the unapplied bytes and their transaction's queue.
    const copies = 1 + (propagation.isActive ? 1 + propagation.sinkCount : 0) + (hasReplicas ? 2 : 0);
    return this.process.hasRoom(copies * (request.end - request.start)) ? null : DOES_NOT_FIT;
  }

  isWithinLimit(): boolean {
    const maxmemory = evictionLimitBytes(this.server.config.values);
    if (maxmemory === 0) return true;
    const usedBytes = this.read();
    const roomBytes = maxmemory - usedBytes - UNTRACKED_BYTES;
    this.withinLimitUpTo = this.process.allocatedBytes + roomBytes / MAX_GROWTH_PER_TAKEN_BYTE;
    return usedBytes <= maxmemory || usedBytes - this.notCountedBytes <= maxmemory;
  }

  get fitsWithoutClients(): boolean {
    const { clients, config } = this.server;
    return this.read() - this.notCountedBytes - clients.memoryBytes <= evictionLimitBytes(config.values);
  }

  /** The error for a slot move that needs more than `maxmemory`. */
  shortageForMove(addedBytes = 0): string {
    const neededBytes = this.read() - this.notCountedBytes + addedBytes;
    const limitBytes = memoryLimitBytes(this.server.config.values);
    return `OOM not enough memory for the moved keys: ${neededBytes} bytes needed so far, and the limit is ${limitBytes}`;
  }

  /** The error for a key of MIGRATE that could cause an eviction; null if it fits. */
  refusalOfMovedKey(sizeBytes: number): string | null {
    const limitBytes = memoryLimitBytes(this.server.config.values) * SHARE_FOR_MOVED_KEYS;
    const fits = limitBytes === 0 || this.read() - this.notCountedBytes + sizeBytes <= limitBytes;
    return fits ? null : this.shortageForMove(sizeBytes);
  }

  /** Evicts keys if memory is short. False if the limit is exceeded and there is nothing to evict. */
  private makeRoom(): boolean {
    const { server } = this;
    if (this.isWithinLimit() || !this.mayEvict()) return true;
    // Keys of slots that this node does not own go first, so that a slot move neither evicts keys nor refuses writes.
    if (server.ports.cluster?.reclaimMemory() === true || server.slotDeletion.isActive) {
      this.scheduleEviction();
      return true;
    }
    const result = this.eviction.makeRoom(() => this.isWithinLimit());
    if (result === 'more') this.scheduleEviction();
    return result !== 'stuck' || server.config.values.maxmemory === 0 || this.pressure.relieveMaxmemory();
  }

  /** A replica leaves eviction to its master. While writes are paused the dataset must not change. */
  private mayEvict(): boolean {
    const { server } = this;
    if (server.pause.pausesWrites || server.isMigrating || server.persistenceStatus.loading !== null)
      return false;
    return server.role === 'master' || !server.config.values['replica-ignore-maxmemory'];
  }

  private scheduleEviction(): void {
    if (this.isEvictionScheduled) return;
    this.isEvictionScheduled = true;
    this.server.platform.timers.after(EVICTION_PAUSE_MS, () => {
      this.isEvictionScheduled = false;
      this.server.beginTurn();
      this.makeRoom();
      this.server.scheduleTurnEnd();
    });
  }
}
