/**
 * Finds out why a link has ended. The server must confirm its role before it gets another link. If it is still the same process in the same
 * role, it may have closed the link on purpose (verdicts.ts).
 */
import type { Conversation } from '../state/conversation.js';
import type { Leg } from './leg.js';
import { purposeOf, type Ending } from './verdicts.js';

export class Inquiry {
  private phase: 'waiting' | 'asking' | 'ended' = 'waiting';
  private readonly endedAtMs: number;

  /**
   * @param disconnect null if the proxy has closed the link itself
   * @param onResult receives the reason why the client must be disconnected too; null if it continues
   */
  constructor(
    private readonly conversation: Conversation,
    private readonly leg: Leg,
    private readonly ending: Ending | null,
    private readonly onResult: (purpose: string | null) => void,
  ) {
    this.endedAtMs = conversation.context.platform.clock.monotonicMs();
  }

  /** Called at the start, and whenever the server may be reachable again or the route may have left it. */
  advance(): void {
    const { server } = this.leg.link;
    if (this.conversation.route.verdictOn(server) === 'leave') return this.end(null);
    if (this.phase !== 'waiting') return;
    this.phase = 'asking';
    server.recheck(() => this.onRole());
  }

  cancel(): void {
    this.phase = 'ended';
  }

  private onRole(): void {
    const { ending } = this;
    const { link, inspector } = this.leg;
    if (this.phase === 'ended') return;
    if (ending === null || link.server.term !== link.term) return this.end(null);
    if (link.server.report === null) {
      this.phase = 'waiting';
      return;
    }
    inspector.testify(link.clientId, link.createdAtMs, this.endedAtMs, (testimony) =>
      this.end(purposeOf(ending, testimony)),
    );
  }

  private end(purpose: string | null): void {
    if (this.phase === 'ended') return;
    this.phase = 'ended';
    this.onResult(purpose);
  }
}
