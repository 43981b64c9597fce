/** The objects that the components of one proxy share. The source of a migration has a copy with its own network and login. */
import type { OversizedCommands } from './cluster/oversized-commands.js';
import type { BackgroundWorkPacer } from './links/background-work-pacer.js';
import type { InputQueue } from './input-throttle.js';
import type { LinkPool } from './servers/link-pool.js';
import type { MonitoredServer, ServerIncarnation, ServerContext } from './servers/monitored-server.js';
import type { TrackingPeer } from './state/client-tracking.js';
import type { LatencyHistogram } from './latencies.js';
import type { MasterRoute } from './servers/master-route.js';

/** What the links of clients need to know about the forwarding to the source of a migration (forwarding/forwarding.ts). */
export interface ForwardingState {
  readonly changeCount: number;
  readonly isHolding: boolean;
  sideWith(server: MonitoredServer): MasterRoute | undefined;
  /** Whether the clients have to leave this server's side. */
  isLeaving(server: MonitoredServer): boolean;
  refresh(callback: (hasResponded: boolean) => void): void;
}

export interface ProxyContext extends ServerContext {
  readonly latencies: LatencyHistogram;
  readonly oversized: OversizedCommands;
  readonly links: LinkPool;
  readonly clientInputs: InputQueue;
  /** Spreads out the reconnections of idle clients that need to resume their sessions. */
  readonly idleReconnects: BackgroundWorkPacer;
  /** Clients by the id that a server has reported to them, which is how CLIENT TRACKING names a client. */
  readonly clientsById: Map<number, TrackingPeer>;
  /** Why no master can be expected without an operator; null while one can. */
  outage: string | null;
  readonly incarnationsWithoutSessions: WeakSet<ServerIncarnation>;
  /** Null in a proxy that cannot forward to the source of a migration. */
  forwarding: ForwardingState | null;
}
