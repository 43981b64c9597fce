/** The memory figures of this process and this machine. */
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { MemoryReadings } from '../platform.js';

/** V8 begins a collection when its buffers have grown by 64 MiB. */
const COLLECTION_TRIGGER_BYTES = 65 * 1024 * 1024;

export class NodeMemory implements MemoryReadings {
  /** Read once, because the server asks ten times a second and the system calculates a whole table for it. */
  private readonly machine = totalmem();
  /** V8 sets it when the process starts. */
  private readonly heapLimit = getHeapStatistics().heap_size_limit;

  residentBytes(): number {
    return process.memoryUsage.rss();
  }

  heapUsedBytes(): number {
    return getHeapStatistics().used_heap_size;
  }

  heapLimitBytes(): number {
    return this.heapLimit;
  }

  /** Node's own call would stop the process meanwhile. The buffer takes no memory, because nobody writes to it. */
  requestCollection(): void {
    Buffer.allocUnsafeSlow(COLLECTION_TRIGGER_BYTES);
  }

  machineBytes(): number {
    return this.machine;
  }
}
