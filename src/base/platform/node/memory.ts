/** The memory figures of this process and this machine. */
import { totalmem } from 'node:os';
import { performance } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { MemoryReadings } from '../platform.js';
import { cgroupMemoryLimitBytes } from './cgroup.js';

/** The limit of a running container can be changed, so it is read again after this time. */
const LIMIT_VALID_MS = 5000;

/** V8 begins a collection when its buffers have grown by 64 MiB. */
const COLLECTION_TRIGGER_BYTES = 65 * 1024 * 1024;

export class NodeMemory implements MemoryReadings {
  /** Read once, because the server needs it ten times a second and the system computes a whole table for it. */
  private readonly machine = totalmem();
  /** V8 fixes the heap limit when the process starts. */
  private readonly heapLimit = getHeapStatistics().heap_size_limit;
  private limit = 0;
  private limitReadAtMs = -Infinity;
  private collect: (() => void) | null = null;

  residentBytes(): number {
    return process.memoryUsage.rss();
  }

  heapUsedBytes(): number {
    return getHeapStatistics().used_heap_size;
  }

  heapLimitBytes(): number {
    return this.heapLimit;
  }

  /**
   * Triggers an incremental collection by allocating a large buffer, because Node's own call would block the process. The buffer takes no
   * memory, because nobody writes to it.
   */
  requestCollection(): void {
    Buffer.allocUnsafeSlow(COLLECTION_TRIGGER_BYTES);
  }

  machineBytes(): number {
    return this.machine;
  }

  limitBytes(): number {
    const nowMs = performance.now();
    if (nowMs - this.limitReadAtMs > LIMIT_VALID_MS) {
      this.limit = Math.min(this.machine, cgroupMemoryLimitBytes());
      this.limitReadAtMs = nowMs;
    }
    return this.limit;
  }

  collectGarbage(): void {
    if (this.collect === null) {
      // V8 gives the function to the contexts that are created while the flag is set.
      setFlagsFromString('--expose-gc');
      this.collect = runInNewContext('gc') as () => void;
    }
    // Buffers are freed in the background. The second collection waits for those of the first.
    this.collect();
    this.collect();
  }
}
