/** The passwords and certificates that clients of a topology need. */
import type { TlsCertificates } from '../topologies/topology-tls.js';

export interface ClientAccess {
  readonly password: string | undefined;
  /** Null without TLS. */
  readonly tls: Readonly<TlsCertificates> | null;
}
