/**
 * Finds out why a link has ended. The server must confirm its role before it gets another link. If it is still the same process in the same
 * role, it may have closed the link on purpose (link-diagnosis.ts).
 */
import type { ClientContext } from '../state/client-context.js';
import type { ActiveLink } from './active-link.js';
import { deliberateCloseReason, type Disconnect } from './link-diagnosis.js';

export class DisconnectCheck {
  private phase: 'waiting' | 'asking' | 'ended' = 'waiting';
  private readonly endedAtMs: number;
  private hasRoute = false;
  private awaitsRoute = false;

  /**
   * @param disconnect null if the proxy has closed the link itself
   * @param onResult receives the reason why the client must be disconnected too; null if it continues
   */
  constructor(
    private readonly clientContext: ClientContext,
    private readonly activeLink: ActiveLink,
    private readonly disconnect: Disconnect | null,
    private readonly onResult: (disconnectReason: string | null) => void,
  ) {
    this.endedAtMs = clientContext.context.platform.clock.monotonicMs();
  }

  /** Called at the start, and whenever the server may be reachable again or the route may have left it. */
  advance(): void {
    const { server } = this.activeLink.link;
    if (!this.hasRoute && this.activeLink.mayHaveMissedSwitch) return this.requestRoute();
    if (this.clientContext.route.verdictOn(server) === 'leave') return this.end(null);
    if (this.phase !== 'waiting') return;
    this.phase = 'asking';
    server.recheck(() => this.onRole());
  }

  cancel(): void {
    this.phase = 'ended';
  }

  /** Only the group knows whether a migration has fenced the server. */
  private requestRoute(): void {
    if (this.awaitsRoute) return;
    this.awaitsRoute = true;
    this.clientContext.context.forwarding?.refresh((hasResponded) => {
      this.awaitsRoute = false;
      this.hasRoute = hasResponded;
      if (hasResponded && this.phase !== 'ended') this.advance();
    });
  }

  private onRole(): void {
    const { disconnect } = this;
    const { link, inspector } = this.activeLink;
    if (this.phase === 'ended') return;
    if (disconnect === null || link.server.incarnation !== link.incarnation) return this.end(null);
    if (link.server.report === null) {
      this.phase = 'waiting';
      return;
    }
    inspector.collectEvidence(link.clientId, link.createdAtMs, this.endedAtMs, (evidence) =>
      this.end(deliberateCloseReason(disconnect, evidence)),
    );
  }

  private end(disconnectReason: string | null): void {
    if (this.phase === 'ended') return;
    this.phase = 'ended';
    this.onResult(disconnectReason);
  }
}
