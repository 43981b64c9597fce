/** Reports reloaded passwords and certificates for a command that has no log, and whose standard output may be JSON. */
import type { ChangeLog } from '../../client/credential-file-watcher.js';
import type { Platform } from '../../base/platform/platform.js';
import { bytesFromText } from '../../base/resp/ascii.js';

export function changeLog({ logs }: Pick<Platform, 'logs'>): ChangeLog {
  const write = (text: string): void => logs.standardError().write(bytesFromText(`vedette: ${text}\n`));
  return { notice: write, warning: write };
}
