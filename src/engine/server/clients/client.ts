/**
 * A client: one connection, its input, its output and its state. A client without a connection stands for a
 * master's stream, a script, or a file that is being loaded.
 *
 * The client decodes its input. The dispatcher executes commands, and the server decides when output is written
 * (`Server.scheduleFlush`).
 */
import type { Database } from '../../../data/keyspace/database.js';
import type { Connection, ConnectionHandler } from '../../../base/platform/platform.js';
import { OutputBuffer } from '../../../base/resp/output-buffer.js';
import { Decoded, RequestDecoder } from '../../../base/resp/request-decoder.js';
import { NO_REQUEST, type Request } from '../../../base/resp/request.js';
import { releaseAll, type SharedBuffer } from '../../../base/resp/shared-buffer.js';
import { MAX_STRING_BYTES } from '../../../base/resp/string-limits.js';
import type { User } from '../acl/user.js';
import type { BlockedState } from '../keys/blocking.js';
import type { Command } from '../dispatch/command.js';
import { Pipeline } from '../dispatch/pipeline.js';
import type { ReplayErrorMonitor } from '../dispatch/replay-error-monitor.js';
import type { ClientWaitList } from '../dispatch/run-queue.js';
import { LARGE_REQUEST_BYTES } from './large-request-monitor.js';
import { QueuedInput } from './queued-input.js';
import type { Statistics } from '../statistics/statistics.js';
import type { ClientSession } from './client-session.js';
import type { Listener } from '../retained-pubsub-messages.js';
import type { Server } from '../server.js';
import type { TrackingState } from '../keys/client-side-caching.js';
import type { Transaction } from '../dispatch/transaction.js';
import type { WatchedKey } from '../keys/watched-keys.js';
import type { Subscriptions } from './subscriptions.js';

/** The kind of a client. Its output limits and the `type` filter of CLIENT LIST depend on it. */
export type ClientKind = 'normal' | 'replica' | 'pubsub' | 'master';

/** Output that does not come from the reply buffer: the replication stream of a replica. */
export interface OutputSource {
  /** Bytes that have not reached the kernel. They replace the reply buffer's in the client's count. */
  readonly pendingBytes: number;
}

/** The modes of CLIENT REPLY. `skip-next` applies to the next command, `skipping` to the running one. */
export type ReplyMode = 'on' | 'off' | 'skip-next' | 'skipping';

/** Stands for a secret argument in MONITOR and in the logs of commands. */
export const REDACTED = '(redacted)';

export class Client implements ConnectionHandler {
  readonly reply: OutputBuffer;
  readonly decoder: RequestDecoder;
  database: Database;
  user: User;
  authenticated: boolean;
  name = '';
  libraryName = '';
  libraryVersion = '';
  kind: ClientKind = 'normal';
  /** Whether the client has a member's login, and so is hidden; see internal-traffic.ts. */
  isHidden = false;
  /** The statistics in which this client's bytes are counted. */
  statistics: Statistics;

  /** The command being executed, or last executed. */
  command: Command | null = null;
  /** The arguments of the command that is being executed, or that is blocked. */
  request = NO_REQUEST;

  /** Positions of secret arguments of the running command; see {@link hideArgument}. */
  secretArguments: number[] | null = null;

  transaction: Transaction | null = null;
  /** The key that the client has watched last; it links to the others. */
  watched: WatchedKey | null = null;
  /** Set while the client is a proxy's connection with a session. */
  session: ClientSession | null = null;
  /** The address of a proxy's own client, if the proxy wants the notices of {@link RunningCommandReporter}. */
  proxiedAddress: string | null = null;
  /** The number of upcoming commands that were in flight when another master was lost. */
  suspectCommands = 0;
  /** Whether a proxy has opened this connection because it believes that this server is the master. */
  expectsMaster = false;
  /** Names this client for the watchdog; made when it is first needed. */
  label: string | null = null;
  subscriptions: Subscriptions | null = null;
  /** Set if a proxy wants to know the backlog positions of this client's messages. */
  listener: Listener | null = null;
  blocked: BlockedState | null = null;
  /** A command that waits for the end of a pause, for a held key, or for a long argument to be read. */
  postponed: Request | null = null;
  /** Set while the client waits in the run queue. */
  waitList: ClientWaitList | null = null;
  /** Set once the client has had to wait in the run queue. */
  queued: QueuedInput | null = null;
  /** The postponed command must run as soon as the client is resumed. */
  skipsRunQueue = false;
  /** The postponed command waits, or has waited, for {@link IncrementalArgumentParsing}. */
  awaitsLongArgument = false;
  /** Set if a component other than {@link processInput} executes the input. It is then called instead of {@link resume}. */
  onResume: (() => void) | null = null;

  isMonitor = false;
  /** READONLY: keys may be read from a replica of their node. */
  isReadOnlyMode = false;
  /** CLIENT CAPA REDIRECT: a replica outside a cluster sends this client to its master. */
  followsRedirects = false;
  /** ASKING: the next command may use a slot that is being imported. */
  isAsking = false;
  /** SESSION FENCE: a proxy sends this client's redirected commands again (cluster/redirection/pipeline-fence.ts). */
  fence: { readonly mark: string; isClosed: boolean } | null = null;
  /** Whether the client is another master of the cluster that sends slots in an atomic migration. */
  isImportingSlots = false;
  /** The command to which ASKING applies has arrived. */
  hasUsedAsking = false;
  noEvict = false;
  noTouch = false;
  tracking: TrackingState | null = null;
  /** The connection closes after the output is written. No further command is read. */
  closeAfterReply = false;
  closed = false;
  flushScheduled = false;
  /** The replication offset after this client's last write. WAIT waits for it. */
  lastWriteOffset = 0;
  /** Set for replicas, whose output comes from the backlog. */
  outputSource: OutputSource | null = null;
  /**
   * True while a command of this client is being executed. Pub/sub messages to the client are sent after the reply.
   */
  isReplying = false;
  messagesAfterReply: (() => void)[] = [];
  /**
   * True for the client of a script. Its commands must not block, and their results must not depend on hash order.
   */
  isScript = false;
  /** The client that called the running script, if this is the client of a script. */
  caller: Client | null = null;
  /** True for a master's stream and for a file that is being loaded. READONLY, OOM, expiry and ACL rules do not apply. */
  isTrusted = false;
  /** True if the client's changes are propagated. False while a file is loaded, because its commands are in the AOF already. */
  propagates = true;
  /** Whether the client's last SELECT named a database other than 0 in cluster mode. */
  isSelectRefused = false;
  /** Set for the client that replays a master's stream or an AOF. */
  replay: ReplayErrorMonitor | null = null;
  /** The position of the AOF after this client's last write. WAITAOF waits for it. */
  lastAofPosition = 0;
  /** Even a reply that reveals nothing of the dataset waits until the AOF is durable up to this position. */
  requiredAofPosition = 0;
  /** True for a member of `vedette serve`, which reads no data, and must be able to see that an fsync hangs. */
  skipsAofWait = false;
  /** Bytes of replies that wait outside the reply buffer, for example in {@link HeldReplies}. */
  heldBytes = 0;
  /** Whether the client has read or written data of a durable group on this server. */
  usesData = false;
  /** How many of the unwritten bytes reveal nothing of the dataset; see {@link HeldReplies.sparesPlainReplies}. */
  plainReplyBytes = 0;
  /** Whether the plain reply bytes include a read of confirmed data, which is current only while this server is the master. */
  needsLease = false;
  /** Whether a script in a transaction was suspended, so that the peer may have only the reply up to there. */
  mayHaveHalfReply = false;

  /** By the server's steady clock. */
  readonly createdAtMs: number;
  lastInteractionMs: number;
  /** The client's memory at the last measurement; see {@link Clients.remeasure}. */
  memoryBytes = 0;
  /** The part of the client's memory that is output, unless the client must not be evicted. */
  evictableOutputBytes = 0;
  /** The time at which the output exceeded the soft limit; 0 while it is below. */
  softLimitReachedAtMs = 0;
  totalBytesIn = 0;
  totalBytesOut = 0;
  totalCommands = 0;
  /** The time that the server has spent on this client's commands. */
  commandMs = 0;
  infoRequests = 0;

  readingStopped = false;
  /** Whether a proxy has reported that its own client has closed. */
  isEndAnnounced = false;

  /** Number of open {@link holdReplies} calls. */
  private holds = 0;
  private mode: ReplyMode = 'on';
  private processing = false;
  /** The peer closed its side while a command was postponed or queued. The end of input is handled after that command. */
  private hasInputEnded = false;

  constructor(
    readonly server: Server,
    readonly id: number,
    /** Null for clients without a network. Their output is never flushed. */
    readonly connection: Connection | null,
    nowMs: number,
    reply: OutputBuffer = new OutputBuffer(server.chunkPool),
  ) {
    this.reply = reply;
    this.decoder = new RequestDecoder(server.buffers);
    this.statistics = server.statistics;
    this.database = server.keyspace.databases[0];
    this.user = server.acl.defaultUser;
    this.authenticated = server.acl.defaultUser.isOpen;
    this.decoder.authenticated = this.authenticated;
    this.createdAtMs = nowMs;
    this.lastInteractionMs = nowMs;
  }

  authenticateAs(user: User): void {
    this.user = user;
    this.authenticated = true;
    this.decoder.authenticated = true;
    this.server.clients.internalTraffic.classify(this);
  }

  get needsAuthentication(): boolean {
    return !this.authenticated && !this.server.acl.defaultUser.isOpen;
  }

  get replyMode(): ReplyMode {
    return this.mode;
  }

  set replyMode(mode: ReplyMode) {
    this.mode = mode;
    this.reply.isMuted = mode === 'off';
  }

  /** Suppresses the replies of the command that begins. In mode `skip-next` that is the command after CLIENT REPLY SKIP. */
  muteCommand(): void {
    if (this.mode === 'skip-next') this.mode = 'skipping';
    this.reply.isMuted = true;
  }

  /** Ends the effect of CLIENT REPLY SKIP, unless the command still waits. */
  commandEnded(): void {
    if (this.mode === 'on' || this.blocked !== null || this.postponed !== null || this.closed) return;
    this.replyMode = this.mode === 'skipping' ? 'on' : this.mode;
  }

  /** Resets the user to that of a new connection: the default user, authenticated only if it needs no password. */
  forgetAuthentication(): void {
    this.user = this.server.acl.defaultUser;
    this.authenticated = this.user.isOpen;
    this.decoder.authenticated = this.authenticated;
    this.server.clients.internalTraffic.classify(this);
  }

  /** Keeps an argument of the running command (a password) out of MONITOR and SLOWLOG. */
  hideArgument(position: number): void {
    (this.secretArguments ??= []).push(position);
  }

  withoutSecrets(request: Request): string[] {
    const texts = request.texts();
    for (const position of this.secretArguments ?? [])
      if (position < texts.length) texts[position] = REDACTED;
    return texts;
  }

  /** Whether the client, or the one that called this script, uses TLS. It then gets the TLS ports of other nodes. */
  get isTls(): boolean {
    return (this.connection ?? this.caller?.connection)?.isTls === true;
  }

  /** Bytes of output that have not reached the kernel. */
  get pendingOutputBytes(): number {
    if (this.outputSource !== null) return this.outputSource.pendingBytes;
    return this.reply.pendingBytes + this.heldBytes + (this.connection?.bufferedBytes ?? 0);
  }

  /** Whether the application has closed this connection, or uses a proxy that would not report a close. */
  get mayHaveClosed(): boolean {
    const isProxied = this.proxiedAddress !== null || this.session !== null;
    return this.hasInputEnded || this.isEndAnnounced || (isProxied && this.connection?.announcesEnd !== true);
  }

  onConnect(): void {
    throw new Error('accepted connections do not connect');
  }

  onData(chunk: Buffer): void {
    const { fittingBytes } = this.decoder;
    if (chunk.length <= fittingBytes) return this.receive(chunk);
    this.receive(chunk.subarray(0, fittingBytes));
    this.receive(chunk.subarray(fittingBytes));
  }

  private receive(chunk: Buffer): void {
    if (this.closed) return;
    this.totalBytesIn += chunk.length;
    this.statistics.totalNetInputBytes += chunk.length;
    this.statistics.totalReadsProcessed++;
    // The source of a slot move sends stored values, which may exceed the current limits for requests.
    this.decoder.maxBulkBytes = this.isImportingSlots ? MAX_STRING_BYTES : this.server.maxBulkBytes;
    if (this.decoder.unreturnedBytes >= LARGE_REQUEST_BYTES) this.server.clients.largeRequests.onData(this);
    this.decoder.feed(chunk);
    this.server.beginTurn();
    this.lastInteractionMs = this.server.steadyNowMs;
    this.queued?.onInput();
    this.processInput();
    this.decoder.retain();
    if (this.server.clients.measuresMemory) {
      this.server.clients.remeasure(this);
      // The rest of a command that is too large may arrive in this turn. The client must be evicted before the
      // command is executed.
      if (this.decoder.unreturnedBytes > 0) this.server.clients.evictSurplus();
      if (this.closed) return;
    }
    if (this.decoder.unreturnedBytes > 0 || this.transaction !== null)
      this.server.clients.readAhead.limit(this);
  }

  stopReading(): void {
    this.readingStopped = true;
    this.connection?.pause();
  }

  continueReading(): void {
    this.readingStopped = false;
    this.connection?.resume();
  }

  /**
   * Whether input must still be read, because a close is visible only after all input. A blocked client that has closed unnoticed would
   * still pop an element.
   */
  needsInput(): boolean {
    return this.mayProceed() || this.blocked?.kind === 'keys';
  }

  /** Lets other clients be served before more is read. Node would read megabytes from one fast sender in a turn. */
  readAgainNextTurn(): void {
    if (this.readingStopped || !this.mayProceed()) return;
    this.stopReading();
    this.server.resumeLater(this);
  }

  onDrain(): void {
    if (this.connection?.bufferedBytes === 0) this.reply.releaseSent();
    this.server.clients.outputShrank(this);
    if (this.reply.pendingBytes > 0) this.scheduleFlush();
    else this.endIfDone();
  }

  onEnd(): void {
    if (this.waitList !== null) {
      this.hasInputEnded = true;
      this.queued?.onEnd();
      return;
    }
    // The command was complete when the input ended, so it is executed before the end of input is handled.
    if (this.postponed !== null && (this.awaitsLongArgument || this.server.suspension.isHolding(this))) {
      this.hasInputEnded = true;
      return;
    }
    // A half-closed client may still read replies to earlier commands. A blocked client would wait forever without
    // being noticed, so the end of input closes it, as in Redis.
    if (this.blocked !== null || this.reply.pendingBytes + this.heldBytes === 0) this.close();
    else this.closeAfterReply = true;
  }

  onEndAnnounced(): void {
    this.isEndAnnounced = true;
    this.queued?.updateBarrier();
  }

  onClose(): void {
    this.reply.releaseSent();
    // A proxy whose link has broken decides itself which commands run again.
    const isBrokenLink = (this.proxiedAddress !== null || this.session !== null) && !this.hasInputEnded;
    if (this.waitList === null || isBrokenLink) this.close();
    else this.queued?.abandon();
  }

  /** Executes received commands until the client has to wait or the input is exhausted. */
  private processInput(isResuming = false): void {
    if (this.processing) return;
    this.processing = true;
    const { decoder, server } = this;
    const { dispatcher, runQueue, runningCommand } = server;
    const { clientEarlyFlushBytes } = server.knobs;
    const { timing } = dispatcher;
    runQueue.beginSlice(this);
    runningCommand.setExecuting(true);
    if (isResuming) this.processPostponed();
    const pipeline = Pipeline.acquire();
    let isUnpipelinedRead = false;
    while (this.mayProceed()) {
      const decoded = pipeline.next(this);
      if (decoded === Decoded.Command) {
        const { request, command } = pipeline;
        if (this.queued !== null && this.queued.skips(request, command)) continue;
        if (timing.lastTimeMs >= runQueue.sliceEndMs && runQueue.defers(this, request, command)) {
          isUnpipelinedRead = command?.isReadOnly === true && decoder.unreturnedBytes === 0;
          decoder.putBack(request);
          break;
        }
        dispatcher.process(this, request, command);
        if (this.reply.pendingBytes > clientEarlyFlushBytes) server.flushEarly(this);
      } else if (decoded === Decoded.TooLong) {
        dispatcher.refuse(this, pipeline.request, decoder.errorText);
      } else if (decoded !== Decoded.Empty) {
        if (decoded === Decoded.Error) server.clients.protocolError(this, decoder.errorText);
        break;
      }
    }
    this.endInput();
    pipeline.release();
    runningCommand.endSlice(runQueue.sliceBeganMs, timing.lastTimeMs);
    runQueue.endSlice(this);
    if (this.waitList !== null)
      (this.queued ??= new QueuedInput(this)).onQueued(!isResuming && !isUnpipelinedRead);
    this.processing = false;
  }

  private processPostponed(): void {
    const { postponed } = this;
    if (postponed === null) return;
    const { dispatcher, runQueue, commands } = this.server;
    const command = commands.findRequested(postponed);
    // A command whose long argument has been read must run before the others that wait for its key.
    const mayWait =
      !this.skipsRunQueue && !this.awaitsLongArgument && dispatcher.timing.lastTimeMs >= runQueue.sliceEndMs;
    if (mayWait && runQueue.defers(this, postponed, command)) return;
    this.postponed = null;
    this.skipsRunQueue = false;
    dispatcher.process(this, postponed, command);
  }

  /** Called when no further command is executed now, before the input buffer is used again. */
  endInput(): void {
    this.server.dispatcher.timing.endRun();
    this.server.runningCommand.endInput();
    this.session?.endInput();
    if (this.blocked === null) this.request = NO_REQUEST;
  }

  /** Continues with the received input after a wait. */
  resume(): void {
    if (this.closed || this.processing || this.waitList !== null) return;
    if (this.onResume !== null) {
      this.onResume();
      return;
    }
    // The time spent waiting does not count as idle time.
    this.lastInteractionMs = this.server.steadyNowMs;
    this.processInput(true);
    this.decoder.retain();
    if (this.waitList !== null) return;
    this.server.clients.readAhead.forget(this);
    if (this.queued?.isAbandoned === true && !(this.awaitsLongArgument && this.postponed !== null))
      return this.close();
    if (this.readingStopped && this.needsInput()) this.continueReading();
    if (this.hasInputEnded && !this.closed) {
      this.hasInputEnded = false;
      this.onEnd();
    }
  }

  /** Called after the reply to a command. Sends the pub/sub messages that the command sent to its own client. */
  replyWritten(): void {
    this.isReplying = false;
    if (this.messagesAfterReply.length === 0) return;
    const messages = this.messagesAfterReply;
    this.messagesAfterReply = [];
    for (const write of messages) write();
  }

  scheduleFlush(): void {
    if (this.flushScheduled || this.connection === null) return;
    this.flushScheduled = true;
    this.server.scheduleFlush(this);
  }

  /**
   * True if the peer does not read fast enough. New output then stays in the reply buffer, because the connection
   * would keep a whole chunk for each small message.
   */
  get isStalled(): boolean {
    return this.connection !== null && this.connection.bufferedBytes > 0 && this.outputSource === null;
  }

  /** Writes the output to the connection. Only the server calls it, after the tasks before replies. */
  flush(): void {
    this.flushScheduled = false;
    const connection = this.connection;
    if (connection === null || this.closed) {
      this.reply.clear();
      return;
    }
    this.session?.beforeFlush();
    if (this.holds > 0 || (this.isStalled && !this.closeAfterReply)) return;
    const { heldReplies } = this.server;
    if (heldReplies.isHolding && heldReplies.mustHold(this)) {
      heldReplies.hold(this);
      return;
    }
    this.plainReplyBytes = 0;
    this.needsLease = false;
    this.countOutput(this.reply.pendingBytes);
    this.reply.flush(connection);
    if (this.closeAfterReply) connection.end();
  }

  /**
   * Holds this client's replies, from those of this turn on, until the returned function is called, because a reply
   * acknowledges a change that is not on disk yet. The client's commands are still executed.
   */
  holdReplies(): () => void {
    this.holds++;
    let isHeld = true;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      this.holds--;
      if (this.holds === 0 && (this.reply.pendingBytes > 0 || this.closeAfterReply)) this.scheduleFlush();
    };
  }

  /** Writes output that was taken from the reply buffer and counted in {@link heldBytes}. */
  release(pieces: readonly Buffer[], holds: SharedBuffer[] | null, bytes: number): void {
    const { connection } = this;
    if (connection === null || this.closed) return releaseAll(holds ?? []);
    this.heldBytes -= bytes;
    this.countOutput(bytes);
    this.reply.send(connection, pieces, holds);
    this.server.clients.outputShrank(this);
    if (connection.bufferedBytes === 0) this.endIfDone();
  }

  private countOutput(bytes: number): void {
    // TLS encrypts all these bytes before the write returns.
    this.server.runningCommand.recordBulkBytes(bytes);
    this.totalBytesOut += bytes;
    this.statistics.totalNetOutputBytes += bytes;
    this.statistics.totalWritesProcessed++;
  }

  private endIfDone(): void {
    if (this.closeAfterReply && this.reply.pendingBytes + this.heldBytes === 0) this.connection?.end();
  }

  /** Unwritten output is lost. */
  close(): void {
    if (this.closed) return;
    this.leaveServer();
    this.connection?.destroy();
  }

  /** Closes the connection. The peer gets this error instead of all output that was not written. */
  closeWithError(text: string): void {
    if (this.closed) return;
    const { connection } = this;
    // A proxy with a session requests the outcome instead.
    const canReply = this.mode === 'on' && !this.mayHaveHalfReply && this.session === null;
    this.leaveServer();
    if (canReply) connection?.write(Buffer.from(`-${text}\r\n`, 'latin1'));
    connection?.end();
  }

  /** Ends this client and leaves its connection open for a shared link. Returns false if the client still has work or output. */
  detachConnection(): boolean {
    const unfinishedBytes = this.reply.pendingBytes + this.heldBytes + this.decoder.unreturnedBytes;
    if (!this.mayProceed() || unfinishedBytes > 0) return false;
    this.leaveServer();
    return true;
  }

  private leaveServer(): void {
    this.closed = true;
    this.server.clients.release(this);
    this.reply.clear();
    this.reply.isMuted = true;
  }

  private mayProceed(): boolean {
    return (
      !this.closed &&
      !this.closeAfterReply &&
      this.blocked === null &&
      this.postponed === null &&
      this.waitList === null
    );
  }
}
