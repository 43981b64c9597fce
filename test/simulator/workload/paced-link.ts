/** A client's connection that can upload and read slowly. */
import type { HostAndPort } from '../../../src/client/address.js';
import { ReplyParser } from '../../../src/client/reply-parser.js';
import type { Reply } from '../../../src/client/reply.js';
import type { Connection, ConnectionHandler } from '../../../src/base/platform/platform.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { encodeCommand } from '../../../src/base/resp/command-writer.js';
import { between, betweenOnLogScale } from '../plan/draw.js';

/** The longest pauses after a piece of output and after a read; 0: none. */
export interface Pace {
  readonly uploadPauseMs: number;
  readonly readPauseMs: number;
}

export interface PacedLinkOwner {
  readonly pace: Pace;
  onReply(reply: Reply): void;
  /** The peer has closed the connection. @param problem not null if it has sent bytes that are no reply */
  onClose(problem: string | null): void;
}

/** The kernel of a slow reader takes so little that the peer has to buffer the rest. */
const SLOW_RECEIVE_BUFFER_BYTES = 2048;

export class PacedLink implements ConnectionHandler {
  private readonly connection: Connection;
  private readonly parser = new ReplyParser();
  private unsent = Buffer.alloc(0);
  private isUploadPaused = true;
  private isClosed = false;

  constructor(
    private readonly process: VirtualProcess,
    address: HostAndPort,
    private readonly owner: PacedLinkOwner,
  ) {
    this.connection = process.network.connect(address, {}, this);
    for (const end of owner.pace.readPauseMs > 0 ? process.connections : [])
      if (end === this.connection) end.receiveBufferBytes = SLOW_RECEIVE_BUFFER_BYTES;
  }

  send(commands: readonly (readonly string[])[]): void {
    this.unsent = Buffer.concat([this.unsent, ...commands.map((args) => encodeCommand(args))]);
    if (!this.isUploadPaused) this.upload();
  }

  close(): void {
    this.isClosed = true;
    this.connection.destroy();
  }

  onConnect(): void {
    this.upload();
  }

  onData(chunk: Buffer): void {
    const { random, timers } = this.process;
    const { replies, error } = this.parser.feed(chunk);
    for (const reply of replies) this.owner.onReply(reply);
    if (error !== null) return this.end(error.message);
    const { readPauseMs } = this.owner.pace;
    if (readPauseMs === 0) return;
    this.connection.pause();
    timers.after(betweenOnLogScale(random, 1, readPauseMs), () => this.connection.resume());
  }

  onDrain(): void {}

  onEnd(): void {
    this.end(null);
  }

  onClose(): void {
    this.end(null);
  }

  private upload(): void {
    const { random, timers } = this.process;
    const { unsent } = this;
    const { uploadPauseMs } = this.owner.pace;
    const pieceBytes = uploadPauseMs === 0 ? unsent.length : between(random, 1, (unsent.length >> 1) + 256);
    this.connection.write(unsent.subarray(0, pieceBytes));
    this.unsent = unsent.subarray(pieceBytes);
    this.isUploadPaused = this.unsent.length > 0;
    if (this.isUploadPaused) timers.after(between(random, 1, uploadPauseMs), () => this.upload());
  }

  private end(problem: string | null): void {
    if (this.isClosed) return;
    this.close();
    this.owner.onClose(problem);
  }
}
