/**
 * Writes nodes.conf without blocking the event loop.
 *
 * A vote, an epoch or a role must be on disk before any message leaves this node, so messages wait in {@link NodesStore.whenSafeToSend}.
 * Some other changes delay only the reply to the command that made them. Both kinds are written at the end of the event loop's turn, or
 * together after the write in progress.
 *
 * A write with its fsync takes longer than the rest of a slot's migration, and a resharding migrates thousands of slots. So changes that
 * nothing waits for are batched and written a little later, or with the next urgent change.
 */
import { modeForReplacing } from '../../base/platform/file-modes.js';
import type { Logger } from '../../base/log/logger.js';
import type { Disk, Timer, Timers } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';

/**
 * How long a non-urgent change may stay unsaved. `soon`: after a crash only an operator could restore it. `later`: other nodes would
 * announce it again.
 */
const DELAYS_MS = { soon: 10, later: 100 } as const;

export interface NodesStoreDependencies {
  readonly path: string;
  /** The current text of the file. */
  readonly content: () => string;
  readonly disk: Disk;
  readonly timers: Timers;
  readonly log: Logger;
  /** Called when the file cannot be written, so that this node can no longer vote or change its role safely. */
  readonly onFailure: () => void;
}

interface Waiting {
  /** `run` is called when the change with this number is durable. */
  readonly ticket: number;
  readonly run: () => void;
}

export class NodesStore {
  /** The shortest allowed delay among the unsaved changes; Infinity if there are none. */
  private delayMs = Infinity;
  private isScheduled = false;
  private isWriting = false;
  private isClosed = false;
  private timer: { readonly delayMs: number; readonly timer: Timer } | null = null;
  /** Sequence numbers of urgent changes: the latest, the latest that blocks messages, and the latest on disk. */
  private lastTicket = 0;
  private messageTicket = 0;
  private durableTicket = 0;
  private waiting: Waiting[] = [];

  constructor(private readonly dependencies: NodesStoreDependencies) {}

  /** Saves a change that messages and replies need not wait for. */
  save(when: keyof typeof DELAYS_MS = 'soon'): void {
    this.saveWithin(DELAYS_MS[when]);
  }

  /** Saves a change that must be durable before another message leaves this node. */
  saveBeforeSending(): void {
    this.messageTicket = ++this.lastTicket;
    this.saveWithin(0);
  }

  /** Saves a change that must be durable before the reply to the command that made it. Messages do not wait. */
  saveForReply(): void {
    this.lastTicket++;
    this.saveWithin(0);
  }

  /** Counts the changes that a reply must wait for, including those that block messages. */
  get changesToSave(): number {
    return this.lastTicket;
  }

  /** Whether all changes that block messages are on disk. */
  get isSafeToSend(): boolean {
    return this.durableTicket >= this.messageTicket;
  }

  /** Calls back when all changes so far that block messages are on disk, or immediately if they are. Callbacks run in order. */
  whenSafeToSend(run: () => void): void {
    this.whenDurable(this.messageTicket, run);
  }

  /** Calls back when all {@link changesToSave} so far are on disk. */
  whenAllSaved(run: () => void): void {
    this.whenDurable(this.lastTicket, run);
  }

  private whenDurable(ticket: number, run: () => void): void {
    if (this.durableTicket >= ticket) run();
    else this.waiting.push({ ticket, run });
  }

  /**
   * Writes nodes.conf synchronously. Returns the system's error text, or null.
   *
   * A write in progress would overwrite the new file with an older one. In that case the save is queued instead, and messages and the reply
   * wait for it.
   */
  saveNow(): string | null {
    if (this.isWriting) {
      this.saveBeforeSending();
      return null;
    }
    const { disk, path, content } = this.dependencies;
    try {
      disk.replaceFileSync(path, Buffer.from(content(), 'latin1'), modeForReplacing(disk, path));
      return null;
    } catch (error) {
      return systemErrorText(error);
    }
  }

  /** Writes any unsaved changes, and drops the waiting callbacks. */
  close(): void {
    if (this.delayMs !== Infinity && !this.isWriting && !this.isClosed) {
      const error = this.saveNow();
      if (error !== null) this.dependencies.log.warning(`Can't update cluster config file. (${error})`);
    }
    this.isClosed = true;
    this.timer?.timer.cancel();
    this.waiting = [];
  }

  private saveWithin(delayMs: number): void {
    this.delayMs = Math.min(this.delayMs, delayMs);
    this.schedule();
  }

  private schedule(): void {
    const { delayMs, timer } = this;
    if (this.isScheduled || this.isWriting || this.isClosed) return;
    if (delayMs === 0) {
      this.writeAtEndOfTurn();
    } else if (timer === null || delayMs < timer.delayMs) {
      timer?.timer.cancel();
      this.timer = { delayMs, timer: this.dependencies.timers.after(delayMs, () => this.writeAtEndOfTurn()) };
    }
  }

  private writeAtEndOfTurn(): void {
    this.timer?.timer.cancel();
    this.timer = null;
    this.isScheduled = true;
    this.dependencies.timers.endOfTurn(() => {
      this.isScheduled = false;
      this.write();
    });
  }

  private write(): void {
    if (this.isClosed) return;
    const { disk, path, content, log, onFailure } = this.dependencies;
    const ticket = this.lastTicket;
    this.delayMs = Infinity;
    this.isWriting = true;
    disk.replaceFile(path, Buffer.from(content(), 'latin1'), modeForReplacing(disk, path), (error) => {
      this.isWriting = false;
      if (this.isClosed) return;
      if (error !== null) {
        log.warning(`Fatal: can't update cluster config file. (${systemErrorText(error)})`);
        onFailure();
        return;
      }
      this.durableTicket = ticket;
      if (this.delayMs !== Infinity) this.schedule();
      this.release();
    });
  }

  private release(): void {
    const { waiting, durableTicket } = this;
    this.waiting = waiting.filter(({ ticket }) => ticket > durableTicket);
    for (const { ticket, run } of waiting) if (ticket <= durableTicket) run();
  }
}
