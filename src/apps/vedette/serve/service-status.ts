/** What the HTTP port and the status for systemd read from a member or a sidecar proxy. */
import type { Credentials } from '../../../client/credentials.js';
import type { Proxy } from '../../../proxy/proxy.js';
import type { Report } from '../../../member/model/status-report.js';

export interface Service {
  readonly isReady: boolean;
  /** Set only for a standalone proxy (`--proxy-only`). */
  readonly isListening?: boolean;
  readonly acceptedPasswordHashes: readonly string[];
  readonly proxy: Proxy | null;
  readonly observerLogin: Credentials | null;
  readonly report?: Report;
  readonly otherReports: readonly Report[];
  subscribe(subscriber: () => void): () => void;
  /** A standalone proxy (`--proxy-only`) keeps {@link otherReports} current only until the returned function is called. */
  followReports?(onFirstReports: () => void): () => void;
}
