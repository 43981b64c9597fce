/** The subscriber's end of the stream from one member (protocol.ts). It has one command in flight at a time. */
import { isError } from '../../base/platform/is-error.js';
import type { Platform, Timer } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import { ClientConnection, type ResponseCallback, type ClientPlatform } from '../../client/connection.js';
import { ClientError, reasonOf } from '../../client/errors.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import type { Contact, ContactState } from '../model/peer-contact.js';
import { addressOf, type MemberName } from '../model/member-list.js';
import type { Report } from '../model/status-report.js';
import {
  CLOCK_SAMPLE_LIMIT_MS,
  HEARTBEAT_MS,
  PEER_TIMEOUT_MS,
  PROXY_HEARTBEAT_MS,
  RECONNECT_MS,
  RETRY_MS,
} from '../timeouts.js';
import type { HeartbeatListener } from './machine-heartbeat.js';
import {
  parseResponse,
  commandOf,
  MACHINE_HEARTBEAT,
  offsetIn,
  parsePong,
  PING,
  UnsupportedVersionError,
  withOffset,
  type PeerResponse,
  type PeerRequest,
  type Topic,
} from './protocol.js';

export interface PeersOwner {
  /** The local member's run id. A member also connects to its own name, to detect a clone, but needs no updates from itself. */
  readonly localRunId?: string;
  /** Default: `report`. */
  readonly topic?: Topic;
  request(receiver: MemberName): PeerRequest;
  /** Preprocesses each response from the expected member, and returns the response to keep. */
  handleResponse?(response: PeerResponse): PeerResponse;
  /** Called when the member's state changes, but not for a heartbeat or an unchanged response. */
  onChange(): void;
}

export type PeersPlatform = ClientPlatform & Pick<Platform, 'clock'>;

type Command = 'request' | 'ping';

export class PeerStream {
  contact: Contact = { kind: 'untried', round: 0 };
  lastResponseAtMs: number | null = null;
  roundTripMs = 0;
  /** The member's wall clock minus the local monotonic clock, so that a step of the local wall clock shows immediately. */
  clockBaseMs: number | null = null;
  private connection: ClientConnection | null = null;
  /** False before the first response on a connection. */
  private isStreaming = false;
  private stamp = '';
  private incomingStamp = '';
  private sentRequest = '';
  private sentRound = 0;
  private inFlight: Command | null = null;
  private next: Command | null = null;
  private skippedHeartbeats = 0;
  private readonly listeners = new Set<HeartbeatListener>();
  private retry: Timer;
  private isClosed = false;

  constructor(
    private readonly platform: PeersPlatform,
    private readonly name: MemberName,
    private readonly owner: PeersOwner,
    private readonly round: () => number,
  ) {
    this.retry = platform.timers.after(0, () => this.send('request'));
  }

  /** Empty unless the member is reachable. */
  get runId(): string {
    return this.report?.runId ?? '';
  }

  get report(): Report | undefined {
    return this.contact.kind === 'answered' ? this.contact.report : undefined;
  }

  /** Called every `HEARTBEAT_MS`. */
  heartbeat(isUrgent: boolean): void {
    if (this.inFlight !== null || this.report === undefined) return;
    const isSlow = !isUrgent && (this.owner.topic === 'routing' || this.isSelf);
    if (isSlow && ++this.skippedHeartbeats < PROXY_HEARTBEAT_MS / HEARTBEAT_MS) return;
    this.send('ping');
  }

  /** Sends the request again if it has changed. */
  refresh(): void {
    if (this.report !== undefined && this.hasNewRequest) this.send('request');
  }

  /**
   * Called when the member has sent a request to the local one. Requests a new report if the member may have restarted, or has no stream on
   * which to push a change.
   */
  onIncomingRequest(stamp: string): void {
    const isKnown = this.isStreaming ? stamp.startsWith(this.runId) : stamp === this.stamp;
    if (!isKnown && stamp !== this.incomingStamp) this.send('request');
    this.incomingStamp = stamp;
  }

  /** Subscribes to the member's machine heartbeat, and returns the function that unsubscribes. */
  listen(listener: HeartbeatListener): () => void {
    this.listeners.add(listener);
    this.refresh();
    return () => {
      this.listeners.delete(listener);
      this.owner.onChange();
    };
  }

  send(command: Command): void {
    if (this.isClosed) return;
    if (this.inFlight !== null) {
      if (this.next !== 'request') this.next = command;
      return;
    }
    this.retry.cancel();
    this.inFlight = command;
    this.next = null;
    this.skippedHeartbeats = 0;
    const round = this.round();
    const sentAtMs = this.platform.clock.monotonicMs();
    const onReply: ResponseCallback = (error, reply) => {
      if (error !== null) return;
      this.roundTripMs = this.platform.clock.monotonicMs() - sentAtMs;
      if (command === 'ping') this.handlePong(reply);
      else this.handleResponse(parseResponse(reply, this.report), round);
      this.inFlight = null;
      if (this.connection === null) return;
      if (command === 'request' && this.hasNewRequest) this.next = 'request';
      if (this.next !== null) this.send(this.next);
    };
    this.sentRound = round;
    (this.connection ??= this.connect()).ask(command === 'ping' ? [PING] : this.nextRequest(), onReply);
  }

  close(): void {
    this.isClosed = true;
    this.retry.cancel();
    this.disconnect();
    for (const listener of this.listeners) listener.close();
  }

  private get isSelf(): boolean {
    return this.runId === this.owner.localRunId;
  }

  private get request(): PeerRequest {
    const { owner } = this;
    return {
      subscribes: this.isSelf ? 'nothing' : (owner.topic ?? 'report'),
      wantsPulse: (this.isStreaming && this.listeners.size > 0) || undefined,
      ...owner.request(this.name),
    };
  }

  private get hasNewRequest(): boolean {
    return this.textOf(this.request) !== this.sentRequest;
  }

  private nextRequest(): string[] {
    const { request } = this;
    this.sentRequest = this.textOf(request);
    return commandOf({ hasReport: this.report && true, ...request });
  }

  /** A new stamp is no reason to repeat a request, because the receiver's own stream brings the change. */
  private textOf(request: PeerRequest): string {
    return JSON.stringify({ ...request, sender: null });
  }

  private connect(): ClientConnection {
    const connection = new ClientConnection(this.platform, {
      address: addressOf(this.name, 'peers'),
      connectTimeoutMs: PEER_TIMEOUT_MS,
      callTimeoutMs: PEER_TIMEOUT_MS,
      handlePush: (reply) => this.handlesPush(reply),
    });
    connection.once('close', (error) => this.onClose(error));
    return connection;
  }

  private disconnect(): void {
    this.connection?.removeAllListeners().close();
    this.connection = this.inFlight = this.clockBaseMs = null;
    this.isStreaming = false;
  }

  private onClose(error: Error | null): void {
    const isTimeout = error instanceof ClientError && error.code === 'TIMEOUT';
    const wasEstablished = this.isStreaming || this.inFlight === null;
    this.disconnect();
    if (!isTimeout) for (const listener of this.listeners) listener.close();
    // Reconnects immediately, because only a new connection shows whether the member is gone, or just the old connection.
    if (wasEstablished && !isTimeout) this.send('request');
    else
      this.handleResponse(error ?? new ClientError('CLOSED', 'It has closed the connection'), this.sentRound);
  }

  private handlesPush(reply: Reply): boolean {
    if (reply === MACHINE_HEARTBEAT) {
      for (const listener of this.listeners) listener.onHeartbeat();
      return true;
    }
    if (!this.isStreaming || !Array.isArray(reply)) return false;
    this.handleResponse(parseResponse(reply[0], this.report), this.contact.round);
    // Either a request or a PING acknowledges the pushed update.
    if (this.connection !== null) this.send(this.hasNewRequest ? 'request' : 'ping');
    return true;
  }

  private handlePong(reply: Reply): void {
    const { contact, platform } = this;
    const pong = parsePong(reply);
    if (pong === null || contact.kind !== 'answered') return this.connection?.close();
    this.lastResponseAtMs = platform.clock.monotonicMs();
    const isFirst = this.clockBaseMs === null;
    if (isFirst || this.roundTripMs < CLOCK_SAMPLE_LIMIT_MS)
      this.clockBaseMs = pong.nowMs + this.roundTripMs / 2 - this.lastResponseAtMs;
    if (isFirst && this.owner.topic === undefined) this.owner.onChange();
    const { offset, generation } = pong;
    const hasMoved = offset !== null && offset !== offsetIn(contact.report);
    if (hasMoved || generation !== contact.generation)
      this.contact = {
        ...contact,
        generation,
        report: hasMoved ? withOffset(contact.report, offset) : contact.report,
      };
  }

  private handleResponse(response: PeerResponse | Error, round: number): void {
    const { contact: former, stamp } = this;
    const contact = (this.contact = { round, ...this.outcomeOf(response) });
    if (contact.kind === 'answered' && !isError(response)) {
      this.stamp = response.stamp;
      this.isStreaming = true;
      this.lastResponseAtMs = this.platform.clock.monotonicMs();
      if (this.clockBaseMs === null && this.owner.topic === undefined) this.next ??= 'ping';
    } else {
      // Disconnects, so that the next connection resolves the name again.
      this.disconnect();
      const delayMs = this.next === 'request' ? 0 : contact.kind === 'absent' ? RECONNECT_MS : RETRY_MS;
      this.retry = this.platform.timers.after(delayMs, () => this.send('request'));
    }
    if (this.stamp !== stamp || !isSameContact(former, contact)) this.owner.onChange();
  }

  private outcomeOf(response: PeerResponse | Error): ContactState {
    if (!isError(response)) {
      const { report } = response;
      // The name may resolve to an outdated address, or be an alias of another listed machine.
      if (report.name !== this.name)
        return { kind: 'absent', reason: `it resolves to the member ${report.name}`, found: report };
      const {
        report: kept,
        secret,
        keyring,
        grantsTurn,
        routing,
      } = this.owner.handleResponse?.(response) ?? response;
      const { rememberedGeneration } = response;
      const former = this.contact;
      const generation =
        former.kind === 'answered' && former.report.runId === report.runId ? former.generation : undefined;
      return {
        kind: 'answered',
        report: kept,
        secret,
        keyring,
        grantsTurn,
        routing,
        generation,
        rememberedGeneration,
      };
    }
    if (response instanceof UnsupportedVersionError) return { kind: 'old-release', reason: response.message };
    const code = response instanceof ReplyError ? response.code : '';
    if (code === 'WRONGPASS') return { kind: 'wrong-password', reason: 'authentication failed' };
    if (code === 'REMOVED') return { kind: 'removed', reason: response.message.replace(/^\w+ /, '') };
    if (code === 'OLDRELEASE')
      return { kind: 'old-release', reason: response.message.replace(/^\w+ /, 'it answers that ') };
    if (code === 'OTHERGROUP') return { kind: 'other-group', reason: 'it belongs to another group' };
    return {
      kind: 'absent',
      reason: isSystemError(response) ? systemErrorText(response) : reasonOf(response),
    };
  }
}

/** Ignores the reports, which are compared by their stamps. */
function isSameContact(a: Contact, b: Contact): boolean {
  if (a.round !== b.round || a.kind !== b.kind) return false;
  if (a.kind !== 'answered' || b.kind !== 'answered') return true;
  return a.secret === b.secret && a.grantsTurn === b.grantsTurn && b.keyring === undefined;
}
