/**
 * Admits commands and transactions above `maxClientBytes`. In a cluster they must be kept whole until their reply, because they may be
 * redirected. To bound the memory, one client at a time sends such a command, and the others are not read meanwhile.
 */
import type { Platform } from '../../base/platform/platform.js';

/** The largest value, with room for the other arguments. */
const MAX_COMMAND_BYTES = 513 * 1024 * 1024;
/**
 * The share of the memory limit that one command may use. The proxy holds several copies of it, and may share its memory with a server that
 * holds more.
 */
const MEMORY_SHARE = 1 / 16;

export function commandLimitBytes(memoryLimitBytes: number): number {
  return Math.min(MAX_COMMAND_BYTES, memoryLimitBytes * MEMORY_SHARE);
}

interface Sender {
  advance(): void;
}

export class OversizedCommands {
  private admitted: Sender | null = null;
  private readonly waiting = new Set<Sender>();
  /** Since when others have waited for the admitted client. */
  private contendedSinceMs = 0;

  /** @param limitBytes a larger command or transaction is refused */
  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'timers'>,
    readonly limitBytes: number,
  ) {}

  /** Returns false if the client must wait. It is advanced when it is admitted. */
  admit(sender: Sender): boolean {
    if ((this.admitted ??= sender) === sender) return true;
    if (this.waiting.size === 0) this.contendedSinceMs = this.platform.clock.monotonicMs();
    this.waiting.add(sender);
    return false;
  }

  release(sender: Sender): void {
    this.waiting.delete(sender);
    if (sender !== this.admitted) return;
    const [next = null] = this.waiting;
    this.admitted = next;
    if (next === null) return;
    this.waiting.delete(next);
    this.contendedSinceMs = this.platform.clock.monotonicMs();
    this.platform.timers.endOfTurn(() => next.advance());
  }

  /** For how long this client has kept others waiting. */
  delayCausedMs(sender: Sender): number {
    return sender === this.admitted && this.waiting.size > 0
      ? this.platform.clock.monotonicMs() - this.contendedSinceMs
      : 0;
  }
}
