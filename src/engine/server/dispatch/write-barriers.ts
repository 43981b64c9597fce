/**
 * Keeps the queued writes of a closed client ahead of the data commands that may have arrived after them. An application that has given up
 * on a connection may undo its writes on another one.
 *
 * The order of reading is not that of arrival: epoll first reports the sockets that it has reported before, and a large write takes several
 * polls. So all input between two turns with data commands is one round, in which closed clients go first.
 *
 * No client is removed from the run queue. When it is a later command's turn, the closed client runs instead.
 */
import type { Client } from '../clients/client.js';

/** A close becomes visible one poll after the input before it, and Node reports a reset one turn later still. */
const POLLS_AFTER_INPUT = 2;
/** Input that never pauses delays the data commands by at most this many polls. */
const MAX_EXTRA_POLLS = 6;
/** Other work runs between the polls, so they also end after this share of the last turn with data commands. */
const POLLING_SHARE = 1 / 2;
const MIN_POLLING_MS = 4;

/** The position of a client's last input in the order of arrival. */
export interface Arrival {
  round: number;
  order: number;
}

export class WriteBarriers {
  private round = 0;
  private lastOrder = 0;
  private neededPolls = 0;
  private extraPolls = 0;
  private pollingSinceMs = 0;
  private pollingLimitMs = MIN_POLLING_MS;
  /** Queued clients that have writes left, and have closed or may have. In the order of their last input. */
  private readonly closed: Client[] = [];
  /** The writers of this round, in the order of reading. Their close may still be behind unread input. */
  private readonly recent = new Set<Client>();

  stamp(arrival: Arrival): void {
    arrival.round = this.round;
    arrival.order = ++this.lastOrder;
  }

  /** Called when a client has sent input that waits, or is incomplete. */
  recordUnexecutedInput(): void {
    this.neededPolls = POLLS_AFTER_INPUT;
  }

  /** Whether data commands must wait for another poll, which shows the rest of this round's input and the closes behind it. */
  needsExtraPoll(nowMs: number): boolean {
    if (this.extraPolls === 0) this.pollingSinceMs = nowMs;
    const isOver = this.extraPolls === MAX_EXTRA_POLLS || nowMs - this.pollingSinceMs >= this.pollingLimitMs;
    if (this.neededPolls === 0 || isOver) return false;
    this.neededPolls--;
    this.extraPolls++;
    return true;
  }

  addClosed(client: Client): void {
    const { closed } = this;
    let at = closed.length;
    while (at > 0 && arrivalOf(closed[at - 1]).order > arrivalOf(client).order) at--;
    closed.splice(at, 0, client);
  }

  removeClosed(client: Client): void {
    this.closed.splice(this.closed.indexOf(client), 1);
  }

  addRecent(client: Client): void {
    this.recent.delete(client);
    this.recent.add(client);
  }

  removeRecent(client: Client): void {
    this.recent.delete(client);
  }

  /** @param spentMs the time of the round's data commands */
  endRound(spentMs: number): void {
    this.pollingLimitMs = Math.max(MIN_POLLING_MS, spentMs * POLLING_SHARE);
    this.round++;
    this.neededPolls = this.extraPolls = 0;
    this.recent.clear();
  }

  /** The client that must run in this client's turn: the client itself, or the oldest writer that it must not overtake. */
  firstBefore(client: Client): Client {
    const { round, order } = arrivalOf(client);
    if (this.closed.length > 0 && arrivalOf(this.closed[0]).round <= round) return this.closed[0];
    const writer = this.recent.size === 0 ? undefined : this.recent.values().next().value;
    return writer !== undefined && arrivalOf(writer).order < order ? writer : client;
  }
}

const LAST: Arrival = { round: Infinity, order: Infinity };

function arrivalOf({ queued }: Client): Arrival {
  return queued ?? LAST;
}
