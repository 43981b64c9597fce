/**
 * Periodically writes a test file, because a server without clients does not notice that its disk is full or read-only.
 *
 * Thin volumes and failing devices report errors only at the fsync, so only a synced write clears a problem. Routine test writes are not
 * synced, because that would commit the file system's journal and delay the server's fsyncs.
 */
import { join } from 'node:path';
import { MEMBER_DIRECTORY } from '../../instance/launch/member-files.js';
import type { Disk, Platform } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import { PRIVATE_FILE_MODE } from '../../base/platform/backup-storage.js';
import { CRASH_WINDOW_MS, DISK_CHECK_MS, MAX_RETRY_DELAY_MS, RECONCILE_RETRY_MS } from '../timeouts.js';

/** The test file is larger than the files that the member's components must write in order to start. */
const TEST_DATA = Buffer.alloc(16 * 1024, 'x');
/** These errors indicate a limit of the process, and not a disk failure. */
const PROCESS_ERROR_CODES = ['EMFILE', 'ENFILE', 'ENOMEM'];

/**
 * Whether even a new file gets I/O errors. Such a disk may come back with all its files, so an unreadable file on it is not known to be
 * corrupt.
 */
export function isEntireDiskFailing(disk: Disk, directory: string): boolean {
  const path = join(directory, MEMBER_DIRECTORY, 'check.tmp-1');
  try {
    disk.replaceFileSync(path, TEST_DATA, PRIVATE_FILE_MODE);
    disk.readFileSync(path);
    disk.unlinkSync(path);
    return false;
  } catch (error) {
    if (!isSystemError(error)) throw error;
    return 'code' in error && error.code === 'EIO';
  }
}

export class DiskCheck {
  /** The system's text for the last failure; null while the disk works. */
  problem: string | null = null;
  isDirectoryGone = false;
  private readonly path: string;
  private endedAtMs: number | null = -Infinity;
  /** When the server last failed because of a disk error. */
  private failedAtMs = -Infinity;
  private backoffMs = 0;

  constructor(
    private readonly platform: Pick<Platform, 'disk' | 'clock'>,
    directory: string,
    private readonly onChange: () => void,
  ) {
    this.path = join(directory, MEMBER_DIRECTORY, 'check.tmp-0');
  }

  /** Each repeated disk error of the server doubles the backoff, because the small test write may succeed where the server's fail. */
  recordFailure(problem: string): void {
    const nowMs = this.platform.clock.monotonicMs();
    const isRepeated = nowMs - this.failedAtMs < this.backoffMs + CRASH_WINDOW_MS;
    this.backoffMs = isRepeated ? Math.min(2 * this.backoffMs, MAX_RETRY_DELAY_MS) : RECONCILE_RETRY_MS;
    this.failedAtMs = nowMs;
    this.problem ??= problem;
    this.onChange();
  }

  /** @param isUrgent a component has exited or reports an error */
  reconcile(isUrgent: boolean): void {
    const { disk, clock } = this.platform;
    const intervalMs = isUrgent ? RECONCILE_RETRY_MS : DISK_CHECK_MS;
    if (this.endedAtMs === null || clock.monotonicMs() - this.endedAtMs < intervalMs) return;
    this.endedAtMs = null;
    const isSynced = this.problem !== null;
    disk.open(this.path, 'write', (openError, file) => {
      if (file === null) return this.finishCheck(openError, isSynced);
      const remove = (writeError: NodeJS.ErrnoException | null): void =>
        // The test file is removed, so that it does not hold blocks on a full disk.
        file.close((closeError) =>
          disk.unlink(this.path, (error) => this.finishCheck(writeError ?? closeError ?? error, isSynced)),
        );
      file.write(TEST_DATA, (error) => (error === null && isSynced ? file.sync(remove) : remove(error)));
    });
  }

  private finishCheck(error: NodeJS.ErrnoException | null, isSynced: boolean): void {
    this.endedAtMs = this.platform.clock.monotonicMs();
    if (PROCESS_ERROR_CODES.includes(error?.code ?? '')) return;
    if (error === null && (!isSynced || this.endedAtMs < this.failedAtMs + this.backoffMs)) return;
    const before = this.problem;
    this.problem = error === null ? null : systemErrorText(error);
    this.isDirectoryGone = error?.code === 'ENOENT';
    if (this.problem !== before) this.onChange();
  }
}
