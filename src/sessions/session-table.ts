/**
 * The sessions of a dataset, and the limits of their memory.
 *
 * It is always safe to forget a session or a reply, because the proxy then reports an unknown outcome. It is never safe to keep
 * a session whose last number is behind the dataset.
 */
import type { ConfigValues } from '../config/directives/index.js';
import type { SessionState } from './records.js';
import { ENTRY_HEADER_BYTES, type MemoryAccount } from './reply-log.js';
import { Session } from './session.js';

/** The memory of a session without its replies. */
const SESSION_BYTES = 400;

type Limits = Pick<ConfigValues, 'session-max-reply-bytes' | 'session-max-memory'>;

export class SessionTable implements MemoryAccount {
  usedBytes = 0;
  /** Replies that were not kept because of a limit. */
  droppedReplies = 0;
  private readonly byId = new Map<string, Session>();
  /** The sessions without a connection, the oldest first. */
  private readonly detached = new Set<Session>();

  constructor(private readonly limits: Limits) {}

  get size(): number {
    return this.byId.size;
  }

  get detachedCount(): number {
    return this.detached.size;
  }

  get oldestDetached(): Session | undefined {
    return this.detached.values().next().value;
  }

  get isFull(): boolean {
    return this.usedBytes + SESSION_BYTES > this.limits['session-max-memory'];
  }

  find(id: string): Session | undefined {
    return this.byId.get(id);
  }

  all(): IterableIterator<Session> {
    return this.byId.values();
  }

  add(id: string, userName: string): Session {
    const session = new Session(id, userName, this);
    this.byId.set(id, session);
    this.usedBytes += SESSION_BYTES;
    return session;
  }

  detach(session: Session, nowMs: number): void {
    session.client = null;
    session.detachedAtMs = nowMs;
    if (this.byId.has(session.id)) this.detached.add(session);
  }

  remove(session: Session): void {
    if (!this.byId.delete(session.id)) return;
    this.detached.delete(session);
    session.replies.free();
    this.usedBytes -= SESSION_BYTES;
  }

  /** Frees the memory that sessions have kept for later replies, when more than half of the limit is used. */
  trim(): void {
    if (2 * this.usedBytes <= this.limits['session-max-memory']) return;
    for (const { replies } of this.byId.values()) replies.trim();
  }

  /** Whether a session may keep this many further bytes of replies. */
  mayKeep({ replies }: Session, bytes: number): boolean {
    const { limits } = this;
    if (replies.sizeBytes + bytes > limits['session-max-reply-bytes']) return false;
    return (
      replies.hasRoomFor(bytes + ENTRY_HEADER_BYTES) || this.usedBytes + bytes <= limits['session-max-memory']
    );
  }

  /** Takes a state from the master's stream or from a file. */
  apply(state: SessionState, nowMs: number): void {
    let session = this.byId.get(state.id);
    if (session === undefined) {
      if (this.isFull) return;
      session = this.add(state.id, state.userName);
      this.detach(session, nowMs);
    }
    const { replies } = session;
    // DEBUG LOADAOF repeats the records of sessions that this server knows better.
    if (session.client !== null || state.last < replies.last) return;
    session.writes = state.writes;
    replies.dropBefore(state.firstUnconfirmed);
    if (this.mayKeep(session, state.entries.length)) {
      replies.appendEntries(state.first, state.last, state.entries);
    } else {
      this.droppedReplies += state.last + 1 - state.first;
      replies.restartAt(state.last + 1);
    }
  }
}
