/** Values that are valid alone but not together. The start and CONFIG SET refuse them alike. */
import type { ConfigValues, DirectiveName } from './directives/index.js';

export interface Conflict {
  readonly name: DirectiveName;
  readonly reason: string;
}

export function findConflict(values: Readonly<ConfigValues>): Conflict | null {
  if (!values['cluster-enabled'] || !values['cluster-bus-port-protected-mode'] || values['tls-cluster'])
    return null;
  if (values['cluster-bus-secrets'] !== '') return null;
  return {
    name: 'cluster-bus-port-protected-mode',
    reason:
      'cluster-bus-port-protected-mode is enabled, but the cluster bus has no authentication without tls-cluster: ' +
      "set tls-cluster to 'yes', or cluster-bus-port-protected-mode to 'no' if only trusted hosts reach the bus port",
  };
}
