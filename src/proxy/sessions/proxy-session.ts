/**
 * A client's session at its master (src/instance/sessions/): opens it before the first write, confirms replies, and asks the next master
 * for the outcome.
 *
 * The client's commands in a session are consecutive (links/command-sequence.ts). So after a command that the proxy answers itself, and
 * when the user changes, the proxy waits for the outstanding replies and ends the session.
 */
import { Effect, effectOf, Kind } from '../commands/kinds.js';
import { isLastingRefusal, refusalOf } from '../commands/retryable-errors.js';
import { errorTextOf } from '../framing/reply-scanner.js';
import type { SessionReport } from '../in-flight/resolve-after-disconnect.js';
import type { CommandSequence } from '../links/command-sequence.js';
import type { ServerLink } from '../links/server-link.js';
import type { MonitoredServer, ServerIncarnation } from '../servers/monitored-server.js';
import type { ClientContext } from '../state/client-context.js';
import { parseOpening, parseOutcome } from './session-responses.js';
import { matchOutcome, type Mismatch } from './stored-reply-verification.js';

/** After a refusal, for example for lack of memory, writes go without a session for this long. */
const RETRY_MS = 1000;
/** Replies up to this total size are not worth a command that confirms them. */
const CONFIRM_THRESHOLD_BYTES = 192;
/** The confirmation threshold before a read, which puts no reply into the replication stream. */
const READ_CONFIRM_THRESHOLD_BYTES = 1024;
const NOT_SUPPORTED = /^(?:ERR unknown command|NOPERM )/;
const ZERO = 48;
const CR = 13;

/** Whether a new master has the client's writes. One that has a write of a session has the earlier ones too. */
type WritesVerdict = 'kept' | 'lost' | 'unknown';

interface OpenedSession {
  readonly token: string;
  readonly server: MonitoredServer;
  readonly incarnation: ServerIncarnation;
  readonly sequence: CommandSequence;
}

export class ProxySession {
  /** Whether writes can be sent without checking the session. */
  admitsWrites = false;

  /** The open session. It is kept after its link ends, until the outcome of its commands no longer matters. */
  private opened: OpenedSession | null = null;
  private phase: 'detached' | 'opening' | 'attached' = 'detached';
  private retryAtMs = 0;
  /** The master may drop the replies to the commands before this number in the queue. */
  private confirmedEnd = 0;
  /** The commands from this number on are writes that were sent alone. */
  private readsEnd = 0;
  /** The commands that the master has reported as changes of its dataset. */
  private writes = 0;
  private hasNewWrites = false;

  constructor(private readonly clientContext: ClientContext) {}

  get isAttached(): boolean {
    return this.phase === 'attached';
  }

  /** Whether the master of the current link marks the refusals of scripts. */
  get marksRefusals(): boolean {
    return this.isAttached;
  }

  /** Called before commands are added to the link's output. Returns false if they have to wait. */
  prepare(link: ServerLink): boolean {
    const { queue } = this.clientContext;
    if (this.phase !== 'attached') return this.phase === 'detached';
    if (this.clientContext.queue.isInsideCommand) return true;
    // The proxy has answered a command itself.
    if (queue.sent !== this.sentEnd) return this.endAfterReplies(link);
    if (queue.head > this.confirmedEnd && this.isConfirmationDue(link)) this.confirm(link);
    return true;
  }

  /** Called after {@link prepare} for a command that needs inspection. Returns false if it has to wait. */
  admits(link: ServerLink, kind: Kind, isInTransaction: boolean): boolean {
    if (this.clientContext.queue.isInsideCommand) return true;
    if (endsSession(kind)) {
      this.retryAtMs = 0;
      return this.phase !== 'attached' || this.endAfterReplies(link);
    }
    if (this.admitsWrites || !needsSession(kind)) return true;
    if (isInTransaction || !this.mayOpen(link)) {
      this.opened = null;
      return true;
    }
    this.phase = 'opening';
    link.writer.openSession((reply) => {
      const earlier = this.opened;
      if (refusalOf(reply) !== null && !isLastingRefusal(reply, link.server.report))
        return link.giveUp(errorTextOf(reply));
      this.onOpened(link, reply);
      if (earlier !== null) link.writer.request(['SESSION', 'FORGET', earlier.token]);
    });
    return false;
  }

  /** Called after the commands from `first` on were added to the link's output. */
  onSent(first: number): void {
    const { queue } = this.clientContext;
    if (this.phase !== 'attached' || queue.sent === first) return;
    if (queue.sent !== first + 1 || queue.kindOf(first) !== Kind.Write) this.readsEnd = queue.sent;
  }

  /** Lets the master drop the replies of a client that sends no further command. */
  confirmIfIdle(link: ServerLink): void {
    const { queue } = this.clientContext;
    if (this.phase !== 'attached' || this.clientContext.queue.isInsideCommand) return;
    if (Math.min(queue.head, this.sentEnd) <= this.confirmedEnd) return;
    this.confirm(link);
    link.writer.flush();
  }

  /** Handles the master's notice `@<count>`, its count of the session's writes. */
  onWriteCount(bytes: Buffer, start: number, end: number): void {
    let count = 0;
    for (let at = start + 1; at < end && bytes[at] !== CR; at++) count = count * 10 + bytes[at] - ZERO;
    this.hasNewWrites ||= count > this.writes;
    this.writes = count;
  }

  /** Whether the master has reported further writes since the last call. */
  takeNewWrites(): boolean {
    const { hasNewWrites } = this;
    this.hasNewWrites = false;
    return hasNewWrites;
  }

  mayOpen({ incarnation }: ServerLink): boolean {
    const { route, context } = this.clientContext;
    if (route.isReadOnly || context.incarnationsWithoutSessions.has(incarnation)) {
      this.admitsWrites = this.opened === null;
      return false;
    }
    return context.platform.clock.monotonicMs() >= this.retryAtMs;
  }

  /** No command of the client is in flight when SESSION OPEN gets its response. */
  onOpened(link: ServerLink, reply: Buffer): void {
    const { sequence } = link.writer;
    const { queue, context } = this.clientContext;
    const opening = parseOpening(reply);
    this.reset();
    if (opening === null || sequence === null) {
      link.writer.onSessionRefused();
      if (NOT_SUPPORTED.test(errorTextOf(reply))) context.incarnationsWithoutSessions.add(link.incarnation);
      this.retryAtMs = context.platform.clock.monotonicMs() + RETRY_MS;
      return;
    }
    link.clientId = opening.clientId;
    this.opened = { token: opening.token, server: link.server, incarnation: link.incarnation, sequence };
    this.phase = 'attached';
    this.admitsWrites = true;
    sequence.firstInQueue = this.confirmedEnd = queue.sent;
  }

  onLinkEnded(): void {
    this.phase = 'detached';
    this.admitsWrites = false;
    this.retryAtMs = 0;
  }

  /** Whether a new master may lack writes that the client has got replies for. */
  get hasWrites(): boolean {
    return this.writes > 0;
  }

  /** The master that has opened the session; null without one. */
  get server(): MonitoredServer | null {
    return this.opened?.server ?? null;
  }

  /** Sessions are not copied by a migration, so the other side's "no such session" would turn known outcomes into unknown ones. */
  dropUnlessOnSideOf({ context }: MonitoredServer): void {
    if (this.opened !== null && this.opened.server.context !== context) this.reset();
  }

  /** Null without a session. */
  get resumeCommand(): readonly string[] | null {
    if (this.opened === null) return null;
    return ['SESSION', 'RESUME', this.opened.token, String(this.opened.sequence.lastReplied)];
  }

  readOutcome(
    link: ServerLink,
    reply: Buffer,
  ): (SessionReport & { readonly writes: WritesVerdict }) | Mismatch | null {
    const { opened, sentEnd } = this;
    const { state } = this.clientContext;
    if (opened === null) return null;
    const outcome = parseOutcome(reply);
    const matched =
      outcome === null ? { executedEnd: null, replies: [] } : matchOutcome(opened.sequence, outcome);
    if ('mismatch' in matched) return matched;
    const isLost = outcome !== null && outcome.writes < this.writes;
    if (isLost) this.reportLoss(link, this.writes - outcome.writes);
    else if (outcome !== null && state.doubtedIncarnation === opened.incarnation)
      state.doubtedIncarnation = null;
    this.writes = outcome?.writes ?? 0;
    return {
      writes: isLost ? 'lost' : this.writes > 0 ? 'kept' : 'unknown',
      incarnation: opened.incarnation,
      isAtSource: opened.server.context.isSource,
      sentEnd,
      ...matched,
    };
  }

  /**
   * Called when a report has settled the commands in flight. "Not run" holds only for the master that says so. So the session is kept until
   * a new one has taken over the commands, and each further link asks again.
   * @returns the command that frees the session at the master; null if the session is still needed, or unknown there
   */
  release({ executedEnd, sentEnd }: SessionReport): readonly string[] | null {
    const { opened } = this;
    if (opened === null || (executedEnd !== null && this.clientContext.queue.head < sentEnd)) return null;
    this.reset();
    return executedEnd === null ? null : ['SESSION', 'FORGET', opened.token];
  }

  /** Frees the session at the master, because the client leaves or its link becomes a tunnel. */
  end(link: ServerLink): void {
    if (this.phase === 'attached' && !this.clientContext.queue.isInsideCommand) {
      link.writer.endSession();
      link.writer.flush();
    }
    this.reset();
  }

  private get sentEnd(): number {
    return this.opened?.sequence.sentEnd ?? 0;
  }

  private endAfterReplies(link: ServerLink): boolean {
    const { queue } = this.clientContext;
    if (queue.head < queue.sent) return false;
    this.end(link);
    return true;
  }

  /** Without a confirmation, the session record of the next write would carry the replies of earlier reads into the replication stream. */
  private isConfirmationDue(link: ServerLink): boolean {
    const { queue } = this.clientContext;
    const isUnpipelinedRead = queue.tail === queue.sent + 1 && queue.kindOf(queue.sent) === Kind.Read;
    if (isUnpipelinedRead) return link.receivedBytes > READ_CONFIRM_THRESHOLD_BYTES;
    return link.receivedBytes > CONFIRM_THRESHOLD_BYTES || this.confirmedEnd < this.readsEnd;
  }

  private confirm(link: ServerLink): void {
    if (this.opened === null) return;
    link.receivedBytes = 0;
    this.confirmedEnd = Math.min(this.clientContext.queue.head, this.sentEnd);
    link.writer.confirm(this.opened.sequence.lastReplied);
  }

  private reportLoss({ server }: ServerLink, count: number): void {
    const { context, name } = this.clientContext;
    context.counters.lostWrites += count;
    context.log.warning(
      `Lost writes: ${count} that the client ${name} got replies for are missing at ${server.name}`,
    );
  }

  private reset(): void {
    this.opened = null;
    this.phase = 'detached';
    this.admitsWrites = false;
    this.writes = 0;
  }
}

/** SESSION OPEN cannot be sent inside a transaction, nor between CLIENT CACHING and its command. */
function needsSession(kind: Kind): boolean {
  const effect = effectOf(kind);
  return effect === Effect.Data || effect === Effect.Message || kind === Kind.Multi || kind === Kind.Caching;
}

/** A session belongs to one user. */
function endsSession(kind: Kind): boolean {
  return kind === Kind.Login || kind === Kind.Reset || kind === Kind.Quit;
}
