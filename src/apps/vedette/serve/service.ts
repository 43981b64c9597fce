/** What the HTTP port and the status for systemd read from a member or a sidecar proxy. */
import type { Credentials } from '../../../client/credentials.js';
import type { Proxy } from '../../../proxy/proxy.js';
import type { Report } from '../../../member/model/report.js';

export interface Service {
  readonly isReady: boolean;
  /** Only for a proxy that is no member. */
  readonly isListening?: boolean;
  readonly acceptedPasswordHashes: readonly string[];
  readonly proxy: Proxy | null;
  readonly observerLogin: Credentials | null;
  readonly report?: Report;
  readonly otherReports: readonly Report[];
  subscribe(subscriber: () => void): () => void;
  /** A proxy that is no member has {@link otherReports} only until the returned function is called. */
  followReports?(onFirstReports: () => void): () => void;
}
