/**
 * One MIGRATE: moves its keys to the target through a pipeline, and deletes each key here after the target has
 * acknowledged it. The keys are serialized and sent by key-sender.ts.
 *
 * Invariants:
 * - A key is held (see migrating-key-locks.ts) from before it is serialized until its reply has been handled, so the target gets its
 *   last value. A script can change a key that it did not declare; such a key is sent again.
 * - A key is deleted here only after the target has acknowledged it, and its DEL is propagated before the client gets a
 *   reply. Unacknowledged keys stay.
 * - Nothing is deleted while writes are paused (a failover may be in progress), or after this server has changed its role.
 *
 * The transfer ends with an error when the target makes no progress within the timeout of the command.
 */
import { ReplyError, type Reply } from '../../client/reply.js';
import type { Database } from '../../data/keyspace/database.js';
import { pushAll } from '../../base/platform/arrays.js';
import { cannotHold } from '../persistence/snapshot/rdb-version-choice.js';
import type { Timer } from '../../base/platform/platform.js';
import { bytesFromText } from '../../base/resp/ascii.js';
import type { Client } from '../server/clients/client.js';
import { DELETED } from '../../data/keyspace/key-events.js';
import type { AbandonedLink } from './abandoned-links.js';
import { KeyInTransit, KeySender, type MigrationContext } from './key-sender.js';
import type { MigrateRequest } from './migrate-arguments.js';
import type { LinkFailure, LinkUser, TargetLink } from './target-link.js';

const CONNECTING_FAILED = 'IOERR error or timeout connecting to the client';
const WRITING_FAILED = 'IOERR error or timeout writing to target instance';
const READING_FAILED = 'IOERR error or timeout reading to target instance';
/** The errors of RESTORE for a version or a type that the target does not know. */
const UNREADABLE_PAYLOAD = /^ERR (DUMP payload version|Bad data format)/;
export const SHUTTING_DOWN = 'ERR Server is shutting down, not all keys were moved';

export class KeyTransfer implements LinkUser {
  private readonly sender: KeySender;
  private link: TargetLink | null = null;
  private isReady = false;
  private hasRetried = false;
  private isStopping = false;
  private isOver = false;

  /** Acknowledged keys that must not be deleted while writes are paused. */
  private acknowledged: KeyInTransit[] = [];
  private hasAcknowledgement = false;
  /** The first error that the target replied with. */
  private refusal: ReplyError | null = null;

  private isScheduled = false;
  private timer: Timer | null = null;
  private lastProgressMs = 0;

  /**
   * @param keys each key once; the first one exists and has been counted as a hit
   * @param client the blocked client that gets the reply
   */
  constructor(
    private readonly context: MigrationContext,
    private readonly request: MigrateRequest,
    keys: readonly string[],
    private readonly database: Database,
    private client: Client | null,
    private readonly onOver: (errorText: string | null, wasReached: boolean) => void,
  ) {
    this.sender = new KeySender(context, request, keys, database, () => this.schedule());
  }

  begin(): void {
    this.recordProgress();
    this.startTimer(this.request.timeoutMs);
    const { links } = this.context;
    const { host, port, removesCopies } = this.request;
    // Over a new connection no key is held before the target has responded.
    this.connectOver(removesCopies ? links.open(host, port) : links.acquire(host, port));
  }

  /** The client has disconnected or was unblocked with another reply. Its keys are moved nevertheless. */
  forgetClient(): void {
    this.client = null;
  }

  /** Called at shutdown. Waits for the replies to the keys that were sent, and sends no more. */
  stop(): void {
    this.isStopping = true;
    this.schedule();
  }

  /** Keys that have not been deleted yet stay on this server. */
  abort(errorText: string): void {
    if (this.isOver) return;
    this.link?.close();
    this.end(errorText);
  }

  /** A pause of writes has ended or become weaker. */
  pauseChanged(): void {
    if (this.areWritesPaused || this.isOver) return;
    const { acknowledged } = this;
    this.acknowledged = [];
    this.deleteMoved(acknowledged);
    this.schedule();
  }

  onConnected(): void {
    this.recordProgress();
  }

  onReady(): void {
    this.isReady = true;
    this.recordProgress();
    this.pump();
  }

  onRefused(error: ReplyError): void {
    this.context.server.beginTurn();
    this.refusal = error;
    this.finish();
  }

  /** The error is reported at the end. Keys that the target still accepts are moved. */
  onOutdatedCredentials(error: ReplyError): void {
    this.refusal ??= error;
  }

  onReplies(replies: readonly Reply[]): void {
    const { server } = this.context;
    server.beginTurn();
    this.recordProgress();
    const accepted: KeyInTransit[] = [];
    let hasUnexpectedReply = false;
    for (const reply of replies) {
      const replied = this.sender.takeOldestPending();
      if (replied === undefined) {
        hasUnexpectedReply = true;
        break;
      }
      if (!(replied instanceof KeyInTransit)) {
        this.recordKilled(replied, reply);
        continue;
      }
      if (reply instanceof ReplyError) {
        this.recordRefused(replied, reply);
        // A durable target has stored the key, and does not know whether its replicas have it.
        if (reply.code === 'UNCONFIRMED') this.sender.markUnsettled(replied.key);
        server.keyLocks.release(replied.hold);
      } else {
        accepted.push(replied);
      }
    }
    if (accepted.length > 0) this.hasAcknowledgement = true;
    if (this.areWritesPaused) pushAll(this.acknowledged, accepted);
    else this.deleteMoved(accepted);
    // A target that sends more replies than it got commands is not a Redis server.
    if (hasUnexpectedReply) this.abort(READING_FAILED);
    else this.pump();
  }

  onDrain(): void {
    this.recordProgress();
    this.pump();
  }

  onFailed({ isUnreachable, nameRefusal }: LinkFailure): void {
    this.context.server.beginTurn();
    if (nameRefusal !== null) this.end(`${CONNECTING_FAILED}: ${bytesFromText(nameRefusal)}`);
    else if (!this.hasRetried && !this.hasAcknowledgement && !this.isStopping) this.retry();
    else this.end(isUnreachable ? CONNECTING_FAILED : this.failureText());
  }

  private recordKilled(abandoned: AbandonedLink, reply: Reply): void {
    const { host, port, removesCopies } = this.request;
    // A failed CLIENT KILL fails the removal, because a connection that stays open could deliver a copy after its removal.
    if (removesCopies && reply instanceof ReplyError) this.refusal ??= reply;
    else if (abandoned.host === host && abandoned.port === port)
      this.context.links.abandoned.remove(abandoned);
  }

  /** The first refusal is the reply of MIGRATE, unless the key can be sent in another dialect. */
  private recordRefused(sent: KeyInTransit, reply: ReplyError): void {
    const { sender, link } = this;
    const { key, attempt } = sent;
    if (attempt === null || !UNREADABLE_PAYLOAD.test(reply.message)) {
      this.refusal ??= reply;
    } else if (!sender.tryOtherDialect(sent)) {
      const reason = cannotHold(
        { databaseIndex: this.database.index, key, extension: attempt.extension },
        'the target',
      );
      this.refusal ??= new ReplyError(`${reply.message} (${reason})`);
    } else if (link !== null) {
      link.dialect = sender.dialect;
    }
  }

  private connectOver(link: TargetLink): void {
    this.sender.dialect = link.dialect;
    this.link = link;
    this.isReady = false;
    const { credentials, databaseIndex } = this.request;
    link.begin(this, credentials, databaseIndex, this.context.server.ports.cluster?.targetCopies.senderName);
  }

  /** Serializes and sends one slice at most. Finishes when nothing is left to do. */
  private pump(): void {
    const { link, sender } = this;
    if (link === null || !this.isReady || this.isOver) return;
    const hadPending = sender.pendingCount > 0;
    const mayBegin = !this.isStopping && !this.areWritesPaused;
    const hasMore = !link.isCongested && sender.serializeSlice(mayBegin);
    sender.writeTo(link);
    if (!hadPending && sender.pendingCount > 0) this.recordProgress();
    if (hasMore && !link.isCongested) this.schedule();
    this.endUnit();
    if (this.isDone) this.finish();
  }

  /** Deletes keys that the target has, then lets the writers that waited for them continue. */
  private deleteMoved(keys: readonly KeyInTransit[]): void {
    const { server } = this.context;
    const { database } = this;
    const { targetCopies } = this.sender;
    const deleted: string[] = [];
    for (const { key, entry, hold } of this.request.copies || this.request.removesCopies ? [] : keys) {
      const found = database.get(key);
      const isSame = found === undefined ? entry === null : entry?.table === database.table;
      if (!isSame || hold.isChanged) {
        if (found !== undefined || targetCopies?.isPinned(key) === true) this.sender.sendChanged(key);
        continue;
      }
      targetCopies?.onKeyMoved(key);
      if (found === undefined) continue;
      found.remove();
      server.notifications.asMove(() => found.changed(DELETED));
      deleted.push(key);
    }
    if (deleted.length > 0) server.propagation.add(database.index, ['DEL', ...deleted]);
    server.ports.cluster?.slotRules.onKeysMoved();
    for (const { hold } of keys) server.keyLocks.release(hold);
    this.endUnit();
  }

  /** Propagates the deletions, including those of keys that were found expired. */
  private endUnit(): void {
    const { server } = this.context;
    server.dispatcher.endUnit(true);
    if (this.client !== null) this.client.lastWriteOffset = server.propagation.streamOffset;
    server.scheduleTurnEnd();
  }

  private get areWritesPaused(): boolean {
    const { pause } = this.context.server;
    return pause.isActive && pause.purposes.some((purpose) => purpose !== 'shutdown');
  }

  private get isDone(): boolean {
    return (
      !this.isAwaitingTarget &&
      this.acknowledged.length === 0 &&
      (this.isStopping || this.sender.hasNoMoreKeys)
    );
  }

  private get isAwaitingTarget(): boolean {
    return !this.isReady || this.sender.pendingCount > 0 || this.sender.isSending;
  }

  /** Calls {@link pump} after the server has served its clients. */
  private schedule(): void {
    if (this.isScheduled || this.isOver) return;
    this.isScheduled = true;
    const { server } = this.context;
    server.platform.timers.endOfTurn(() => {
      this.isScheduled = false;
      if (this.isOver) return;
      server.beginTurn();
      this.pump();
    });
  }

  private recordProgress(): void {
    this.lastProgressMs = this.context.server.platform.clock.monotonicMs();
  }

  private startTimer(delayMs: number): void {
    const { server } = this.context;
    this.timer = server.platform.timers.after(delayMs, () => {
      const { timeoutMs } = this.request;
      if (!this.isAwaitingTarget) this.recordProgress();
      const silentMs = server.platform.clock.monotonicMs() - this.lastProgressMs;
      if (silentMs < timeoutMs) {
        // At least 1 ms, because a timer cannot wait for a fraction of one.
        this.startTimer(Math.max(1, timeoutMs - silentMs));
        return;
      }
      server.beginTurn();
      this.link?.close();
      this.end(this.link?.hasConnected === true ? this.failureText() : CONNECTING_FAILED);
    });
  }

  /** The error that Redis reports in this situation. Redis writes all keys before it reads the first reply. */
  private failureText(): string {
    if (!this.isReady) return this.link?.hasConnected === true ? READING_FAILED : WRITING_FAILED;
    const isWriting = this.sender.isSending || (this.link?.unwrittenBytes ?? 0) > 0;
    return isWriting ? WRITING_FAILED : READING_FAILED;
  }

  /** Repeats the attempt over a new connection, because the cached one may have been closed by the target. */
  private retry(): void {
    const { request, context } = this;
    this.hasRetried = true;
    this.recordAbandonedLink();
    this.sender.restart();
    this.recordProgress();
    this.connectOver(context.links.open(request.host, request.port));
  }

  /** The target may still read the pending commands from the connection that is abandoned here. */
  private recordAbandonedLink(): void {
    if (this.link !== null && this.sender.pendingCount > 0) this.context.links.abandoned.add(this.link);
  }

  private finish(): void {
    if (this.isOver) return;
    // Over a cached connection this can be reached while the MIGRATE command itself is still executing.
    if (this.context.server.dispatcher.isExecuting) {
      this.schedule();
      return;
    }
    // The link is not cached, because a client's MIGRATE must not inherit this server's login.
    if (this.request.removesCopies) this.link?.close();
    else if (this.link !== null) this.context.links.release(this.link);
    const isIncomplete = this.isStopping && !this.sender.hasNoMoreKeys;
    if (this.refusal !== null) {
      this.end(`ERR Target instance replied with error: ${this.refusal.message}`);
    } else {
      this.end(isIncomplete ? SHUTTING_DOWN : null);
    }
  }

  /** @param errorText null when all keys were moved */
  private end(errorText: string | null): void {
    this.isOver = true;
    this.timer?.cancel();
    const { keyLocks, blocking } = this.context.server;
    this.recordAbandonedLink();
    this.sender.close();
    for (const { key, hold } of this.acknowledged) {
      this.sender.markUnsettled(key);
      keyLocks.release(hold);
    }
    this.endUnit();
    const { client } = this;
    this.client = null;
    if (client !== null) {
      if (errorText === null) client.reply.ok();
      else client.reply.error(errorText);
      blocking.release(client);
    }
    this.onOver(errorText, this.isReady || this.refusal !== null);
  }
}
