/** Decides whether the members of `vedette up` are connected through relays, which the button that cuts one off needs. */
import type { Platform } from '../../../base/platform/platform.js';
import { FaultNetwork } from '../../topologies/fault-network.js';
import type { UpFlags } from './up-command.js';

/** A kept directory would keep the relays' addresses, and --fast needs the refusal that a relay hides. */
export function networkFor(
  platform: Platform,
  { watch, dir, fast, exec }: UpFlags,
): { network?: FaultNetwork } {
  const isPossible = platform.processes.operatingSystem.startsWith('Linux') && dir === undefined && !fast;
  return watch && exec === undefined && isPossible ? { network: new FaultNetwork(platform) } : {};
}
