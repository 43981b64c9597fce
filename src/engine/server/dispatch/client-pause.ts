/** CLIENT PAUSE, and pauses during FAILOVER, shutdown and the opening of the AOF. Commands of clients wait until the pause ends. */
import type { Request } from '../../../base/resp/request.js';
import type { Timer } from '../../../base/platform/platform.js';
import type { Client } from '../clients/client.js';
import { revealsData } from '../clients/data-independent-replies.js';
import { HELLO_CHANNEL } from '../hello-channel.js';
import type { Server } from '../server.js';
import type { Command } from './command.js';

type ServerParts = Pick<
  Server,
  'isMigrating' | 'keyspace' | 'platform' | 'resumeLater' | 'shutdown' | 'steadyClock'
>;

/** Pauses for different purposes are independent, and the strictest one applies. */
export type PausePurpose =
  | 'client'
  | 'failover'
  | 'slot migration'
  | 'shutdown'
  | 'opening the log'
  | 'writing the first base'
  | 'listening for replicas';

interface ActivePause {
  readonly writesOnly: boolean;
  /** Whether the pause holds, besides writes, all commands whose replies reveal data. */
  readonly holdsReads: boolean;
  /** Whether the master's stream is applied in spite of this pause, and of a shutdown that waits for its end. */
  readonly passesStream: boolean;
  readonly untilMs: number;
}

export class ClientPause {
  private readonly active = new Map<PausePurpose, ActivePause>();
  private postponed = new Set<Client>();
  private timer: Timer | null = null;
  private readonly releaseListeners = new Set<() => void>();
  /** Fast path: there is no pause. */
  private idle = true;

  constructor(private readonly server: ServerParts) {}

  get isActive(): boolean {
    return !this.idle;
  }

  /** True while the dataset must not change. There is also no expiry and no eviction then. */
  get pausesWrites(): boolean {
    return !this.idle;
  }

  /** Whether a replica must keep the bytes of its master's stream until the end of the pause. */
  get holdsStream(): boolean {
    if (this.idle) return false;
    if (this.active.get('failover')?.passesStream !== true || this.server.shutdown.isFinishing) return true;
    return this.purposes.some((purpose) => purpose !== 'failover' && purpose !== 'shutdown');
  }

  get purposes(): readonly PausePurpose[] {
    return [...this.active.keys()];
  }

  /**
   * Starts or extends a pause. An existing pause for the same purpose is never shortened or weakened.
   * @param durationMs Infinity: until {@link end} is called
   */
  begin(purpose: PausePurpose, durationMs: number, writesOnly: boolean): void {
    const existing = this.active.get(purpose);
    const untilMs = this.server.steadyClock.nowMs() + durationMs;
    this.active.set(purpose, {
      untilMs: Math.max(untilMs, existing?.untilMs ?? 0),
      writesOnly: writesOnly && (existing?.writesOnly ?? true),
      holdsReads: existing?.holdsReads ?? false,
      passesStream: false,
    });
    this.update();
  }

  /** From now on the pause for this purpose, if there is one, holds reads too. */
  extendToReads(purpose: PausePurpose): void {
    const pause = this.active.get(purpose);
    if (pause !== undefined) this.active.set(purpose, { ...pause, holdsReads: true });
  }

  /** Called when the switchover is done: the new master needs this server's acknowledgements while clients still wait here. */
  letStreamPass(): void {
    const pause = this.active.get('failover');
    if (pause !== undefined) this.active.set('failover', { ...pause, passesStream: true });
  }

  end(purpose: PausePurpose): void {
    if (this.active.delete(purpose)) this.update();
  }

  /** Whether the command must wait. Commands of replicas and of a master's stream never wait. */
  holds(client: Client, command: Command, request: Request): boolean {
    if (this.idle) return false;
    if (client.kind === 'replica' || client.isTrusted) return false;
    let everything = false;
    let reads = false;
    for (const pause of this.active.values()) {
      if (!pause.writesOnly) everything = true;
      if (pause.holdsReads) reads = true;
    }
    if (everything || (reads && revealsData(client, command, request))) return true;
    if (command.name === 'publish' && this.letsHelloPass(request)) return false;
    if (command.name === 'exec') return client.transaction?.hasWrites === true;
    const judged = command.effectiveCommand(request);
    return judged.isWrite || judged.mayReplicate;
  }

  /**
   * Lets a sentinel's hello message pass. A waiting hello would block the sentinel's PING and INFO behind it, just when the roles change.
   * It is not propagated meanwhile, and need not be, because sentinels publish it on each server.
   */
  letsHelloPass(request: Request): boolean {
    const isChangingRoles = this.active.has('failover') || this.active.has('shutdown');
    return isChangingRoles && request.text(1) === HELLO_CHANNEL;
  }

  /** Keeps a command until the pause ends. The client reads no further input meanwhile. */
  postpone(client: Client, request: Request): void {
    client.postponed = request.keep();
    this.postponed.add(client);
  }

  forget(client: Client): void {
    this.postponed.delete(client);
  }

  get postponedCount(): number {
    return this.postponed.size;
  }

  /**
   * Registers a listener for the end or weakening of a pause. It is called inside the command that causes this,
   * before the waiting commands are executed. Returns a function that removes the listener.
   */
  onRelease(listener: () => void): () => void {
    this.releaseListeners.add(listener);
    return () => this.releaseListeners.delete(listener);
  }

  private update(): void {
    this.timer?.cancel();
    this.timer = null;
    const { platform, steadyClock } = this.server;
    const nowMs = steadyClock.nowMs();
    let nextEndMs = Infinity;
    for (const [purpose, pause] of this.active) {
      if (pause.untilMs <= nowMs) this.active.delete(purpose);
      else nextEndMs = Math.min(nextEndMs, pause.untilMs);
    }
    this.idle = this.active.size === 0;
    this.server.keyspace.expiryPaused = !this.idle || this.server.isMigrating;
    if (!this.idle && nextEndMs < Infinity) {
      this.timer = platform.timers.after(Math.min(nextEndMs - nowMs, 0x7fffffff), () => this.update());
    }
    this.release();
  }

  /**
   * Schedules the postponed commands for the end of the turn. Inside the command that ends the pause they would be
   * part of its execution unit. Commands that another pause still holds are postponed again.
   */
  private release(): void {
    const clients = this.postponed;
    this.postponed = new Set();
    for (const listener of [...this.releaseListeners]) listener();
    for (const client of clients) this.server.resumeLater(client);
  }

  close(): void {
    this.timer?.cancel();
  }
}
