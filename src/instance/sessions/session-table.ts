/**
 * The sessions of a dataset, and their memory limits.
 *
 * It is always safe to forget a session or a reply, because the proxy then reports an unknown outcome. It is never safe to keep a session
 * whose last command number is behind the dataset.
 */
import type { ConfigValues } from '../../base/config/directives/index.js';
import { NO_BYTES, viewOf } from '../../base/resp/buffer-operations.js';
import type { SessionProgress, SessionState } from './session-records.js';
import { ENTRY_HEADER_BYTES, type MemoryAccount } from './reply-log.js';
import { Session } from './session.js';
import { handleOf } from './session-token.js';

/** The memory of a session without its replies. */
const SESSION_BYTES = 400;
/** Must be a power of two. */
const RECENT_CACHE_SIZE = 4096;

type Limits = Pick<ConfigValues, 'session-max-reply-bytes' | 'session-max-memory'>;

export class SessionTable implements MemoryAccount {
  usedBytes = 0;
  spare = NO_BYTES;
  /** Replies that were not kept because of a limit. */
  droppedReplies = 0;
  private readonly byId = new Map<string, Session>();
  /** If two sessions share a handle, the later one wins, because the earlier one has ended, or belongs to a former master. */
  private readonly byHandle = new Map<number, Session>();
  /** A direct-mapped cache that finds a record's session without creating a string. Sessions with the same index evict each other. */
  private recent: (Session | null)[] | null = null;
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

  findByHandle(handle: number): Session | undefined {
    return this.byHandle.get(handle);
  }

  all(): IterableIterator<Session> {
    return this.byId.values();
  }

  add(id: string, userName: string): Session {
    const session = new Session(id, userName, this);
    this.byId.set(id, session);
    this.byHandle.set(session.handle, session);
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
    if (this.byHandle.get(session.handle) === session) this.byHandle.delete(session.handle);
    if (this.recent?.[session.cacheIndex] === session) this.recent[session.cacheIndex] = null;
    session.replies.free();
    this.usedBytes -= SESSION_BYTES;
  }

  /** Frees the spare buffer. When more than half of the memory limit is used, it also shrinks the sessions' reply buffers. */
  trim(): void {
    this.spare = NO_BYTES;
    if (2 * this.usedBytes <= this.limits['session-max-memory']) return;
    for (const { replies } of this.byId.values()) replies.trim();
  }

  mayKeep({ replies }: Session, bytes: number): boolean {
    const { limits } = this;
    if (replies.sizeBytes + bytes > limits['session-max-reply-bytes']) return false;
    return (
      replies.hasRoomFor(bytes + ENTRY_HEADER_BYTES) || this.usedBytes + bytes <= limits['session-max-memory']
    );
  }

  /** Applies a state record from the replication stream or from a file. */
  apply(state: SessionState, nowMs: number): void {
    const session = this.sessionOf(state, nowMs);
    if (session !== null) this.advance(session, state);
  }

  advance(session: Session, state: SessionProgress): void {
    const { replies } = session;
    // Ignores outdated records, because DEBUG LOADAOF replays those of sessions whose newer state this server has.
    if (session.client !== null || state.last < replies.last) return;
    session.writes = state.writes;
    replies.dropBefore(state.firstUnconfirmed);
    if (this.mayKeep(session, state.end - state.entriesStart)) {
      replies.appendEntries(state.first, state.last, state.bytes, state.entriesStart, state.end);
    } else {
      this.droppedReplies += state.last + 1 - state.first;
      replies.restartAt(state.last + 1);
    }
  }

  /** The session of a record, which is added if it is new. Null if there is no memory for it. */
  private sessionOf({ bytes, idStart, idEnd, userEnd }: SessionState, nowMs: number): Session | null {
    const recent = (this.recent ??= new Array<Session | null>(RECENT_CACHE_SIZE).fill(null));
    // The first bytes of an id suffice as a hash, because they are random.
    const cacheIndex =
      (Math.imul(viewOf(bytes).getInt32(idStart), 0x9e3779b1) >>> 16) & (RECENT_CACHE_SIZE - 1);
    const known = recent[cacheIndex];
    if (known !== null && hasId(known, bytes, idStart, idEnd)) return known;
    const id = bytes.latin1Slice(idStart, idEnd);
    let session = this.byId.get(id);
    if (session === undefined) {
      // Frees the handle first, so that this session's shared marks are not applied to an earlier session with the same handle.
      this.byHandle.delete(handleOf(id));
      if (this.isFull) return null;
      session = this.add(id, bytes.latin1Slice(idEnd + 1, userEnd));
      this.detach(session, nowMs);
    }
    if (recent[session.cacheIndex] === session) recent[session.cacheIndex] = null;
    session.cacheIndex = cacheIndex;
    return (recent[cacheIndex] = session);
  }
}

function hasId({ id }: Session, bytes: Buffer, start: number, end: number): boolean {
  if (id.length !== end - start) return false;
  for (let i = 0; i < id.length; i++) if (bytes[start + i] !== id.charCodeAt(i)) return false;
  return true;
}
