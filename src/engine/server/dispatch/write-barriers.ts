/**
 * Keeps the queued writes of a closed client ahead of all data commands that arrived after them. An application that has given up on a
 * connection may undo its writes on another one, and Redis runs the two in the order of their arrival.
 *
 * Nobody is taken out of the run queue. When the turn of a later command comes, the closed client runs in its place.
 */
import type { Client } from '../clients/client.js';

export class WriteBarriers {
  private lastArrival = 0;
  /** Queued clients that have writes left, and have closed or may have. In the order of the arrival of their last input. */
  private readonly closed: Client[] = [];
  /** Writers whose input arrived in this turn, in that order. The system reports a close behind that input only in the next turn. */
  private readonly recent = new Set<Client>();

  /** The number for input that has just arrived. */
  nextArrival(): number {
    return ++this.lastArrival;
  }

  addClosed(client: Client): void {
    const { closed } = this;
    let at = closed.length;
    while (at > 0 && arrivalOf(closed[at - 1]) > arrivalOf(client)) at--;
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

  endTurn(): void {
    this.recent.clear();
  }

  /** The client that must run now if it is the turn of this one: itself, or the oldest writer that it must not overtake. */
  firstBefore(client: Client): Client {
    let first = client;
    if (this.closed.length > 0 && arrivalOf(this.closed[0]) < arrivalOf(first)) first = this.closed[0];
    const writer = this.recent.size === 0 ? undefined : this.recent.values().next().value;
    return writer !== undefined && arrivalOf(writer) < arrivalOf(first) ? writer : first;
  }
}

function arrivalOf({ queued }: Client): number {
  return queued === null ? Infinity : queued.arrival;
}
