/**
 * The subscribers that are connected to a master through proxies: notifies them of their positions in the message backlog, and replays the
 * messages after a position.
 *
 * Not every message comes with a position. The proxy counts the messages since the last position, and a replay skips that many. The count
 * is valid for one set of subscriptions, so a position precedes each change of them.
 */
import type { Client } from '../../../engine/server/clients/client.js';
import { writeMessage, type Message } from '../../../engine/server/clients/push-messages.js';
import { CHECKPOINT_NOTICE, END_NOTICE, POSITION_NOTICE } from '../../../base/resp/pubsub-control-lines.js';
import { takeRankNotice } from '../../../engine/server/retained-pubsub-messages.js';
import { matchingPatterns } from '../../../engine/server/pubsub.js';
import type { Server } from '../../../engine/server/server.js';
import type { KeptMessage, MessageBacklog } from './message-backlog.js';

type ServerParts = Pick<
  Server,
  'clientCloseListeners' | 'dispatcher' | 'knobs' | 'propagation' | 'steadyNowMs' | 'suspension'
>;

/** Subscribers get a new position at least this often, because a replay reads all messages after its position. */
const POSITION_INTERVAL_MS = 1000;
const POSITION_PATTERN = /^(\w{1,64}):(\d{1,16})$/;

export class ProxySubscribers {
  private readonly clients = new Set<Client>();
  private notifiedAtMs = 0;
  private notifiedPosition = 0;
  private isHolding = false;

  constructor(private readonly server: ServerParts) {
    server.clientCloseListeners.push((client) => this.clients.delete(client));
  }

  get isEmpty(): boolean {
    return this.clients.size === 0;
  }

  has(client: Client): boolean {
    return this.clients.has(client) && client.subscriptions !== null;
  }

  /** Registers a subscriber and sends its position, just before its subscriptions change. */
  add(client: Client, backlog: MessageBacklog | null): void {
    // A subscription inside a transaction gets no notices, because they would land inside the reply to EXEC. After such a transaction the
    // proxy only relays bytes.
    if (this.server.dispatcher.deniesBlocking) client.listener = null;
    this.clients.add(client);
    notifyPosition(client, positionIn(backlog));
  }

  tick(backlog: MessageBacklog | null): void {
    const isDue =
      this.server.steadyNowMs - this.notifiedAtMs >= POSITION_INTERVAL_MS ||
      (backlog?.end ?? 0) - this.notifiedPosition >= this.server.knobs.messagePositionIntervalBytes;
    if (isDue) this.notifyAllPositions(backlog);
  }

  notifyAllPositions(backlog: MessageBacklog | null): void {
    const position = positionIn(backlog);
    this.notifiedAtMs = this.server.steadyNowMs;
    this.notifiedPosition = backlog?.end ?? 0;
    for (const client of this.clients) {
      if (client.listener === null || client.subscriptions === null) this.clients.delete(client);
      else notifyPosition(client, position);
    }
  }

  /**
   * Holds the subscribers' output while a script is suspended, because its messages are not in the replication stream yet, and a failover
   * would undo them.
   */
  holdUntilUnitEnds(): void {
    const { suspension, propagation } = this.server;
    if (this.isHolding || !suspension.isActive || propagation.isEmpty) return;
    this.isHolding = true;
    const releases = Array.from(this.clients, (client) => client.holdReplies());
    suspension.afterwards(() => {
      this.isHolding = false;
      for (const release of releases) release();
    });
  }

  /** Disconnects the subscribers after a role change. The proxies get further messages from the next master, if the shard has one. */
  closeAll(): void {
    for (const client of this.clients) {
      if (client.listener === null || client.subscriptions === null) continue;
      if (!client.listener.isPaused && !client.isReplying) notify(client, END_NOTICE);
      client.listener.isPaused = true;
      client.closeAfterReply = true;
      client.scheduleFlush();
    }
    this.clients.clear();
  }

  /**
   * Sends a paused subscriber the messages after a position, and resumes its delivery. Returns the reason if some messages may be missing.
   * @param deliveredCount this many of those messages have already reached the proxy
   */
  replay(
    client: Client,
    backlog: MessageBacklog | null,
    position: string,
    deliveredCount: number,
  ): string | null {
    const match = POSITION_PATTERN.exec(position);
    if (match === null || client.listener?.isPaused !== true) return 'the place is not valid';
    const spans = backlog?.spansAfter(match[1], Number(match[2])) ?? 'its group is not durable';
    if (typeof spans === 'string') return spans;
    let skipped = 0;
    const deliver = (
      word: Message['word'],
      pattern: string | null,
      { channel, text, rank }: KeptMessage,
    ): void => {
      if (skipped < deliveredCount) skipped++;
      else writeMessage(client, word, pattern, channel, text, takeRankNotice(client.listener, rank));
    };
    const replayMessage = (message: KeptMessage): void => {
      const { subscriptions } = client;
      if (subscriptions === null) return;
      if (message.isSharded) {
        if (subscriptions.shardChannels.has(message.channel)) deliver('smessage', null, message);
        return;
      }
      if (subscriptions.channels.has(message.channel)) deliver('message', null, message);
      for (const pattern of matchingPatterns(subscriptions.patterns, message.channel).sort())
        deliver('pmessage', pattern, message);
    };
    client.listener.isPaused = false;
    for (const span of spans) {
      // Sends a new position for each master, because the proxy's count must not span the messages of two masters.
      if (span !== spans[0]) notifyPosition(client, `${span.id}:${span.start}`);
      if (backlog?.read(span, replayMessage) === true && skipped === deliveredCount) continue;
      client.listener.isPaused = true;
      return 'it lacks messages of the former master';
    }
    notifyPosition(client, positionIn(backlog));
    return null;
  }
}

/** The backlog's current position as `id:offset`; empty if no messages are kept. */
function positionIn(backlog: MessageBacklog | null): string {
  return backlog === null ? '' : `${backlog.id}:${backlog.end}`;
}

function notifyPosition(client: Client, position: string): void {
  const { listener } = client;
  if (listener === null || listener.isPaused || listener.position === position) return;
  listener.position = position;
  notify(client, POSITION_NOTICE + position);
}

export function notifyRank(client: Client, rank: string): void {
  const notice = client.listener?.isPaused === false ? takeRankNotice(client.listener, rank) : null;
  if (notice !== null) notify(client, notice);
}

export function notifyCheckpoint(client: Client, number: number): void {
  if (client.listener?.isPaused === false) notify(client, `${CHECKPOINT_NOTICE}${number}`);
}

function notify(client: Client, notice: string): void {
  client.reply.raw(`@${notice}\r\n`);
  client.scheduleFlush();
}
