/** A connection to another master, for the commands that move slots to it and for their keys. */
import { ReplyError, type Reply } from '../../client/reply.js';
import { credentialsOf } from '../../engine/key-transfer/peer-credentials.js';
import { TargetLink, type LinkUser } from '../../engine/key-transfer/target-link.js';
import { encodeCommand } from '../../base/resp/command-writer.js';
import type { Server } from '../../engine/server/server.js';
import type { KnownNode } from '../view/node.js';

export interface ImportLinkOwner {
  /** The connection is established and authenticated. */
  onReady(): void;
  onRefused(text: string): void;
  /** The connection was lost, or could not be established. */
  onLost(): void;
  onDrain(): void;
}

/** Gets the reply to a command that the node did not refuse. */
type ReplyCallback = (reply: Reply) => void;

export class TargetNodeLink implements LinkUser {
  /** When the node was last heard of, by the server's steady clock. */
  lastContactMs: number;
  private readonly link: TargetLink;
  private readonly pendingReplies: ReplyCallback[] = [];
  private isClosed = false;

  constructor(
    private readonly server: Server,
    node: KnownNode,
    private readonly owner: ImportLinkOwner,
  ) {
    this.lastContactMs = server.steadyClock.nowMs();
    this.link = new TargetLink(server.tls.clusterNetwork, node.host, node.port);
    this.link.begin(this, credentialsOf(server), 0);
  }

  get unwrittenBytes(): number {
    return this.link.unwrittenBytes;
  }

  /** Sends a step of CLUSTER IMPORTSLOTS. */
  sendStep(args: readonly string[], onReply: ReplyCallback): void {
    this.send(['CLUSTER', 'IMPORTSLOTS', ...args], onReply);
  }

  /** @param onReply is not called if the node refuses the command */
  send(command: readonly string[], onReply: ReplyCallback): void {
    this.pendingReplies.push(onReply);
    this.link.write(encodeCommand(command));
  }

  /** Sends commands that get no replies. Returns whether the kernel has all bytes, so that the buffer may be reused. */
  write(bytes: Buffer): boolean {
    this.link.write(bytes);
    return this.link.unwrittenBytes === 0;
  }

  close(): void {
    this.isClosed = true;
    this.link.close();
  }

  onConnected(): void {
    this.lastContactMs = this.server.steadyClock.nowMs();
  }

  onReady(): void {
    this.owner.onReady();
  }

  onRefused(error: ReplyError): void {
    this.inTurn(() => this.owner.onRefused(error.message));
  }

  onOutdatedCredentials(error: ReplyError): void {
    this.onRefused(error);
  }

  onReplies(replies: readonly Reply[]): void {
    this.lastContactMs = this.server.steadyClock.nowMs();
    this.inTurn(() => {
      for (const reply of replies) {
        if (this.isClosed) return;
        const onReply = this.pendingReplies.shift();
        if (reply instanceof ReplyError) this.owner.onRefused(reply.message);
        else onReply?.(reply);
      }
    });
  }

  onDrain(): void {
    this.owner.onDrain();
  }

  onFailed(): void {
    this.inTurn(() => this.owner.onLost());
  }

  private inTurn(work: () => void): void {
    this.server.beginTurn();
    work();
    this.server.scheduleTurnEnd();
  }
}
