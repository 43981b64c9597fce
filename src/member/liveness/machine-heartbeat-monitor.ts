/**
 * Monitors the machine heartbeat of one member. When the heartbeat is late, it pings that member's server on another connection, which no
 * lost packet holds up. The machine is *silent* if neither responds within the limit.
 *
 * The watch ends when its connection closes, or after `--down-after` without a heartbeat. The servers detect both cases by themselves.
 */
import type { ReusableConnection } from '../../client/reusable-connection.js';
import { ReplyError } from '../../client/reply.js';
import { Alarm } from '../../base/platform/alarm.js';
import type { MemberName } from '../model/member-list.js';
import type { Machine } from '../model/settings.js';
import type { HeartbeatListener } from '../peers/machine-heartbeat.js';
import type { PeerMachines } from '../peers/peers.js';
import { MACHINE_HEARTBEAT_MS } from '../timeouts.js';
import type { AdaptiveHeartbeatTimeout } from './adaptive-heartbeat-timeout.js';

export interface MachineWatchContext {
  readonly machine: Machine;
  readonly heartbeatTimeout: AdaptiveHeartbeatTimeout;
  readonly downAfterMs: number;
  readonly peers: PeerMachines;
  /** {@link MachineHeartbeatMonitor.isSilent} has changed. */
  onChange(): void;
}

export class MachineHeartbeatMonitor implements HeartbeatListener {
  private state: 'connecting' | 'heard' | 'late' | 'silent' | 'ended' = 'connecting';
  private readonly unlisten: (() => void) | undefined;
  private readonly alarm: Alarm;
  private dueMs = Infinity;
  private heartbeatAtMs: number;
  private heardAtMs = 0;

  constructor(
    private readonly context: MachineWatchContext,
    name: MemberName,
    private readonly server: ReusableConnection,
  ) {
    const { platform } = context.machine;
    this.alarm = new Alarm(platform.clock, platform.timers, () => this.check());
    this.unlisten = context.peers.listen(name, this);
    this.heartbeatAtMs = this.nowMs;
    this.enter('connecting', this.endMs);
  }

  get isSilent(): boolean {
    return this.state === 'silent';
  }

  get hasEnded(): boolean {
    return this.state === 'ended';
  }

  onHeartbeat(): void {
    this.heartbeatAtMs = this.nowMs;
    this.server.close();
    this.recordActivity();
  }

  close(): void {
    if (this.hasEnded) return;
    this.alarm.cancel();
    this.enter('ended', Infinity);
    this.unlisten?.();
    this.server.close();
  }

  private get nowMs(): number {
    return this.context.machine.platform.clock.monotonicMs();
  }

  private get endMs(): number {
    return this.heartbeatAtMs + this.context.downAfterMs;
  }

  /**
   * Whether the local process was paused beyond its deadline. The watched machine may have been paused with it, or its packets may still be
   * on their way.
   */
  private get wasPaused(): boolean {
    return this.nowMs > this.dueMs + MACHINE_HEARTBEAT_MS;
  }

  private recordActivity(): void {
    const { state, nowMs } = this;
    if (state === 'ended') return;
    if ((state === 'late' || state === 'silent') && !this.wasPaused)
      this.context.heartbeatTimeout.recordSilence(nowMs, nowMs - this.heardAtMs);
    this.heardAtMs = nowMs;
    this.enter('heard', nowMs + 2 * MACHINE_HEARTBEAT_MS);
  }

  private check(): void {
    const { nowMs } = this;
    if (nowMs < this.dueMs) this.alarm.set(this.dueMs);
    else if (nowMs >= this.endMs) this.close();
    else if (this.wasPaused) this.recordActivity();
    else if (this.state === 'late') this.enter('silent', this.endMs);
    else {
      this.enter('late', nowMs + this.context.heartbeatTimeout.at(nowMs) - 2 * MACHINE_HEARTBEAT_MS);
      this.probeServer();
    }
  }

  /** A server that refuses the login is alive too. */
  private probeServer(): void {
    this.server.open().ask(['PING'], (error) => {
      if (error === null || error instanceof ReplyError) this.recordActivity();
    });
  }

  private enter(state: MachineHeartbeatMonitor['state'], dueMs: number): void {
    const wasSilent = this.isSilent;
    this.state = state;
    this.dueMs = dueMs;
    this.alarm.set(dueMs);
    if (this.isSilent !== wasSilent) this.context.onChange();
  }
}
