/**
 * Waits until sentinels tell clients about a new master.
 *
 * After a hand-over the old master keeps its paused clients waiting for that. Each client then finds the new master at
 * its first attempt.
 */
import type { Timer, Timers } from '../../platform/platform.js';
import type { PubSub } from '../../server/pubsub.js';
import type { MemberAddress } from '../../failover/durable/group-record.js';

const CHANNEL = '__sentinel__:hello';
/** Longer than sentinels need to agree. */
const LONGEST_WAIT_MS = 1000;
/** A hello has the address of the sentinel, its run id and epoch, then name, host, port and epoch of the master. */
const HELLO_FIELDS = 8;
const MASTER_PORT_FIELD = 6;

/** Tells sentinels, which are subscribed to this channel, to ask the servers for their state now. */
export function announceChange(pubsub: PubSub): void {
  pubsub.publish(CHANNEL, 'durable-group-changed');
}

export class Announcement {
  private timer: Timer | null = null;
  private stopObserving: () => void = () => undefined;

  constructor(
    private readonly pubsub: PubSub,
    private readonly timers: Timers,
  ) {}

  /** Calls back when a sentinel has announced the master, after a second at the latest, and at once without sentinels. */
  waitFor(master: MemberAddress, then: () => void): void {
    this.cancel();
    if (this.pubsub.countSubscribers(CHANNEL) === 0) {
      then();
      return;
    }
    const finish = (): void => {
      this.cancel();
      then();
    };
    this.timer = this.timers.after(LONGEST_WAIT_MS, finish);
    this.stopObserving = this.pubsub.observe(CHANNEL, (message) => {
      const fields = message.split(',');
      if (fields.length === HELLO_FIELDS && Number(fields[MASTER_PORT_FIELD]) === master.port) finish();
    });
  }

  cancel(): void {
    this.timer?.cancel();
    this.stopObserving();
    this.stopObserving = () => undefined;
  }
}
