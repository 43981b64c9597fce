/** The pid file: written at start, removed at the end. */

import type { ServerConfig } from '../../base/config/server-config.js';
import type { Logger } from '../../base/log/logger.js';
import type { Platform } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import { textFromBytes } from '../../base/resp/ascii.js';

/** The path for a background process without a configured one. */
const DEFAULT_PATH = '/var/run/redis.pid';

export class PidFile {
  private path: string | null = null;

  constructor(
    private readonly config: ServerConfig,
    private readonly platform: Pick<Platform, 'disk' | 'processes'>,
    private readonly log: Logger,
  ) {}

  /** A background process always writes the file. A failure is only a warning, because many servers may not write there. */
  write(isInBackground: boolean): void {
    const { pidfile } = this.config.values;
    if (pidfile === '' && !isInBackground) return;
    const { disk, processes } = this.platform;
    const path = disk.absolutePath(pidfile === '' ? DEFAULT_PATH : textFromBytes(pidfile));
    try {
      disk.writeFileSync(path, Buffer.from(`${processes.pid}\n`));
      this.path = path;
    } catch (error) {
      this.log.warning(`Failed to write PID file: ${systemErrorText(error)}`);
    }
  }

  /** Removes the file if this process has written it. */
  remove(): void {
    const { path } = this;
    if (path === null) return;
    this.path = null;
    this.log.notice('Removing the pid file.');
    try {
      this.platform.disk.unlinkSync(path);
    } catch {
      // The file was removed by another program.
    }
  }
}
