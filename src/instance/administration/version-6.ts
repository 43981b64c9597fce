/** A member of 0.6.0 restarts its server from the upgraded package. Delete this file in 0.8.0. */
import type { ServerStatus } from './member-protocol.js';

/** A member of 0.6.0 accepts no status without `revision`. */
export function withVersion6Fields(status: ServerStatus): ServerStatus & { readonly revision: 0 } {
  return { revision: 0, ...status };
}
