/** Reports the steps of failovers as they happen. It subscribes at the voters, and compares the views of a cluster that it is given. */
import { EventEmitter } from 'eventemitter3';
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import type { ClientPlatform } from '../../../client/connection.js';
import type { Credentials } from '../../../client/credentials.js';
import { FailoverSubscriptions } from '../../../client/failover-subscriptions.js';
import type { Platform } from '../../../base/platform/platform.js';
import { FAILOVER_CHANNEL } from '../../../base/resp/well-known-names.js';
import { printable } from '../../../client/printable-text.js';
import type { Mode } from '../reading/instance-responses.js';
import {
  SENTINEL_CHANNELS,
  eventAbout,
  eventOfMessage,
  eventsBetween,
  stepOf,
  type LiveStep,
  type Nodes,
  type RawEvent,
} from './failover-event-translation.js';

const SUBSCRIBING_LIMIT_MS = 10_000;
const RETRY_DELAY_MS = 200;

export interface ObservedTopology {
  readonly mode: Mode;
  credentialsAt(voter: HostAndPort): Credentials;
  /** The sentinels or the nodes: where to connect, by the addresses under which they are known. */
  voters(): ReadonlyMap<string, HostAndPort>;
}

interface ObserverEvents {
  step: [step: LiveStep];
  /** A voter has sent a message, or its subscription has started. It may have new steps to report. */
  heard: [voter: string, isMessage: boolean];
}

export class FailoverObserver extends EventEmitter<ObserverEvents> {
  protected readonly views = new Map<string, Nodes>();
  /** The nodes that publish their suspicions. A suspicion may be too short to be in a view. */
  private readonly publishing = new Set<string>();
  private readonly subscriptions: FailoverSubscriptions;

  constructor(
    protected readonly platform: ClientPlatform & Pick<Platform, 'clock'>,
    private readonly observed: ObservedTopology,
  ) {
    super();
    this.subscriptions = new FailoverSubscriptions({
      platform,
      masterName: null,
      credentialsAt: (voter) => ({ ...observed.credentialsAt(voter), isOptional: true }),
      channels: observed.mode === 'sentinel' ? SENTINEL_CHANNELS : [FAILOVER_CHANNEL],
      count: Infinity,
      timeoutMs: SUBSCRIBING_LIMIT_MS,
      // The user of `vedette watch` needs no permission for PING.
      pingIntervalMs: null,
      retryDelayMs: RETRY_DELAY_MS,
      servers: () => [...observed.voters().values()],
      onHint: (server, channel, payload) => this.onMessage(this.voterAt(server), channel, printable(payload)),
      onListening: (server) => this.emit('heard', this.voterAt(server), false),
    });
  }

  /** Subscribes at the current voters, and ends the subscriptions at former ones. */
  update(): void {
    this.subscriptions.update();
  }

  stop(): void {
    this.subscriptions.stop();
  }

  /** Reports the changes since the node's last view. */
  updateView(node: string, view: Nodes): void {
    const before = this.views.get(node);
    this.views.set(node, view);
    if (before === undefined || before === view) return;
    for (const eventName of eventsBetween(before, view))
      if (eventName.eventName !== 'pfail' || !this.publishing.has(node)) this.report(node, eventName);
  }

  forget(node: string): void {
    this.views.delete(node);
    this.publishing.delete(node);
  }

  report(observer: string, eventName: RawEvent, timeMs = this.platform.clock.nowMs()): void {
    this.emit('step', stepOf(eventName, observer, timeMs));
  }

  /** Builds an event with a node's id in its detail, from the observing node's view of that node. */
  protected eventOfNode(observer: string, eventName: string, detail: string): RawEvent {
    const node = this.views.get(observer)?.get(detail);
    return node === undefined ? { eventName, detail } : eventAbout(node, eventName, detail);
  }

  private onMessage(voter: string, channel: string, payload: string): void {
    this.emit('heard', voter, true);
    if (channel !== FAILOVER_CHANNEL) return this.report(voter, eventOfMessage(channel, payload));
    this.publishing.add(voter);
    const [event, id = ''] = payload.split(' ');
    if (event === '+pfail') this.report(voter, this.eventOfNode(voter, 'pfail', id));
  }

  private voterAt(server: HostAndPort): string {
    const address = formatAddress(server);
    return [...this.observed.voters()].find(([, each]) => formatAddress(each) === address)?.[0] ?? address;
  }
}
