/**
 * One direction of a connection. Passes items on immediately, or later and in order if a gate is closed or delays them. It knows nothing of
 * connections or processes.
 */
import type { Clock, Timer, Timers } from '../platform.js';

/** An item of a connection. `begin` requests the connection, `connect` confirms it. */
export type FlowItem =
  | { readonly kind: 'data'; readonly bytes: Buffer }
  | { readonly kind: 'begin' | 'connect' | 'end' | 'destroy' | 'reset' }
  | { readonly kind: 'close'; readonly error: Error | null };

export interface FlowGate {
  /** Whether nothing may pass now. When that changes, the owner of the gate calls {@link ConnectionFlow.pump}. */
  isClosed(): boolean;
  delayMs(): number;
}

interface Held {
  readonly item: FlowItem;
  readonly dueMs: number;
}

export class ConnectionFlow {
  private held: Held[] = [];
  private bytes = 0;
  private timer: Timer | null = null;
  private isPumping = false;

  constructor(
    private readonly machine: { readonly clock: Clock; readonly timers: Timers },
    private readonly gate: FlowGate,
    private readonly deliver: (item: FlowItem) => void,
  ) {}

  get heldBytes(): number {
    return this.bytes;
  }

  get isEmpty(): boolean {
    return this.held.length === 0;
  }

  /** Whether an item pushed now is delivered before `push` returns. */
  get isOpen(): boolean {
    return this.isEmpty && !this.isPumping && !this.gate.isClosed() && this.gate.delayMs() === 0;
  }

  /** Delivers an item, or keeps it. The caller may reuse the buffer when this returns. */
  push(item: FlowItem): void {
    if (this.isOpen) {
      this.deliver(item);
      return;
    }
    const kept: FlowItem = item.kind === 'data' ? { kind: 'data', bytes: Buffer.from(item.bytes) } : item;
    if (kept.kind === 'data') this.bytes += kept.bytes.length;
    const lastDueMs = this.held.at(-1)?.dueMs ?? 0;
    const dueMs = Math.max(lastDueMs, this.machine.clock.monotonicMs() + this.gate.delayMs());
    this.held.push({ item: kept, dueMs });
    this.pump();
  }

  /** Delivers the items that may pass now. */
  pump(): void {
    if (this.isPumping) return;
    this.timer?.cancel();
    this.timer = null;
    this.isPumping = true;
    for (let head = this.held[0]; head !== undefined && !this.gate.isClosed(); head = this.held[0]) {
      const waitMs = head.dueMs - this.machine.clock.monotonicMs();
      if (waitMs > 0) {
        this.timer = this.machine.timers.after(waitMs, () => this.pump());
        break;
      }
      this.held.shift();
      if (head.item.kind === 'data') this.bytes -= head.item.bytes.length;
      this.deliver(head.item);
    }
    this.isPumping = false;
  }

  clear(): void {
    this.timer?.cancel();
    this.timer = null;
    this.held = [];
    this.bytes = 0;
  }
}
