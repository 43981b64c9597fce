/**
 * Sends the keys of one MIGRATE command: serializes them in slices, in the order of the arguments, and keeps a list of the keys for which
 * the target's reply is pending.
 *
 * A key is held (see migrating-key-locks.ts) just before it is serialized. The caller releases the hold of each key that
 * {@link KeySender.takeOldestPending} returns.
 */
import type { Database } from '../../data/keyspace/database.js';
import type { Entry } from '../../data/keyspace/entry.js';
import { Deque } from '../../data/keyspace/store/deque.js';
import type { DumpEncoder, DumpOptions } from '../persistence/rdb/dump-payload.js';
import { DetachedValue, TypeCode } from '../../data/keyspace/value.js';
import type { Dialect, Extension } from '../../data/rdb/dialect.js';
import { extensionOf, needsSteps } from '../../data/value-types/index.js';
import { encodeCommand } from '../../base/resp/command-writer.js';
import type { KeyHold } from '../server/keys/migrating-key-locks.js';
import type { Server } from '../server/server.js';
import type { TargetCopies } from '../server/keys/migration-duplicate-keys.js';
import type { AbandonedLink } from './abandoned-links.js';
import { LargeValueSerializer } from './large-value-serializer.js';
import type { LinkCache } from './link-cache.js';
import type { MigrateRequest } from './migrate-arguments.js';
import { deletionOf, tailOf, type RestoreCommandEncoder } from './restore-command-encoder.js';
import type { TargetLink } from './target-link.js';

/** Shared by all MIGRATE commands of a server. */
export interface MigrationContext {
  readonly server: Server;
  readonly links: LinkCache;
  readonly dumpOptions: () => DumpOptions;
  /** For values that are serialized in one step. */
  readonly dumps: DumpEncoder;
  /** The shared batch of RESTORE commands. A sender that adds keys to it empties it in the same call. */
  readonly messages: RestoreCommandEncoder;
}

/** The attempt to send a value that the classic format cannot hold. */
export interface DialectAttempt {
  readonly extension: Extension;
  readonly dialect: Dialect;
  /** Whether the target has already refused the other dialect for this key. */
  readonly isSecond: boolean;
}

interface ResentKey {
  readonly key: string;
  readonly replaces: boolean;
  /** The dialect to try after the target has refused the other one. */
  readonly secondDialect?: Dialect;
}

export class KeyInTransit {
  sizeBytes = 0;

  constructor(
    readonly key: string,
    /** RESTORE replaces the value that the target has under this name. */
    readonly replaces: boolean,
    /** Null: the key does not exist here, and is deleted at the target. */
    readonly entry: Entry | null,
    readonly hold: KeyHold,
    /** For a large value: the part of the payload that is already serialized. */
    readonly payload: LargeValueSerializer | null,
    readonly attempt: DialectAttempt | null = null,
  ) {}
}

export class KeySender {
  /** The dialect in which a value with an extension is sent first. */
  dialect: Dialect = 'redis';
  /** The target's node id, read at the start because the slot may be closed before the transfer fails. All keys are in one slot. */
  private readonly targetId: string | null;
  private nextKey = 0;
  /** Keys to send once more: the target may have an older value of them. */
  private toResend: ResentKey[] = [];
  /** Commands without a reply, in order: RESTORE for a key, or CLIENT KILL for an abandoned connection. */
  private readonly pending = new Deque<KeyInTransit | AbandonedLink>();
  private pendingBytes = 0;
  /** Abandoned connections for which CLIENT KILL was sent over the current connection. */
  private killed = new Set<AbandonedLink>();
  /** Serialized bytes that the connection has not accepted, because it is congested. */
  private readonly outgoing = new Deque<Buffer>();
  /** The large value that is being serialized. No other key is serialized meanwhile. */
  private large: KeyInTransit | null = null;

  /**
   * @param keys each key once; the first one exists and has been counted as a hit
   * @param onReleased called when a key that another MIGRATE holds is released
   */
  constructor(
    private readonly context: MigrationContext,
    private readonly request: MigrateRequest,
    private readonly keys: readonly string[],
    private readonly database: Database,
    private readonly onReleased: () => void,
  ) {
    this.targetId = request.removesCopies ? null : (this.targetCopies?.targetIdOf(keys[0]) ?? null);
  }

  /** Records that the target may have stored this key, although it stays here. */
  markUnsettled(key: string): void {
    this.targetCopies?.markUnsettled(key, this.targetId);
  }

  /** Null outside cluster mode, and for MIGRATE with COPY. */
  get targetCopies(): TargetCopies | null {
    return this.request.copies ? null : (this.context.server.ports.cluster?.targetCopies ?? null);
  }

  get hasNoMoreKeys(): boolean {
    return this.toResend.length === 0 && this.nextKey === this.keys.length;
  }

  get pendingCount(): number {
    return this.pending.length;
  }

  get isSending(): boolean {
    return this.outgoing.length > 0 || this.large !== null;
  }

  /**
   * Serializes a slice.
   * @param mayBegin whether further keys may be held and sent
   * @returns false when there is nothing more to serialize at the moment
   */
  serializeSlice(mayBegin: boolean): boolean {
    const { knobs } = this.context.server;
    let bytes = 0;
    for (let keys = 0; keys < knobs.migrationSliceKeys && bytes < knobs.migrationSliceBytes; keys++) {
      if (this.large?.payload) {
        bytes += this.serializeMore(this.large, this.large.payload);
        continue;
      }
      const added = mayBegin && this.pendingBytes < knobs.migrationWindowBytes ? this.addNext() : null;
      if (added === null) {
        this.closeBatch();
        return false;
      }
      bytes += added;
    }
    this.closeBatch();
    return true;
  }

  writeTo(link: TargetLink): void {
    while (!link.isCongested) {
      const piece = this.outgoing.popFront();
      if (piece === undefined) return;
      link.write(piece);
    }
  }

  /** Removes and returns the command that the next reply belongs to; undefined when there is none. */
  takeOldestPending(): KeyInTransit | AbandonedLink | undefined {
    const replied = this.pending.popFront();
    if (replied instanceof KeyInTransit) this.pendingBytes -= replied.sizeBytes;
    return replied;
  }

  /** Sends a key once more, because it has changed since it was serialized. The value at the target is replaced. */
  sendChanged(key: string): void {
    this.toResend.push({ key, replaces: true });
  }

  /** Sends a key whose payload the target has refused once more, in the other dialect. Returns false if none is left. */
  tryOtherDialect({ key, replaces, attempt }: KeyInTransit): boolean {
    // Only hashes with expiring fields exist in both dialects.
    if (attempt?.extension !== 'field-expiry' || attempt.isSecond) return false;
    this.dialect = attempt.dialect === 'redis' ? 'valkey' : 'redis';
    this.toResend.push({ key, replaces, secondDialect: this.dialect });
    return true;
  }

  /** Prepares for a new connection: all keys without a reply are sent again. */
  restart(): void {
    const pending = this.takeAllPending();
    while (this.outgoing.popFront() !== undefined);
    this.pendingBytes = 0;
    this.killed = new Set();
    for (const { hold } of pending) this.context.server.keyLocks.release(hold);
    this.toResend = [...pending, ...this.toResend];
  }

  /** Releases the keys that are still held here. */
  close(): void {
    for (const { hold } of this.takeAllPending()) this.context.server.keyLocks.release(hold);
  }

  private takeAllPending(): KeyInTransit[] {
    const keys: KeyInTransit[] = [];
    for (let sent = this.pending.popFront(); sent !== undefined; sent = this.pending.popFront()) {
      if (sent instanceof KeyInTransit) keys.push(sent);
    }
    for (const { key } of keys) this.markUnsettled(key);
    if (this.large !== null) keys.push(this.large);
    this.large = null;
    return keys;
  }

  /** Returns how many bytes the next key was serialized to; null when no key can be sent now. */
  private addNext(): number | null {
    const { server, messages, dumps } = this.context;
    if (this.hasNoMoreKeys) return null;
    const toResend = this.toResend.length > 0 ? this.toResend[0] : null;
    const key = toResend === null ? this.keys[this.nextKey] : toResend.key;
    const replaces = (toResend ?? this.request).replaces || this.targetCopies?.mayExist(key) === true;
    // A key that expires while it is held counts as sent.
    const entry = this.database.named(key).forPeek();
    const hold = server.keyLocks.hold(this.database, key, this.onReleased);
    if (hold === null) return null;
    const isCounted = toResend !== null || this.nextKey === 0;
    if (toResend === null) this.nextKey++;
    else this.toResend.shift();
    if (this.request.removesCopies) return this.addRemoval(key, hold);
    if (!(isCounted ? entry : entry.forInspection()).exists) {
      if (this.targetCopies?.isPinned(key) === true) return this.addDeletion(key, hold);
      server.keyLocks.release(hold);
      return 0;
    }
    this.closeAbandonedLinks();
    const extension = extensionOf(entry);
    const dialect = toResend?.secondDialect ?? this.dialect;
    const attempt =
      extension === null ? null : { extension, dialect, isSecond: toResend?.secondDialect !== undefined };
    if (needsSteps(entry)) {
      const payload = new LargeValueSerializer(entry, this.context.dumpOptions(), dialect);
      this.large = new KeyInTransit(key, replaces, entry, hold, payload, attempt);
      return 0;
    }
    const sent = new KeyInTransit(key, replaces, entry, hold, null, attempt);
    const payloadBytes = dumps.prepare(entry, dialect);
    this.recordSent(sent, messages.add(key, this.timeToLiveMs(entry), replaces, dumps, payloadBytes));
    if (messages.isBatchFull) this.closeBatch();
    return sent.sizeBytes;
  }

  /** Sends the deletion of a stale copy at the target. A key that MIGRATE has moved meanwhile is not a copy. */
  private addRemoval(key: string, hold: KeyHold): number {
    if (this.database.get(key) !== undefined || this.targetCopies?.isPinned(key) === true)
      return this.addDeletion(key, hold);
    this.context.server.keyLocks.release(hold);
    return 0;
  }

  private addDeletion(key: string, hold: KeyHold): number {
    const command = deletionOf(
      key,
      this.context.dumps.complete(new DetachedValue(TypeCode.String, this.database.keyspace.limits)),
      this.request.removesCopies === true,
    );
    this.closeAbandonedLinks();
    this.closeBatch();
    this.outgoing.pushBack(command);
    this.recordSent(new KeyInTransit(key, true, null, hold, null), command.length);
    return command.length;
  }

  /** Sends CLIENT KILL for abandoned connections, because the target could later read an older value of the key from one. */
  private closeAbandonedLinks(): void {
    const { host, port, removesCopies } = this.request;
    const links = this.context.links.abandoned;
    // MIGRATE may have known the target under another address.
    for (const abandoned of removesCopies ? links.all : links.at(host, port)) {
      if (this.killed.has(abandoned)) continue;
      this.killed.add(abandoned);
      this.closeBatch();
      this.outgoing.pushBack(encodeCommand(abandoned.killCommand));
      this.pending.pushBack(abandoned);
    }
  }

  /** Serializes the next piece of a large value and returns its size. The whole value is sent after the last piece. */
  private serializeMore(sent: KeyInTransit, payload: LargeValueSerializer): number {
    const pieceBytes = payload.serializeNext();
    if (pieceBytes > 0) return pieceBytes;
    const { server, messages } = this.context;
    const { key, replaces, hold } = sent;
    this.large = null;
    const entry = sent.entry === null ? null : this.database.named(key, sent.entry.table);
    if (entry?.exists !== true || entry.isExpired) {
      server.keyLocks.release(hold);
      return 0;
    }
    messages.addHead(key, this.timeToLiveMs(entry), replaces, payload.sizeBytes);
    this.closeBatch();
    for (const piece of payload.pieces) this.outgoing.pushBack(piece);
    this.outgoing.pushBack(tailOf(replaces));
    this.recordSent(sent, payload.sizeBytes);
    return 0;
  }

  private timeToLiveMs({ expiresAtMs }: Entry): number {
    return expiresAtMs === null ? 0 : Math.max(1, expiresAtMs - this.context.server.keyspace.nowMs);
  }

  private recordSent(sent: KeyInTransit, sizeBytes: number): void {
    sent.sizeBytes = sizeBytes;
    this.pending.pushBack(sent);
    this.pendingBytes += sizeBytes;
    // With COPY the key stays here, so writers need not wait for the target's reply.
    if (this.request.copies) this.context.server.keyLocks.release(sent.hold);
  }

  private closeBatch(): void {
    const { messages } = this.context;
    if (messages.batchBytes > 0) this.outgoing.pushBack(messages.take());
  }
}
