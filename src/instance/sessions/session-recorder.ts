/**
 * Numbers the commands of a client with a session, stores their replies, and adds a *mark* to each execution unit in which they write.
 *
 * A mark has the number of the unit's last write, and all replies up to it that are neither confirmed nor in an earlier mark. That includes
 * earlier reads: if they ran again after the write, they would see its effect.
 *
 * Short commands that arrive together share one unit and one mark, on a shared link even those of several clients (shared-execution-unit.ts). The unit
 * ends before any other command, and before a reply is written.
 */
import { allocateBytes } from '../../base/resp/buffer-operations.js';
import { NO_REQUEST, type Request } from '../../base/resp/request.js';
import type { ClientSession } from '../../engine/server/clients/client-session.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';
import type { Server } from '../../engine/server/server.js';
import type { SharedExecutionUnit } from './shared-execution-unit.js';
import {
  parseRecord,
  propagateRecord,
  StateEncoder,
  withEntries,
  type ReplyPosition,
} from './session-records.js';
import { collectReads, type ReplyValueReferences, type SourceRead } from './reply-value-references.js';
import type { ReplyTagger } from './reply-tagger.js';
import { beforeScript, markRefusal, wasRefused, type ScriptStart } from './script-rejection-detection.js';
import { isHarmless, isRepeatable, MAX_HARMLESS_REPLY_BYTES, mayRevealSecret } from './sensitive-replies.js';
import type { SessionTable } from './session-table.js';
import type { Session } from './session.js';

/** `@`, the first byte of the line that reports the session's number of writes to the proxy. No RESP reply begins with it. */
const WRITE_COUNT_PREFIX = 64;
/** The errors after which the proxy resends a command. */
const TEMPORARY_REFUSAL =
  /^(?:EXECABORT .*: )?(?:NOREPLICAS|NOTLEADING|LOADING|MISCONF|MIGRATING This server is closed\.) /;

/**
 * A mark with the session's full id is sent this often, because a replica that has dropped a session for lack of memory can restore it only
 * from such a mark.
 */
const FULL_MARK_INTERVAL_MS = 10_000;

export interface RecorderOwner {
  readonly table: SessionTable;
  readonly references: ReplyValueReferences;
  readonly unit: SharedExecutionUnit;
  /** The proxy has ended the session. */
  onEnded(session: Session): void;
  /** Called when a mark makes the replicas store many bytes of replies. */
  onLargeMark(recorder: SessionRecorder): void;
}

const enum State {
  Idle,
  Running,
  /** The command is blocked or suspended, or its wait has just ended. */
  Waiting,
}

export class SessionRecorder implements ClientSession {
  /** Whether the client has writes in a shared execution unit that is still open. */
  isParked = false;
  private readonly unit: SharedExecutionUnit;
  private readonly server: Server;
  private readonly table: SessionTable;
  private readonly encoder: StateEncoder;
  private state = State.Idle;
  private command: Command | undefined;
  /** Valid while the state is {@link State.Running}. */
  private request = NO_REQUEST;
  /** The server's counters at the start of a script; null unless the current command calls one. */
  private scriptStart: ScriptStart | null = null;
  private secrecy: 'none' | 'repeatable' | 'secret' = 'none';
  /** The reads of the current command, if it is an EXEC. */
  private queuedReads: string[][] | null = null;
  /** The reads that could reproduce parts of the replies that are not in a mark yet (reply-value-references.ts). */
  private sources: SourceRead[] = [];
  /** The values of four counters from before the current command. */
  private outputBefore = 0;
  private dirtyBefore = 0;
  private unitLengthBefore = 0;
  private errorsBefore = 0;
  /** `marked`: the end of the last mark. `changed`: the last command that has written in an execution unit. */
  private readonly marked: ReplyPosition = { number: 0, position: 0 };
  private readonly changed: ReplyPosition = { number: 0, position: 0 };
  /** The client has written in an execution unit, and does not have that unit's replication offset for WAIT yet. */
  private hasWritten = false;
  private reportedWrites = 0;
  private fullMarkDueAtMs: number;

  constructor(
    private readonly client: Client,
    readonly session: Session,
    private readonly owner: RecorderOwner,
    /** Null if the proxy has not requested tags. */
    private readonly tagger: ReplyTagger,
  ) {
    this.server = client.server;
    this.table = owner.table;
    this.unit = owner.unit;
    this.fullMarkDueAtMs = this.server.steadyNowMs + FULL_MARK_INTERVAL_MS;
    this.encoder = new StateEncoder(session);
  }

  beginCommand(request: Request, command: Command | undefined): boolean {
    const { client } = this;
    const { dispatcher, keyspace, propagation } = this.server;
    this.endWait();
    const isSessionCommand = command?.name === 'session';
    if (isSessionCommand) this.tagger.skipCommand();
    else this.tagger.beginCommand(this.session.replies.last + 1, command);
    if (isSessionCommand && this.handleConfirmOrEnd(request)) return false;
    this.scriptStart = this.queuedReads = null;
    this.secrecy = 'none';
    if (command?.isTimedInRuns !== true) {
      this.endUnit();
      this.inspectBeforeExecution(request, command);
    }
    // While another client's script is suspended, the execution unit belongs to that client.
    if (!dispatcher.isExecuting) this.unit.running = this;
    // SESSION commands get no sequence numbers.
    this.state = isSessionCommand ? State.Idle : State.Running;
    this.command = command;
    this.request = request;
    this.outputBefore = client.totalBytesOut + client.heldBytes + client.reply.pendingBytes;
    this.dirtyBefore = keyspace.dirty;
    this.errorsBefore = client.reply.errorCount;
    this.unitLengthBefore = propagation.length;
    return true;
  }

  endCommand(): void {
    const { client } = this;
    const { propagation, blocking, knobs } = this.server;
    if (client.postponed !== null) this.state = State.Idle;
    else if (client.blocked !== null) this.state = State.Waiting;
    else if (this.state !== State.Idle) this.record(this.hasChangedDataset);
    if (propagation.length > this.unitLengthBefore) this.recordChange();
    // The execution unit must end before the server writes output in the middle of a pipeline.
    const isShared =
      this.command?.isTimedInRuns === true &&
      client.reply.pendingBytes < knobs.clientEarlyFlushBytes / 2 &&
      propagation.length < knobs.sessionUnitCommands &&
      !blocking.hasReadyKeys;
    if (!isShared) this.endUnit();
  }

  endInput(): void {
    const { dispatcher, proxyLinks, propagation, knobs } = this.server;
    this.tagger.tagNextReply();
    const staysOpen =
      proxyLinks.isReading && !dispatcher.isExecuting && propagation.sizeBytes < knobs.sessionOpenUnitBytes;
    if (!staysOpen) return this.endUnit();
    if (this.hasWritten) this.unit.park(this);
    this.leaveUnit();
  }

  onUnitEnded(): void {
    const { client, server } = this;
    this.isParked = false;
    client.lastWriteOffset = server.propagation.streamOffset;
    client.lastAofPosition = server.aofPosition;
  }

  beforeFlush(): void {
    const { client, session } = this;
    this.endWait();
    // A suspended script may have written half a reply.
    if (session.writes === this.reportedWrites || this.server.dispatcher.isExecuting) return;
    this.reportedWrites = session.writes;
    client.reply.numberLine(WRITE_COUNT_PREFIX, session.writes);
  }

  /** Called when the execution unit ends while this client's commands are running. Returns true if it has added a mark. */
  completeUnit(): boolean {
    const { dispatcher, propagation } = this.server;
    // A command such as REPLICAOF ends the execution unit in the middle of a transaction.
    if (dispatcher.isExecuting && propagation.length > this.unitLengthBefore) {
      this.discardReply();
      this.recordChange();
    }
    this.unitLengthBefore = 0;
    return this.addMark();
  }

  /** Adds a mark for the writes since the last one. Returns false if there are none. */
  addMark(): boolean {
    const { marked, changed } = this;
    const { propagation, steadyNowMs } = this.server;
    if (changed.number === marked.number) return false;
    if (this.sources.length > 0) {
      propagateRecord(propagation, this.markWithReferences());
    } else if (steadyNowMs >= this.fullMarkDueAtMs || !this.unit.share(this.session, marked, changed)) {
      this.encoder.propagate(propagation, marked, changed);
      this.fullMarkDueAtMs = steadyNowMs + FULL_MARK_INTERVAL_MS;
    }
    if (this.session.replies.sizeBytes > this.server.knobs.sessionLargeMarkBytes)
      this.owner.onLargeMark(this);
    marked.number = changed.number;
    marked.position = changed.position;
    return true;
  }

  /**
   * The session's state for a snapshot. A snapshot in the middle of a command (FLUSHALL) contains that command's changes, so the command is
   * recorded as executed.
   */
  stateForSnapshot(): string {
    const isRunning = this.state !== State.Idle && this.unit.running === this;
    return this.encoder.fullState(isRunning && this.hasChangedDataset);
  }

  private endUnit(): void {
    const { dispatcher, propagation } = this.server;
    if (dispatcher.isExecuting) return;
    if (this.hasWritten) dispatcher.propagateUnit(this.client, false);
    this.leaveUnit();
    propagation.endSharedUnit();
  }

  private leaveUnit(): void {
    this.hasWritten = false;
    this.unitLengthBefore = 0;
    if (this.unit.running === this) this.unit.running = null;
  }

  /** Determines what a command's record needs: whether its reply may contain secrets, its queued reads, and a script's counters. */
  private inspectBeforeExecution(request: Request, named: Command | undefined): void {
    const { client } = this;
    const { transaction } = client;
    const command = named?.calledBy(request);
    if (command === undefined || mayRevealSecret(command)) {
      this.secrecy = isRepeatable(command) ? 'repeatable' : 'secret';
    } else if (command.name === 'exec' && transaction !== null) {
      if (transaction.commands.some(mayRevealSecret)) this.secrecy = 'secret';
      const reads: string[][] = (this.queuedReads = []);
      transaction.commands.forEach((queued, index) =>
        collectReads(queued, transaction.requestAt(index), reads),
      );
    } else if (command.spec.group === 'scripting' && command.parent === null) {
      this.scriptStart = beforeScript(client);
    }
  }

  private markWithReferences(): string {
    const { marked, changed, sources } = this;
    this.sources = sources.filter(({ number }) => number > changed.number);
    const text = this.encoder.between(marked, changed);
    const record = parseRecord(text);
    // No references are used while a command is still running, because it may change the keys again.
    if (record?.kind !== 'state' || this.server.dispatcher.isExecuting) return text;
    return withEntries(record, (entries) => this.owner.references.shorten(entries, record.first, sources));
  }

  private recordSourceReads(isRequestValid: boolean): void {
    const { client, command, session } = this;
    const reads = this.queuedReads ?? [];
    if (isRequestValid && command !== undefined) collectReads(command, this.request, reads, client);
    const { protocol } = client.reply;
    for (const args of reads)
      this.sources.push({ number: session.replies.last, database: client.database.index, protocol, args });
  }

  private get hasChangedDataset(): boolean {
    return this.server.keyspace.dirty !== this.dirtyBefore && this.command?.isReadOnly === false;
  }

  /** SESSION CONFIRM and SESSION END have no reply, and work inside a transaction. */
  private handleConfirmOrEnd(request: Request): boolean {
    if (request.count === 3 && request.isWord(1, 'confirm')) {
      const number = request.safeInteger(2);
      if (Number.isNaN(number)) return false;
      this.session.replies.dropBefore(number + 1);
      if (this.sources.length > 0) this.sources = this.sources.filter((source) => source.number > number);
      return true;
    }
    if (request.count !== 2 || !request.isWord(1, 'end')) return false;
    this.endUnit();
    this.owner.onEnded(this.session);
    return true;
  }

  /** Records the reply of a blocked command that has ended without being executed again, for example by its timeout. */
  private endWait(): void {
    if (this.state === State.Waiting && this.client.blocked === null) this.record(false);
  }

  private record(isWrite: boolean): void {
    const { client, session, table } = this;
    const { reply } = client;
    let length = client.totalBytesOut + client.heldBytes + reply.pendingBytes - this.outputBefore;
    // Output that was written while the client was blocked consists of pub/sub messages, and is not part of the reply.
    if (this.state === State.Waiting && !client.mayHaveHalfReply)
      length = Math.min(length, reply.pendingBytes);
    if (reply.errorCount !== this.errorsBefore) length += this.handleErrorReply(length);
    if (isWrite) session.writes++;
    const isRequestValid = this.state === State.Running;
    this.state = State.Idle;
    if (client.closed || length > reply.pendingBytes) {
      this.recordMissing();
    } else if (this.secrecy !== 'none' && !this.isReplyHarmless(length)) {
      const isKept = this.secrecy === 'repeatable' && table.mayKeep(session, 3);
      this.tagger.tagNextReply();
      if (isKept) session.replies.appendRepeatable();
      else this.recordMissing();
    } else if (table.mayKeep(session, length)) {
      session.replies.append(reply, length, this.tagger.tag);
      if (length >= this.server.knobs.sessionReferencedBytes) this.recordSourceReads(isRequestValid);
    } else {
      this.recordMissing();
    }
  }

  /** Handles an error after which the proxy resends the command. Returns the number of bytes by which the reply has grown. */
  private handleErrorReply(length: number): number {
    const { client, scriptStart } = this;
    const { lastError, pendingBytes } = client.reply;
    if (!TEMPORARY_REFUSAL.test(lastError)) return 0;
    // The error belongs to a command inside the transaction.
    if (this.queuedReads !== null && !lastError.startsWith('EXECABORT ')) return 0;
    const isEntireReply = length === `-${lastError}\r\n`.length && length <= pendingBytes;
    if (scriptStart !== null && !(isEntireReply && wasRefused(client, scriptStart))) return 0;
    // Closes the connection, because later commands of the pipeline must not overtake a command that the proxy resends.
    client.closeAfterReply = true;
    return scriptStart === null ? 0 : markRefusal(client, scriptStart);
  }

  private isReplyHarmless(length: number): boolean {
    if (length > MAX_HARMLESS_REPLY_BYTES) return false;
    const bytes = allocateBytes(length);
    this.client.reply.copyLast(length, bytes, 0);
    return isHarmless(bytes.latin1Slice());
  }

  private discardReply(): void {
    if (this.state === State.Idle) return;
    this.state = State.Idle;
    this.recordMissing();
  }

  private recordMissing(): void {
    const { session, table } = this;
    table.droppedReplies++;
    this.tagger.tagNextReply();
    if (table.mayKeep(session, 1)) session.replies.appendMissing();
    else session.replies.restartAt(session.replies.last + 2);
  }

  /** Records that the commands up to the last recorded one need a mark in the current execution unit. */
  private recordChange(): void {
    const { changed } = this;
    const { propagation } = this.server;
    const { replies } = this.session;
    changed.number = replies.last;
    changed.position = replies.endPosition;
    this.hasWritten = true;
    this.unit.running = this;
    // A suspended script keeps adding to the execution unit.
    if (this.state === State.Idle) this.unitLengthBefore = propagation.length;
  }
}
