/**
 * Publishes the events of a sentinel: to the log, the subscribers of the event's channel, listeners in this process, and the master's
 * notification script.
 *
 * Subscribers and scripts receive an event when its content is on disk. Later events wait behind it, so the order stays. The log and the
 * listeners for steps of a failover get each event immediately, because they do not leave this machine.
 */
import { EventEmitter } from 'eventemitter3';
import { logFieldsOf, type FailoverEvent, type FailoverOccurrence } from '../failover/events.js';
import { FailoverHistory } from '../failover/failover-history.js';
import type { NodeId } from '../failover/node-ids.js';
import type { VoteLedger } from '../failover/voting/vote-ledger.js';
import type { LogFields, Logger } from '../base/log/logger.js';
import type { Clock } from '../base/platform/platform.js';
import type { PubSub } from '../engine/server/pubsub.js';
import type { Disclosure } from './configuration/persistent-state.js';
import {
  describeAbort,
  describeHold,
  disclosureOf,
  masterOf,
  renderEvent,
  type Occurrence,
  type Rendering,
  type SentinelOccurrence,
} from './events.js';

/** Events for programs in the same process. */
export interface SentinelEvents {
  failover: (event: FailoverEvent) => void;
  /** Any published event, with the channel and payload that subscribers receive. */
  published: (channel: string, payload: string) => void;
}

export interface PublisherDependencies {
  readonly clock: Clock;
  readonly log: Omit<Logger, 'isEnabled'>;
  readonly pubsub: PubSub;
  readonly ledger: Pick<VoteLedger, 'currentEpoch'>;
  readonly myId: () => NodeId;
  /** Calls back when the state that a message discloses is on disk. */
  readonly whenOnDisk: (discloses: Disclosure, deliver: () => void) => void;
  /** Runs the master's notification script for a published event of level warning. */
  readonly notifyScript: (masterName: string, channel: string, payload: string) => void;
}

interface Message {
  readonly discloses: Disclosure;
  readonly deliver: () => void;
}

export class SentinelEventPublisher extends EventEmitter<SentinelEvents> {
  readonly history = new FailoverHistory({ hold: describeHold, abort: describeAbort });
  /** Messages in order. The first one waits until its content is on disk. */
  readonly #waiting: Message[] = [];

  constructor(private readonly dependencies: PublisherDependencies) {
    super();
    this.on('failover', (event) => this.history.record(event));
  }

  publishFailover(occurrence: FailoverOccurrence): void {
    const { clock, ledger, log, myId } = this.dependencies;
    this.#announce(
      occurrence,
      log.hasFields === true ? logFieldsOf(occurrence, ledger.currentEpoch) : undefined,
    );
    this.emit('failover', {
      ...occurrence,
      timeMs: clock.nowMs(),
      node: myId(),
      epoch: ledger.currentEpoch,
    });
  }

  publish(occurrence: SentinelOccurrence): void {
    this.#announce(occurrence);
  }

  #announce(occurrence: Occurrence, fields?: LogFields): void {
    const { clock, ledger } = this.dependencies;
    const nowMs = clock.nowMs();
    const rendering = renderEvent(occurrence, ledger.currentEpoch, nowMs + clock.utcOffsetMs(nowMs));
    this.#log(rendering, fields);
    const { level, channel, payload } = rendering;
    // Events of level debug are only logged.
    if (channel === null || level === 'debug') return;
    const scriptOf = level === 'warning' ? masterOf(occurrence) : null;
    this.#waiting.push({
      discloses: disclosureOf(occurrence, ledger.currentEpoch),
      deliver: () => {
        this.dependencies.pubsub.publish(channel, payload);
        this.emit('published', channel, payload);
        if (scriptOf !== null) this.dependencies.notifyScript(scriptOf, channel, payload);
      },
    });
    if (this.#waiting.length === 1) this.#deliverNext();
  }

  /** Delivers messages until one must wait for the disk. It is a loop, because thousands may have waited for one write. */
  #deliverNext(): void {
    while (this.#waiting.length > 0) {
      const { discloses, deliver } = this.#waiting[0];
      const progress = { isDelivered: false, isWaiting: false };
      this.dependencies.whenOnDisk(discloses, () => {
        deliver();
        this.#waiting.shift();
        progress.isDelivered = true;
        if (progress.isWaiting) this.#deliverNext();
      });
      progress.isWaiting = !progress.isDelivered;
      if (progress.isWaiting) return;
    }
  }

  #log({ level, channel, payload }: Rendering, fields: LogFields | undefined): void {
    const text = channel === null ? payload : `${channel} ${payload}`;
    this.dependencies.log[level](text, fields);
  }
}
