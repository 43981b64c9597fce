/**
 * The input of a client that has had to wait in the run queue.
 *
 * If the client disconnects meanwhile, its writes still run, because applications send and close. The commands after the last write are
 * skipped: otherwise clients that time out and retry would keep the server overloaded. Earlier reads run, because a session numbers its
 * commands without gaps.
 */
import { SHORTEST_CLIENT_TIMEOUT_MS } from '../../../base/resp/client-timeout.js';
import { Request } from '../../../base/resp/request.js';
import type { Command } from '../dispatch/command.js';
import type { Client } from './client.js';

/** After fewer turns the server may merely have noticed a half-close late. */
const TIMEOUT_TURNS = 4;

/** Commands without the flag `readonly` whose effect, if any, ends with their connection. */
const WITHOUT_LASTING_EFFECT: ReadonlySet<string> = new Set(
  `auth hello select readonly readwrite ping echo quit info role time lastsave command pubsub
   client|setname client|setinfo client|getname client|id client|info client|list client|capa
   cluster|info cluster|nodes cluster|slots cluster|shards config|get memory|stats memory|doctor slowlog|get
   script|exists function|list function|dump`.split(/\s+/),
);

export class QueuedInput {
  /** The run queue's count of turns when the client's last slice ended, or its last input arrived. */
  sinceTurn = 0;
  /** The client has disconnected, and stays only until its queued writes have run. */
  isAbandoned = false;
  /** The decoder's `consumedBytes` after the last command that must run. */
  private neededBytes = Infinity;
  private isScanned = false;

  constructor(private readonly client: Client) {}

  onQueued(): void {
    this.sinceTurn = this.client.server.runQueue.turns;
    if (this.isAbandoned) this.scan();
  }

  /** The peer has closed its side. It may still be reading. */
  onEnd(): void {
    const { server, lastInteractionMs } = this.client;
    const waitedMs = server.steadyClock.nowMs() - lastInteractionMs;
    if (server.runQueue.turns - this.sinceTurn >= TIMEOUT_TURNS && waitedMs >= SHORTEST_CLIENT_TIMEOUT_MS)
      this.abandon();
  }

  abandon(): void {
    if (this.isAbandoned) return;
    this.isAbandoned = true;
    this.scan();
    this.client.connection?.destroy();
  }

  /** Whether the command that the decoder has just consumed need not run. */
  skips(request: Request, named: Command | undefined): boolean {
    return this.client.decoder.consumedBytes > this.neededBytes && isSkippable(request, named);
  }

  private scan(): void {
    const { decoder, server } = this.client;
    // The decoder does not look ahead before the login.
    if (this.isScanned || !decoder.authenticated) return;
    this.isScanned = true;
    this.neededBytes = endOfNeededInput(this.client);
    if (this.neededBytes === decoder.consumedBytes) server.runQueue.reconsider(this.client);
  }
}

function isSkippable(request: Request, named: Command | undefined): boolean {
  const command = named?.calledBy(request);
  if (named === undefined || command === undefined) return false;
  return (
    command.isReadOnly ||
    WITHOUT_LASTING_EFFECT.has(named.name) ||
    WITHOUT_LASTING_EFFECT.has(command.fullName)
  );
}

/** Infinity if the input cannot be decoded ahead. */
function endOfNeededInput({ decoder, server }: Client): number {
  const request = new Request();
  const start = decoder.nextPosition;
  let position = start;
  let neededBytes = 0;
  while (decoder.peek(request, position)) {
    position = request.end;
    const named = server.commands.findRequested(request);
    if (!isSkippable(request, named) && named?.name !== 'session') neededBytes = position - start;
  }
  return position - start < decoder.unreturnedBytes ? Infinity : decoder.consumedBytes + neededBytes;
}
