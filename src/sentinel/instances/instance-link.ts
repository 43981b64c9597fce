/**
 * The connections to one instance: a command connection, and for servers a subscription to hello messages and a connection that
 * publishes them.
 *
 * The link reconnects, sends PING and records the suspicion of the instance. Its owners decide what follows. A sentinel that is known under
 * several masters has one link with several owners. The link has no timer: the caller runs {@link InstanceLink.runDue} at the time that
 * {@link InstanceLink.nextDueMs} returns.
 *
 * A link that has an IP address never waits for a look-up. It connects immediately, and again if the name turns out to have moved.
 */
import { CommandLink, type CommandLinkOwner, type ReplyCallback } from '../../client/command-link.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import type { PeerRole } from '../../failover/node-ids.js';
import { RefusedConnections } from '../../failover/detection/refused-connections.js';
import { FailureSuspicion } from '../../failover/detection/failure-suspicion.js';
import type { Logger } from '../../base/log/logger.js';
import type { Network, Timers } from '../../base/platform/platform.js';
import { isConnectionRefused } from '../../base/platform/system-errors.js';
import { isNameRefusal, type TlsVerification } from '../../base/platform/tls.js';
import { joinHostPort, type InstanceAddress } from './address.js';
import { HelloConnection } from './hello-connection.js';
import type { Disclosure } from '../configuration/persistent-state.js';
import { HELLO_CHANNEL } from '../../engine/server/hello-channel.js';
import { PING_GAP_PER_MASTER_MS, pingGapMs, serverHelloGapMs, type Periods } from '../timing-parameters.js';
import { ReconnectSchedule, type Attempts } from './reconnect-schedule.js';
import { TrackedAddress, type NameResolution } from './tracked-address.js';

export interface InstanceLinkOwner {
  readonly role: PeerRole;
  /** The silence after which this owner suspects the instance. */
  readonly downAfterMs: number;
  /** This owner wants to know soon whether the port refuses connections. */
  readonly isDownWhenRefused: boolean;
  /** This owner wants to know soon when the instance has restarted. */
  readonly isRestartUrgent: boolean;
  /** The host was resolved. The IP address may differ from the last one. */
  resolved(address: InstanceAddress): void;
  /** The command connection is established, and its first commands are sent. */
  linkUp(): void;
  /** A connection was established or lost. */
  linkChanged(): void;
  pinged(response: PingResponse): void;
  helloReceived(payload: string): void;
}

/** A reply to PING. `alive` also ends the silence: the instance is loading, or has lost its own master. */
export type PingResponse =
  | { readonly kind: 'pong' }
  | { readonly kind: 'alive' }
  | { readonly kind: 'unacceptable'; readonly text: string };

export interface LinkDependencies extends NameResolution {
  readonly network: Network;
  readonly clock: { monotonicMs(): number };
  readonly timers: Timers;
  readonly periods: Periods;
  readonly log: Logger;
  readonly hostToConnect: (address: InstanceAddress) => string;
  readonly sourceAddress: () => string | undefined;
  /** The arguments of AUTH; null without a password. */
  readonly credentials: () => readonly string[] | null;
  /** The name of a command at this instance, which may have renamed it. */
  readonly commandName: (name: string) => string;
  /** Calls back when the state that a command discloses is on disk. */
  readonly whenOnDisk: (discloses: Disclosure, send: () => void) => void;
  /** The connection's name in CLIENT LIST, without `-cmd`, `-pubsub` or `-hello`. */
  readonly clientName: string;
  readonly subscribes: boolean;
  /** Whether connections use TLS, with which each one costs the instance milliseconds. */
  readonly usesTls: () => boolean;
  readonly tlsVerification: () => TlsVerification;
}

/** The limit of commands without a reply, for each owner. */
const MAX_PENDING_PER_OWNER = 100;
/** A connection attempt that takes longer is given up and repeated. */
const CONNECT_TIMEOUT_MS = 2000;
/** A subscription without messages for this many publish periods is dead, because this sentinel's own hellos arrive on it. */
const SILENT_PUBLISH_PERIODS = 3;

interface Channel extends Attempts {
  link: CommandLink | null;
}

function newChannel(): Channel {
  return { link: null, sinceMs: 0, nextAttemptMs: 0, failures: 0 };
}

function isAttemptDue({ link, nextAttemptMs }: Channel, nowMs: number): boolean {
  return link === null && nowMs >= nextAttemptMs;
}

export class InstanceLink {
  readonly owners = new Set<InstanceLinkOwner>();
  readonly suspicion: FailureSuspicion;
  readonly refusals = new RefusedConnections();
  readonly target: TrackedAddress;
  readonly #dependencies: LinkDependencies;
  readonly #command = newChannel();
  readonly #subscription = newChannel();
  readonly #hellos: HelloConnection;
  #closed = false;
  /** The instance has confirmed the subscription. */
  #subscribed = false;
  #corked: CommandLink | null = null;
  #pingsPending = 0;
  /** The last reply to PING was acceptable. */
  #isPingAccepted = false;
  #lastPingMs: number;
  #lastReplyMs: number;
  #lastMessageMs: number;
  /** When a working command connection was last lost. */
  #brokenMs = -Infinity;
  /** The last logged connection failure. Repetitions are not logged. */
  #loggedFailure = '';
  readonly #reconnects: ReconnectSchedule;

  constructor(address: InstanceAddress, dependencies: LinkDependencies) {
    const nowMs = dependencies.clock.monotonicMs();
    this.target = new TrackedAddress(address, dependencies, {
      moved: (resolved) => this.#move(resolved),
      unresolved: () => this.#retryLookUp(),
    });
    this.#dependencies = dependencies;
    const firstOwner = (): InstanceLinkOwner | undefined => this.owners.values().next().value;
    this.#reconnects = new ReconnectSchedule(dependencies, {
      pingGapMs: () => this.#pingGapMs(),
      isLostAt: (timeMs) =>
        this.#command.failures > 1 && this.suspicion.isOverdue(timeMs, this.#shortestDownAfterMs()),
      refusalRetryMs: () => (firstOwner()?.isDownWhenRefused === true ? this.refusals.quickRetryMs : null),
      // An instance that accepts connections and drops them is not restarting.
      isRestarting: () => firstOwner()?.isRestartUrgent === true && this.refusals.hasBegun,
    });
    this.#hellos = new HelloConnection(dependencies.clock, (owner) => {
      const link = this.#connect(owner);
      this.#introduce(link, 'hello');
      return link;
    });
    this.suspicion = new FailureSuspicion(nowMs);
    this.#lastPingMs = nowMs;
    this.#lastReplyMs = nowMs;
    this.#lastMessageMs = nowMs;
  }

  get address(): InstanceAddress {
    return this.target.address;
  }

  /** Whether this owner runs the work of the link. One does it for all, because there can be hundreds. */
  isRunBy(owner: InstanceLinkOwner): boolean {
    return this.owners.values().next().value === owner;
  }

  /** A link without owners is closed. */
  release(owner: InstanceLinkOwner): void {
    const wasRunning = this.isRunBy(owner);
    this.owners.delete(owner);
    if (this.owners.size === 0) this.close();
    else if (wasRunning) this.owners.values().next().value?.linkChanged();
  }

  /** Whether the command connection is established. */
  get isUp(): boolean {
    return this.#command.link?.connected === true;
  }

  /** Whether all needed connections are established. */
  get isComplete(): boolean {
    return this.isUp && (!this.#dependencies.subscribes || this.#subscribed);
  }

  /** When the present subscription was opened; -Infinity while it is not confirmed. */
  get subscribedSinceMs(): number {
    return this.#subscribed ? this.#subscription.sinceMs : -Infinity;
  }

  get pendingCount(): number {
    return this.#command.link?.pendingCount ?? 0;
  }

  /** The local address of the command connection; empty while disconnected. */
  get localAddress(): string {
    return this.isUp ? (this.#command.link?.localAddress ?? '') : '';
  }

  /** When the oldest PING without an acceptable reply was sent; null without such a PING. */
  get pingPendingSinceMs(): number | null {
    return this.suspicion.silentSinceMs;
  }

  /** The time of the last reply to PING, acceptable or not. */
  get lastReplyMs(): number {
    return this.#lastReplyMs;
  }

  get isOverloaded(): boolean {
    return this.pendingCount >= MAX_PENDING_PER_OWNER * Math.max(1, this.owners.size);
  }

  /**
   * Sends a command when all that it `discloses` is on disk; false without a connection. `args` follow the command's name.
   * If the write fails, the command is sent all the same, because the others need the address of the master.
   */
  send(
    name: string,
    args: readonly string[],
    discloses: Disclosure,
    callback: ReplyCallback | null,
  ): boolean {
    if (!this.isUp) return false;
    this.#dependencies.whenOnDisk(discloses, () => {
      const { link } = this.#command;
      if (link?.connected !== true) return;
      if (this.#dependencies.masterCount() > 1) this.#corkForThisTurn(link);
      const isShared = this.owners.size > 1;
      link.send(
        [this.#dependencies.commandName(name), ...args],
        isShared ? this.#noting(callback) : callback,
      );
    });
    return true;
  }

  /** Publishes a hello, under the conditions of {@link send}. A sentinel gets it on the command connection, because it never pauses. */
  publishHello(hello: string, discloses: Disclosure): void {
    const { subscribes, whenOnDisk, commandName, periods } = this.#dependencies;
    if (!subscribes) return void this.send('PUBLISH', [HELLO_CHANNEL, hello], discloses, null);
    whenOnDisk(discloses, () => {
      if (this.isUp)
        this.#hellos.publish([commandName('PUBLISH'), HELLO_CHANNEL, hello], periods.minLinkReconnectMs);
    });
  }

  /**
   * Batches the commands of one turn, because with many masters the system calls for single commands would take most of a failover's time.
   */
  #corkForThisTurn(link: CommandLink): void {
    if (this.#corked === link) return;
    this.#corked = link;
    link.cork();
    this.#dependencies.timers.endOfTurn(() => {
      if (this.#corked === link) this.#corked = null;
      link.uncork();
    });
  }

  /** On a shared link a PING can wait behind hundreds of commands. Their replies show meanwhile that the sentinel is alive. */
  #noting(callback: ReplyCallback | null): ReplyCallback {
    return (reply) => {
      if (this.#isPingAccepted && !(reply instanceof ReplyError))
        this.suspicion.onData(this.#dependencies.clock.monotonicMs());
      callback?.(reply);
    };
  }

  /** Logs in on the established command connection, and repeats what the instance has refused so far. */
  logIn(auth: readonly string[]): void {
    const { link } = this.#command;
    if (link === null) return;
    this.#introduce(link, 'cmd', auth);
    this.#ping();
    for (const owner of this.owners) owner.linkUp();
    this.#notifyOwners();
  }

  /** Closes the connections and opens new ones after `delayMs`, for other credentials or another address. */
  reconnect(delayMs: number): void {
    this.#command.failures = 0;
    this.#subscription.failures = 0;
    this.#disconnect(delayMs);
  }

  #disconnect(delayMs: number): void {
    const nowMs = this.#dependencies.clock.monotonicMs();
    for (const channel of [this.#command, this.#subscription]) {
      channel.link?.close();
      channel.link = null;
      channel.nextAttemptMs = nowMs + delayMs;
    }
    this.#hellos.close();
    this.#subscribed = false;
    this.#pingsPending = 0;
    this.suspicion.onDisconnect(nowMs);
    this.#notifyOwners();
  }

  /** Restarts the measurement of silence, and reconnects after `delayMs`. */
  restart(delayMs: number): void {
    this.suspicion.restart(this.#dependencies.clock.monotonicMs());
    this.refusals.restart();
    this.#loggedFailure = '';
    this.reconnect(delayMs);
  }

  /**
   * The server has a new process, so a subscription to the former one is replaced. After a power failure the subscription gets no TCP
   * reset, because it sends nothing.
   */
  onReboot(): void {
    const subscription = this.#subscription;
    if (subscription.link === null || subscription.sinceMs >= this.#brokenMs) return;
    subscription.link.close();
    this.#lost(subscription, null);
  }

  /** For a new link to a server that is known to be down. */
  expectFailure(): void {
    this.#reconnects.expectFailure(this.#command, this.#dependencies.clock.monotonicMs());
  }

  /** For a new link to a replaced master. */
  expectReturn(): void {
    this.#reconnects.expectReturn(this.#dependencies.clock.monotonicMs());
  }

  close(): void {
    this.#closed = true;
    this.target.close();
    this.#command.link?.close();
    this.#subscription.link?.close();
    this.#hellos.close();
    this.owners.clear();
  }

  /**
   * Does what is due: connects, gives up dead connections, sends PING.
   * @param readMs the time up to which replies have been read
   */
  runDue(nowMs: number, readMs = nowMs): void {
    if (this.#closed || this.address.port === 0) return;
    this.#giveUpDeadConnections(readMs);
    if (isAttemptDue(this.#command, nowMs) && this.target.prepareAttempt()) this.#openCommandLink();
    if (this.#needsSubscription && isAttemptDue(this.#subscription, nowMs)) this.#openSubscription();
    if (this.isUp && this.#pingsPending === 0 && nowMs >= this.#lastPingMs + this.#pingGapMs()) this.#ping();
  }

  /** When {@link runDue} has something to do if nothing happens before; null for never. */
  nextDueMs(): number | null {
    if (this.#closed || this.address.port === 0) return null;
    let dueMs = this.#channelDueMs(this.#command, this.#commandDeadMs());
    if (this.#needsSubscription) {
      dueMs = Math.min(dueMs, this.#channelDueMs(this.#subscription, this.#subscriptionDeadMs()));
    }
    if (this.isUp && this.#pingsPending === 0) dueMs = Math.min(dueMs, this.#lastPingMs + this.#pingGapMs());
    return dueMs === Infinity ? null : dueMs;
  }

  #pingGapMs(): number {
    const { periods, masterCount } = this.#dependencies;
    const role = this.owners.values().next().value?.role ?? 'master';
    return pingGapMs(periods, this.#shortestDownAfterMs(), masterCount() * PING_GAP_PER_MASTER_MS[role]);
  }

  /** Whether to keep the subscription open. While connections to a server fail, attempts for the command connection are enough. */
  get #needsSubscription(): boolean {
    if (!this.#dependencies.subscribes || this.address.ip === '') return false;
    if (this.#subscription.link !== null || this.isUp) return true;
    // The first attempt after a loss is for both connections, unless many masters may be lost simultaneously.
    return this.#command.failures <= (this.#dependencies.masterCount() > 1 ? 0 : 1);
  }

  #shortestDownAfterMs(): number {
    let shortestMs = Infinity;
    for (const { downAfterMs } of this.owners) shortestMs = Math.min(shortestMs, downAfterMs);
    return shortestMs;
  }

  /** When a connection needs an action. `deadMs` is when an established one counts as dead. */
  #channelDueMs(channel: Channel, deadMs: number): number {
    if (this.target.isAwaited) return Infinity;
    if (channel.link === null) return channel.nextAttemptMs;
    if (channel.link.connected) return deadMs;
    // A busy instance is slow to complete a handshake, and each new attempt would give it more work.
    const timeoutMs = channel.link.isShakingHands ? this.#dependencies.periods.minLinkReconnectMs : 0;
    return channel.sinceMs + Math.max(CONNECT_TIMEOUT_MS, timeoutMs);
  }

  /** When a connection without replies is replaced: the network path may be dead while the instance is not. */
  #commandDeadMs(): number {
    const silentSinceMs = this.suspicion.silentSinceMs;
    if (silentSinceMs === null) return Infinity;
    const timeoutMs = this.#shortestDownAfterMs() / 2;
    return Math.max(
      this.#command.sinceMs + this.#dependencies.periods.minLinkReconnectMs,
      silentSinceMs + timeoutMs,
      this.#lastReplyMs + timeoutMs,
    );
  }

  #subscriptionDeadMs(): number {
    const { periods, masterCount } = this.#dependencies;
    return Math.max(
      this.#subscription.sinceMs + periods.minLinkReconnectMs,
      this.#lastMessageMs + SILENT_PUBLISH_PERIODS * serverHelloGapMs(periods, masterCount()),
    );
  }

  #giveUpDeadConnections(nowMs: number): void {
    this.#giveUpIfDead(this.#command, this.#commandDeadMs(), nowMs);
    this.#giveUpIfDead(this.#subscription, this.#subscriptionDeadMs(), nowMs);
  }

  #giveUpIfDead(channel: Channel, deadMs: number, nowMs: number): void {
    if (channel.link === null || nowMs < this.#channelDueMs(channel, deadMs)) return;
    channel.link.close();
    this.#lost(channel, null);
  }

  #move(address: InstanceAddress): void {
    this.refusals.restart();
    this.#disconnect(0);
    for (const owner of [...this.owners]) owner.resolved(address);
  }

  #retryLookUp(): void {
    this.#command.sinceMs = this.#dependencies.clock.monotonicMs();
    this.#planAttempt(this.#command);
    this.#notifyOwners();
  }

  #openCommandLink(): void {
    const link = this.#open(this.#command, {
      onConnect: () => {
        this.#command.sinceMs = this.#dependencies.clock.monotonicMs();
        this.refusals.onAccepted();
        for (const owner of this.owners) owner.linkUp();
        this.#notifyOwners();
      },
      onClose: (error) => this.#lost(this.#command, error),
    });
    this.#introduce(link, 'cmd');
    this.#ping();
  }

  #openSubscription(): void {
    const link = this.#open(this.#subscription, {
      onConnect: () => {
        this.#subscription.sinceMs = this.#dependencies.clock.monotonicMs();
        this.#lastMessageMs = this.#subscription.sinceMs;
        this.#notifyOwners();
      },
      onClose: (error) => this.#lost(this.#subscription, error),
      onMessage: (reply) => this.#onMessage(reply),
    });
    this.#introduce(link, 'pubsub');
    link.subscribe([HELLO_CHANNEL]);
  }

  #open(channel: Channel, owner: CommandLinkOwner): CommandLink {
    const link = this.#connect(owner);
    channel.link = link;
    channel.sinceMs = this.#dependencies.clock.monotonicMs();
    return link;
  }

  #connect(owner: CommandLinkOwner): CommandLink {
    const { port } = this.address;
    const host = this.#dependencies.hostToConnect(this.address);
    const sourceAddress = this.#dependencies.sourceAddress();
    const naming = { hostName: this.address.host, tlsVerification: this.#dependencies.tlsVerification() };
    const options = sourceAddress === undefined ? naming : { ...naming, sourceAddress };
    return new CommandLink(this.#dependencies.network, { host, port }, options, owner);
  }

  #introduce(
    link: CommandLink,
    kind: 'cmd' | 'pubsub' | 'hello',
    auth = this.#dependencies.credentials(),
  ): void {
    const { commandName, clientName } = this.#dependencies;
    if (auth !== null) link.send([commandName('AUTH'), ...auth], null);
    link.send([commandName('CLIENT'), 'SETNAME', `${clientName}-${kind}`], null);
  }

  #ping(): void {
    const { link } = this.#command;
    if (link === null) return;
    const nowMs = this.#dependencies.clock.monotonicMs();
    this.#lastPingMs = nowMs;
    this.#pingsPending++;
    this.suspicion.onProbeSent(nowMs);
    link.send([this.#dependencies.commandName('PING')], (reply) => this.#onPong(reply));
  }

  #onPong(reply: Reply): void {
    const nowMs = this.#dependencies.clock.monotonicMs();
    this.#pingsPending--;
    this.#lastReplyMs = nowMs;
    this.#command.failures = 0;
    this.#loggedFailure = '';
    this.#reconnects.onReturned();
    this.refusals.onReply();
    if (this.#dependencies.subscribes) this.target.check(nowMs, this.#command.sinceMs);
    const response = pingResponse(reply);
    this.#isPingAccepted = response.kind !== 'unacceptable';
    if (this.#isPingAccepted) this.suspicion.onReply(nowMs);
    for (const owner of this.owners) owner.pinged(response);
  }

  #onMessage(reply: Reply): void {
    this.#lastMessageMs = this.#dependencies.clock.monotonicMs();
    if (reply instanceof ReplyError) {
      // The instance refuses the subscription, but may permit it later.
      this.#logFailure(`refuses the subscription to hello messages: ${reply.message}`);
      this.#subscription.link?.close();
      this.#lost(this.#subscription, null);
      return;
    }
    this.#subscription.failures = 0;
    if (!Array.isArray(reply) || reply.length !== 3) return;
    if (reply[0] === 'subscribe') {
      this.#subscribed = true;
      this.#notifyOwners();
      return;
    }
    if (reply[0] !== 'message') return;
    const payload = reply[2];
    if (reply[1] !== HELLO_CHANNEL || typeof payload !== 'string') return;
    for (const owner of this.owners) owner.helloReceived(payload);
  }

  #lost(channel: Channel, error: Error | null): void {
    const nowMs = this.#dependencies.clock.monotonicMs();
    const worked = channel.failures === 0;
    channel.link = null;
    if (channel === this.#subscription) this.#subscribed = false;
    if (channel === this.#command) {
      if (worked) this.#brokenMs = nowMs;
      this.#hellos.close();
      this.#pingsPending = 0;
      this.suspicion.onDisconnect(nowMs);
      this.refusals.onConnectionLost(nowMs, isConnectionRefused(error));
    }
    // A refused certificate gets a warning, because the instance would otherwise seem down for no reason.
    const level = isNameRefusal(error) ? 'warning' : 'verbose';
    if (error !== null && !worked) this.#logFailure(`connection: ${error.message}`, level);
    channel.sinceMs = nowMs;
    this.#planAttempt(channel);
    this.#notifyOwners();
  }

  #planAttempt(channel: Channel): void {
    this.#reconnects.plan(channel, channel === this.#command);
  }

  #logFailure(what: string, level: 'verbose' | 'warning' = 'verbose'): void {
    if (what === this.#loggedFailure) return;
    this.#loggedFailure = what;
    this.#dependencies.log[level](`${joinHostPort(this.address.host, this.address.port)} ${what}`);
  }

  #notifyOwners(): void {
    for (const owner of this.owners) owner.linkChanged();
  }
}

function pingResponse(reply: Reply): PingResponse {
  const text = reply instanceof ReplyError ? reply.message : typeof reply === 'string' ? reply : '';
  if (text.startsWith('PONG')) return { kind: 'pong' };
  if (text.startsWith('LOADING') || text.startsWith('MASTERDOWN')) return { kind: 'alive' };
  return { kind: 'unacceptable', text };
}
