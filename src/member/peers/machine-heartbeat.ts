/** The heartbeat of this member's machine. It comes from the member's process, so no work of the server delays it. */
import type { Connection, Timer, Timers } from '../../base/platform/platform.js';
import { MACHINE_HEARTBEAT_MS } from '../timeouts.js';
import { MACHINE_HEARTBEAT } from './protocol.js';

const BEAT = Buffer.from(`+${MACHINE_HEARTBEAT}\r\n`);

export interface HeartbeatListener {
  onHeartbeat(): void;
  /** The member has closed the connection. */
  close(): void;
}

export class MachineHeartbeat {
  private readonly listeners = new Set<Connection>();
  /** There is one timer for all listeners, so that they all miss a heartbeat at the same time. */
  private timer: Timer | null = null;

  constructor(private readonly timers: Timers) {}

  add(listener: Connection): void {
    this.listeners.add(listener);
    this.timer ??= this.timers.every(MACHINE_HEARTBEAT_MS, () => this.beat());
    listener.write(BEAT);
  }

  remove(listener: Connection): void {
    this.listeners.delete(listener);
    if (this.listeners.size > 0) return;
    this.timer?.cancel();
    this.timer = null;
  }

  private beat(): void {
    for (const listener of this.listeners) if (listener.bufferedBytes === 0) listener.write(BEAT);
  }
}
