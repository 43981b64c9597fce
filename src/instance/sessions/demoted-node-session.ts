/**
 * Replaces a session when its cluster node has become a replica. A master that has given away its last slot has no successor that could
 * report which commands have run. So the connection stays open, and each further command is refused in a way that proves that it has not
 * run. The proxy then closes the connection.
 */
import type { Request } from '../../base/resp/request.js';
import type { ClientSession } from '../../engine/server/clients/client-session.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';

const READONLY_TEXT = "READONLY You can't write against a read only replica.";
/** The refusal is a bulk error, which no script can produce. */
const REFUSAL = `!${READONLY_TEXT.length}\r\n${READONLY_TEXT}\r\n`;

export class DemotedNodeSession implements ClientSession {
  constructor(private readonly client: Client) {}

  beginCommand(request: Request, named: Command | undefined): boolean {
    const { client } = this;
    const hasNoReply =
      named?.name === 'session' &&
      request.count > 1 &&
      (request.isWord(1, 'confirm') || request.isWord(1, 'end'));
    if (hasNoReply) return false;
    client.scheduleFlush();
    client.reply.raw(REFUSAL);
    client.plainReplyBytes += REFUSAL.length;
    return false;
  }

  endCommand(): void {}

  endInput(): void {}

  beforeFlush(): void {}
}
