/** The subscriber's end of the stream from one member (protocol.ts). It has one command in flight at a time. */
import { isError } from '../../base/platform/is-error.js';
import type { Platform, Timer } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import { ClientConnection, type AnswerCallback, type ClientPlatform } from '../../client/connection.js';
import { ClientError, reasonOf } from '../../client/errors.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import type { Contact, ContactState } from '../model/contact.js';
import { addressOf, type MemberName } from '../model/member-list.js';
import type { Report } from '../model/report.js';
import {
  CLOCK_SAMPLE_LIMIT_MS,
  HEARTBEAT_MS,
  PEER_TIMEOUT_MS,
  PROXY_HEARTBEAT_MS,
  RECONNECT_MS,
  RETRY_MS,
} from '../times.js';
import type { HeartbeatListener } from './machine-heartbeat.js';
import {
  answerIn,
  commandOf,
  MACHINE_HEARTBEAT,
  offsetIn,
  parsePong,
  PING,
  UnsupportedVersionError,
  withOffset,
  type PeerAnswer,
  type PeerRequest,
  type Topic,
} from './protocol.js';

export interface PeersOwner {
  /** The local member's run id. A member also connects to its own name, to detect a clone, but needs no updates from itself. */
  readonly ownRunId?: string;
  /** The topic to subscribe to. Default: `report`. */
  readonly topic?: Topic;
  request(receiver: MemberName): PeerRequest;
  /** Preprocesses each response from the expected member, and returns the response to keep. */
  take?(answer: PeerAnswer): PeerAnswer;
  /** Called when the member's state changes, but not for a heartbeat or an unchanged response. */
  onChange(): void;
}

export type PeersPlatform = ClientPlatform & Pick<Platform, 'clock'>;

type Command = 'request' | 'ping';

export class PeerStream {
  contact: Contact = { kind: 'untried', round: 0 };
  answeredAtMs: number | null = null;
  roundTripMs = 0;
  /** The member's wall clock minus the local monotonic clock, so that a step of the local wall clock shows immediately. */
  clockBaseMs: number | null = null;
  private connection: ClientConnection | null = null;
  /** False before the first answer on a connection. */
  private isStreaming = false;
  private stamp = '';
  private visitStamp = '';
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

  /** The member's run id; empty unless it is reachable. */
  get runId(): string {
    return this.report?.runId ?? '';
  }

  get report(): Report | undefined {
    return this.contact.kind === 'answered' ? this.contact.report : undefined;
  }

  /** Called every `HEARTBEAT_MS`. */
  heartbeat(isUrgent: boolean): void {
    if (this.inFlight !== null || this.report === undefined) return;
    const isSlow = !isUrgent && (this.owner.topic === 'routing' || this.isOwn);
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
  onVisit(stamp: string): void {
    const isKnown = this.isStreaming ? stamp.startsWith(this.runId) : stamp === this.stamp;
    if (!isKnown && stamp !== this.visitStamp) this.send('request');
    this.visitStamp = stamp;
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
    const onReply: AnswerCallback = (error, reply) => {
      if (error !== null) return;
      this.roundTripMs = this.platform.clock.monotonicMs() - sentAtMs;
      if (command === 'ping') this.takePong(reply);
      else this.take(answerIn(reply, this.report), round);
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

  private get isOwn(): boolean {
    return this.runId === this.owner.ownRunId;
  }

  private get request(): PeerRequest {
    const { owner } = this;
    return {
      subscribes: this.isOwn ? 'nothing' : (owner.topic ?? 'report'),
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
      takesPush: (reply) => this.takesPush(reply),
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
    else this.take(error ?? new ClientError('CLOSED', 'It has closed the connection'), this.sentRound);
  }

  private takesPush(reply: Reply): boolean {
    if (reply === MACHINE_HEARTBEAT) {
      for (const listener of this.listeners) listener.onHeartbeat();
      return true;
    }
    if (!this.isStreaming || !Array.isArray(reply)) return false;
    this.take(answerIn(reply[0], this.report), this.contact.round);
    // Either a request or a PING acknowledges the pushed update.
    if (this.connection !== null) this.send(this.hasNewRequest ? 'request' : 'ping');
    return true;
  }

  private takePong(reply: Reply): void {
    const { contact, platform } = this;
    const pong = parsePong(reply);
    if (pong === null || contact.kind !== 'answered') return this.connection?.close();
    this.answeredAtMs = platform.clock.monotonicMs();
    const isFirst = this.clockBaseMs === null;
    if (isFirst || this.roundTripMs < CLOCK_SAMPLE_LIMIT_MS)
      this.clockBaseMs = pong.nowMs + this.roundTripMs / 2 - this.answeredAtMs;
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

  private take(answer: PeerAnswer | Error, round: number): void {
    const { contact: former, stamp } = this;
    const contact = (this.contact = { round, ...this.outcomeOf(answer) });
    if (contact.kind === 'answered' && !isError(answer)) {
      this.stamp = answer.stamp;
      this.isStreaming = true;
      this.answeredAtMs = this.platform.clock.monotonicMs();
      if (this.clockBaseMs === null && this.owner.topic === undefined) this.next ??= 'ping';
    } else {
      // Disconnects, so that the next connection resolves the name again.
      this.disconnect();
      const delayMs = this.next === 'request' ? 0 : contact.kind === 'absent' ? RECONNECT_MS : RETRY_MS;
      this.retry = this.platform.timers.after(delayMs, () => this.send('request'));
    }
    if (this.stamp !== stamp || !isSameContact(former, contact)) this.owner.onChange();
  }

  private outcomeOf(answer: PeerAnswer | Error): ContactState {
    if (!isError(answer)) {
      const { report } = answer;
      // The name may resolve to an outdated address, or be an alias of another listed machine.
      if (report.name !== this.name)
        return { kind: 'absent', reason: `it resolves to the member ${report.name}`, found: report };
      const { report: kept, secret, keyring, grantsTurn, routing } = this.owner.take?.(answer) ?? answer;
      const { rememberedGeneration } = answer;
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
    if (answer instanceof UnsupportedVersionError)
      return { kind: 'old-release', reason: answer.message, runId: answer.runId };
    const code = answer instanceof ReplyError ? answer.code : '';
    if (code === 'WRONGPASS') return { kind: 'wrong-password', reason: 'authentication failed' };
    if (code === 'REMOVED') return { kind: 'removed', reason: answer.message.replace(/^\w+ /, '') };
    if (code === 'OLDRELEASE')
      return { kind: 'old-release', reason: answer.message.replace(/^\w+ /, 'it answers that ') };
    if (code === 'OTHERGROUP') return { kind: 'other-group', reason: 'it belongs to another group' };
    return { kind: 'absent', reason: isSystemError(answer) ? systemErrorText(answer) : reasonOf(answer) };
  }
}

/** Compares two contacts except for their reports, which are compared by their stamps. */
function isSameContact(a: Contact, b: Contact): boolean {
  if (a.round !== b.round || a.kind !== b.kind) return false;
  if (a.kind !== 'answered' || b.kind !== 'answered') return true;
  return a.secret === b.secret && a.grantsTurn === b.grantsTurn && b.keyring === undefined;
}
