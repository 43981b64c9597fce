/** The ports by which clients and other servers reach this one. */

import type { ConfigValues } from './directives/index.js';

type Ports = Pick<ConfigValues, 'port' | 'tls-port' | 'tls-replication'>;

/** The port that identifies the server in titles, logs and INFO: the plain port, if it is open. */
export function displayPort(values: Ports): number {
  return values.port === 0 ? values['tls-port'] : values.port;
}

/** The port that replicas and sentinels announce to others, unless an announced port is configured. */
export function replicationPort(values: Ports): number {
  return values['tls-replication'] && values['tls-port'] !== 0 ? values['tls-port'] : values.port;
}
