/** What a probe and its queries need to know about an instance. */
import type { Credentials } from '../../../client/credentials.js';
import type { OBSERVER_NAME } from '../../../base/resp/well-known-names.js';

/** Which queries an instance gets: those for a sentinel, for a server that sentinels monitor, or for a cluster node. */
export type InstanceKind = 'sentinel' | 'server' | 'node';

export interface ProbeOptions {
  readonly address: string;
  readonly kind: InstanceKind;
  readonly credentials: Credentials;
  /** The only master that a sentinel is checked for; null for all. */
  readonly masterName: string | null;
  /** The instance has no part in a failover, so it gets no dry runs. */
  readonly isOnlyRead?: boolean;
  readonly clientName?: typeof OBSERVER_NAME;
  /** The timeout for each reply. */
  readonly timeoutMs: number;
  /** Called when the instance closes a connection on which it has responded. */
  readonly onDisconnect: () => void;
}
