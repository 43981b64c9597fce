/** Faults of a virtual disk, which tests and the simulator add. */
import { systemError } from '../system-error.js';

export type DiskOperation = 'open' | 'read' | 'write' | 'sync' | 'rename' | 'unlink' | 'mkdir';

export interface DiskFault {
  readonly operation: DiskOperation;
  /** The error: ENOSPC, EIO, EACCES and so on. */
  readonly code: string;
  /**
   * The fault only affects paths that contain this text. The name of a temporary file contains that of the file it
   * replaces.
   */
  readonly path?: string;
  /** The number of operations that fail. Unlimited if absent. */
  readonly times?: number;
}

interface Hang {
  readonly path: string;
  readonly waiting: (() => void)[];
}

export class DiskFaults {
  private readonly hangs = new Set<Hang>();
  private readonly active = new Map<DiskFault, number>();

  /** Makes matching operations fail from now on. Returns a function that removes the fault. */
  add(fault: DiskFault): () => void {
    this.active.set(fault, fault.times ?? Infinity);
    return () => this.active.delete(fault);
  }

  /** No fsync of a path with this text returns until the returned function is called. */
  hang(path = ''): () => void {
    const hang: Hang = { path, waiting: [] };
    this.hangs.add(hang);
    return () => this.release(hang);
  }

  /** Whether the file system is read-only, which a real system reports before any write. */
  get isReadOnly(): boolean {
    return [...this.active.keys()].some(
      ({ operation, code, path }) => operation === 'write' && code === 'EROFS' && path === undefined,
    );
  }

  isHanging(path: string): boolean {
    return this.hangs.size > 0 && this.hangOf(path) !== undefined;
  }

  /** Calls back when an fsync of this path can return; immediately if it does not hang. */
  afterHang(path: string, run: () => void): void {
    const hang = this.hangOf(path);
    if (hang === undefined) run();
    else hang.waiting.push(() => this.afterHang(path, run));
  }

  clear(): void {
    this.active.clear();
    for (const hang of [...this.hangs]) this.release(hang);
  }

  /** @throws the error of a fault that matches */
  check(operation: DiskOperation, path: string): void {
    for (const [fault, remaining] of this.active) {
      if (fault.operation !== operation || !path.includes(fault.path ?? '')) continue;
      if (remaining <= 1) this.active.delete(fault);
      else this.active.set(fault, remaining - 1);
      throw systemError(fault.code, operation, path);
    }
  }

  private hangOf(path: string): Hang | undefined {
    return [...this.hangs].find((hang) => path.includes(hang.path));
  }

  private release(hang: Hang): void {
    this.hangs.delete(hang);
    for (const run of hang.waiting.splice(0)) run();
  }
}
