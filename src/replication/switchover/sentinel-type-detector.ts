/**
 * Detects the kind of sentinels that this server cannot reach, from their connections to it. After a change notification, Vedette's
 * sentinels request INFO immediately. Stock ones go on with their pings.
 */
import type { Timer } from '../../base/platform/platform.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Server } from '../../engine/server/server.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import { isSentinel } from '../group/write-quorum-gate.js';
import { announceChange } from './sentinel-announcements.js';
import { RESPONSE_TIMEOUT_MS } from './successor-candidates.js';

interface Counts {
  readonly client: Client;
  readonly commands: number;
  readonly infoRequests: number;
}

export class SentinelTypeDetector {
  private kind: 'own' | 'stock' | null = null;
  private readonly before: readonly Counts[];
  private readonly timer: Timer;
  /** A sentinel had sent a command at the last check, so it is running, and has had time to read the notification since. */
  private wasActive = false;

  constructor(server: Pick<Server, 'beginTurn' | 'clients' | 'platform' | 'pubsub'>, onChange: () => void) {
    this.before = [...server.clients.all()]
      .filter(isSentinel)
      .map((client) => ({ client, commands: client.totalCommands, infoRequests: client.infoRequests }));
    if (this.before.length > 0) announceChange(server.pubsub);
    this.timer = server.platform.timers.every(RESPONSE_TIMEOUT_MS, () => {
      server.beginTurn();
      this.check();
      onChange();
    });
  }

  /** `own`: Vedette's sentinels. `none`: no sentinel is connected. `open`: not known yet. */
  get result(): 'own' | 'stock' | 'none' | 'open' {
    return this.connected.length === 0 ? 'none' : (this.kind ?? 'open');
  }

  close(): void {
    this.timer.cancel();
  }

  private get connected(): Counts[] {
    return this.before.filter(({ client }) => !client.closed);
  }

  private check(): void {
    const active = this.connected.filter(({ client, commands }) => client.totalCommands > commands);
    const requestingInfo = active.filter(({ client, infoRequests }) => client.infoRequests > infoRequests);
    // Require a majority, because a stock sentinel requests INFO every ten seconds and a single one may have done so by chance.
    if (requestingInfo.length >= majorityOf(this.connected.length)) this.kind ??= 'own';
    else if (this.wasActive && 2 * requestingInfo.length < active.length) this.kind ??= 'stock';
    this.wasActive = active.length > 0;
  }
}
