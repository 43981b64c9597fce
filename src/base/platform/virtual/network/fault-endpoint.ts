/** One side of a connection, as faults name it: by process or by host. */
import type { VirtualHost } from '../host.js';

export interface Party {
  readonly host: VirtualHost;
  /** The name of the process. Null for actions of a host's kernel without a process, such as refusing a connection. */
  readonly processName: string | null;
}

export function isNamed(party: Party, names: ReadonlySet<string>): boolean {
  return names.has(party.host.name) || (party.processName !== null && names.has(party.processName));
}
