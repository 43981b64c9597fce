/** Finds the supervisor to notify, from the directive `supervised` and the environment. */

import type { Processes } from '../platform/platform.js';
import type { ServerConfig } from './server-config.js';

/** Returns `systemd` if it started this process and expects notifications. Redis also supports upstart, which is obsolete. */
export function supervisorOf(
  { values: { supervised } }: Pick<ServerConfig, 'values'>,
  { environment }: Pick<Processes, 'environment'>,
): 'systemd' | null {
  const isWanted = supervised === 'systemd' || supervised === 'auto';
  return isWanted && (environment['NOTIFY_SOCKET'] ?? '') !== '' ? 'systemd' : null;
}
