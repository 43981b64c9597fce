/**
 * The input of a client that has had to wait in the run queue.
 *
 * If the client disconnects meanwhile, its writes still run, because applications send and close. The commands after the last write are
 * skipped: otherwise clients that time out and retry would keep the server overloaded. Earlier reads run, because a session numbers its
 * commands without gaps. Until its writes have run, the client is a barrier for later commands (dispatch/write-barriers.ts).
 */
import { MIN_CLIENT_TIMEOUT_MS } from '../../../base/resp/client-timeout-detection.js';
import { Request } from '../../../base/resp/request.js';
import type { Command } from '../dispatch/command.js';
import type { Arrival } from '../dispatch/write-barriers.js';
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

export class QueuedInput implements Arrival {
  /** The run queue's count of turns when the client's last slice ended, or its last input arrived. */
  sinceTurn = 0;
  /** Whether the client has disconnected, and stays only until its queued writes have run. */
  isAbandoned = false;
  round = 0;
  order = 0;
  /** The decoder's `consumedBytes` after the last command that must run. */
  private neededBytes = Infinity;
  /** The client's `totalBytesIn` when {@link neededBytes} was found. */
  private scannedBytes = -1;
  private isBarrier = false;

  constructor(private readonly client: Client) {
    client.server.runQueue.barriers.stamp(this);
  }

  /** Called before new input is executed. */
  onInput(): void {
    const { client, neededBytes } = this;
    if (this.isBarrier) {
      // A barrier keeps its position when a proxy confirms replies, or delivers the rest of what its client sent before the close.
      this.scan();
      if (client.isEndAnnounced || this.neededBytes <= neededBytes) return;
    }
    this.onDequeued();
    client.server.runQueue.barriers.stamp(this);
  }

  /**
   * Called when the client is in the queue after a slice, or after new input.
   * @param hasNewWrites the input is new, and may contain a write
   */
  onQueued(hasNewWrites: boolean): void {
    const { runQueue } = this.client.server;
    this.sinceTurn = runQueue.turns;
    this.updateBarrier();
    if (hasNewWrites && !this.isBarrier) runQueue.barriers.addRecent(this.client);
  }

  onDequeued(): void {
    this.client.server.runQueue.barriers.removeRecent(this.client);
    this.setBarrier(false);
  }

  updateBarrier(): void {
    const { client } = this;
    if (client.waitList === null || !(this.isAbandoned || client.mayHaveClosed)) return;
    this.scan();
    this.setBarrier(this.neededBytes > client.decoder.consumedBytes);
  }

  /** Called when the peer has closed its side. It may still be reading. */
  onEnd(): void {
    const { server, lastInteractionMs } = this.client;
    this.updateBarrier();
    const waitedMs = server.steadyClock.nowMs() - lastInteractionMs;
    if (server.runQueue.turns - this.sinceTurn >= TIMEOUT_TURNS && waitedMs >= MIN_CLIENT_TIMEOUT_MS)
      this.abandon();
  }

  abandon(): void {
    if (this.isAbandoned) return;
    this.isAbandoned = true;
    this.scannedBytes = -1;
    this.updateBarrier();
    this.client.connection?.destroy();
  }

  /** Whether the command that the decoder has just consumed need not run. */
  skips(request: Request, named: Command | undefined): boolean {
    return (
      this.isAbandoned && this.client.decoder.consumedBytes > this.neededBytes && isSkippable(request, named)
    );
  }

  private setBarrier(isBarrier: boolean): void {
    if (isBarrier === this.isBarrier) return;
    const { barriers } = this.client.server.runQueue;
    this.isBarrier = isBarrier;
    if (isBarrier) barriers.addClosed(this.client);
    else barriers.removeClosed(this.client);
  }

  private scan(): void {
    const { decoder, server, totalBytesIn } = this.client;
    // The decoder does not look ahead before the login.
    if (this.scannedBytes === totalBytesIn || !decoder.authenticated) return;
    this.scannedBytes = totalBytesIn;
    this.neededBytes = endOfNeededInput(this.client);
    if (this.isAbandoned && this.neededBytes === decoder.consumedBytes)
      server.runQueue.reconsider(this.client);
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
function endOfNeededInput({ decoder, server, postponed }: Client): number {
  if (postponed !== null && !isSkippable(postponed, server.commands.findRequested(postponed)))
    return Infinity;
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
