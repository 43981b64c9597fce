/**
 * Numbers the commands of a client with a session, keeps their replies, and puts a mark into each unit that they change.
 *
 * A mark has the number of the unit's last write, and all replies up to it that are neither confirmed nor in an earlier mark.
 * That includes earlier reads: if they ran again after the write, they would see its effect.
 *
 * Short commands that arrive together share one unit and one mark. The unit ends before any other command, and before a reply
 * is written.
 */
import type { Request } from '../resp/request.js';
import type { ClientSession } from '../server/clients/client-session.js';
import type { Client } from '../server/clients/client.js';
import type { Command } from '../server/dispatch/command.js';
import type { UnitOwner } from '../server/dispatch/propagation.js';
import type { Server } from '../server/server.js';
import { StateEncoder, type Place } from './records.js';
import type { SessionTable } from './session-table.js';
import type { Session } from './session.js';

/** Below the amount of output that the server writes in the middle of a pipeline. */
const SHARED_UNIT_REPLY_BYTES = 32 * 1024;
const SHARED_UNIT_COMMANDS = 256;
/** The first byte of the line that tells the proxy the count of writes. No reply begins with it. */
const WRITE_COUNT = 64;
/** After these errors the proxy sends a command again. */
const TEMPORARY_REFUSAL = /^(?:EXECABORT .*: )?(?:NOREPLICAS|NOTLEADING|LOADING) /;

const enum State {
  Idle,
  Running,
  /** The command is blocked or suspended, or its wait has just ended. */
  Waiting,
}

export class Recorder implements ClientSession, UnitOwner {
  private readonly server: Server;
  private readonly encoder: StateEncoder;
  private state = State.Idle;
  private command: Command | undefined;
  /** Counts from before the present command. */
  private outputBefore = 0;
  private dirtyBefore = 0;
  private unitLengthBefore = 0;
  private errorsBefore = 0;
  /** The end of the last mark, and the last command that has added to a unit. */
  private readonly marked: Place = { number: 0, position: 0 };
  private readonly changed: Place = { number: 0, position: 0 };
  /** A unit has ended, or will end, and the client does not have its offset for WAIT yet. */
  private hasWritten = false;
  private reportedWrites = 0;

  /** @param onEnd called when the proxy has ended the session */
  constructor(
    private readonly client: Client,
    readonly session: Session,
    private readonly table: SessionTable,
    private readonly onEnd: () => void,
  ) {
    this.server = client.server;
    this.encoder = new StateEncoder(session);
  }

  beginCommand(request: Request, command: Command | undefined): boolean {
    const { client } = this;
    const { dispatcher, keyspace, propagation } = this.server;
    this.endWait();
    const isOwn = command?.name === 'session';
    if (isOwn && this.takeNotice(request)) return false;
    if (command?.isTimedInRuns !== true) this.endUnit();
    // While the script of another client is suspended, the unit is that client's.
    if (!dispatcher.isExecuting) propagation.owner = this;
    // The proxy's own commands have no numbers.
    this.state = isOwn ? State.Idle : State.Running;
    this.command = command;
    this.outputBefore = client.totalBytesOut + client.heldBytes + client.reply.pendingBytes;
    this.dirtyBefore = keyspace.dirty;
    this.errorsBefore = client.reply.errorCount;
    this.unitLengthBefore = propagation.length;
    return true;
  }

  endCommand(): void {
    const { client } = this;
    const { propagation, blocking } = this.server;
    if (client.postponed !== null) this.state = State.Idle;
    else if (client.blocked !== null) this.state = State.Waiting;
    else if (this.state !== State.Idle) this.record(this.hasChangedDataset);
    if (propagation.length > this.unitLengthBefore) this.noteChange();
    const isShared =
      this.command?.isTimedInRuns === true &&
      client.reply.pendingBytes < SHARED_UNIT_REPLY_BYTES &&
      propagation.length < SHARED_UNIT_COMMANDS &&
      !blocking.hasReadyKeys;
    if (!isShared) this.endUnit();
  }

  endUnit(): void {
    const { dispatcher, propagation } = this.server;
    if (dispatcher.isExecuting) return;
    if (this.hasWritten) dispatcher.propagateUnit(this.client, false);
    this.hasWritten = false;
    this.unitLengthBefore = 0;
    if (propagation.owner === this) propagation.owner = null;
  }

  beforeFlush(): void {
    const { client, session } = this;
    this.endWait();
    // A suspended script may have written half a reply.
    if (session.writes === this.reportedWrites || this.server.dispatcher.isExecuting) return;
    this.reportedWrites = session.writes;
    client.reply.numberLine(WRITE_COUNT, session.writes);
  }

  completeUnit(): boolean {
    const { marked, changed } = this;
    const { dispatcher, propagation } = this.server;
    // A command such as REPLICAOF ends the unit in the middle of a transaction.
    if (dispatcher.isExecuting && propagation.length > this.unitLengthBefore) {
      this.giveUpReply();
      this.noteChange();
    }
    this.unitLengthBefore = 0;
    if (changed.number === marked.number) return false;
    this.encoder.propagate(propagation, marked, changed);
    marked.number = changed.number;
    marked.position = changed.position;
    return true;
  }

  /** A snapshot in the middle of a command (SAVE in a transaction) has changes of it, so the command counts as executed. */
  beforeSnapshot(): void {
    if (this.server.propagation.owner === this && this.hasChangedDataset) this.giveUpReply();
  }

  private get hasChangedDataset(): boolean {
    return this.server.keyspace.dirty !== this.dirtyBefore && this.command?.isReadOnly === false;
  }

  /** Takes SESSION CONFIRM and SESSION END. They have no reply, and work inside a transaction. */
  private takeNotice(request: Request): boolean {
    if (request.count === 3 && request.isWord(1, 'confirm')) {
      const number = request.safeInteger(2);
      if (Number.isNaN(number)) return false;
      this.session.replies.dropBefore(number + 1);
      return true;
    }
    if (request.count !== 2 || !request.isWord(1, 'end')) return false;
    this.endUnit();
    this.onEnd();
    return true;
  }

  /** Records the reply of a wait that has ended without another execution, for example by its timeout. */
  private endWait(): void {
    if (this.state === State.Waiting && this.client.blocked === null) this.record(false);
  }

  private record(isWrite: boolean): void {
    const { client, session, table } = this;
    const { pendingBytes, errorCount, lastError } = client.reply;
    // Later commands of the pipeline must not overtake a command that is sent again.
    if (errorCount !== this.errorsBefore && TEMPORARY_REFUSAL.test(lastError)) client.closeAfterReply = true;
    let length = client.totalBytesOut + client.heldBytes + pendingBytes - this.outputBefore;
    // Output that was written during a wait consists of messages.
    if (this.state === State.Waiting && !client.mayHaveHalfReply) length = Math.min(length, pendingBytes);
    if (isWrite) session.writes++;
    this.state = State.Idle;
    if (!client.closed && length <= pendingBytes && table.mayKeep(session, length)) {
      session.replies.append(client.reply, length);
    } else {
      this.recordMissing();
    }
  }

  private giveUpReply(): void {
    if (this.state === State.Idle) return;
    this.state = State.Idle;
    this.recordMissing();
  }

  private recordMissing(): void {
    const { session, table } = this;
    table.droppedReplies++;
    if (table.mayKeep(session, 1)) session.replies.appendMissing();
    else session.replies.restartAt(session.replies.last + 2);
  }

  /** The commands up to the last recorded one need a mark in the present unit. */
  private noteChange(): void {
    const { changed } = this;
    const { propagation } = this.server;
    const { replies } = this.session;
    changed.number = replies.last;
    changed.position = replies.endPosition;
    this.hasWritten = true;
    propagation.owner = this;
    // A suspended script goes on adding to the unit.
    if (this.state === State.Idle) this.unitLengthBefore = propagation.length;
  }
}
