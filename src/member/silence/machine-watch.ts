/**
 * Listens to the pulse of one member. When the pulse is late, it asks that member's server on another connection, which no lost packet
 * holds up. The machine is silent if neither is heard within the limit.
 *
 * The watch ends with its connection, or after `--down-after` without a pulse. The servers notice both by themselves.
 */
import type { KeptConnection } from '../../client/kept-connection.js';
import { ReplyError } from '../../client/reply.js';
import { Alarm } from '../../base/platform/alarm.js';
import type { Connection, ConnectionHandler } from '../../base/platform/platform.js';
import { encodeCommand } from '../../base/resp/command-writer.js';
import { addressOf, type MemberName } from '../model/member-list.js';
import type { Machine } from '../model/settings.js';
import { commandOf, type PeerRequest } from '../peers/protocol.js';
import { PULSE_MS } from '../times.js';
import type { SilenceLimit } from './silence-limit.js';

export interface MachineWatchContext {
  readonly machine: Machine;
  readonly limit: SilenceLimit;
  readonly downAfterMs: number;
  request(): PeerRequest;
  /** {@link MachineWatch.isSilent} has changed. */
  onChange(): void;
}

export class MachineWatch implements ConnectionHandler {
  private state: 'connecting' | 'heard' | 'late' | 'silent' | 'ended' = 'connecting';
  private readonly connection: Connection;
  private readonly alarm: Alarm;
  private dueMs = Infinity;
  private pulseAtMs: number;
  private heardAtMs = 0;

  constructor(
    private readonly context: MachineWatchContext,
    name: MemberName,
    private readonly server: KeptConnection,
  ) {
    const { platform, network } = context.machine;
    this.alarm = new Alarm(platform.clock, platform.timers, () => this.look());
    this.connection = network.connect(addressOf(name, 'peers'), {}, this);
    this.pulseAtMs = this.nowMs;
    this.enter('connecting', this.endMs);
  }

  get isSilent(): boolean {
    return this.state === 'silent';
  }

  get hasEnded(): boolean {
    return this.state === 'ended';
  }

  onConnect(): void {
    const request = { ...this.context.request(), sender: null, wantsPulse: true };
    this.connection.write(encodeCommand(commandOf(request)));
  }

  /** Any bytes will do. After a refusal the member ends the connection. */
  onData(): void {
    this.pulseAtMs = this.nowMs;
    this.server.close();
    this.hear();
  }

  onDrain(): void {}

  onEnd(): void {
    this.close();
  }

  onClose(): void {
    this.close();
  }

  close(): void {
    if (this.hasEnded) return;
    this.alarm.cancel();
    this.enter('ended', Infinity);
    this.connection.destroy();
    this.server.close();
  }

  private get nowMs(): number {
    return this.context.machine.platform.clock.monotonicMs();
  }

  private get endMs(): number {
    return this.pulseAtMs + this.context.downAfterMs;
  }

  /** This process has not run in time. The other machine may have stood still with it, or its packets may still be on their way. */
  private get wasPaused(): boolean {
    return this.nowMs > this.dueMs + PULSE_MS;
  }

  private hear(): void {
    const { state, nowMs } = this;
    if (state === 'ended') return;
    if ((state === 'late' || state === 'silent') && !this.wasPaused)
      this.context.limit.noteSilence(nowMs, nowMs - this.heardAtMs);
    this.heardAtMs = nowMs;
    this.enter('heard', nowMs + 2 * PULSE_MS);
  }

  private look(): void {
    const { nowMs } = this;
    if (nowMs < this.dueMs) this.alarm.set(this.dueMs);
    else if (nowMs >= this.endMs) this.close();
    else if (this.wasPaused) this.hear();
    else if (this.state === 'late') this.enter('silent', this.endMs);
    else {
      this.enter('late', nowMs + this.context.limit.at(nowMs) - 2 * PULSE_MS);
      this.askServer();
    }
  }

  /** A server that refuses the login is alive too. */
  private askServer(): void {
    this.server.open().ask(['PING'], (error) => {
      if (error === null || error instanceof ReplyError) this.hear();
    });
  }

  private enter(state: MachineWatch['state'], dueMs: number): void {
    const wasSilent = this.isSilent;
    this.state = state;
    this.dueMs = dueMs;
    this.alarm.set(dueMs);
    if (this.isSilent !== wasSilent) this.context.onChange();
  }
}
