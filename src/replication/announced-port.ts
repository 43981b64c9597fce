/** The port that this server announces to its master and to the members of its durable group. */
import { replicationPort } from '../base/config/client-port.js';
import type { ConfigValues } from '../base/config/directives/index.js';

export function announcedReplicationPort(values: ConfigValues): number {
  return values['replica-announce-port'] || replicationPort(values);
}
