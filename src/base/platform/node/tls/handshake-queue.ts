/**
 * Limits the number of concurrent TLS handshakes.
 *
 * A handshake costs this process about a millisecond. When a thousand clients reconnect after a failover, their handshakes would fill a
 * second in which nothing else is served, and sentinels would consider the server dead. With a limit, the other connections are served
 * after every few handshakes.
 *
 * Hosts take turns, so a connecting sentinel does not wait for all connections of a host with many clients. A sentinel on that same host
 * cannot be distinguished from a client before its handshake. So a host's oldest and newest connections are served alternately, and one
 * that comes after a thousand others waits for few of them.
 */
import type { Timers } from '../../platform.js';
import type { AcceptBurst } from '../accept-burst.js';
import { HandshakeThrottle } from './handshake-throttle.js';

/** More concurrent handshakes would only make a turn of the event loop longer, because each needs this process's CPU time. */
const MAX_CONCURRENT_HANDSHAKES = 2;
/**
 * After this time the next client begins, although the handshake continues. The expensive part follows the client's first message, which
 * arrives with the connection. The rest depends on the distance of the client.
 */
const MAX_HOLD_MS = 5;
/** This many connections whose clients have given up are dropped in the time of one handshake. */
const MAX_DROPS_PER_HANDSHAKE = 32;

/** Begins a handshake. The function that it gets is called when the handshake is over. */
type Begin = (leave: () => void) => void;

interface Entry {
  readonly begin: Begin;
  readonly dropIfClosed: () => boolean;
}

interface Waiting {
  readonly entries: Entry[];
  isNewestNext: boolean;
}

export class HandshakeQueue {
  readonly throttle = new HandshakeThrottle();
  private inProgress = 0;
  /** The waiting handshakes by host. The host whose turn it is comes first. */
  private readonly waiting = new Map<string, Waiting>();

  constructor(
    readonly timers: Timers,
    private readonly burst: AcceptBurst | null = null,
  ) {
    burst?.consumers.push(() => {
      this.startWaiting();
      return false;
    });
  }

  /**
   * Queues a handshake, and calls `begin` when its turn comes.
   * @param dropIfClosed called after a wait; returns true if the client has gone, and needs no handshake
   */
  enter(host: string, begin: Begin, dropIfClosed = (): boolean => false): void {
    if (this.hasRoom) {
      this.start(begin);
      return;
    }
    const sameHost = this.waiting.getOrInsert(host, { entries: [], isNewestNext: false });
    sameHost.entries.push({ begin, dropIfClosed });
  }

  private get hasRoom(): boolean {
    return this.inProgress < MAX_CONCURRENT_HANDSHAKES && this.burst?.isHolding !== true;
  }

  private startWaiting(): void {
    while (this.hasRoom && this.waiting.size > 0) this.startNext();
  }

  private start(begin: Begin): void {
    this.inProgress++;
    let isOver = false;
    const leave = (): void => {
      if (isOver) return;
      isOver = true;
      timer.cancel();
      this.inProgress--;
      this.startWaiting();
    };
    const timer = this.timers.after(MAX_HOLD_MS, leave);
    begin(leave);
  }

  private startNext(): void {
    for (const [host, sameHost] of this.waiting) {
      const { entries, isNewestNext } = sameHost;
      const take = (): Entry | undefined => (isNewestNext ? entries.pop() : entries.shift());
      let next = take();
      for (let count = 0; count < MAX_DROPS_PER_HANDSHAKE && next?.dropIfClosed() === true; count++)
        next = take();
      sameHost.isNewestNext = !isNewestNext;
      this.waiting.delete(host);
      if (entries.length > 0) this.waiting.set(host, sameHost);
      if (next !== undefined) this.start(next.begin);
      return;
    }
  }
}
