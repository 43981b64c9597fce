/**
 * Tells the kind of sentinels that this server cannot reach, from their own connections to it. After the notice of a change,
 * Vedette's sentinels ask for INFO at once. Stock ones go on with their pings.
 */
import type { Timer } from '../../base/platform/platform.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Server } from '../../engine/server/server.js';
import { majorityOf } from '../../failover/vote-count.js';
import { isSentinel } from '../group/acknowledgement-gate.js';
import { announceChange } from './announcement.js';
import { ANSWER_MS } from './successors.js';

interface Counts {
  readonly client: Client;
  readonly commands: number;
  readonly infoRequests: number;
}

export class SentinelProbe {
  private kind: 'own' | 'stock' | null = null;
  private readonly before: readonly Counts[];
  private readonly timer: Timer;
  /** A sentinel had sent a command at the last look, so it runs, and has had time to read the notice since. */
  private wasActive = false;

  constructor(server: Server, onChange: () => void) {
    this.before = [...server.clients.all()]
      .filter(isSentinel)
      .map((client) => ({ client, commands: client.totalCommands, infoRequests: client.infoRequests }));
    if (this.before.length > 0) announceChange(server.pubsub);
    this.timer = server.platform.timers.every(ANSWER_MS, () => {
      server.beginTurn();
      this.look();
      onChange();
    });
  }

  /** `none`: no sentinel is connected. */
  get result(): 'own' | 'stock' | 'none' | 'open' {
    return this.connected.length === 0 ? 'none' : (this.kind ?? 'open');
  }

  close(): void {
    this.timer.cancel();
  }

  private get connected(): Counts[] {
    return this.before.filter(({ client }) => !client.closed);
  }

  private look(): void {
    const active = this.connected.filter(({ client, commands }) => client.totalCommands > commands);
    const asking = active.filter(({ client, infoRequests }) => client.infoRequests > infoRequests);
    // A stock sentinel asks every ten seconds, so a single one may have done that by chance.
    if (asking.length >= majorityOf(this.connected.length)) this.kind ??= 'own';
    else if (this.wasActive && 2 * asking.length < active.length) this.kind ??= 'stock';
    this.wasActive = active.length > 0;
  }
}
