/**
 * Reports a burst of large writes as overload. Their time goes into transfers, from the clients and to the replicas, so the run queue may
 * be empty while clients wait for seconds.
 */
import { toLowerAscii } from '../../../base/resp/ascii.js';
import type { Server } from '../server.js';
import type { Client } from './client.js';

type ServerParts = Pick<
  Server,
  | 'commands'
  | 'cronTasks'
  | 'heldReplies'
  | 'knobs'
  | 'platform'
  | 'runQueue'
  | 'runningCommand'
  | 'steadyNowMs'
>;

export const LARGE_REQUEST_BYTES = 128 * 1024;
/** An upload without progress for this long waits for its client, not for the server. */
const IDLE_UPLOAD_MS = 3000;
const SLOW_CONFIRMATION_MS = 250;

export class LargeRequestMonitor {
  /** The clients with a large request that is arriving or has no reply yet, and the name of its command. */
  private readonly commands = new Map<Client, string>();

  constructor(private readonly server: ServerParts) {
    server.cronTasks.push(() => this.sample());
  }

  /** Called when more input arrives for a client that already has much unexecuted input. */
  onData(client: Client): void {
    const { decoder } = client;
    this.server.runningCommand.recordBulkBytes(decoder.unreturnedBytes);
    const command = this.server.commands.find(toLowerAscii(decoder.partialCommandName));
    if (command !== undefined) this.commands.set(client, command.name);
  }

  private sample(): void {
    if (this.commands.size === 0) return;
    const { steadyNowMs, heldReplies, platform, knobs, runQueue } = this.server;
    const isConfirmationSlow = platform.clock.monotonicMs() - heldReplies.oldestMs >= SLOW_CONFIRMATION_MS;
    let uploadedBytes = 0;
    runQueue.meter.recordTransfersEnded(steadyNowMs);
    for (const [client, command] of this.commands) {
      const { unreturnedBytes } = client.decoder;
      if (client.closed || (client.heldBytes === 0 && unreturnedBytes < LARGE_REQUEST_BYTES)) {
        this.commands.delete(client);
      } else if (client.heldBytes > 0) {
        if (isConfirmationSlow) runQueue.meter.recordTransfer(steadyNowMs, command, client);
      } else if (steadyNowMs - client.lastInteractionMs < IDLE_UPLOAD_MS) {
        // Only the other uploads count, because a single one delays nobody.
        if (uploadedBytes > knobs.streamWindowBytes)
          runQueue.meter.recordTransfer(steadyNowMs, command, client);
        uploadedBytes += unreturnedBytes;
      }
    }
  }
}
