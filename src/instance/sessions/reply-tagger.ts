/**
 * Tags the replies of a session, so that the proxy can verify which command each one belongs to (base/resp/reply-tags.ts).
 *
 * A tag on every reply would slow pipelines down. So replies are tagged wherever the two ends could get out of step: at the start of each
 * batch of input, and at and after the commands that a proxy sends itself or that may have several replies.
 */
import { allocateBytes } from '../../base/resp/buffer-operations.js';
import { NO_TAG, TAG_BYTES, tagOf, writeTag } from '../../base/resp/reply-tags.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';

const LINE = allocateBytes(TAG_BYTES);

export class ReplyTagger {
  /** The tag of the running command, which is stored with its reply. */
  tag = NO_TAG;
  private isDue = true;
  private consumedBytes: number;

  constructor(private readonly client: Client) {
    this.consumedBytes = client.decoder.consumedBytes;
  }

  beginCommand(sequenceNumber: number, command: Command | undefined): void {
    const { client } = this;
    const lengthBytes = client.decoder.consumedBytes - this.consumedBytes;
    // A blocked or postponed command is run again, and already has its tag.
    if (lengthBytes === 0) return;
    this.consumedBytes += lengthBytes;
    const isBoundary = command?.isConnectionCommand !== false;
    this.tag = this.isDue || isBoundary ? tagOf(sequenceNumber, lengthBytes) : NO_TAG;
    this.isDue = isBoundary;
    if (this.tag === NO_TAG) return;
    // Updates the flag first, because the pending tag would look like the remainder of an earlier reply, and hold back stall notices.
    if (client.mayHaveHalfReply) client.mayHaveHalfReply = client.reply.pendingBytes + client.heldBytes > 0;
    client.reply.encodedBulks(LINE, 0, writeTag(LINE, 0, this.tag));
    client.plainReplyBytes += TAG_BYTES;
  }

  /** Called for a SESSION command, which has no sequence number. */
  skipCommand(): void {
    this.consumedBytes = this.client.decoder.consumedBytes;
    this.isDue = true;
  }

  tagNextReply(): void {
    this.isDue = true;
  }
}
